#include "sql/optimizer/keys.h"

#include <algorithm>
#include <cmath>
#include <optional>

#include "orrery/sql/binder/implication.h"
#include "orrery/sql/catalog/entry_columns.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/field_collations.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/user_types.h"
#include "sql/optimizer/columns.h"
#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {
namespace {

// More keys than this are a scan's work.
constexpr size_t kLookupKeysMax = 1000;

bool IsText(Oid type) {
  type = PlainType(type);
  return type == oid::kText || type == oid::kVarchar;
}

// A tid is the number that is a row's key.
int IntegerWidth(Oid type) {
  if (type == oid::kInt2) return 2;
  if (type == oid::kInt4) return 4;
  return type == oid::kInt8 || type == oid::kTid ? 8 : 0;
}

// Whether keys order values of both types alike. Integers of all widths are the same in keys, also beyond the column's.
bool OrderedAsKeys(Oid a, Oid b) {
  a = BaseTypeOf(a);
  b = BaseTypeOf(b);
  return a == b || (IsText(a) && IsText(b)) || (IntegerWidth(a) != 0 && IntegerWidth(b) != 0);
}

bool IsComparison(std::string_view op) { return op == "=" || op == "<" || op == "<=" || op == ">" || op == ">="; }

std::string_view Mirrored(std::string_view op) {
  if (op == "<") return ">";
  if (op == "<=") return ">=";
  if (op == ">") return "<";
  if (op == ">=") return "<=";
  return op;
}

// Composite values are compared as records. Returns the operand as a value of `type` if it is one, or else unchanged.
ExprPtr AsComposite(Oid type, const ExprPtr& e) {
  if (e->type.oid != oid::kRecord || RepresentedAs(type) != oid::kRecord) return e;
  if (e->kind == Expr::Kind::kCast && BaseTypeOf(e->args[0]->type.oid) == type) return e->args[0];
  const UserType* const composite = FindUserType(type);
  if (composite == nullptr || !IsConstant(*e) || e->value.is_null()) return e;
  std::vector<RowField> fields = FieldsOf(e->value);
  for (size_t i = 0; i < composite->fields.size(); ++i) {
    const UserType::Field& attribute = composite->fields[i];
    if (attribute.dropped) fields.insert(fields.begin() + ptrdiff_t(i), {attribute.type.oid});
    if (i == fields.size() || fields[i].type != attribute.type.oid) return e;
  }
  return fields.size() == composite->fields.size() ? MakeConstant({type}, PackFields(fields)) : e;
}

// One part of an index, and what conjuncts say about it.
class PartMatcher {
 public:
  PartMatcher(ExprPtr part, Oid type, const ColumnSet& columns)
      : part_(std::move(part)), type_(BaseTypeOf(type)), collation_(CollationOfType(type)), columns_(columns) {}

  // The one value that the part has where the conjunct is true; a null pointer in it stands for NULL.
  std::optional<ExprPtr> AsValue(const ExprPtr& e) const {
    if (IsNullTest(*e) && !e->negated) return ExprPtr();
    if (type_ == oid::kBool) {
      if (const auto value = AsBool(e)) return MakeConstant({oid::kBool, -1}, Datum::Bool(*value));
    }
    const auto comparison = AsComparison(e);
    if (!comparison || comparison->op != "=") return std::nullopt;
    ExprPtr value = KeyValueFor(type_, comparison->value);
    return value ? std::optional(std::move(value)) : std::nullopt;
  }

  // part IN (v, …) with values that can be keys; empty if it is something else.
  std::vector<ExprPtr> AsList(const ExprPtr& e) const {
    if (e->kind != Expr::Kind::kIn || e->negated || !IsPart(e->args[0])) return {};
    std::vector<ExprPtr> values;
    for (size_t i = 1; i < e->args.size(); ++i) {
      if (!IsGiven(e->args[i]) || HasSubquery(*e->args[i])) return {};
      ExprPtr value = KeyValueFor(type_, e->args[i]);
      if (!value) return {};
      values.push_back(std::move(value));
    }
    return values;
  }

