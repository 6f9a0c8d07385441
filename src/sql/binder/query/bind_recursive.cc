// WITH RECURSIVE, SEARCH and CYCLE. These two add columns that tell by which rows a row was found: the first term
// begins them, the recursive one goes on with those of the row that it reads.
#include <algorithm>
#include <utility>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/select_block.h"
#include "sql/binder/query/set_terms.h"
#include "sql/binder/query/with_order.h"

namespace orrery::sql {

namespace {

// The term that begins a recursive query gives it its types: the other one must not make them wider.
Status CheckBegins(const std::string& what, Type begun, Type overall) {
  if (begun.oid != overall.oid || begun.typmod != overall.typmod) {
    const std::string fault =
        what + " has type " + FormatType(begun) + " in non-recursive term but type " + FormatType(overall) + " overall";
    return Status(Code::kInvalidArgument, "42804", fault)
        .WithHint("Cast the output of the non-recursive term to the correct type.");
  }
  const std::string first = NameOfCollation(begun.collation);
  const std::string other = NameOfCollation(overall.collation);
  if (!IsCollatable(begun.oid) || other.empty() || first == other) return OkStatus();
  const std::string fault =
      what + " has collation \"" + first + "\" in non-recursive term but collation \"" + other + "\" overall";
  return Status(Code::kInvalidArgument, "42P21", fault)
      .WithHint("Use the COLLATE clause to set the collation of the non-recursive term.");
}

// As its binder, for one call.
class Traversal {
 public:
  Traversal(BindContext& context, ExpressionBinder& expressions, const ParsedCte& cte)
      : context_(context),
        expressions_(expressions),
        coercer_(expressions.coercer()),
        functions_(expressions.functions()),
        cte_(cte) {}

  // How many columns are added.
  size_t columns() const { return (cte_.search ? 1 : 0) + (cte_.cycle ? 2 : 0); }

  StatusOr<Output> Begin(Output first) {
    if (columns() == 0) return first;
    const bool is_left_plain = cte_.query->left->set_operation == SetOperation::kNone;
    if (!is_left_plain || cte_.query->right->set_operation != SetOperation::kNone)
      return context_.Error("0A000", std::string("with a SEARCH or CYCLE clause, the ") +
                                         (is_left_plain ? "right" : "left") + " side of the UNION must be a SELECT");
    for (size_t i = 0; i < first.result.size(); ++i)
      names_.push_back(i < cte_.columns.size() ? cte_.columns[i] : first.result[i].name);
    RETURN_IF_ERROR(Check());
    const RelationPtr project = Over(first.root);
    if (cte_.search) {
      const ExprPtr row = RowOf(*first.root, cte_.search->columns, cte_.search->depth_first ? nullptr : Depth(0));
      Add(*project, cte_.search->sequence, cte_.search->depth_first ? ListOf(row) : row, first);
    }
    if (cte_.cycle) {
      ASSIGN_OR_RETURN(const Marks marks, MarksOf());
      Add(*project, cte_.cycle->mark, marks.no, first);
      Add(*project, cte_.cycle->path, ListOf(RowOf(*first.root, cte_.cycle->columns, nullptr)), first);
    }
    first.root = project;
    return first;
  }

  // The last columns of `step` are those of the rows that it has read.
  StatusOr<Output> Continue(Output step) const {
    if (columns() == 0) return step;
    const size_t own = step.result.size() - columns();
    const RelationPtr before = step.root;
    const auto read = [&](size_t column) {
      return MakeColumn(before->columns[column].id, before->columns[column].type, before->columns[column].name);
    };
    const RelationPtr project = Over(before);
    project->columns.resize(own);
    project->exprs.resize(own);
    step.result.resize(own);
    size_t next = own;
    if (cte_.search) {
      const ExprPtr sequence = read(next++);
      ExprPtr depth;
      if (!cte_.search->depth_first) {
        ASSIGN_OR_RETURN(depth, functions_.ApplyOperator("+", DepthOf(sequence), Depth(1), -1));
      }
      const ExprPtr row = RowOf(*before, cte_.search->columns, depth);
      Add(*project, cte_.search->sequence, depth ? row : Appended(sequence, row), step);
    }
    if (cte_.cycle) {
      ASSIGN_OR_RETURN(const Marks marks, MarksOf());
      const ExprPtr mark = read(next++);
      const ExprPtr path = read(next++);
      const ExprPtr row = RowOf(*before, cte_.cycle->columns, nullptr);
      Add(*project, cte_.cycle->mark, Either(IsIn(row, path), marks), step);
      Add(*project, cte_.cycle->path, Appended(path, row), step);
      auto open = std::make_shared<Relation>();  // a row that closes a cycle leads nowhere
      open->kind = Relation::Kind::kFilter;
      open->columns = before->columns;
      ASSIGN_OR_RETURN(open->condition, functions_.ApplyOperator("<>", mark, marks.yes, -1));
      open->inputs = {before};
      project->inputs = {std::move(open)};
    }
    step.root = project;
    return step;
  }

