#include "sql/types/json/json_predicate.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/types/call_syntax.h"
#include "orrery/sql/types/json_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {
namespace {

constexpr size_t kPredicateCount = 8;
constexpr auto kPredicates = std::span(kCallSyntax).last<kPredicateCount>();
static_assert(kPredicates[0].function == kIsJsonPrefix);

StatusOr<bool> SatisfiesPredicate(std::string_view predicate, std::string_view text) {
  const auto has = [&](std::string_view word) { return predicate.find(word) != std::string_view::npos; };
  const auto strings = has("_unique") ? JsonText::Strings::kUnescaped : JsonText::Strings::kAsWritten;
  const StatusOr<JsonText> json = JsonText::Parse(text, strings);
  if (!json.ok() && json.status().sqlstate().starts_with("22")) return false;
  RETURN_IF_ERROR(json.status());
  const bool is_object = json->root().kind == JsonNode::Kind::kObject;
  const bool is_array = json->root().kind == JsonNode::Kind::kArray;
  const bool is_of_kind = has("_object")   ? is_object
                          : has("_array")  ? is_array
                          : has("_scalar") ? !is_object && !is_array
                                           : true;
  return is_of_kind && (!has("_unique") || HasUniqueKeys(*json));
}

template <size_t kPredicate>
Status TestJson(EvalContext& context, Args a, Datum* out) {
  const Oid type = context.argument_types[0];
  Datum text = a[0];
  if (type == oid::kJsonb) text = Datum::Bytes(FormatText(oid::kJsonb, a[0], context.format));
  if (type == oid::kBytea) RETURN_IF_ERROR(ReceiveBinary({oid::kText}, a[0].as_bytes()).status());  // checks UTF-8
  ASSIGN_OR_RETURN(const bool satisfies, SatisfiesPredicate(kPredicates[kPredicate].function, text.as_bytes()));
  *out = Datum::Bool(satisfies);
  return OkStatus();
}

template <size_t... kPredicate>
void AddPredicates(EvaluatorTable& table, std::index_sequence<kPredicate...>) {
  (table.AddTyped(kPredicates[kPredicate].function, &TestJson<kPredicate>), ...);
}

}  // namespace

bool HasUniqueKeys(const JsonText& json) {
  const std::vector<JsonNode>& nodes = json.nodes();
  std::vector<std::string_view> keys;
  for (size_t object = 0; object < nodes.size(); ++object) {
    if (nodes[object].kind != JsonNode::Kind::kObject) continue;
    keys.clear();
    for (size_t key = object + 1; key < nodes[object].next; key = nodes[key + 1].next)
      keys.push_back(json.String(nodes[key]));
    std::ranges::sort(keys);
    if (std::ranges::adjacent_find(keys) != keys.end()) return false;
  }
  return true;
}

std::span<const FunctionRow> JsonPredicateRows() {
  static constexpr auto kRows = [] {
    constexpr Oid kFirst = 15440;  // among those of IsLaterFunction
    constexpr std::array<std::string_view, 4> kTypes = {"25", "114", "3802", "17"};
    std::array<FunctionRow, kPredicateCount * kTypes.size()> rows{};
    for (size_t i = 0; i < rows.size(); ++i) {
      const std::string_view name = kPredicates[i / kTypes.size()].function;
      rows[i] = {Oid(kFirst + i), name, name, kTypes[i % kTypes.size()], oid::kBool, 'f', 'i', true, false, 0, 26};
    }
    return rows;
  }();
  return kRows;
}

void RegisterJsonPredicates(EvaluatorTable& table) {
  AddPredicates(table, std::make_index_sequence<kPredicateCount>());
}

}  // namespace orrery::sql
