// The scan of a family table is an append of the scans of those members that pruning leaves.
#include <algorithm>

#include "orrery/sql/binder/implication.h"
#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/optimizer/partition_pruning.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/search/planner.h"

namespace orrery::sql::optimizer {
namespace {

// Equal for types whose values have the same form in keys.
Oid KeyClassOf(Oid type) {
  type = BaseTypeOf(PlainType(type));
  return IsIntegral(type) ? oid::kInt8 : type == oid::kVarchar ? oid::kText : type;
}

// Derives the tests on the key of one partitioned member from conditions.
class PartitionTestFinder {
 public:
  PartitionTestFinder(const FunctionCatalog& functions, const Relation& scan, uint32_t member, PartitionPruning& out)
      : functions_(functions),
        key_((*scan.members)[member]->exprs),
        types_(out.family->members[member].partitions->types()),
        columns_(Outputs(scan)),
        values_(out.values) {}

  PartitionTest OfAll(const Conjuncts& conjuncts) {
    PartitionTest all;
    for (const ExprPtr& e : conjuncts) {
      if (e->kind == Expr::Kind::kOr) {
        PartitionTest& any = all.args.emplace_back(PartitionTest{Kind::kOr});
        for (const ExprPtr& arm : e->args) any.args.push_back(OfAll(ConjunctsOf(arm)));
      }
      for (uint32_t part = 0; part < key_.size() && !e->negated; ++part) Add(e, part, all);
    }
    return all;
  }

 private:
  using Kind = PartitionTest::Kind;

  bool IsPart(const ExprPtr& e, uint32_t part) const {
    const bool is_relabeled = e->cast && e->cast->method == CastPath::Method::kRelabel && e->type.typmod < 0;
    if (KeyClassOf(e->type.oid) != KeyClassOf(types_[part]) || IsNondeterministic(e->type.oid)) return false;
    return SameExpr(*Plain(e), *Plain(key_[part])) || (is_relabeled && IsPart(e->args[0], part));
  }

  void Add(const ExprPtr& e, uint32_t part, PartitionTest& all) {
    const bool is_not = e->kind == Expr::Kind::kNot;
    if (IsPart(is_not ? e->args[0] : e, part))
      AddValue({Kind::kEqual, part}, MakeConstant({oid::kBool}, Datum::Bool(!is_not)), all);
    if (e->args.empty() || (e->function != nullptr && e->function->oid >= kFirstUserOid)) return;
    const bool is_left = IsPart(e->args[0], part);
    if (e->kind == Expr::Kind::kIsNull && is_left && RepresentedAs(PlainType(types_[part])) != oid::kRecord)
      all.args.push_back({Kind::kIsNull, part});
    if (e->kind == Expr::Kind::kIn && is_left) {
      PartitionTest& any = all.args.emplace_back(PartitionTest{Kind::kOr});
      for (size_t i = 1; i < e->args.size(); ++i) AddValue({Kind::kEqual, part}, e->args[i], any.args.emplace_back());
    }
    if (e->op == nullptr || e->args.size() != 2) return;
    const std::string_view op = e->op->name;
    if (e->kind == Expr::Kind::kAnyArray && is_left && op == "=") AddValue({Kind::kAnyOf, part}, e->args[1], all);
    if (e->kind != Expr::Kind::kFunction || (!is_left && !IsPart(e->args[1], part))) return;
    const ExprPtr& value = e->args[is_left ? 1 : 0];
    if (op == "=") AddValue({Kind::kEqual, part}, value, all);
    const auto order = [](Oid type) { return SortsByRules(CollationOfType(type)) ? CollationOfType(type) : 0; };
    if ((op == "<" || op == "<=" || op == ">" || op == ">=") && order(e->args[0]->type.oid) == order(types_[part]))
      AddValue({.kind = (op[0] == '<') == is_left ? Kind::kBelow : Kind::kAbove,
                .part = part,
                .is_inclusive = op.size() == 2},
               value, all);
  }

  void AddValue(PartitionTest test, ExprPtr value, PartitionTest& all) {
    if (!IsMovable(value) || Intersects(Reads(value), columns_)) return;
    const Oid wanted = KeyClassOf(types_[test.part]);
    const Oid given =
        KeyClassOf(test.kind == Kind::kAnyOf ? ElementTypeOf(PlainType(value->type.oid)) : value->type.oid);
    if (given != wanted) {
      // These comparisons convert the narrower type in the same way.
      if (test.kind == Kind::kAnyOf || !IsDateOrTimestamp(given) || !IsDateOrTimestamp(wanted)) return;
      const auto path = FindCast(functions_, given, {wanted}, CastContext::kImplicit);
      if (!path.ok()) return;
      const auto cast = std::make_shared<Expr>(*MakeExpr(Expr::Kind::kCast, {wanted}, {value}));
      cast->cast = std::make_shared<CastPath>(*path);
      value = cast;
    }
    test.value = uint32_t(std::ranges::find(values_, value) - values_.begin());
    if (test.value == values_.size()) values_.push_back(std::move(value));
    all.args.push_back(std::move(test));
  }

