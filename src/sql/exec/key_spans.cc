#include "sql/exec/key_spans.h"

#include <algorithm>
#include <cstdlib>
#include <optional>

#include "orrery/base/work_limits.h"
#include "orrery/sql/catalog/entry_columns.h"
#include "orrery/sql/types/array.h"
#include "sql/exec/key_space.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {
namespace {

std::string PatternStart(std::string_view pattern) {
  std::string start;
  for (size_t i = 0; i < pattern.size() && pattern[i] != '%' && pattern[i] != '_'; ++i) {
    if (pattern[i] == '\\' && ++i == pattern.size()) break;  // the filter says what is wrong
    start += pattern[i];
  }
  return start;
}

// The start of a string as it stands in a key, without the terminator.
std::string KeyOfPrefix(std::string_view start, const Table::KeyPart& part) {
  std::string key;
  AppendKeyPart(part, Datum::Borrowed(start), key);
  constexpr size_t kEndBytes = 2;
  key.resize(key.size() - kEndBytes);
  return key;
}

void Narrow(kv::Span& span, std::string start, std::string end) {
  if (start > span.start) span.start = std::move(start);
  if (!end.empty() && (span.end.empty() || end < span.end)) span.end = std::move(end);
}

// The outermost value of a date or timestamp column that passes a comparison with a value of another such type. It is
// found by bisection with the comparison itself, which knows the time zone. None for infinite or extreme values.
std::optional<int64_t> TimeBound(EvalContext& eval, Oid column, const KeyBounds::Comparison& by, Oid type,
                                 const Datum& value) {
  constexpr int64_t kHour = 3'600'000'000;
  constexpr int64_t kDay = 24 * kHour;
  constexpr int64_t kDaysMax = 2'000'000;
  const int64_t day = BaseTypeOf(type) == oid::kDate ? value.as_int() : value.as_int() / kDay;
  if (day > kDaysMax || day < -kDaysMax) return std::nullopt;
  const auto passes = [&](int64_t candidate) {
    Datum args[2] = {Datum::Int(candidate), value};
    if (by.value_first) std::swap(args[0], args[1]);
    Datum result;
    return by.function->evaluate(eval, args, &result).ok() && result.as_bool();
  };
  const int64_t unit = BaseTypeOf(column) == oid::kDate ? 1 : kDay;
  int64_t inside = (day - 9) * unit;  // a UTC offset is less than a week
  int64_t outside = (day + 9) * unit;
  if (!passes(inside)) std::swap(inside, outside);
  if (!passes(inside) || passes(outside)) return std::nullopt;
  while (std::abs(outside - inside) > 1) {
    const int64_t middle = inside + (outside - inside) / 2;
    (passes(middle) ? inside : outside) = middle;
  }
  // Local times that a change of the offset skips compare like the times after it, so there may be a second edge.
  for (const int64_t gap : {kDay, 2 * kHour, kHour, kHour / 2}) {
    const int64_t further = inside + (outside - inside) * gap;
    if (unit == kDay && passes(further)) return further;
  }
  return inside;
}

// The range of one key part, as what follows the parts before it.
class PartRange {
 public:
  // `parts`: the one with the range, and those behind it.
  PartRange(const KeyBounds& bounds, std::span<const Table::KeyPart> parts)
      : bounds_(bounds),
        parts_(parts),
        part_(parts[0]),
        lower_inclusive_(bounds.lower_inclusive),
        upper_inclusive_(bounds.upper_inclusive) {}

  // False: a bound is NULL.
  StatusOr<bool> Compute(ExecState& state) {
    for (const ExprPtr* const bound : {&bounds_.lower, &bounds_.upper, &bounds_.like}) {
      if (!*bound) continue;
      Datum value;
      RETURN_IF_ERROR(Evaluate(**bound, state.expr, {}, &value));
      if (value.is_null()) return false;
      std::string& key = bound == &bounds_.lower ? lower_ : bound == &bounds_.upper ? upper_ : like_;
      if (bound == &bounds_.like) {
        const std::string_view text = value.as_bytes();
        key = KeyOfPrefix(bounds_.like_is_prefix ? std::string(text) : PatternStart(text), part_);
      } else if (const auto& by = bound == &bounds_.lower ? bounds_.lower_by : bounds_.upper_by; by.function) {
        const auto edge = TimeBound(state.env.eval, part_.type, by, (*bound)->type.oid, value);
        if (edge) AppendKeyPart(part_, Datum::Int(*edge), key);  // an empty inclusive bound excludes nothing
      } else {
        AppendKeyPart(part_, value, key);
      }
    }
    if (bounds_.lower) RETURN_IF_ERROR(AppendMore(bounds_.lower_more, state, lower_, lower_inclusive_));
    if (bounds_.upper) RETURN_IF_ERROR(AppendMore(bounds_.upper_more, state, upper_, upper_inclusive_));
    RETURN_IF_ERROR(CheckSpaceForKey(std::max({lower_.size(), upper_.size(), like_.size()})));
    return true;
  }

  kv::Span Behind(const std::string& prefix) const {
    std::string values = prefix;
    ordered::AppendNotNull(values, part_.direction);
    kv::Span span{values, ordered::PrefixEnd(values)};
    const bool descending = part_.direction == ordered::Direction::kDescending;
    if (bounds_.lower) NarrowBy(prefix + lower_, descending ? Side::kEnd : Side::kStart, lower_inclusive_, span);
    if (bounds_.upper) NarrowBy(prefix + upper_, descending ? Side::kStart : Side::kEnd, upper_inclusive_, span);
    if (bounds_.like) Narrow(span, prefix + like_, ordered::PrefixEnd(prefix + like_));
    return span;
  }

