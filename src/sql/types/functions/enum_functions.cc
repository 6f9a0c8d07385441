// Functions over enums: PostgreSQL documentation, section 9.10. Their values are numbers in the order of the labels.
#include "orrery/sql/types/array.h"
#include "sql/types/evaluators.h"
#include "sql/types/seen_type.h"

namespace orrery::sql {
namespace {

// The labels from one position to another, as enum_range gives them.
Status Range(const UserType& type, size_t begin, size_t end, Datum* out) {
  std::vector<Datum> elements;
  for (size_t i = begin; i < end; ++i) {
    RETURN_IF_ERROR(CheckUsable(type, type.labels[i]));
    elements.push_back(Datum::Int(type.labels[i].order));
  }
  *out = Array::OfList(type.info.oid, std::move(elements)).Pack();
  return OkStatus();
}

Status NotAnEnum() { return {Code::kInvalidArgument, "0A000", "could not determine actual enum type"}; }

template <bool kIsLast>
Status End(EvalContext& c, Args, Datum* out) {
  const SeenType seen(c.argument_types[0], c.format);
  const UserType* const type = seen.get();
  if (type == nullptr) return NotAnEnum();
  if (type->labels.empty()) {
    return {Code::kFailedPrecondition, "55000", "enum " + type->sql_name + " contains no values"};
  }
  const UserType::Label& label = kIsLast ? type->labels.back() : type->labels.front();
  RETURN_IF_ERROR(CheckUsable(*type, label));
  *out = Datum::Int(label.order);
  return OkStatus();
}

Status RangeOfAll(EvalContext& c, Args, Datum* out) {
  const SeenType seen(c.argument_types[0], c.format);
  return seen.get() == nullptr ? NotAnEnum() : Range(*seen.get(), 0, seen.get()->labels.size(), out);
}

// NULL: from the first, or to the last.
Status RangeOfBounds(EvalContext& c, Args a, Datum* out) {
  const SeenType seen(c.argument_types[0], c.format);
  const UserType* const type = seen.get();
  if (type == nullptr) return NotAnEnum();
  size_t begin = 0, end = type->labels.size();
  while (!a[0].is_null() && begin < end && type->labels[begin].order < a[0].as_int()) ++begin;
  while (!a[1].is_null() && end > begin && type->labels[end - 1].order > a[1].as_int()) --end;
  return Range(*type, begin, end, out);
}

}  // namespace

void RegisterEnumFunctions(EvaluatorTable& table) {
  table.AddComparisons<&CompareAs<oid::kInt8>>("enum_");
  table.AddLargerSmaller<&CompareAs<oid::kInt8>>("enum_");
  table.AddCmp<&CompareAs<oid::kInt8>>("enum_cmp");
  table.AddTyped("enum_first", &End<false>);
  table.AddTyped("enum_last", &End<true>);
  table.AddTyped("enum_range_all", &RangeOfAll);
  table.AddTyped("enum_range_bounds", &RangeOfBounds);
}

}  // namespace orrery::sql