  const FunctionCatalog& functions_;
  const std::vector<ExprPtr>& key_;
  const std::vector<Oid>& types_;
  const ColumnSet columns_;
  std::vector<ExprPtr>& values_;
};

std::shared_ptr<PartitionPruning> PruneMembers(const FunctionCatalog& functions, const Relation& scan,
                                               const Conjuncts& conjuncts) {
  auto out = std::make_shared<PartitionPruning>();
  out->family = scan.table->family;
  for (uint32_t i = 0; i < scan.members->size(); ++i)
    if (out->family->members[i].partitions)
      out->tests[i] = PartitionTestFinder(functions, scan, i, *out).OfAll(conjuncts);
  out->planned = out->Select([](const Expr& e) { return IsConstant(e) ? std::optional(e.value) : std::nullopt; });
  return out;
}

RelationPtr FilteredBy(RelationPtr input, const Conjuncts& conjuncts) {
  if (conjuncts.empty()) return input;
  RelationPtr filter = Above(Relation::Kind::kFilter, std::move(input));
  filter->condition = MakeAnd(conjuncts);
  return filter;
}

// The rows of a member that pass the conjuncts, with the `wanted` columns of the family.
RelationPtr RowsOfMember(const Relation& scan, const RelationPtr& member, const std::vector<RelationColumn>& wanted,
                         const Conjuncts& conjuncts) {
  const ColumnSet own = Outputs(*member);
  Substitution constants;
  for (size_t i = 0; i < scan.columns.size(); ++i) {
    const Datum value =
        scan.ordinals[i] == scan.table->family->tableoid ? Datum::Int(int64_t(member->table->id().value())) : Datum();
    if (!own.contains(scan.columns[i].id)) constants[scan.columns[i].id] = MakeConstant(scan.columns[i].type, value);
  }
  const auto first_late = std::ranges::find_if(conjuncts, [&](const ExprPtr& e) {
    return std::ranges::any_of(Reads(e), [&](ColumnId id) { return constants.contains(id); });
  });
  RelationPtr project = Above(Relation::Kind::kProject, FilteredBy(member, {conjuncts.begin(), first_late}));
  project->columns = wanted;
  for (const RelationColumn& column : wanted) project->exprs.push_back(Substitute(ColumnOf(column), constants));
  return FilteredBy(std::move(project), {first_late, conjuncts.end()});
}

}  // namespace

Candidates Planner::PlanFamilyScan(const RelationPtr& scan, const Conjuncts& conjuncts, const Goal& goal) {
  const auto pruning = PruneMembers(context_.functions(), *scan, conjuncts);
  const auto append = std::make_shared<Relation>();
  for (const RelationColumn& column : scan->columns)
    if (context_.needed().contains(column.id)) append->columns.push_back(column);
  if (pruning->planned.empty()) {
    append->columns = scan->columns;
    return PlanLeaf(append);
  }
  append->kind = Relation::Kind::kSetOp;
  append->set_all = true;
  for (const uint32_t member : pruning->planned)
    append->inputs.push_back(RowsOfMember(*scan, (*scan->members)[member], append->columns, conjuncts));
  const size_t probes = context_.probe_count();
  Candidates out = Plan(append->inputs.size() == 1 ? append->inputs[0] : append, goal);
  if (append->inputs.size() == 1) return out;
  context_.KeepProbes(probes + 1);  // each execution would run those of all members
  context_.profiles().AddFamily(*scan, pruning->planned);
  const bool is_pruned = std::ranges::all_of(pruning->values, [](const ExprPtr& e) { return IsConstant(*e); });
  // An append that may stop early chooses its inputs at run time too, so that it can begin in the gateway's region.
  const auto has_home = [&](uint32_t member) { return !HomeRegionOf(*pruning->family, member).empty(); };
  if (is_pruned && !(goal.wants_startup && std::ranges::any_of(pruning->planned, has_home))) return out;
  const bool selects_one =
      !is_pruned && std::ranges::count(pruning->tests[0].args, PartitionTest::Kind::kEqual, &PartitionTest::kind) >=
                        ptrdiff_t(scan->table->descriptor.partition_key.size());
  const double part =
      selects_one ? 1 / double(std::min(append->inputs.size(), scan->table->descriptor.children.size())) : 1;
  for (Candidate& candidate : out) {
    const auto path = std::make_shared<Path>(*candidate.path);
    path->pruning = pruning;
    path->rows = cost::Rows(path->rows * part);
    path->cost = {path->cost.startup * part, path->cost.total * part};
    candidate.path = path;
  }
  return out;
}

}  // namespace orrery::sql::optimizer
