#include "sql/optimizer/cost/selectivity.h"

#include <algorithm>
#include <cmath>
#include <map>

#include "orrery/base/ordered_encoding.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/optimizer/columns.h"
#include "sql/optimizer/keys.h"

namespace orrery::sql::optimizer {
namespace {

// Of what is computed, or too new, nobody has counted the values: PostgreSQL takes them for 200.
constexpr double kPartOfValue = 0.005;
constexpr double kPartOfRange = 0.15;  // beyond a value that is not known yet
constexpr double kPartOfOther = 0.3;
constexpr double kElementsOfArray = 10;
constexpr size_t kTextEndBytes = 2;  // of a text in a key

// The number that the bytes make behind what both bounds have in common: where a value lies between them.
double Place(std::string_view bytes, size_t from) {
  double place = 0;
  double unit = 1;
  for (size_t i = from; i < from + 8; ++i) {
    unit /= 256;
    if (i < bytes.size()) place += unit * double(uint8_t(bytes[i]));
  }
  return place;
}

double PartBetween(std::string_view low, std::string_view high, std::string_view value) {
  const size_t common = size_t(std::mismatch(low.begin(), low.end(), high.begin(), high.end()).first - low.begin());
  const double begin = Place(low, common);
  const double end = Place(high, common);
  return end > begin ? std::clamp((Place(value, common) - begin) / (end - begin), 0.0, 1.0) : 0.5;
}

struct KnownColumn {
  const ColumnStatistics* statistics = nullptr;
  Oid type = oid::kInvalid;
  bool is_ordered = true;  // `<` compares as the keys' bytes do
};

// Which part of the rows has a value below this one, as a key's column.
double PartBelow(const ColumnStatistics& c, std::string_view key) {
  double common = 0;
  double below = 0;
  for (size_t i = 0; i < c.common.size(); ++i) {
    common += c.common_parts[i];
    if (c.common[i] < key) below += c.common_parts[i];
  }
  if (c.bounds.size() < 2) return below;
  const double rest = std::max(0.0, 1 - c.null_part - common);
  const auto next = std::lower_bound(c.bounds.begin(), c.bounds.end(), key);
  if (next == c.bounds.begin()) return below;
  if (next == c.bounds.end()) return below + rest;
  const double buckets = double(c.bounds.size() - 1);
  const double whole = double(next - c.bounds.begin() - 1);
  return below + rest * (whole + PartBetween(*std::prev(next), *next, key)) / buckets;
}

// Which part has one value that is not among the common ones, or any.
double PartOfAnyValue(const ColumnStatistics& c) { return (1 - c.null_part) / std::max(1.0, c.distinct); }

double PartOfValue(const ColumnStatistics& c, std::string_view key) {
  double common = 0;
  for (size_t i = 0; i < c.common.size(); ++i) {
    if (c.common[i] == key) return c.common_parts[i];
    common += c.common_parts[i];
  }
  const double others = std::max(1.0, c.distinct - double(c.common.size()));
  double part = std::max(0.0, 1 - c.null_part - common) / others;
  if (!c.common.empty()) part = std::min(part, c.common_parts.back());
  return part;
}

class Estimator {
 public:
  Estimator(const Relation& scan, const TableStatistics& statistics) : scan_(scan), statistics_(statistics) {}

  double All(const std::vector<ExprPtr>& conjuncts) {
    double part = 1;
    std::map<ColumnId, std::pair<double, double>> ranges;  // parts below the upper and the lower bound
    for (const ExprPtr& e : conjuncts) {
      if (const auto bound = AsBound(*e)) {
        auto& [below_upper, below_lower] =
            ranges.try_emplace(bound->column, std::pair(1 - bound->null_part, 0.0)).first->second;
        if (bound->is_upper) below_upper = std::min(below_upper, bound->below);
        if (!bound->is_upper) below_lower = std::max(below_lower, bound->below);
      } else {
        part *= One(*e);
      }
    }
    for (const auto& [column, range] : ranges) part *= std::max(range.first - range.second, least_);
    return std::clamp(part, least_, 1.0);
  }

