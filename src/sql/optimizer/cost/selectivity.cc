#include "sql/optimizer/cost/selectivity.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/rewrite/parameters.h"

namespace orrery::sql::optimizer {
namespace {

// Guesses where statistics or values are unknown.
constexpr double kPartOfValue = 0.005;
constexpr double kPartOfBound = 0.1;
constexpr double kPartOfAverage = 0.4;  // a bound that a subquery computes with avg()
constexpr double kPartOfRange = 0.002;
constexpr double kPartOfMatch = 0.01;  // patterns and containment
constexpr double kPartOfOther = 0.3;
constexpr double kElementsOfArray = 10;
constexpr size_t kElementsEstimatedMax = 32;
constexpr size_t kTextEndBytes = 2;  // of a text in a key

Datum ValueOfKey(Oid type, std::string_view key) {
  Datum value;
  return ReadKeyColumn(key, type, ordered::Direction::kAscending, value).ok() ? value : Datum();
}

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

double PartBetween(Oid type, std::string_view low, std::string_view high, std::string_view value) {
  // The encoding of integers is not linear.
  const Datum numbers[] = {ValueOfKey(type, low), ValueOfKey(type, high), ValueOfKey(type, value)};
  if (std::ranges::all_of(numbers, [](const Datum& d) { return d.kind() == Datum::Kind::kInt; })) {
    const auto first = double(numbers[0].as_int());
    return (double(numbers[2].as_int()) - first) / std::max(1.0, double(numbers[1].as_int()) - first);
  }
  const size_t common = size_t(std::mismatch(low.begin(), low.end(), high.begin(), high.end()).first - low.begin());
  const double begin = Place(low, common);
  const double end = Place(high, common);
  return end > begin ? std::clamp((Place(value, common) - begin) / (end - begin), 0.0, 1.0) : 0.5;
}

// Which part of the rows has a value below this one, as a key's column.
double PartBelow(Oid type, const ColumnStatistics& c, std::string_view key) {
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
  return below + rest * (whole + PartBetween(type, *std::prev(next), *next, key)) / buckets;
}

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

double PartOfAnyValue(const ValueProfile& profile) { return (1 - profile.null_part) / profile.distinct; }

bool HasHistogram(const ValueProfile& profile) {
  return profile.statistics != nullptr && CollationOfType(profile.type) == 0;
}

// The fraction of the sampled values that match a pattern of LIKE or ILIKE.
double PartOfSample(const ValueProfile& profile, const Function& matches, const Datum& pattern) {
  EvalContext eval;
  const auto passes = [&](const std::string& key) {
    const Datum args[] = {ValueOfKey(profile.type, key), pattern};
    Datum result;
    return args[0].kind() == Datum::Kind::kBytes && matches.evaluate(eval, args, &result).ok() && result.as_bool();
  };
  const ColumnStatistics& c = *profile.statistics;
  double part = 0;
  double rest = 1 - c.null_part;
  for (size_t i = 0; i < c.common.size(); ++i) {
    rest -= c.common_parts[i];
    if (passes(c.common[i])) part += c.common_parts[i];
  }
  constexpr double kUnseen = 0.1;
  return part + rest * (double(std::ranges::count_if(c.bounds, passes)) + kUnseen) / double(c.bounds.size() + 1);
}

bool HasAverage(const Expr& e) {
  if (!e.query) return std::ranges::any_of(e.args, [](const ExprPtr& arg) { return arg && HasAverage(*arg); });
  const Relation& top = e.query->kind == Relation::Kind::kProject ? *e.query->inputs[0] : *e.query;
  return std::ranges::any_of(top.aggregates, [](const AggregateCall& call) { return call.function->name == "avg"; });
}

ExprPtr FirstColumnIn(const ExprPtr& e) {
  if (!e || e->kind == Expr::Kind::kColumn) return e;
  for (const ExprPtr& arg : e->args)
    if (ExprPtr column = FirstColumnIn(arg)) return column;
  return nullptr;
}

}  // namespace

double JoinSelectivity(const ValueProfile& left, const ValueProfile& right) {
  double distinct = std::max(left.distinct, right.distinct);
  // A column without statistics that is joined with a table's key probably refers to it.
  const ValueProfile& known = left.is_guess ? right : left;
  if (left.is_guess != right.is_guess && known.type != oid::kInvalid && known.distinct >= known.source_rows)
    distinct = known.distinct;
  return (1 - left.null_part) * (1 - right.null_part) / distinct;
}

// All comparisons of one expression with values. They are not independent of each other.
struct Selectivity::Restriction {
  ExprPtr subject;
  ValueProfile profile;
  ExprPtr value;  // of an equality
  double equal = 1;
  double below_lower = 0;
  double below_upper = 1;
  bool has_lower = false;
  bool has_upper = false;
  bool is_guess = false;
  double part_of_bound = kPartOfBound;

