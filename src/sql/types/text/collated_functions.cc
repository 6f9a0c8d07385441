#include "sql/types/text/collated_functions.h"

#include <string>
#include <unordered_map>

#include "orrery/base/hash.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"
#include "sql/types/text/collator.h"
#include "sql/types/text/patterns.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

using Args = std::span<const Datum>;
using Use = CollatedFunction::Use;

bool IsUnclear(const EvalContext& context) { return CollationOfType(context.argument_types[0]) == kUnclearCollation; }

// This form is taken where there is no collation.
Status RefuseComparison(EvalContext&, Args, Datum*) { return UnclearCollation("string comparison"); }

StatusOr<std::strong_ordering> Order(const EvalContext& context, Args a) {
  if (IsUnclear(context)) return UnclearCollation("string comparison");
  return CompareDatums(context.argument_types[0], a[0], a[1]);
}

template <bool kIsEqual>
Status TestEquality(EvalContext& context, Args a, Datum* out) {
  if (context.argument_types.empty() || !IsNondeterministic(context.argument_types[0]))
    return RefuseComparison(context, a, out);
  *out = Datum::Bool(NotDistinct(context.argument_types[0], a[0], a[1]) == kIsEqual);
  return OkStatus();
}

enum class Test : uint8_t { kLess, kLessEqual, kGreater, kGreaterEqual };
template <Test kTest>
Status Compare(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const std::strong_ordering order, Order(context, a));
  *out = Datum::Bool(kTest == Test::kLess        ? order < 0
                     : kTest == Test::kLessEqual ? order <= 0
                     : kTest == Test::kGreater   ? order > 0
                                                 : order >= 0);
  return OkStatus();
}
template <Test kTest>
Status Choose(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const std::strong_ordering order, Order(context, a));
  *out = (kTest == Test::kGreater ? order > 0 : order < 0) ? a[0] : a[1];
  return OkStatus();
}
Status ThreeWays(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const std::strong_ordering order, Order(context, a));
  *out = Datum::Int(order < 0 ? -1 : order > 0 ? 1 : 0);
  return OkStatus();
}

template <Letters kTo>
Status ChangeCase(EvalContext& context, Args a, Datum* out) {
  constexpr std::string_view kName = kTo == Letters::kUpper ? "upper" : kTo == Letters::kLower ? "lower" : "initcap";
  if (IsUnclear(context)) return UnclearCollation(std::string(kName) + "() function");
  *out = Datum::Bytes(MapCase(CollationOfType(context.argument_types[0]), kTo, a[0].as_bytes()));
  return OkStatus();
}

enum class Wanted : uint8_t { kMatch, kNoMatch };
template <Wanted kSense>
Status LikeIgnoringCase(EvalContext& context, Args a, Datum* out) {
  if (IsUnclear(context)) return UnclearCollation("ILIKE");
  const Oid collation = CollationOfType(context.argument_types[0]);
  const auto lower = [&](const Datum& text) { return MapCase(collation, Letters::kLower, text.as_bytes()); };
  ASSIGN_OR_RETURN(const bool matches, MatchLike(lower(a[0]), lower(a[1])));
  *out = Datum::Bool(matches == (kSense == Wanted::kMatch));
  return OkStatus();
}

using Table = std::unordered_map<std::string, CollatedEvaluator, StringHash, StringEq>;

// Of one type, or of two: "name" and "text" give namelttext.
void AddComparisons(const std::string& prefix, const std::string& suffix, Table& table) {
  table[prefix + "eq" + suffix] = {Use::kEquality, &TestEquality<true>};
  table[prefix + "ne" + suffix] = {Use::kEquality, &TestEquality<false>};
  table[prefix + "lt" + suffix] = {Use::kOrder, &Compare<Test::kLess>};
  table[prefix + "le" + suffix] = {Use::kOrder, &Compare<Test::kLessEqual>};
  table[prefix + "gt" + suffix] = {Use::kOrder, &Compare<Test::kGreater>};
  table[prefix + "ge" + suffix] = {Use::kOrder, &Compare<Test::kGreaterEqual>};
}

Table MakeTable() {
  Table table;
  for (const char* type : {"text", "text_", "bpchar", "citext_", "array_", "name"}) AddComparisons(type, "", table);
  table["array_sort"] = table["width_bucket_array"] = {Use::kOrder, nullptr};
  AddComparisons("name", "text", table);
  AddComparisons("text", "name", table);
  for (const char* symbol : {"textpos", "replace_text", "split_part", "text_starts_with"})
    table[symbol] = {Use::kEquality, &RefuseComparison};
  for (const std::string type : {"text_", "bpchar_", "citext_", "array_"}) {
    table[type + "larger"] = {Use::kOrder, &Choose<Test::kGreater>};
    table[type + "smaller"] = {Use::kOrder, &Choose<Test::kLess>};
  }
  for (const char* symbol : {"bttextcmp", "bpcharcmp", "citext_cmp", "btarraycmp"})
    table[symbol] = {Use::kOrder, &ThreeWays};
  table["upper"] = {Use::kCase, &ChangeCase<Letters::kUpper>};
  table["lower"] = {Use::kCase, &ChangeCase<Letters::kLower>};
  table["initcap"] = {Use::kCase, &ChangeCase<Letters::kTitle>};
  for (const std::string type : {"text", "bpchar", "name"}) {
    table[type + "iclike"] = {Use::kCase, &LikeIgnoringCase<Wanted::kMatch>};
    table[type + "icnlike"] = {Use::kCase, &LikeIgnoringCase<Wanted::kNoMatch>};
  }
  return table;
}

}  // namespace

Status UnclearCollation(std::string_view what) {
  return Status(Code::kInvalidArgument, "42P22", "could not determine which collation to use for " + std::string(what))
      .WithHint("Use the COLLATE clause to set the collation explicitly.");
}

const CollatedEvaluator* FindCollatedEvaluator(std::string_view symbol) {
  static const Table& table = *new Table(MakeTable());
  if (const auto it = table.find(symbol); it != table.end()) return &it->second;
  static constexpr CollatedEvaluator kPattern{Use::kCase, nullptr};
  const bool is_pattern = symbol.find("regex") != std::string_view::npos && !symbol.starts_with("citext");
  return is_pattern ? &kPattern : nullptr;
}

}  // namespace orrery::sql
