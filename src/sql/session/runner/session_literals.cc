#include "sql/session/runner/session_literals.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/hash.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/runner/literals.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/session_audit.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/settings.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {
namespace {

bool HasOneInput(const PhysicalNode& node) {
  switch (node.kind) {
    case PhysicalKind::kProject:
    case PhysicalKind::kFilter:
    case PhysicalKind::kSort:
    case PhysicalKind::kLimit:
    case PhysicalKind::kLockRows:
    case PhysicalKind::kUpdate:
    case PhysicalKind::kDelete: return node.inputs.size() == 1;
    default: return false;
  }
}

// Whether the plan would be the same for all values. Nothing is better than a look-up by a unique key. What a condition
// on jsonb lets pass is guessed alike for all of them; other values could speak for another index.
bool IsSameForAll(const CompiledStatement& compiled, const PhysicalNode* at) {
  while (HasOneInput(*at)) at = at->inputs[0].get();
  switch (at->kind) {
    case PhysicalKind::kKeyLookup:
    case PhysicalKind::kPointGet:
    case PhysicalKind::kPointInsert:
    case PhysicalKind::kPointUpdate:
    case PhysicalKind::kPointDelete: return true;
    case PhysicalKind::kInsert: return at->inputs.size() == 1 && at->inputs[0]->kind == PhysicalKind::kValues;
    case PhysicalKind::kSetOperation:  // of partitions
      return at->As<PhysicalSetOperation>().pruning != nullptr &&
             std::ranges::all_of(at->inputs, [&](const auto& input) { return IsSameForAll(compiled, input.get()); });
    case PhysicalKind::kScan: {
      const auto& scan = at->As<PhysicalScan>();
      return scan.index != 0 && IsInverted(scan.table->indexes[scan.index].descriptor) &&
             std::ranges::all_of(compiled.parameter_types, [](Type type) { return type.oid == oid::kJsonb; });
    }
    default: return false;
  }
}

bool IsSameForAll(const CompiledStatement& compiled) {
  const PhysicalPlan& plan = PlanOf(*compiled.plan);
  return plan.subplans.empty() && IsSameForAll(compiled, plan.root.get());
}

// Types that say the same of a parameter as of the literal. A number beside a text is an error, or a cast, as a
// parameter it would be neither; what a name of an object comes to is settled when a literal is bound.
bool Takes(Type type, const Literal& literal) {
  switch (type.oid) {
    case oid::kInt2:
    case oid::kInt4:
    case oid::kInt8:
    case oid::kNumeric:
    case oid::kFloat8: return true;
    case oid::kBool:
    case oid::kText:
    case oid::kVarchar:
    case oid::kUuid:
    case oid::kJson:
    case oid::kJsonb:
    case oid::kDate:
    case oid::kTimestamp:
    case oid::kTimestamptz: return !literal.is_number;
    default: return false;
  }
}

bool MayShare(const CompiledStatement& compiled, const std::vector<Literal>& literals) {
  return compiled.is_plan() && compiled.cacheable && compiled.as_of.empty() && compiled.cursor.empty() &&
         std::ranges::equal(compiled.parameter_types, literals, Takes);
}

// Ends with the last declared type. Without one, the plan is also that of a statement prepared without types.
std::vector<Oid> DeclaredTypes(const std::vector<Literal>& literals) {
  std::vector<Oid> types;
  for (size_t i = 0; i < literals.size(); ++i) {
    if (literals[i].type == oid::kInvalid) continue;
    types.resize(i, oid::kInvalid);
    types.push_back(literals[i].type);
  }
  return types;
}

}  // namespace

CompiledStatementPtr LiteralPlans::Find(std::string_view text, std::vector<Datum>& parameters) {
  using SharedPlans = Settings::SharedPlans;
  const SharedPlans wish = state_.settings.hot().shared_plans;
  const bool has_failed = transaction_.state() == SessionTransaction::State::kFailed;
  if (wish == SharedPlans::kNever || has_failed) return nullptr;
  const auto taken = TakeLiterals(text);
  if (!taken || !CheckText(text).ok()) return nullptr;
  // With other statistics a text that was refused gets another chance.
  uint64_t hash = Hash64(taken->text) + compiler_.StatisticsVersion();
  for (const Literal& literal : taken->literals) hash = 3 * hash + (literal.is_number ? 1 : 0) + literal.type;
  if (wish != SharedPlans::kAlways && !state_.shared.plans.IsShape(hash)) return nullptr;
  const auto compiled = compiler_.CompileText(taken->text, DeclaredTypes(taken->literals));
  if (!compiled.ok() || !MayShare(**compiled, taken->literals) ||
      (wish != SharedPlans::kAlways && !IsSameForAll(**compiled))) {
    state_.shared.plans.RefuseShape(hash);
    return nullptr;
  }
  if (audit_.WantsText(**compiled)) return nullptr;  // an auditor wants to see the values
  std::vector<Datum> values;
  for (size_t i = 0; i < taken->literals.size(); ++i) {
    auto value = ParseBounded({(*compiled)->parameter_types[i].oid, -1}, taken->literals[i].value, state_.eval.format);
    if (!value.ok()) return nullptr;
    values.push_back(value->Owned());
  }
  // The statement as written decides whether there is an error.
  if (!ErrorOfConstants((*compiled)->constant_errors, state_.eval.format, values).ok()) return nullptr;
  parameters = std::move(values);
  return *compiled;
}

}  // namespace orrery::sql