 private:
  struct Marks {
    ExprPtr yes, no;
  };

  Status Check() const {
    const auto is_known = [&](const std::string& name) {
      return std::find(names_.begin(), names_.end(), name) != names_.end();
    };
    const auto check = [&](const std::vector<std::string>& columns, const std::string& what, int position) -> Status {
      for (size_t i = 0; i < columns.size(); ++i) {
        if (!is_known(columns[i]))
          return context_.Error("42601", what + " column \"" + columns[i] + "\" not in WITH query column list",
                                position);
        if (std::find(columns.begin(), columns.begin() + ptrdiff_t(i), columns[i]) != columns.begin() + ptrdiff_t(i))
          return context_.Error("42701", what + " column \"" + columns[i] + "\" specified more than once", position);
      }
      return OkStatus();
    };
    const auto is_free = [&](const std::string& name, const std::string& what, int position) {
      if (!is_known(name)) return OkStatus();
      return context_.Error("42601", what + " column name \"" + name + "\" already used in WITH query column list",
                            position);
    };
    const auto differ = [&](const std::string& a, const std::string& b, const std::string& what, int position) {
      return a != b ? OkStatus() : context_.Error("42601", what + " column name are the same", position);
    };
    const auto& search = cte_.search;
    const auto& cycle = cte_.cycle;
    if (search) {
      RETURN_IF_ERROR(check(search->columns, "search", search->position));
      RETURN_IF_ERROR(is_free(search->sequence, "search sequence", search->position));
    }
    if (!cycle) return OkStatus();
    RETURN_IF_ERROR(check(cycle->columns, "cycle", cycle->position));
    RETURN_IF_ERROR(is_free(cycle->mark, "cycle mark", cycle->position));
    RETURN_IF_ERROR(MarksOf().status());
    RETURN_IF_ERROR(differ(cycle->mark, cycle->path, "cycle mark column name and cycle path", cycle->position));
    RETURN_IF_ERROR(is_free(cycle->path, "cycle path", cycle->position));
    if (!search) return OkStatus();
    const std::string sequence = "search sequence column name and cycle ";
    RETURN_IF_ERROR(differ(search->sequence, cycle->mark, sequence + "mark", search->position));
    return differ(search->sequence, cycle->path, sequence + "path", search->position);
  }

  StatusOr<Marks> MarksOf() const {
    Scope nothing;
    nothing.clause = "CYCLE";
    std::vector<ExprPtr> both;
    for (const ParsedExprPtr* const parsed : {&cte_.cycle->value, &cte_.cycle->default_value}) {
      ASSIGN_OR_RETURN(ExprPtr bound, expressions_.Bind(**parsed, nothing));
      both.push_back(std::move(bound));
    }
    ASSIGN_OR_RETURN(const Oid common, coercer_.CommonTypeOf(both, "CYCLE"));
    for (ExprPtr& mark : both) {
      ASSIGN_OR_RETURN(mark, coercer_.Coerce(mark, {common}, CastContext::kImplicit));
    }
    return Marks{both[0], both[1]};
  }

  static RelationPtr Over(const RelationPtr& input) {
    auto project = std::make_shared<Relation>();
    project->kind = Relation::Kind::kProject;
    project->columns = input->columns;
    for (const RelationColumn& column : input->columns)
      project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
    project->inputs = {input};
    return project;
  }

  void Add(Relation& project, const std::string& name, const ExprPtr& expr, Output& output) const {
    project.columns.push_back({context_.NewColumn(), name, expr->type});
    project.exprs.push_back(expr);
    output.result.push_back({name, expr->type, 0, 0});
  }