  // The array of `part = ANY (array)`, or of `part IN (SELECT …)`; null if it is something else.
  ExprPtr AsArray(const ExprPtr& e) const {
    if (e->kind == Expr::Kind::kSubquery) return AsArrayOfRows(*e);
    if (e->kind != Expr::Kind::kAnyArray || e->negated || e->op->name != "=" || !IsPart(e->args[0])) return nullptr;
    return OrderedAsKeys(ElementTypeOf(e->args[1]->type.oid), type_) && IsGiven(e->args[1]) ? e->args[1] : nullptr;
  }

  // `part op value` that decides a comparison of rows unless they are equal there; then `rest` does.
  struct RowComparison {
    char side = 0;  // '<' or '>'
    ExprPtr value;
    ExprPtr rest;
  };
  std::optional<RowComparison> AsRowComparison(const ExprPtr& e) const {
    if (e->kind != Expr::Kind::kOr || e->args.size() != 2) return std::nullopt;
    const Expr& equal = *e->args[1];
    if (equal.kind != Expr::Kind::kAnd || equal.args.size() != 2) return std::nullopt;
    const auto differs = AsComparison(e->args[0]);
    const auto same = AsComparison(equal.args[0]);
    if (!differs || !same || differs->op.size() != 1 || differs->op == "=" || same->op != "=") return std::nullopt;
    if (!OrderedAsKeys(differs->value->type.oid, type_)) return std::nullopt;
    if (!SameExpr(*differs->value, *same->value)) return std::nullopt;
    return RowComparison{differs->op[0], differs->value, equal.args[1]};
  }
  // The value of a plain comparison to that side.
  std::optional<std::pair<ExprPtr, bool>> AsBound(const ExprPtr& e, char side) const {
    const auto comparison = AsComparison(e);
    if (!comparison || comparison->op[0] != side) return std::nullopt;
    if (!OrderedAsKeys(comparison->value->type.oid, type_)) return std::nullopt;
    return std::pair(comparison->value, comparison->op.size() == 2);
  }

  // Takes the conjunct into the bounds. True if they say all that it does.
  bool AddRange(const ExprPtr& e, KeyBounds& bounds) const {
    if (IsNullTest(*e) && e->negated) return bounds.not_null = true;
    const auto prefix = IsText(type_) && collation_ == 0 ? AsPrefixTest(*e) : std::nullopt;
    if (prefix && IsPart(prefix->subject) && IsGiven(prefix->value) &&
        (!prefix->is_pattern || BeginsPlainly(*prefix->value))) {
      bounds.like = prefix->value;
      bounds.like_is_prefix = !prefix->is_pattern;
      return false;  // only the beginning counts
    }
    if (e->kind == Expr::Kind::kOr) {
      AddCommonBound(*e, bounds);
      return false;
    }
    const auto comparison = AsComparison(e);
    if (!comparison || comparison->op == "=") return false;
    const bool lower = comparison->op[0] == '>';
    if (!OrderedAsKeys(comparison->value->type.oid, type_)) {
      if (!IsDateOrTimestamp(type_) || !IsDateOrTimestamp(BaseTypeOf(comparison->value->type.oid))) return false;
      (lower ? bounds.lower : bounds.upper) = comparison->value;
      (lower ? bounds.lower_by : bounds.upper_by) = KeyBounds::Comparison{e->function, comparison->value == e->args[0]};
      return false;
    }
    (lower ? bounds.lower : bounds.upper) = comparison->value;
    (lower ? bounds.lower_inclusive : bounds.upper_inclusive) = comparison->op.size() == 2;
    return true;
  }

 private:
  struct Comparison {
    std::string_view op;  // "=", "<", "<=", ">", ">=", as seen from the part
    ExprPtr value;
  };

