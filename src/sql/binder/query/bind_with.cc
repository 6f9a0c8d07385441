// WITH: each query is bound where it stands. One that is read once, and may run however often, is put in the place
// where it is read, as PostgreSQL does; any other is computed once for all its readers.
#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/parser/parsed_merge.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/constant_parts.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/with_order.h"

namespace orrery::sql {

namespace {

// Which columns a query reads, and which it defines.
struct ColumnUse {
  std::map<ColumnId, ExprPtr> read;
  std::set<ColumnId> defined;

  void Add(const Relation& relation) {
    for (const RelationColumn& column : relation.columns) defined.insert(column.id);
    VisitExprs(relation, [this](const ExprPtr& expr) { Add(expr); });
    for (const RelationPtr& input : relation.inputs) Add(*input);
  }
  void Add(const ExprPtr& expr) {
    if (expr->kind == Expr::Kind::kColumn) read.emplace(expr->column, expr);
    for (const ExprPtr& arg : expr->args)
      if (arg) Add(arg);
    if (expr->query) Add(*expr->query);
  }
};

// How deep a query is, expressions included, with the WITH queries that are inlined into it.
class InlinedDepth {
 public:
  // A deeper query is computed by itself. A chain of any length is thus planned in pieces, in linear time, and leaves
  // room for what reads it (IsShallow).
  bool MayInline(const Relation& query) const { return Of(query, 0) <= kMax; }
  void Inlined(const Relation& scan, const Relation& query) { below_[&scan] = Of(query, 0); }

 private:
  static constexpr size_t kPerRelation = 16;  // in levels of expressions
  static constexpr size_t kMax = 640 * kPerRelation;

  // Both stop once the depth exceeds kMax.
  size_t Of(const Relation& relation, size_t above) const {
    const size_t here = above + kPerRelation;
    if (here > kMax) return here;
    const auto inlined = below_.find(&relation);
    if (inlined != below_.end()) return here + inlined->second;
    size_t depth = here;
    VisitExprs(relation, [&](const ExprPtr& expr) { depth = std::max(depth, Of(*expr, here)); });
    for (const RelationPtr& input : relation.inputs) depth = std::max(depth, Of(*input, here));
    return depth;
  }
  size_t Of(const Expr& expr, size_t above) const {
    size_t depth = expr.query ? Of(*expr.query, above) : above;
    for (const ExprPtr& arg : expr.args)
      if (arg) depth = std::max(depth, Of(*arg, above + 1));
    return depth;
  }