  const KnownColumn* Find(const Expr& e) const {
    const ExprPtr plain = Plain(std::shared_ptr<const Expr>(std::shared_ptr<const Expr>(), &e));
    if (plain->kind != Expr::Kind::kColumn) return nullptr;
    for (size_t i = 0; i < scan_.columns.size(); ++i) {
      if (scan_.columns[i].id != plain->column) continue;
      const ColumnDescriptor& column = scan_.table->columns()[scan_.ordinals[i]];
      found_ = {statistics_.Find(column.id), BaseTypeOf(column.type), CollationOfType(column.type) == 0};
      return found_.statistics ? &found_ : nullptr;
    }
    return nullptr;
  }

 private:
  struct Bound {
    ColumnId column = 0;
    bool is_upper = false;
    double below = 0;
    double null_part = 0;
  };

  // The constant as a column of that type has it in keys; empty: NULL, or nothing that can be said.
  static std::string KeyOf(const KnownColumn& column, const Expr& value) {
    const ExprPtr plain = Plain(std::shared_ptr<const Expr>(std::shared_ptr<const Expr>(), &value));
    std::string key;
    if (!IsConstant(*plain) || plain->value.is_null() || !KeyValueFor(column.type, plain)) return key;
    AppendKeyColumn(key, column.type, plain->value);
    return key;
  }

  static bool IsKnownNow(const Expr& value) { return value.kind == Expr::Kind::kConstant; }

  // `column < value` and the like, either way round.
  std::optional<Bound> AsBound(const Expr& e) const {
    if (e.kind != Expr::Kind::kFunction || !e.op || e.args.size() != 2) return std::nullopt;
    const std::string_view name = e.op->name;
    if (name != "<" && name != "<=" && name != ">" && name != ">=") return std::nullopt;
    const bool swapped = Find(*e.args[0]) == nullptr;
    const KnownColumn* const column = Find(*e.args[swapped ? 1 : 0]);
    const Expr& value = *e.args[swapped ? 0 : 1];
    if (!column || !column->is_ordered || !IsKnownNow(value)) return std::nullopt;
    const std::string key = KeyOf(*column, value);
    if (key.empty()) return std::nullopt;
    const ExprPtr plain = Plain(e.args[swapped ? 1 : 0]);
    return Bound{plain->column, (name[0] == '<') != swapped, PartBelow(*column->statistics, key),
                 column->statistics->null_part};
  }

  double One(const Expr& e) {
    switch (e.kind) {
      case Expr::Kind::kConstant: return e.value.kind() == Datum::Kind::kBool && e.value.as_bool() ? 1 : 0;
      case Expr::Kind::kColumn: return IsTrue(e);
      case Expr::Kind::kAnd: return All(e.args);
      case Expr::Kind::kOr: {
        double none = 1;
        for (const ExprPtr& arg : e.args) none *= 1 - All({arg});
        return 1 - none;
      }
      case Expr::Kind::kNot: return std::max(least_, 1 - All({e.args[0]}));
      case Expr::Kind::kIsNull: {
        const KnownColumn* const column = Find(*e.args[0]);
        if (!column) return e.negated ? 1 - kPartOfOther : kPartOfOther;
        return e.negated ? 1 - column->statistics->null_part : column->statistics->null_part;
      }
      case Expr::Kind::kIn: return Listed(e);
      case Expr::Kind::kAnyArray: return OfArray(e);
      case Expr::Kind::kFunction: return Compared(e);
      default: return kPartOfOther;
    }
  }

  double IsTrue(const Expr& e) const {
    const KnownColumn* const column = Find(e);
    if (!column || column->type != oid::kBool) return kPartOfOther;
    std::string key;
    AppendKeyColumn(key, oid::kBool, Datum::Bool(true));
    return PartOfValue(*column->statistics, key);
  }

  double Equal(const KnownColumn& column, const Expr& value) const {
    if (!IsKnownNow(value)) return PartOfAnyValue(*column.statistics);
    if (value.value.is_null()) return 0;
    const std::string key = KeyOf(column, value);
    return key.empty() ? PartOfAnyValue(*column.statistics) : PartOfValue(*column.statistics, key);
  }

  double Listed(const Expr& e) const {
    const KnownColumn* const column = Find(*e.args[0]);
    if (!column) {
      const double found = std::min(1.0, kPartOfValue * double(e.args.size() - 1));
      return e.negated ? 1 - found : found;
    }
    double part = 0;
    for (size_t i = 1; i < e.args.size(); ++i) part += Equal(*column, *e.args[i]);
    part = std::min(part, 1 - column->statistics->null_part);
    return e.negated ? std::max(0.0, 1 - column->statistics->null_part - part) : part;
  }