  bool IsPart(const ExprPtr& e) const {
    if (NondeterministicCollation(CollationOfType(e->type.oid)) != NondeterministicCollation(collation_)) return false;
    if (HasNondeterministicField(type_)) return false;  // an older release has created the index
    const ExprPtr& plain = Plain(e);
    if (part_->kind != Expr::Kind::kColumn) return SameExpr(*plain, *Plain(part_));
    return plain->kind == Expr::Kind::kColumn && plain->column == part_->column;
  }
  // The test of a composite value also looks at its fields.
  bool IsNullTest(const Expr& e) const {
    return e.kind == Expr::Kind::kIsNull && RepresentedAs(type_) != oid::kRecord && IsPart(e.args[0]);
  }
  // Whether the value is the same for all rows of the scan.
  bool IsGiven(const ExprPtr& e) const { return !Intersects(Reads(e), columns_) && IsSteady(e); }
  // What is compared with the rows of a subquery. One that depends on nothing is run once, locks and all.
  ExprPtr AsArrayOfRows(const Expr& e) const {
    if (e.subquery_kind != Expr::SubqueryKind::kAny || e.negated || e.args.size() != 1 || !e.query) return nullptr;
    if (e.operators[0]->name != "=" || !IsPart(e.args[0])) return nullptr;
    const Oid type = e.query->columns[0].type.oid;
    if (!OrderedAsKeys(type, type_) || ArrayTypeOf(type) == oid::kInvalid) return nullptr;
    auto array = std::make_shared<Expr>(e);
    array->subquery_kind = Expr::SubqueryKind::kArray;
    array->type = {ArrayTypeOf(type), -1};
    array->args.clear();
    array->operators.clear();
    return IsGiven(array) ? array : nullptr;
  }
  std::optional<Comparison> AsComparison(const ExprPtr& e) const {
    if (e->kind != Expr::Kind::kFunction || !e->op || e->args.size() != 2) return std::nullopt;
    if (!IsComparison(e->op->name) || LacksCollation(*e)) return std::nullopt;
    // Equal is equal in any order.
    if (e->op->name != "=" && CollationOfType(e->args[0]->type.oid) != collation_) return std::nullopt;
    if (e->op->name != "=" && !(HasKeysInOrder(e->args[0]->type.oid) && HasKeysInOrder(type_))) return std::nullopt;
    for (const bool swapped : {false, true}) {
      const ExprPtr value = AsComposite(type_, e->args[swapped ? 0 : 1]);
      if (!IsPart(AsComposite(type_, e->args[swapped ? 1 : 0])) || !IsGiven(value)) continue;
      return Comparison{swapped ? Mirrored(e->op->name) : std::string_view(e->op->name), value};
    }
    return std::nullopt;
  }
  // `a > 1 OR (a = 1 AND b > 2)`, which is (a, b) > (1, 2), has `a >= 1` in all its ways.
  void AddCommonBound(const Expr& ways, KeyBounds& bounds) const {
    for (const char side : {'>', '<'}) {
      ExprPtr& bound = side == '>' ? bounds.lower : bounds.upper;
      if (bound) continue;
      ExprPtr common;
      const auto is_bounded = [&](const ExprPtr& way) {
        std::vector<ExprPtr> conjuncts;
        SplitConjuncts(way, conjuncts);
        return std::any_of(conjuncts.begin(), conjuncts.end(), [&](const ExprPtr& e) {
          const auto comparison = AsComparison(e);
          if (!comparison || (comparison->op != "=" && comparison->op[0] != side)) return false;
          if (!common) common = comparison->value;
          return OrderedAsKeys(common->type.oid, type_) && SameExpr(*common, *comparison->value);
        });
      };
      if (std::all_of(ways.args.begin(), ways.args.end(), is_bounded)) bound = common;
    }
  }
  // `part`, NOT part, part IS TRUE, part IS FALSE.
  std::optional<bool> AsBool(const ExprPtr& e) const {
    if (IsPart(e)) return true;
    if (e->kind == Expr::Kind::kNot && IsPart(e->args[0])) return false;
    if (e->kind != Expr::Kind::kBooleanTest || e->negated || !IsPart(e->args[0])) return std::nullopt;
    if (e->test == ParsedExpr::Test::kTrue) return true;
    return e->test == ParsedExpr::Test::kFalse ? std::optional(false) : std::nullopt;
  }
  // What a parameter will be is not known: it may.
  static bool BeginsPlainly(const Expr& pattern) {
    if (pattern.kind != Expr::Kind::kConstant || pattern.value.is_null()) return true;
    const std::string_view text = pattern.value.as_bytes();
    return !text.empty() && text[0] != '%' && text[0] != '_';
  }

