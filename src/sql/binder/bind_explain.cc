// EXPLAIN and its options.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

namespace {

std::string LowerCase(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = c >= 'A' && c <= 'Z' ? char(c + 32) : c;
  return out;
}

std::optional<ExplainOptions::Serialize> SerializationOf(const ParsedOption& option) {
  if (!option.has_value || option.value == "text") return ExplainOptions::Serialize::kText;
  if (option.value == "binary") return ExplainOptions::Serialize::kBinary;
  if (option.value == "off" || option.value == "none") return ExplainOptions::Serialize::kNone;
  return std::nullopt;
}

}  // namespace

// PostgreSQL checks combinations after it has read all options.
StatusOr<ExplainOptions> StatementBinder::ExplainOptionsOf(const std::vector<ParsedOption>& options) const {
  using Format = ExplainOptions::Format;
  ExplainOptions out;
  std::optional<bool> timing, summary;
  const auto flag = [&](const ParsedOption& option) -> StatusOr<bool> {
    const std::string value = option.has_value ? LowerCase(option.value) : "true";
    if (value == "true" || value == "on" || value == "1") return true;
    if (value == "false" || value == "off" || value == "0") return false;
    return context_.Error("42601", option.name + " requires a Boolean value");
  };
  for (const ParsedOption& option : options) {
    if (option.name == "format") {
      constexpr std::pair<std::string_view, Format> kFormats[] = {
          {"text", Format::kText}, {"json", Format::kJson}, {"xml", Format::kXml}, {"yaml", Format::kYaml}};
      const auto* const found = std::ranges::find(kFormats, option.value, &std::pair<std::string_view, Format>::first);
      if (found == std::end(kFormats)) {
        return context_.Error("22023", "unrecognized value for EXPLAIN option \"format\": \"" + option.value + "\"",
                              option.position);
      }
      out.format = found->second;
      continue;
    }
    if (option.name == "serialize") {
      const std::optional<ExplainOptions::Serialize> serialize = SerializationOf(option);
      if (!serialize) {
        return context_.Error("22023", "unrecognized value for EXPLAIN option \"serialize\": \"" + option.value + "\"",
                              option.position);
      }
      out.serialize = *serialize;
      continue;
    }
    constexpr std::pair<std::string_view, bool ExplainOptions::*> kFlags[] = {
        {"analyze", &ExplainOptions::analyze},   {"verbose", &ExplainOptions::verbose},
        {"costs", &ExplainOptions::costs},       {"timing", &ExplainOptions::timing},
        {"summary", &ExplainOptions::summary},   {"buffers", &ExplainOptions::buffers},
        {"settings", &ExplainOptions::settings}, {"wal", &ExplainOptions::wal},
        {"memory", &ExplainOptions::memory},     {"generic_plan", &ExplainOptions::generic_plan}};
    const auto* const found =
        std::ranges::find(kFlags, option.name, &std::pair<std::string_view, bool ExplainOptions::*>::first);
    if (found == std::end(kFlags))
      return context_.Error("42601", "unrecognized EXPLAIN option \"" + option.name + "\"", option.position);
    ASSIGN_OR_RETURN(const bool is_on, flag(option));
    out.*found->second = is_on;
    if (option.name == "timing") timing = is_on;
    if (option.name == "summary") summary = is_on;
  }
  if (out.wal && !out.analyze) return context_.Error("22023", "EXPLAIN option WAL requires ANALYZE");
  if (timing.value_or(false) && !out.analyze) return context_.Error("22023", "EXPLAIN option TIMING requires ANALYZE");
  if (out.serialize != ExplainOptions::Serialize::kNone && !out.analyze)
    return context_.Error("22023", "EXPLAIN option SERIALIZE requires ANALYZE");
  if (out.generic_plan && out.analyze)
    return context_.Error("22023", "EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used together");
  out.summary = summary.value_or(out.analyze);
  return out;
}

StatusOr<BoundNode> StatementBinder::Explain(const ParsedExplain& explain) {
  BoundExplain out;
  ASSIGN_OR_RETURN(out.options, ExplainOptionsOf(explain.options));
  auto inner = std::make_shared<BoundStatement>();
  const auto* const views = std::get_if<ViewStatementPtr>(&explain.statement->node);
  const auto* const table_as = views ? std::get_if<CreateTableAs>(&(*views)->what) : nullptr;
  if (table_as && table_as->query && !out.options.analyze) {
    ASSIGN_OR_RETURN(Output output, queries_.Select(*table_as->query, nullptr, Unknowns::kToText));
    inner->node = BoundQuery{std::move(output.root), std::move(output.result)};
  } else {
    ASSIGN_OR_RETURN(inner->node, Node(*explain.statement));
  }
  const bool plannable =
      std::holds_alternative<BoundQuery>(inner->node) || std::holds_alternative<BoundInsert>(inner->node) ||
      std::holds_alternative<BoundUpdate>(inner->node) || std::holds_alternative<BoundDelete>(inner->node) ||
      std::holds_alternative<BoundMerge>(inner->node) || std::holds_alternative<ParsedExecute>(explain.statement->node);
  if (!plannable) return UnsupportedError("EXPLAIN of this statement");
  inner->command = CommandName(explain.statement->node);
  inner->uses = context_.uses();
  out.statement = std::move(inner);
  return BoundNode(std::move(out));
}

}  // namespace orrery::sql
