#include "sql/session/portals/portal.h"

#include <charconv>
#include <cstdint>
#include <limits>
#include <string>
#include <variant>

#include "orrery/sql/optimizer/physical_plan.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/scroll.h"

namespace orrery::sql {

bool RunsInPieces(const CompiledStatement& compiled) {
  if (!compiled.is_plan() || !compiled.returns_rows() || !compiled.as_of.empty()) return false;
  const PhysicalPlan& plan = PlanOf(*compiled.plan);
  return plan.command == "SELECT" && !plan.hides_own_writes;
}

bool ControlsPortals(const CompiledStatement& compiled) {
  if (compiled.parsed == nullptr) return false;
  const auto* const control = std::get_if<ParsedTransaction>(&compiled.parsed->node);
  if (control != nullptr) return control->kind != ParsedTransaction::Kind::kBegin;
  return std::holds_alternative<ParsedDiscard>(compiled.parsed->node);
}

bool IsScrollable(const Portal& portal) {
  if (!portal.cursor || portal.cursor->no_scroll) return false;
  if (portal.cursor->scroll) return true;
  return GoesBackward(PlanOf(*portal.compiled->plan), portal.compiled->parsed->node);
}

std::string CommandTag(const CompiledStatement& compiled, uint64_t rows) {
  std::string tag(compiled.command);
  if (!compiled.is_plan()) return tag;
  tag += tag == "INSERT" ? " 0 " : " ";
  char digits[std::numeric_limits<uint64_t>::digits10 + 1];
  return tag.append(digits, std::to_chars(digits, std::end(digits), rows).ptr);
}

}  // namespace orrery::sql