  const ExprPtr part_;
  const Oid type_;
  const Oid collation_;  // by whose rules the keys are in order
  const ColumnSet& columns_;
};

// Null: the scan does not have the column.
ExprPtr ColumnExpr(const Relation& scan, uint32_t ordinal) {
  const auto found = std::find(scan.ordinals.begin(), scan.ordinals.end(), ordinal);
  if (found == scan.ordinals.end()) return nullptr;
  const RelationColumn& column = scan.columns[size_t(found - scan.ordinals.begin())];
  return MakeColumn(column.id, column.type, column.name);
}

// One side of a range.
struct BoundFields {
  ExprPtr& value;
  std::vector<ExprPtr>& more;
  KeyBounds::Comparison& by;
  bool& inclusive;
};

// Of two bounds on one side, the tighter one is chosen at run time if they are comparable. Returns whether there is
// one.
bool Tighten(const BoundFields& from, const BoundFields& into, Expr::Kind choice) {
  if (!from.value) return true;
  if (!into.value) {
    into.value = from.value, into.more = from.more, into.by = from.by, into.inclusive = from.inclusive;
    return true;
  }
  constexpr size_t kBoundsMax = 100;  // each copies the earlier ones; the rest only filter
  if (from.value->type.oid == into.value->type.oid && !from.by.function && into.value->args.size() < kBoundsMax) {
    std::vector<ExprPtr> values = into.value->kind == choice ? into.value->args : std::vector{into.value};
    values.push_back(from.value);
    into.value = MakeExpr(choice, {from.value->type.oid}, std::move(values));
    into.more.clear();
    into.inclusive = true;
  }
  return false;
}

// Narrows `into`. False if the result may admit rows that one of the two excluded.
bool Intersect(KeyBounds& from, KeyBounds& into) {
  into.not_null |= from.not_null;
  if (from.like && !into.like) into.like = from.like, into.like_is_prefix = from.like_is_prefix;
  const auto lower = [](KeyBounds& b) { return BoundFields{b.lower, b.lower_more, b.lower_by, b.lower_inclusive}; };
  const auto upper = [](KeyBounds& b) { return BoundFields{b.upper, b.upper_more, b.upper_by, b.upper_inclusive}; };
  const bool is_exact = Tighten(lower(from), lower(into), Expr::Kind::kGreatest);
  return Tighten(upper(from), upper(into), Expr::Kind::kLeast) && is_exact;
}

enum class Conditions : uint8_t { kAll, kSingleValues, kAfterFirst };

class IndexMatcher {
 public:
  IndexMatcher(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index, Conditions conditions)
      : conditions_(conditions),
        scan_(scan),
        index_(scan.table->indexes[index]),
        number_(index),
        columns_(Outputs(scan)),
        conjuncts_(conjuncts),
        used_(conjuncts.size(), false) {}

  KeyMatch Run() {
    KeyMatch match{.index = number_, .skips_first = conditions_ == Conditions::kAfterFirst};
    for (size_t i = match.skips_first ? 1 : 0; i < index_.parts.size(); ++i) {
      const ExprPtr part = PartExpr(scan_, number_, i);
      if (!part) break;
      const PartMatcher matcher(part, index_.parts[i].type, columns_);
      if (FindValues(matcher)) continue;
      if (conditions_ != Conditions::kSingleValues) FindRange(i, matcher, match.bounds);
      break;
    }
    match.fixed_parts = steps_.size() + match.skips_first;
    match.bounding = std::move(bounding_);
    Assemble(match);
    for (size_t i = 0; i < conjuncts_.size(); ++i) {
      if (!used_[i] && !IsOfPredicate(conjuncts_[i])) match.rest.push_back(conjuncts_[i]);
    }
    return match;
  }

 private:
  // What a part may be: one of `values`, or an element of `array`.
  struct Step {
    std::vector<ExprPtr> values;
    ExprPtr array;
    bool is_single() const { return !array && values.size() == 1; }
  };

  void FindRange(size_t part, const PartMatcher& matcher, KeyBounds& bounds) {
    std::vector<size_t> answered;
    bool is_exact = true;
    for (size_t i = 0; i < conjuncts_.size(); ++i) {
      if (used_[i]) continue;
      KeyBounds own;
      if (!AddRowBound(part, matcher, conjuncts_[i], own) && matcher.AddRange(conjuncts_[i], own))
        answered.push_back(i);
      if (!own.has_range()) continue;
      bounding_.push_back(conjuncts_[i]);
      is_exact &= Intersect(own, bounds);
    }
    for (const size_t i : answered) used_[i] = is_exact;
  }