  // ROW(first, columns…) of a row of `relation`.
  ExprPtr RowOf(const Relation& relation, const std::vector<std::string>& columns, const ExprPtr& first) const {
    auto row = New(Expr::Kind::kFunction, {oid::kRecord}, -1);
    row->function = &RecordConstructor();
    if (first) row->args.push_back(first);
    for (const std::string& name : columns) {
      const auto at = size_t(std::find(names_.begin(), names_.end(), name) - names_.begin());
      const RelationColumn& column = relation.columns[at];
      row->args.push_back(MakeColumn(column.id, column.type, column.name));
    }
    return row;
  }
  static ExprPtr ListOf(const ExprPtr& row) {
    auto list = New(Expr::Kind::kFunction, {ArrayTypeOf(oid::kRecord)}, -1);
    list->function = &ArrayConstructor();
    list->args = {row};
    return list;
  }
  ExprPtr Appended(const ExprPtr& list, const ExprPtr& row) const {
    constexpr Oid kArrayCat = 383;
    auto out = New(Expr::Kind::kFunction, list->type, -1);
    out->function = context_.options().functions.FindFunction(kArrayCat);
    out->args = {list, ListOf(row)};
    return out;
  }
  static ExprPtr Depth(int64_t depth) { return MakeConstant({oid::kInt8}, Datum::Int(depth)); }
  static ExprPtr DepthOf(const ExprPtr& sequence) {
    auto field = New(Expr::Kind::kFunction, {oid::kInt8}, -1);
    field->function = &RecordField();
    field->args = {sequence, MakeConstant({oid::kInt4}, Datum::Int(0))};
    return field;
  }
  ExprPtr IsIn(const ExprPtr& row, const ExprPtr& path) const {
    auto any = New(Expr::Kind::kAnyArray, {oid::kBool}, -1);
    any->op = context_.options().functions.ExactOperator("=", oid::kRecord, oid::kRecord);
    any->function = any->op->function;
    any->args = {row, path};
    return any;
  }
  static ExprPtr Either(const ExprPtr& condition, const Marks& marks) {
    auto out = New(Expr::Kind::kCase, marks.yes->type, -1);
    out->args = {condition, marks.yes, marks.no};
    return out;
  }