  double OfArray(const Expr& e) const {
    if (e.negated || !e.op || e.op->name != "=") return kPartOfOther;
    const KnownColumn* const column = Find(*e.args[0]);
    double elements = kElementsOfArray;
    if (IsKnownNow(*e.args[1]) && !e.args[1]->value.is_null()) {
      elements = double(Array::Unpack(e.args[1]->value).elements.size());
    }
    return std::min(1.0, elements * (column ? PartOfAnyValue(*column->statistics) : kPartOfValue));
  }

  double Compared(const Expr& e) const {
    if (!e.op || e.args.size() != 2) return kPartOfOther;
    const std::string_view name = e.op->name;
    const bool swapped = Find(*e.args[0]) == nullptr;
    const KnownColumn* const column = Find(*e.args[swapped ? 1 : 0]);
    const Expr& value = *e.args[swapped ? 0 : 1];
    if (name == "=") return column ? Equal(*column, value) : kPartOfValue;
    if (!column) return name == "<>" ? 1 - kPartOfValue : kPartOfOther;
    if (name == "<>") return std::max(0.0, 1 - column->statistics->null_part - Equal(*column, value));
    if (name == "~~" && !swapped) return Begins(*column, value);
    return name[0] == '<' || name[0] == '>' ? kPartOfRange : kPartOfOther;
  }

  // LIKE, by what stands before the first wildcard.
  static double Begins(const KnownColumn& column, const Expr& pattern) {
    if (!IsKnownNow(pattern) || pattern.value.kind() != Datum::Kind::kBytes || !column.is_ordered) return kPartOfRange;
    const std::string_view text = pattern.value.as_bytes();
    const std::string_view prefix = text.substr(0, text.find_first_of("%_\\"));
    if (prefix.empty() || !IsStringType(column.type)) return kPartOfOther;
    std::string low;
    AppendKeyColumn(low, column.type, Datum::Bytes(prefix));
    low.resize(low.size() - kTextEndBytes);
    const ColumnStatistics& c = *column.statistics;
    return std::max(PartBelow(c, ordered::PrefixEnd(low)) - PartBelow(c, low), PartOfAnyValue(c));
  }

  const Relation& scan_;
  const TableStatistics& statistics_;
  const double least_ = 1 / std::max(1.0, statistics_.rows);
  mutable KnownColumn found_;  // what Find gives
};

}  // namespace

const TableStatistics* KnownStatistics(const Relation& scan) {
  return scan.statistics && scan.statistics->rows >= kKnownRowsLeast ? scan.statistics.get() : nullptr;
}

bool IsKnown(const Relation& relation) {
  if (relation.kind == Relation::Kind::kScan) return KnownStatistics(relation) != nullptr;
  return std::all_of(relation.inputs.begin(), relation.inputs.end(), [](const RelationPtr& r) { return IsKnown(*r); });
}

double PartThatPasses(const Relation& scan, const std::vector<ExprPtr>& conjuncts) {
  return Estimator(scan, *KnownStatistics(scan)).All(conjuncts);
}

std::optional<double> DistinctValues(const Relation& relation, const Expr& e) {
  if (relation.kind == Relation::Kind::kScan) {
    const TableStatistics* const known = KnownStatistics(relation);
    if (!known) return std::nullopt;
    const Estimator estimator(relation, *known);
    const KnownColumn* const column = estimator.Find(e);
    if (!column) return std::nullopt;
    return std::max(1.0, column->statistics->distinct);
  }
  for (const RelationPtr& input : relation.inputs) {
    if (const auto found = DistinctValues(*input, e)) return found;
  }
  return std::nullopt;
}

std::optional<double> PartOfPairs(const Relation& left, const Relation& right, const std::vector<ExprPtr>& conjuncts) {
  double part = 1;
  bool is_known = false;
  for (const ExprPtr& e : conjuncts) {
    if (e->kind != Expr::Kind::kFunction || !e->op || e->op->name != "=" || e->args.size() != 2) {
      part *= kPartOfOther;
      continue;
    }
    double most = 0;
    for (const Relation* const side : {&left, &right}) {
      for (const ExprPtr& arg : e->args) most = std::max(most, DistinctValues(*side, *arg).value_or(0));
    }
    is_known = is_known || most > 0;
    part *= most > 0 ? 1 / most : kPartOfOther;
  }
  return is_known ? std::optional(part) : std::nullopt;
}

}  // namespace orrery::sql::optimizer