  // (a, b) > (1, 2) where a, b are parts, or the row's key behind them, that go the same way. What is NULL behind the
  // first is left to the filter.
  bool AddRowBound(size_t first, const PartMatcher& matcher, const ExprPtr& conjunct, KeyBounds& bounds) const {
    const auto comparison = matcher.AsRowComparison(conjunct);
    if (!comparison) return false;
    const bool is_lower = comparison->side == '>';
    ExprPtr& bound = is_lower ? bounds.lower : bounds.upper;
    if (bound) return false;
    bound = comparison->value;
    bool& inclusive = is_lower ? bounds.lower_inclusive : bounds.upper_inclusive;
    inclusive = true;
    std::vector<ExprPtr>& more = is_lower ? bounds.lower_more : bounds.upper_more;
    ExprPtr rest = comparison->rest;
    const std::vector<Table::KeyPart> parts = KeyPartsOf(*scan_.table, number_);
    for (size_t i = first + 1; i < parts.size() && rest; ++i) {
      const ExprPtr part = i < index_.parts.size() ? PartExpr(scan_, number_, i) : ColumnExpr(scan_, parts[i].ordinal);
      if (!part || parts[i].direction != parts[first].direction) break;
      const PartMatcher next(part, parts[i].type, columns_);
      if (const auto last = next.AsBound(rest, comparison->side)) {
        more.push_back(last->first);
        inclusive = last->second;
        break;
      }
      const auto inner = next.AsRowComparison(rest);
      if (!inner || inner->side != comparison->side) break;
      more.push_back(inner->value);
      rest = inner->rest;
    }
    return true;
  }

  bool FindValues(const PartMatcher& part) {
    for (size_t i = 0; i < conjuncts_.size(); ++i) {
      if (used_[i]) continue;
      if (auto value = part.AsValue(conjuncts_[i])) return Take(i, {.values = {std::move(*value)}, .array = nullptr});
    }
    if (conditions_ != Conditions::kAll) return false;
    const bool has_array = std::any_of(steps_.begin(), steps_.end(), [](const Step& s) { return s.array != nullptr; });
    for (size_t i = 0; i < conjuncts_.size() && !has_array; ++i) {
      if (used_[i]) continue;
      std::vector<ExprPtr> list = part.AsList(conjuncts_[i]);
      if (!list.empty() && list.size() * combinations_ <= kLookupKeysMax) {
        combinations_ *= list.size();
        return Take(i, {.values = std::move(list), .array = nullptr});
      }
      if (ExprPtr array = part.AsArray(conjuncts_[i])) return Take(i, {.values = {}, .array = std::move(array)});
    }
    return false;
  }
  bool Take(size_t conjunct, Step step) {
    used_[conjunct] = true;
    bounding_.push_back(conjuncts_[conjunct]);
    steps_.push_back(std::move(step));
    return true;
  }

  void Assemble(KeyMatch& match) const {
    const auto is_null = [](const Step& s) { return s.is_single() && !s.values[0]; };
    const auto array = std::find_if(steps_.begin(), steps_.end(), [](const Step& s) { return s.array != nullptr; });
    match.full_key = !steps_.empty() && steps_.size() == index_.parts.size() && index_.descriptor.unique &&
                     std::none_of(steps_.begin(), steps_.end(), is_null) &&
                     (array == steps_.end() || steps_.size() == 1);
    if (array != steps_.end()) match.array = array->array;
    if (match.full_key) {
      if (!match.array) match.keys = Product(steps_.begin(), steps_.end());
      return;
    }
    // Up to the last part that may have several values; single ones behind it are bounds.
    const auto last = std::find_if(steps_.rbegin(), steps_.rend(), [](const Step& s) { return !s.is_single(); });
    const auto lists_end = match.array ? array : last.base();
    if (lists_end != steps_.begin()) match.begins = Product(steps_.begin(), lists_end);
    for (auto step = match.array ? array + 1 : lists_end; step != steps_.end(); ++step) {
      match.bounds.equal.push_back(step->values[0]);
    }
  }