  double Part() const {
    if (value) return equal;
    const double known = std::max(std::min(below_upper, 1 - profile.null_part) - below_lower, 0.0);
    return is_guess ? std::min(known, has_lower && has_upper ? kPartOfRange : part_of_bound) : known;
  }
};

bool Selectivity::Varies(const ExprPtr& expr) const {
  if (!expr) return false;
  if (expr->kind == Expr::Kind::kColumn) return columns_.contains(expr->column);
  if (expr->query) return Intersects(Reads(expr), columns_);
  return std::ranges::any_of(expr->args, [&](const ExprPtr& arg) { return Varies(arg); });
}

std::optional<Selectivity::Compared> Selectivity::AsCompared(const ExprPtr& e) const {
  if (e->kind != Expr::Kind::kFunction || !e->op || e->args.size() != 2) return std::nullopt;
  const std::string_view name = e->op->name;
  if (name != "=" && name != "<" && name != "<=" && name != ">" && name != ">=") return std::nullopt;
  const bool swapped = Varies(e->args[1]);
  if (swapped == Varies(e->args[0])) return std::nullopt;
  const char side = name == "=" || !swapped ? name[0] : name[0] == '<' ? '>' : '<';
  return Compared{Plain(e->args[swapped ? 1 : 0]), e->args[swapped ? 0 : 1], side, name.back() == '='};
}

// The value in the encoding of the statistics; empty if it is unknown.
std::string Selectivity::KeyOf(const ValueProfile& profile, const ExprPtr& value) const {
  constexpr double kDay = 86'400e6;
  constexpr double kTimeMax = 9e18;
  std::optional<Datum> known = profile.statistics != nullptr ? values_.Of(value) : std::nullopt;
  if (!known || known->is_null()) return {};
  const Oid type = BaseTypeOf(profile.type);
  if (type != value->type.oid && IsDateOrTimestamp(type) && IsDateOrTimestamp(value->type.oid)) {
    const double time = double(known->as_int()) * (value->type.oid == oid::kDate ? kDay : 1);
    known = Datum::Int(int64_t(std::clamp(time, -kTimeMax, kTimeMax) / (type == oid::kDate ? kDay : 1)));
  } else if (!IsKeyType(type) || !KeyValueFor(type, value)) {
    return {};
  }
  std::string key;
  AppendKeyColumn(key, type, *known);
  return key;
}

double Selectivity::Equal(const ExprPtr& subject, const ExprPtr& value) const {
  const ValueProfile profile = profiles_.Of(subject);
  const std::string key = KeyOf(profile, value);
  if (!key.empty()) return PartOfValue(*profile.statistics, key);
  // A function may map many values to one.
  const bool is_computed = profile.is_guess && Plain(subject)->kind != Expr::Kind::kColumn;
  return std::max(PartOfAnyValue(profile), is_computed ? kPartOfValue : 0);
}

void Selectivity::Restrict(const Compared& compared, Restriction& r) const {
  if (compared.side == '=') {
    r.equal = std::min(r.equal, Equal(compared.subject, compared.value));
    r.value = compared.value;
    return;
  }
  const bool is_upper = compared.side == '<';
  (is_upper ? r.has_upper : r.has_lower) = true;
  const std::string key = HasHistogram(r.profile) ? KeyOf(r.profile, compared.value) : std::string();
  r.is_guess |= key.empty();
  if (HasAverage(*compared.value)) r.part_of_bound = kPartOfAverage;
  if (key.empty()) return;
  double below = PartBelow(BaseTypeOf(r.profile.type), *r.profile.statistics, key);
  if (is_upper == compared.inclusive) below += PartOfValue(*r.profile.statistics, key);
  if (is_upper) r.below_upper = std::min(r.below_upper, below);
  if (!is_upper) r.below_lower = std::max(r.below_lower, below);
}

// Removes the equalities that cover column groups with statistics, and returns their selectivity.
double Selectivity::TakeGroups(std::vector<Restriction>& restrictions) const {
  if (restrictions.size() < 2) return 1;
  ColumnSet fixed;
  for (const Restriction& r : restrictions)
    if (r.value && r.subject->kind == Expr::Kind::kColumn) fixed.insert(r.subject->column);
  double part = 1;
  while (const Profiles::Group* const group = profiles_.FindGroup(fixed)) {
    std::string key;
    bool is_known = true;
    double rarest = 1;
    for (const ColumnId id : group->columns) {
      const auto r = std::ranges::find_if(restrictions, [&](const Restriction& r) { return r.subject->column == id; });
      const std::string own = r->value ? KeyOf(r->profile, r->value) : std::string();
      is_known &= !own.empty();
      key += own;
      rarest = std::min(rarest, r->equal);
      restrictions.erase(r);
      fixed.erase(id);
    }
    const ColumnStatistics& values = *group->statistics;
    part *= std::min(rarest, is_known ? PartOfValue(values, key) : 1 / std::max(1.0, values.distinct));
  }
  return part;
}

double Selectivity::Of(const Conjuncts& conjuncts) const {
  constexpr size_t kSubjectsMax = 100;
  double part = 1;
  std::vector<Restriction> restrictions;
  for (const ExprPtr& e : conjuncts) {
    const auto compared = restrictions.size() < kSubjectsMax ? AsCompared(e) : std::nullopt;
    if (!compared) {
      part *= std::clamp(Single(e), 0.0, 1.0);
      continue;
    }
    const auto is_same = [&](const Restriction& r) { return SameExpr(*r.subject, *compared->subject); };
    auto same = std::ranges::find_if(restrictions, is_same);
    if (same == restrictions.end())
      same = restrictions.insert(same, {compared->subject, profiles_.Of(compared->subject)});
    Restrict(*compared, *same);
  }
  part *= TakeGroups(restrictions);
  for (const Restriction& r : restrictions) part *= r.Part();
  return std::clamp(part, 0.0, 1.0);
}

double Selectivity::Single(const ExprPtr& condition) const {
  const Expr& e = *condition;
  if (IsConstant(e)) return e.value.kind() == Datum::Kind::kBool && e.value.as_bool() ? 1 : 0;
  if (!Varies(condition)) return 1;  // all rows or none; the plan matters in the first case
  const auto unless_negated = [&](double part) { return e.negated ? 1 - part : part; };
  switch (e.kind) {
    case Expr::Kind::kColumn: return Equal(condition, MakeConstant({oid::kBool}, Datum::Bool(true)));
    case Expr::Kind::kAnd: return Of(ConjunctsOf(condition));
    case Expr::Kind::kOr: {
      double none = 1;
      for (const ExprPtr& arg : e.args) none *= 1 - (Varies(arg) ? Of({arg}) : kPartOfOther);
      return 1 - none;
    }
    case Expr::Kind::kNot: return 1 - Of({e.args[0]});
    case Expr::Kind::kBooleanTest:
      if (e.test == ParsedExpr::Test::kTrue) return Of({e.args[0]});
      return e.test == ParsedExpr::Test::kFalse ? 1 - Of({e.args[0]}) : 0.5;
    case Expr::Kind::kIsNull: return unless_negated(profiles_.Of(e.args[0]).null_part);
    case Expr::Kind::kDistinct: return unless_negated(1 - Equal(e.args[0], e.args[1]));
    case Expr::Kind::kIn:
    case Expr::Kind::kAnyArray: return OfList(e);
    case Expr::Kind::kSubquery:
      if (e.subquery_kind != Expr::SubqueryKind::kAny || e.operators[0]->name != "=") return 0.5;
      return unless_negated(std::min(0.5, profiles_.RowsOf(*e.query) * PartOfAnyValue(profiles_.Of(e.args[0]))));
    case Expr::Kind::kFunction: return OfFunction(e);
    default: return kPartOfOther;
  }
}

double Selectivity::ElementsOf(const ExprPtr& array) const {
  if (array->query && array->subquery_kind == Expr::SubqueryKind::kArray) return profiles_.RowsOf(*array->query);
  const auto known = ElementTypeOf(array->type.oid) != oid::kInvalid ? values_.Of(array) : std::nullopt;
  return known && !known->is_null() ? double(Array::Unpack(*known).elements.size()) : kElementsOfArray;
}

double Selectivity::OfList(const Expr& e) const {
  std::vector<ExprPtr> values(e.args.begin() + 1, e.args.end());
  auto count = double(values.size());
  if (!Varies(e.args[0])) return e.negated ? 1 - kPartOfMatch : kPartOfMatch;
  if (e.kind == Expr::Kind::kAnyArray) {
    if (!e.op || e.op->name != (e.negated ? "<>" : "=")) return kPartOfOther;
    count = ElementsOf(e.args[1]);
    values.clear();
    const Oid type = ElementTypeOf(e.args[1]->type.oid);
    const auto known = count <= kElementsEstimatedMax && type != oid::kInvalid ? values_.Of(e.args[1]) : std::nullopt;
    if (known && !known->is_null())
      for (const Datum& element : Array::Unpack(*known).elements)
        values.push_back(MakeConstant({type}, element.Owned()));
  }
  values.resize(std::min(values.size(), kElementsEstimatedMax));
  const ValueProfile profile = profiles_.Of(e.args[0]);
  double part = (count - double(values.size())) * PartOfAnyValue(profile);
  for (const ExprPtr& value : values) part += Equal(e.args[0], value);
  if (profile.statistics == nullptr && count <= kElementsEstimatedMax) part = std::max(part, OfSampledList(e));
  part = std::min(part, 1 - profile.null_part);
  return e.negated ? 1 - profile.null_part - part : part;
}

// The fraction of a column's histogram for which a function of it is in the list; 0 if that is unknown. Only a large
// table repays the evaluations.
double Selectivity::OfSampledList(const Expr& list) const {
  constexpr double kTableRowsMin = 10'000;
  constexpr size_t kSamplesMax = 50;
  const ExprPtr column = FirstColumnIn(list.args[0]);
  const ValueProfile profile = column ? profiles_.Of(column) : ValueProfile();
  if (!HasHistogram(profile) || profile.source_rows < kTableRowsMin || profile.type != column->type.oid) return 0;
  const ExprPtr condition = std::make_shared<Expr>(list);
  if (!CanSubstitute(condition)) return 0;
  const ColumnStatistics& c = *profile.statistics;
  const size_t samples = std::min(kSamplesMax, c.bounds.size());
  double part = 0;
  for (size_t i = 0; i < samples; ++i) {
    const Datum value = ValueOfKey(profile.type, c.bounds[i * c.bounds.size() / samples]).Owned();
    const auto result = values_.Of(Substitute(condition, {{column->column, MakeConstant(column->type, value)}}));
    if (!result) return 0;
    if (!result->is_null() && result->as_bool() != list.negated) part += 1 / double(samples);
  }
  return part * (1 - std::accumulate(c.common_parts.begin(), c.common_parts.end(), c.null_part));
}

double Selectivity::OfFunction(const Expr& e) const {
  if (AsPrefixTest(e) || IsOperator(e, "~~*")) return OfPattern(e);
  if (!e.op || e.args.size() != 2) return kPartOfOther;
  const std::string_view name = e.op->name;
  if (name == "=" || name == "<>") {
    const size_t own = Varies(e.args[0]) ? 0 : 1;
    const ValueProfile profile = profiles_.Of(e.args[own]);
    const ExprPtr& other = e.args[1 - own];
    const double equal = Varies(other) ? JoinSelectivity(profile, profiles_.Of(other)) : Equal(e.args[own], other);
    return name == "=" ? equal : 1 - profile.null_part - equal;
  }
  if (name == "<" || name == "<=" || name == ">" || name == ">=") return kPartOfOther;
  return name[0] == '!' ? 1 - kPartOfMatch : kPartOfMatch;
}

double Selectivity::OfPattern(const Expr& e) const {
  constexpr size_t kPatternBytesMax = 100;
  const auto test = AsPrefixTest(e);
  const ValueProfile profile = profiles_.Of(e.args[0]);
  const auto pattern = values_.Of(test ? test->value : e.args[1]);
  if (!pattern || pattern->kind() != Datum::Kind::kBytes || !HasHistogram(profile) || !IsStringType(profile.type))
    return kPartOfMatch;
  const std::string_view text = pattern->as_bytes();
  const std::string_view prefix = !test ? "" : test->is_pattern ? text.substr(0, text.find_first_of("%_\\")) : text;
  if (prefix.empty()) {
    const bool is_quick = text.size() <= kPatternBytesMax && !e.function->needs_argument_types;
    return is_quick ? PartOfSample(profile, *e.function, *pattern) : kPartOfMatch;
  }
  std::string low;
  AppendKeyColumn(low, profile.type, Datum::Bytes(prefix));
  low.resize(low.size() - kTextEndBytes);
  const ColumnStatistics& c = *profile.statistics;
  return std::max(PartBelow(profile.type, c, ordered::PrefixEnd(low)) - PartBelow(profile.type, c, low),
                  PartOfValue(c, low));
}

bool Selectivity::DependsOnValues(const ExprPtr& e) const {
  constexpr double kSkew = 8;
  constexpr double kSignificantPart = 0.005;
  if (!HasParameter(e) || !Varies(e)) return false;
  if (e->kind == Expr::Kind::kOr || e->kind == Expr::Kind::kAnd)
    return std::ranges::any_of(e->args, [&](const ExprPtr& arg) { return DependsOnValues(arg); });
  if (e->kind == Expr::Kind::kAnyArray) return true;
  const auto compared = AsCompared(e);
  const bool is_equality = compared ? compared->side == '=' : e->kind == Expr::Kind::kIn;
  if (!compared && !is_equality && !AsPrefixTest(*e)) return false;
  const ColumnStatistics* const c = profiles_.Of(compared ? compared->subject : e->args[0]).statistics;
  if (c == nullptr || !is_equality) return c != nullptr;
  if (c->common.empty() || c->common_parts[0] < kSignificantPart) return false;
  const bool are_all_common = c->distinct <= double(c->common.size()) && c->common.size() > 1;
  return c->common_parts[0] > kSkew * (are_all_common ? c->common_parts.back() : PartOfValue(*c, ""));
}

}  // namespace orrery::sql::optimizer