  BindContext& context_;
  ExpressionBinder& expressions_;
  TypeCoercer& coercer_;
  FunctionResolver& functions_;
  const ParsedCte& cte_;
  std::vector<std::string> names_;  // of the query's own columns
};

}  // namespace

Status QueryBinder::Block::CheckRecursion(const BindContext& context) const {
  if (query.aggregates.empty()) return OkStatus();
  for (const CteFrame* frame = context.nesting().ctes; frame; frame = frame->outer) {
    if (!frame->is_itself || frame->scans.empty()) continue;
    const std::vector<RelationColumn>& read = frame->scans[0]->columns;
    const auto is_read = [&](const ScopeColumn& column) {
      if (read.empty() || column.id != read[0].id) return false;
      return std::any_of(scope.tables.begin(), scope.tables.end(), [&](const ScopeTable& table) {  // not by a subquery
        return table.alias == column.table && table.unlockable == "a WITH query";
      });
    };
    if (std::any_of(scope.columns.begin(), scope.columns.end(), is_read)) {
      return context.Error("42P19", "aggregate functions are not allowed in a recursive query's recursive term",
                           query.aggregates[0].position);
    }
  }
  return OkStatus();
}

Status QueryBinder::Block::CarryTraversal(const BindContext& context) {
  for (const CteFrame* frame = context.nesting().ctes; frame; frame = frame->outer) {
    if (!frame->is_itself || frame->added_columns == 0 || &select != frame->cte->query->right.get()) continue;
    if (frame->scans.empty()) continue;  // not recursive
    const size_t size = frame->output.result.size();
    for (size_t i = size - frame->added_columns; i < size; ++i) {
      const auto is_read = [&](const ScopeColumn& column) {
        return frame->scans.size() == 1 && column.id == frame->scans[0]->columns[i].id;
      };
      const auto column = std::find_if(scope.columns.begin(), scope.columns.end(), is_read);
      if (column == scope.columns.end())
        return context.Error("0A000",
                             "with a SEARCH or CYCLE clause, the recursive reference to WITH query \"" +
                                 frame->cte->name + "\" must be at the top level of its right-hand SELECT",
                             frame->cte->position);
      targets.push_back({.expr = MakeColumn(column->id, column->type, column->name), .name = column->name});
    }
  }
  return OkStatus();
}

// WITH RECURSIVE: the second term of a UNION reads the common table that both make (exec/common_table.cc).
StatusOr<Output> QueryBinder::RecursiveUnion(CteFrame& frame) {
  const ParsedCte& cte = *frame.cte;
  const ParsedSelect& query = *cte.query;
  const std::string title = "recursive query \"" + cte.name + "\"";
  Traversal traversal(context_, expressions_, cte);
  ASSIGN_OR_RETURN(Output first, Select(*query.left, frame.parent, Unknowns::kToText));
  ASSIGN_OR_RETURN(first, traversal.Begin(std::move(first)));
  CteFrame itself;
  itself.cte = &cte;
  itself.outer = frame.outer;
  itself.parent = frame.parent;
  itself.number = frame.number;
  itself.is_recursive = itself.is_itself = true;
  itself.added_columns = traversal.columns();
  itself.output = first;
  for (size_t i = 0; i < std::min(cte.columns.size(), first.result.size()); ++i)
    itself.output.result[i].name = cte.columns[i];
  CteFrame* const saved = context_.nesting().ctes;
  context_.nesting().ctes = &itself;
  auto step = Select(*query.right, frame.parent, Unknowns::kKeep);
  context_.nesting().ctes = saved;
  if (!step.ok()) return step.status();
  if (itself.scans.empty() && !ReadsItself(cte)) {  // RECURSIVE is written, but not needed
    if (traversal.columns() > 0) return context_.Error("42601", "WITH query is not recursive", cte.position);
    return Select(query, frame.parent, Unknowns::kToText);
  }
  const auto unsupported = [&](const std::string& what, int position) {
    return context_.Error("0A000", what + " in a recursive query is not implemented", position);
  };
  if (!query.order_by.empty()) return unsupported("ORDER BY", query.order_by[0].expr->position);
  if (query.offset) return unsupported("OFFSET", query.offset->position);
  if (query.limit) return unsupported("LIMIT", query.limit->position);
  if (!query.locking.empty()) return unsupported("FOR UPDATE/SHARE", -1);
  if (step->result.size() != first.result.size())
    return context_.Error("42601", "each UNION query must have the same number of columns", FirstPosition(*step));
  std::vector<Type> types;
  for (size_t i = 0; i < first.result.size(); ++i) {
    const Type pair[] = {first.result[i].type, step->result[i].type};
    const Oid both[] = {pair[0].oid, pair[1].oid};
    const auto common = CommonType(context_.options().functions, both, "UNION");
    if (!common.ok()) return context_.At(common.status(), step->PositionOf(i));
    Type overall{*common, CommonTypmod(pair)};
    ASSIGN_OR_RETURN(overall.collation, collations_.CommonCollation(pair, query.set_all, step->PositionOf(i)));
    if (!query.set_all)
      RETURN_IF_ERROR(coercer_.CheckCompares(*common, TypeCoercer::Needs::kEquality, first.PositionOf(i)));
    const Status begins = CheckBegins(title + " column " + std::to_string(i + 1), pair[0], overall);
    if (!begins.ok()) return context_.At(begins, first.PositionOf(i));
    types.push_back(pair[0]);
  }
  RETURN_IF_ERROR(coercer_.CoerceOutput(*step, types, CastContext::kImplicit, "UNION"));
  ASSIGN_OR_RETURN(*step, traversal.Continue(std::move(*step)));
  Output output;
  output.root = std::make_shared<Relation>();
  output.root->kind = Relation::Kind::kSetOp;
  output.root->set_operation = SetOperation::kUnion;
  output.root->set_all = query.set_all;
  for (const ResultColumn& column : first.result) {
    output.root->columns.push_back({context_.NewColumn(), column.name, column.type});
    output.result.push_back({column.name, column.type, 0, 0});
  }
  for (const Output* const side : {&first, &*step}) columns_.NoteRowColumns(*side->root, output.root->columns);
  output.root->inputs = {std::move(first.root), std::move(step->root)};
  frame.is_recursive = true;
  frame.added_columns = traversal.columns();
  return output;
}

}  // namespace orrery::sql