  using Steps = std::vector<Step>::const_iterator;
  static std::vector<std::vector<ExprPtr>> Product(Steps begin, Steps end) {
    std::vector<std::vector<ExprPtr>> keys = {{}};
    for (auto step = begin; step != end; ++step) {
      std::vector<std::vector<ExprPtr>> longer;
      for (const auto& key : keys) {
        for (const ExprPtr& value : step->values) {
          longer.push_back(key);
          longer.back().push_back(value);
        }
      }
      keys = std::move(longer);
    }
    return keys;
  }

  // Whether the conjunct is true of all rows that the index has.
  bool IsOfPredicate(const ExprPtr& conjunct) const {
    const ExprPtr predicate = PredicateOf(scan_, number_);
    std::vector<ExprPtr> own;
    SplitConjuncts(predicate, own);
    return std::any_of(own.begin(), own.end(), [&](const ExprPtr& e) { return SameExpr(*e, *conjunct); });
  }

  const Conditions conditions_;
  const Relation& scan_;
  const Table::Index& index_;
  const uint32_t number_;
  const ColumnSet columns_;
  const std::vector<ExprPtr>& conjuncts_;
  std::vector<bool> used_;
  std::vector<ExprPtr> bounding_;
  std::vector<Step> steps_;  // of the first parts
  size_t combinations_ = 1;
};

}  // namespace

bool HasKeysInOrder(Oid type) {
  return IsCollated(type) ? ElementTypeOf(PlainType(type)) == oid::kInvalid : !HasFieldSortedByRules(type);
}

const ExprPtr& Plain(const ExprPtr& expr) {
  const auto is_same_key = [](const Expr& e) {
    if (e.kind != Expr::Kind::kCast || !e.cast) return false;
    const Oid from = e.args[0]->type.oid;
    if (IsIntegral(from) && IsIntegral(e.type.oid)) return IntegerWidth(from) <= IntegerWidth(e.type.oid);
    if (e.cast->method != CastPath::Method::kRelabel) return false;
    const auto equality = [](Type type) { return NondeterministicCollation(CollationOfType(EqualityType(type))); };
    if (equality(e.type) != equality(e.args[0]->type)) return false;
    if (e.type.oid == oid::kTid) return IntegerWidth(from) != 0;
    return IsText(e.type.oid) && IsText(from) && e.type.typmod < 0 && CollationOfType(e.type.oid) != kUnclearCollation;
  };
  const ExprPtr* e = &expr;
  while (is_same_key(**e)) e = &(*e)->args[0];
  return *e;
}

ExprPtr PartExpr(const Relation& scan, uint32_t index, size_t part) {
  const Table::KeyPart& of = scan.table->indexes[index].parts[part];
  const IndexDescriptor& descriptor = scan.table->indexes[index].descriptor;
  if (IsInverted(descriptor) || descriptor.parts[part].by_length) return nullptr;
  if (of.ordinal == Table::KeyPart::kExpression) {
    const IndexExprs* const exprs = ExprsOf(scan, index);
    return exprs ? exprs->parts[part] : nullptr;
  }
  return ColumnExpr(scan, of.ordinal);
}

ExprPtr KeyValueFor(Oid column, const ExprPtr& value) {
  column = BaseTypeOf(column);
  const Oid type = BaseTypeOf(value->type.oid);
  if (type == column || (IsText(column) && IsText(type))) return value;
  const int want = IntegerWidth(column);
  const int have = IntegerWidth(type);
  if (want == 0 || have == 0) return nullptr;
  // A wider integer that does not fit equals no value of the column: kNarrow gives NULL, which finds nothing.
  // A narrower one is the same number; Datums of all integer types hold 64 bits.
  auto narrowed = std::make_shared<Expr>();
  narrowed->kind = Expr::Kind::kNarrow;
  narrowed->type = {column, -1};
  narrowed->args = {value};
  narrowed->position = value->position;
  return narrowed;
}

KeyMatch MatchKey(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index) {
  if (scan.table->virtual_table) return {.rest = conjuncts};
  return IndexMatcher(scan, conjuncts, index, Conditions::kAll).Run();
}

KeyMatch MatchValues(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index) {
  return IndexMatcher(scan, conjuncts, index, Conditions::kSingleValues).Run();
}