  std::unordered_map<const Relation*, size_t> below_;  // by the scan that a query replaces
};

bool Scans(const Relation& relation, uint32_t common) {
  return (relation.kind == Relation::Kind::kCommonScan && relation.commons[0] == common) ||
         std::ranges::any_of(relation.inputs, [&](const RelationPtr& input) { return Scans(*input, common); });
}

// Such a query is not inlined: the executor recognizes a recursive term by a scan outside its subqueries.
bool ReadsWorkingTable(const CteFrame& frame) {
  for (const CteFrame* outer = frame.outer; outer != nullptr; outer = outer->outer)
    if (outer->is_itself && Scans(*frame.output.root, outer->number)) return true;
  return false;
}

// Whether the WITH query has a reference that awaits its plan, and so has every recursive query that contains it.
bool IsScanned(const CteFrame& frame) {
  for (const CteFrame* part = &frame; part != nullptr; part = part->owner)
    if (part->scans.empty() || !part->scans[0]) return false;
  return true;
}

// Returns the number of aggregate calls in the scope's query and in all outer queries.
size_t CountAggregates(const Scope* scope) {
  size_t count = 0;
  for (; scope != nullptr; scope = scope->parent) count += scope->query ? scope->query->aggregates.size() : 0;
  return count;
}

}  // namespace

std::vector<ExprPtr> OuterColumns(const Relation& relation) {
  ColumnUse use;
  use.Add(relation);
  std::vector<ExprPtr> out;
  for (const auto& [id, expr] : use.read)
    if (!use.defined.contains(id)) out.push_back(expr);
  return out;
}

const std::vector<ParsedCte>* TopCtes(const ParsedNode& node) {
  if (const auto* select = std::get_if<ParsedSelectPtr>(&node)) return &(*select)->ctes;
  if (const auto* insert = std::get_if<ParsedInsert>(&node)) return &insert->ctes;
  if (const auto* update = std::get_if<ParsedUpdate>(&node)) return &update->ctes;
  if (const auto* deletion = std::get_if<ParsedDelete>(&node)) return &deletion->ctes;
  if (const auto* merge = std::get_if<MergeStatementPtr>(&node)) return &(*merge)->ctes;
  if (const auto* copy = std::get_if<ParsedCopy>(&node)) return copy->query ? &copy->query->ctes : nullptr;
  return nullptr;
}

Status QueryBinder::EnterWith(const std::vector<ParsedCte>& ctes, const Scope* parent, CteFrames& frames) {
  RETURN_IF_ERROR(CheckStackDepth());
  if (ctes.empty()) return OkStatus();
  std::set<std::string_view> names;
  for (const ParsedCte& cte : ctes)
    if (!names.insert(cte.name).second)
      return context_.Error("42712", "WITH query name \"" + cte.name + "\" specified more than once", cte.position);
  const WithOrder order = OrderOf(ctes);
  if (!order.message.empty()) return context_.Error(order.sqlstate, order.message, order.position);
  context_.nesting().hidden_ctes.insert(context_.nesting().hidden_ctes.end(), order.ctes.rbegin(), order.ctes.rend());
  for (const ParsedCte* const next : order.ctes) {
    const ParsedCte& cte = *next;
    CteFrame* const visible = context_.nesting().ctes;
    const size_t first_own = frames.size();
    // Both terms of a recursive query may reference its own WITH queries, so these are bound as its siblings.
    if (cte.query && !cte.query->ctes.empty() && ReadsItself(cte))
      RETURN_IF_ERROR(EnterWith(cte.query->ctes, parent, frames));
    auto frame = std::make_unique<CteFrame>();
    for (size_t i = first_own; i < frames.size(); ++i)
      if (frames[i]->owner == nullptr) frames[i]->owner = frame.get();
    frame->cte = &cte;
    frame->outer = context_.nesting().ctes;
    frame->parent = parent;
    frame->number = next_common_++;
    const size_t aggregates = CountAggregates(parent);
    RETURN_IF_ERROR(BindCte(*frame));
    // The executor runs a data-modifying WITH query even if nothing references it. The same holds for an aggregate of
    // an outer query.
    if (cte.change || CountAggregates(parent) != aggregates) context_.required().ReadCommon(int(frame->number) + 1);
    if (cte.change && &ctes != top_ctes_)
      return context_.Error("0A000", "WITH clause containing a data-modifying statement must be at the top level",
                            cte.position);
    context_.nesting().hidden_ctes.pop_back();
    frame->outer = visible;
    context_.nesting().ctes = frame.get();
    frames.push_back(std::move(frame));
  }
  return OkStatus();
}

// A data change as a query: what it RETURNs.
StatusOr<Output> QueryBinder::Change(const ParsedCte& cte) {
  const Requirements::Query level(context_.required());
  const auto* const top_ctes = std::exchange(top_ctes_, nullptr);
  const ParsedNode& node = cte.change->node;
  auto change = std::make_shared<BoundStatement>();
  change->command = CommandName(node);
  if (!std::holds_alternative<ParsedInsert>(node) && !std::holds_alternative<ParsedUpdate>(node) &&
      !std::holds_alternative<ParsedDelete>(node) && !std::holds_alternative<MergeStatementPtr>(node))
    return InternalError("no data change inside WITH");
  if (std::holds_alternative<MergeStatementPtr>(node)) context_.NeedVersion26();
  ASSIGN_OR_RETURN(change->node, changes_.BindChange(node));
  top_ctes_ = top_ctes;
  change->constant_errors = FindConstantErrors(change->node, context_.options().format);
  Output output;
  output.result = change->result();
  output.root = std::make_shared<Relation>();
  output.root->kind = Relation::Kind::kChange;
  for (const ResultColumn& column : output.result)
    output.root->columns.push_back({context_.NewColumn(), column.name, column.type});
  output.root->change = std::move(change);
  return output;
}

Status QueryBinder::BindCte(CteFrame& frame) {
  const Requirements::Common own(context_.required(), int(frame.number) + 1);
  const ParsedCte& cte = *frame.cte;
  CteFrame* const saved = context_.nesting().ctes;
  context_.nesting().ctes = frame.outer;
  const bool may_recur = cte.query && cte.recursive && cte.query->set_operation == SetOperation::kUnion &&
                         (cte.query->ctes.empty() || ReadsItself(cte));
  auto output = cte.change  ? Change(cte)
                : may_recur ? RecursiveUnion(frame)
                            : Select(*cte.query, frame.parent, Unknowns::kToText);
  context_.nesting().ctes = saved;
  if (!output.ok()) return output.status();
  if ((cte.search || cte.cycle) && !frame.is_recursive)
    return context_.Error("42601", "WITH query is not recursive", cte.position);
  const size_t columns = output->result.size() - frame.added_columns;
  if (cte.columns.size() > columns)
    return context_.Error("42P10",
                          "WITH query \"" + cte.name + "\" has " + std::to_string(columns) + " columns available but " +
                              std::to_string(cte.columns.size()) + " columns specified",
                          cte.position);
  for (size_t i = 0; i < cte.columns.size(); ++i) output->result[i].name = cte.columns[i];
  frame.output = std::move(*output);
  frame.outer_columns = OuterColumns(*frame.output.root);
  return OkStatus();
}

StatusOr<RelationPtr> QueryBinder::FromCte(CteFrame& frame, const ParsedFrom& item, Scope& scope) {
  context_.required().ReadCommon(int(frame.number) + 1);
  const std::string& name = frame.cte->name;
  if (frame.cte->change && frame.output.result.empty())
    return context_.Error("0A000", "WITH query \"" + name + "\" does not have a RETURNING clause", item.position);
  const bool in_place =
      frame.cte->materialized == ParsedCte::Materialized::kNever && !frame.is_recursive && !ReadsWorkingTable(frame);
  if (in_place && InlinedDepth().MayInline(*frame.output.root) && !HasSideEffects(*frame.output.root)) {
    // Put in place for every reader, each with columns of its own.
    Output output = frame.output;
    if (!frame.scans.empty()) RETURN_IF_ERROR(BindCte(frame));
    frame.scans.push_back(nullptr);
    output = frame.output;
    RETURN_IF_ERROR(AddOutput(output, item.alias, name, scope));
    scope.tables.back().unlockable = "a WITH query";
    return WithPresence(output.root, scope);
  }
  auto scan = std::make_shared<Relation>();
  scan->kind = Relation::Kind::kCommonScan;
  scan->alias = name;
  scan->commons = {frame.number};
  scan->exprs = frame.outer_columns;
  for (const ResultColumn& column : frame.output.result)
    scan->columns.push_back({context_.NewColumn(), column.name, column.type});
  columns_.NoteRowColumns(*frame.output.root, scan->columns);
  frame.scans.push_back(scan);
  RETURN_IF_ERROR(AddOutput({scan, frame.output.result}, item.alias, name, scope));
  // What SEARCH and CYCLE add is no part of * in the query itself.
  for (size_t i = 0; i < frame.added_columns && frame.is_itself; ++i)
    scope.columns.rbegin()[ptrdiff_t(i)].merged = true;
  scope.tables.back().unlockable = "a WITH query";
  return WithPresence(std::move(scan), scope);
}

// What has read the queries of WITH is bound: those that nobody has read are left out.
RelationPtr QueryBinder::LeaveWith(const CteFrames& frames, RelationPtr root) {
  auto with = std::make_shared<Relation>();
  with->kind = Relation::Kind::kWith;
  with->columns = root->columns;
  with->inputs = {root};
  InlinedDepth depth;
  std::vector<const CteFrame*> inlined;  // afterwards, so that no query is looked at again as a part of the next
  for (const auto& frame : frames) {
    const bool changes = frame->cte->change != nullptr;
    if (!changes && !IsScanned(*frame)) continue;
    const RelationPtr& query = frame->output.root;
    if (changes || frame->scans.size() > 1 || frame->is_recursive ||
        frame->cte->materialized == ParsedCte::Materialized::kAlways || !depth.MayInline(*query) ||
        HasSideEffects(*query) || ReadsWorkingTable(*frame)) {
      context_.required().ReadCommon(int(frame->number) + 1);  // it can run even if its readers do not
      with->commons.push_back(frame->number);
      with->inputs.push_back(query);
      continue;
    }
    depth.Inlined(*frame->scans[0], *query);
    inlined.push_back(frame.get());
  }
  for (const CteFrame* const frame : inlined) {
    const RelationPtr& query = frame->output.root;
    Relation& scan = *frame->scans[0];  // the tree above holds this very node
    scan.kind = Relation::Kind::kProject;
    scan.commons.clear();
    scan.exprs.clear();
    for (const RelationColumn& column : query->columns)
      scan.exprs.push_back(MakeColumn(column.id, column.type, column.name));
    scan.inputs = {query};
  }
  return with->commons.empty() ? root : with;
}

}  // namespace orrery::sql