 private:
  // The values of a row comparison behind the first, up to a NULL: rows that are equal before it do not pass.
  Status AppendMore(const std::vector<ExprPtr>& values, ExecState& state, std::string& key, bool& inclusive) const {
    for (size_t i = 0; i < values.size(); ++i) {
      Datum value;
      RETURN_IF_ERROR(Evaluate(*values[i], state.expr, {}, &value));
      if (value.is_null()) {
        inclusive = true;
        return OkStatus();
      }
      AppendKeyPart(parts_[i + 1], value, key);
    }
    return OkStatus();
  }

  enum class Side : uint8_t { kStart, kEnd };
  static void NarrowBy(const std::string& bound, Side side, bool inclusive, kv::Span& span) {
    if (side == Side::kStart) {
      Narrow(span, inclusive ? bound : ordered::PrefixEnd(bound), "");
    } else {
      Narrow(span, "", inclusive ? ordered::PrefixEnd(bound) : bound);
    }
  }

  const KeyBounds& bounds_;
  const std::span<const Table::KeyPart> parts_;
  const Table::KeyPart& part_;
  bool lower_inclusive_;
  bool upper_inclusive_;
  std::string lower_, upper_, like_;
};

// Each key continued by each element of the array.
Status AppendElements(const PhysicalScan& scan, const Table::KeyPart& part, ExecState& state,
                      std::vector<std::string>& keys) {
  Datum array;
  RETURN_IF_ERROR(Evaluate(*scan.array, state.expr, {}, &array));
  std::vector<std::string> longer;
  if (!array.is_null()) {
    for (const Datum& element : Array::Unpack(array).elements) {
      if (element.is_null()) continue;
      for (const std::string& key : keys) {
        AppendKeyPart(part, element, longer.emplace_back(key));
        RETURN_IF_ERROR(CheckSpaceForKey(longer.back().size()));
      }
    }
  }
  keys = std::move(longer);
  return OkStatus();
}

}  // namespace

StatusOr<bool> AppendKeyValues(const Table::Index& index, size_t first, std::span<const ExprPtr> values,
                               ExecState& state, std::span<const Datum> row, std::string& key) {
  for (size_t i = 0; i < values.size(); ++i) {
    Datum value;
    if (values[i]) {
      RETURN_IF_ERROR(Evaluate(*values[i], state.expr, row, &value));
      if (value.is_null()) return false;
    }
    AppendKeyPart(index.parts[first + i], value, key);
  }
  RETURN_IF_ERROR(CheckSpaceForKey(key.size()));
  return true;
}

StatusOr<std::vector<kv::Span>> SpansOf(const PhysicalScan& scan, ExecState& state, const std::string& prefix) {
  const Table::Index& index = scan.table->indexes[scan.index];
  std::vector<std::string> keys;
  for (const std::vector<ExprPtr>& begin : scan.begins) {
    std::string key = prefix;
    ASSIGN_OR_RETURN(const bool possible, AppendKeyValues(index, 0, begin, state, {}, key));
    if (possible) keys.push_back(std::move(key));
  }
  if (ReadsAllBuckets(scan)) {
    for (uint32_t bucket = 0; bucket < BucketsOf(index); ++bucket) keys.push_back(prefix + char(bucket));
  } else if (scan.begins.empty()) {
    keys.push_back(prefix);
  }
  size_t part = scan.columns_before();
  if (scan.array) RETURN_IF_ERROR(AppendElements(scan, index.parts[part - 1], state, keys));
  std::string equal;
  ASSIGN_OR_RETURN(bool possible, AppendKeyValues(index, part, scan.bounds.equal, state, {}, equal));
  part += scan.bounds.equal.size();
  std::vector<Table::KeyPart> key_parts = KeyPartsOf(*scan.table, scan.index);
  if (BucketsOf(index) > 0) key_parts[0].buckets = 0;  // a bound applies within each bucket
  std::optional<PartRange> range;
  std::vector<KeyInterval> searched;
  if (possible && scan.bounds.search != KeySearch::kNone) {
    Datum operand;
    RETURN_IF_ERROR(Evaluate(*scan.bounds.like, state.expr, {}, &operand));
    if (!operand.is_null()) searched = SearchedKeys(scan.bounds.search, operand);
    possible = !searched.empty();
  } else if (possible && scan.bounds.has_range()) {
    range.emplace(scan.bounds, std::span(key_parts).subspan(part));
    ASSIGN_OR_RETURN(possible, range->Compute(state));
  }
  std::vector<kv::Span> spans;
  if (!possible) return spans;
  for (std::string& key : keys) {
    RETURN_IF_ERROR(CheckWork());  // each span repeats the bounds
    key += equal;
    for (const auto& [first, last] : searched) spans.push_back({key + first, ordered::PrefixEnd(key + last)});
    if (!searched.empty()) continue;
    kv::Span span = range ? range->Behind(key) : kv::Span{key, ordered::PrefixEnd(key)};
    if (span.start < span.end) spans.push_back(std::move(span));
  }
  const auto by_start = [&](const kv::Span& a, const kv::Span& b) { return IsBeforeInIndex(index, a.start, b.start); };
  std::sort(spans.begin(), spans.end(), by_start);
  spans.erase(std::unique(spans.begin(), spans.end()), spans.end());
  return spans;
}

}  // namespace orrery::sql