std::optional<KeyMatch> MatchAlternatives(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index) {
  constexpr size_t kAlternativesMax = 10'000;
  if (scan.table->virtual_table) return std::nullopt;
  for (size_t i = 0; i < conjuncts.size(); ++i) {
    const Expr& e = *conjuncts[i];
    if (e.kind != Expr::Kind::kOr || e.args.size() > kAlternativesMax || HasSubquery(e)) continue;
    KeyMatch match{.index = index, .rest = conjuncts, .fixed_parts = SIZE_MAX};
    std::vector<std::vector<ExprPtr>> keys, answered;
    for (const ExprPtr& alternative : e.args) {
      std::vector<ExprPtr> all;
      SplitConjuncts(alternative, all);
      all.insert(all.end(), conjuncts.begin(), conjuncts.begin() + ptrdiff_t(i));
      all.insert(all.end(), conjuncts.begin() + ptrdiff_t(i) + 1, conjuncts.end());
      const KeyMatch one = MatchValues(scan, all, index);
      keys.push_back(one.full_key ? one.keys[0] : one.bounds.equal);
      answered.push_back(one.bounding);
      match.fixed_parts = std::min(match.fixed_parts, keys.back().size());
      if (match.fixed_parts == 0) break;
    }
    if (match.fixed_parts == 0) continue;
    std::vector<ExprPtr> arms;
    for (auto& arm : answered) arms.push_back(MakeAnd({arm.begin(), arm.begin() + ptrdiff_t(match.fixed_parts)}));
    match.bounding = {MakeExpr(Expr::Kind::kOr, {oid::kBool}, std::move(arms))};
    bool has_null = false;
    for (auto& key : keys) {
      key.resize(match.fixed_parts);
      has_null = has_null || std::find(key.begin(), key.end(), nullptr) != key.end();
    }
    const Table::Index& of = scan.table->indexes[index];
    match.full_key = of.descriptor.unique && match.fixed_parts == of.parts.size() && !has_null;
    (match.full_key ? match.keys : match.begins) = std::move(keys);
    return match;
  }
  return std::nullopt;
}

std::optional<KeyMatch> MatchSkipping(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index) {
  if (scan.table->indexes[index].parts.size() < 2 || conjuncts.empty()) return std::nullopt;
  KeyMatch match = IndexMatcher(scan, conjuncts, index, Conditions::kAfterFirst).Run();
  return match.bounding.empty() ? std::nullopt : std::optional(std::move(match));
}

std::optional<PrefixTest> AsPrefixTest(const Expr& e) {
  if (e.kind != Expr::Kind::kFunction || e.args.size() != 2 || !IsText(e.args[0]->type.oid) || LacksCollation(e))
    return std::nullopt;
  if (IsOperator(e, "~~")) return PrefixTest{e.args[0], e.args[1], true};
  if (e.function->name == "starts_with" && e.function->oid < kFirstUserDescriptorId)
    return PrefixTest{e.args[0], e.args[1]};
  if (!IsOperator(e, "~") || !IsConstant(*e.args[1]) || e.args[1]->value.is_null()) return std::nullopt;
  const std::string_view pattern = e.args[1]->value.as_bytes();
  if (!pattern.starts_with('^') || pattern.find('|') != std::string_view::npos) return std::nullopt;
  size_t end = std::min(pattern.size(), pattern.find_first_of("\\^$.[]()*+?{}", 1));
  // A quantifier, which may follow a comment in parentheses, makes the last character optional.
  if (end < pattern.size() && std::string_view("*?{(").find(pattern[end]) != std::string_view::npos) {
    while (end > 1 && (uint8_t(pattern[--end]) & 0xC0) == 0x80) {
    }
  }
  if (end == 1) return std::nullopt;
  return PrefixTest{e.args[0], MakeConstant({oid::kText, -1}, Datum::Bytes(pattern.substr(1, end - 1)))};
}

bool IsUsable(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index) {
  if (index == 0) return true;
  const IndexDescriptor& descriptor = scan.table->indexes[index].descriptor;
  if (descriptor.state != IndexState::kPublic || IsInverted(descriptor)) return false;
  const ExprPtr predicate = PredicateOf(scan, index);
  return !predicate || Implies(conjuncts, predicate);
}

}  // namespace orrery::sql::optimizer
