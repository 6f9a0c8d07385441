#include "sql/optimizer/inverted.h"

#include <algorithm>

#include "orrery/sql/binder/implication.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "sql/optimizer/columns.h"

namespace orrery::sql::optimizer {
namespace {

// With an array: && is an operator of networks, too.
bool IsOverlap(const Expr& e) {
  return e.kind == Expr::Kind::kFunction && e.op && e.args.size() == 2 && (e.op->name == "&&" || e.op->name == "?|") &&
         ElementTypeOf(e.args[1]->type.oid) != oid::kInvalid;
}

// Null: the scan does not have the column.
ExprPtr DeclaredPart(const Relation& scan, uint32_t index, size_t position) {
  const IndexPart& part = scan.table->indexes[index].descriptor.parts[position];
  if (part.column_id == 0) {
    const IndexExprs* const exprs = ExprsOf(scan, index);
    return exprs ? exprs->parts[position] : nullptr;
  }
  const auto ordinal = std::find(scan.ordinals.begin(), scan.ordinals.end(), scan.table->OrdinalOfId(part.column_id));
  if (ordinal == scan.ordinals.end()) return nullptr;
  const RelationColumn& column = scan.columns[size_t(ordinal - scan.ordinals.begin())];
  return MakeColumn(column.id, column.type, column.name);
}

// `part op value` whichever way it is written; the value is the same for all rows of the scan.
struct Question {
  std::string_view op;
  ExprPtr value;
};
std::optional<Question> AsQuestion(const Expr& e, const Expr& part, const ColumnSet& columns) {
  if (e.kind != Expr::Kind::kFunction || !e.op || e.args.size() != 2) return std::nullopt;
  if (IsNondeterministic(e.args[0]->type.oid)) return std::nullopt;
  for (const bool swapped : {false, true}) {
    const ExprPtr& value = e.args[swapped ? 0 : 1];
    if (!SameExpr(*Plain(e.args[swapped ? 1 : 0]), part)) continue;
    if (Intersects(Reads(value), columns) || !IsSteady(value)) continue;
    const std::string_view op = e.op->name;
    if (!swapped) return Question{op, value};
    if (op == "<@") return Question{"@>", value};
    if (op == "@>") return Question{"<@", value};
    if (op == "~" && value->type.oid == kLquery) return Question{op, value};
    if (op == "&&" || op == "=" || op == "@@") return Question{op, value};
  }
  return std::nullopt;
}

bool HasOneElement(const Expr& e) {
  if (e.kind != Expr::Kind::kConstant || e.value.is_null()) return false;
  const Array array = Array::Unpack(e.value);
  return array.elements.size() == 1 && !array.elements[0].is_null();
}

// A pattern that all rows might match as far as trigrams tell.
bool HasNoTrigram(const Expr& e) {
  if (e.kind != Expr::Kind::kConstant || e.value.is_null()) return false;
  constexpr size_t kCharactersMin = 3;
  size_t longest = 0;
  size_t here = 0;
  for (const char c : e.value.as_bytes()) {
    here = c == '%' || c == '_' ? 0 : here + 1;
    longest = std::max(longest, here);
  }
  return longest < kCharactersMin;
}

ExprPtr CallOfKeyFunction(const Function& function, std::string_view op, std::vector<ExprPtr> args) {
  auto key = std::make_shared<Expr>();
  key->kind = Expr::Kind::kFunction;
  key->type = {oid::kBytea, -1};
  key->function = &function;
  key->name = op;
  key->args = std::move(args);
  return key;
}

// Null if the operator class does not answer the question.
ExprPtr KeyOfQuestion(InvertedClass of, const Expr& part, const Expr& conjunct, const Question& question) {
  if (of == InvertedClass::kNone) {
    const bool is_equality = question.op == "=" && conjunct.op->oid < kFirstUserOid;
    const ExprPtr value = is_equality ? KeyValueFor(part.type.oid, question.value) : nullptr;
    if (!value) return nullptr;
    const ExprPtr type = MakeConstant({oid::kOid}, Datum::Int(PlainType(part.type.oid)));
    return CallOfKeyFunction(InvertedKeyOfScalarFunction(), question.op, {value, type});
  }
  const Function* const function = InvertedKeyFunction(of, question.op);
  if (!function || (IsOverlap(conjunct) && !HasOneElement(*question.value))) return nullptr;
  if (of == InvertedClass::kTrigrams && HasNoTrigram(*question.value)) return nullptr;
  return CallOfKeyFunction(*function, question.op, {question.value});
}

std::optional<KeyMatch> MatchInvertedPart(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index,
                                          size_t position) {
  const std::vector<IndexPart>& parts = scan.table->indexes[index].descriptor.parts;
  const ExprPtr part = DeclaredPart(scan, index, position);
  if (!part) return std::nullopt;
  const ColumnSet columns = Outputs(scan);
  std::optional<KeyMatch> found;
  for (const ExprPtr& conjunct : conjuncts) {
    const auto question = AsQuestion(*conjunct, *part, columns);
    ExprPtr key = question ? KeyOfQuestion(InvertedClassOf(parts[position]), *part, *conjunct, *question) : nullptr;
    // What is written in the query is more likely to be rare than what a function has yet to give.
    if (!key || (found && question->value->kind != Expr::Kind::kConstant)) continue;
    if (parts.size() > 1) {
      const ExprPtr column = MakeConstant({oid::kInt4}, Datum::Int(int64_t(position)));
      key = CallOfKeyFunction(KeyInColumnFunction(), "", {key, column});
    }
    found = KeyMatch{.index = index, .rest = conjuncts, .bounding = {conjunct}, .fixed_parts = 1};
    found->bounds.equal = {std::move(key)};
  }
  return found;
}

}  // namespace

std::vector<KeyMatch> MatchInverted(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index) {
  if (scan.table->virtual_table) return {};
  const IndexDescriptor& descriptor = scan.table->indexes[index].descriptor;
  if (!IsInverted(descriptor) || descriptor.state != IndexState::kPublic) return {};
  if (const ExprPtr predicate = PredicateOf(scan, index); predicate && !Implies(conjuncts, predicate)) return {};
  std::vector<KeyMatch> matches;
  for (size_t i = 0; i < descriptor.parts.size(); ++i)
    if (auto match = MatchInvertedPart(scan, conjuncts, index, i)) matches.push_back(std::move(*match));
  return matches;
}

std::optional<KeyMatch> MatchSearch(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index) {
  const Table::Index& of = scan.table->indexes[index];
  if (!of.descriptor.declared_method.ends_with("gist") || of.parts[0].buckets > 0) return std::nullopt;
  KeyMatch match = MatchValues(scan, conjuncts, index);
  const ExprPtr part = match.fixed_parts < of.parts.size() ? DeclaredPart(scan, index, match.fixed_parts) : nullptr;
  if (!part || !(of.descriptor.parts[match.fixed_parts].by_length || part->type.oid == kLtree)) return std::nullopt;
  const ColumnSet columns = Outputs(scan);
  for (const ExprPtr& conjunct : match.rest) {
    const auto question = AsQuestion(*conjunct, *part, columns);
    if (!question || conjunct->op->oid >= kFirstUserOid) continue;
    match.bounds.search = KeySearchOf(part->type.oid, question->op, question->value->type.oid);
    if (match.bounds.search == KeySearch::kNone) continue;
    match.bounds.like = question->value;
    match.bounding.push_back(conjunct);
    return match;
  }
  return std::nullopt;
}

bool IsVectorDistance(const ExprPtr& e) {
  if (!e->op || e->op->result != oid::kFloat8) return false;
  const Oid type = e->op->left;
  return (type == kVector || type == kHalfVector || type == oid::kBit) && IsSteady(e) && SubqueryReads(e).empty();
}

ExprPtr MatchNearest(const Relation& scan, const std::vector<ExprPtr>& conjuncts, uint32_t index,
                     const Expr& distance) {
  const IndexDescriptor& descriptor = scan.table->indexes[index].descriptor;
  const std::optional<VectorMetric> metric = MetricOf(descriptor);
  if (!metric || descriptor.state != IndexState::kPublic) return nullptr;
  if (distance.kind != Expr::Kind::kFunction || !distance.op || distance.op->name != OperatorOfMetric(*metric))
    return nullptr;
  const ExprPtr predicate = PredicateOf(scan, index);
  const ExprPtr part = DeclaredPart(scan, index, 0);
  if (!part || (predicate && !Implies(conjuncts, predicate))) return nullptr;
  for (size_t side = 0; side < 2; ++side) {
    const ExprPtr& target = distance.args[1 - side];
    if (SameExpr(*distance.args[side], *part) && !Intersects(Reads(target), Outputs(scan)) && IsSteady(target))
      return target;
  }
  return nullptr;
}

ExprPtr AsAlternatives(const ExprPtr& conjunct) {
  const Expr& e = *conjunct;
  if (!IsOverlap(e) || e.args[1]->kind != Expr::Kind::kConstant || e.args[1]->value.is_null()) return nullptr;
  const Array array = Array::Unpack(e.args[1]->value);
  auto out = std::make_shared<Expr>();
  out->kind = Expr::Kind::kOr;
  out->type = {oid::kBool, -1};
  for (const Datum& element : array.elements) {
    if (element.is_null()) continue;
    auto one = std::make_shared<Expr>(e);
    one->args[1] = MakeConstant(e.args[1]->type, Array::OfList(array.element, {element}).Pack());
    out->args.push_back(std::move(one));
  }
  return out->args.size() < 2 ? nullptr : out;
}

}  // namespace orrery::sql::optimizer
