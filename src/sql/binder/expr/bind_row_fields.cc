// What fields a row has whose type, record, does not say them. (row).a and (row).* ask.
#include <algorithm>

#include "orrery/sql/binder/relation.h"
#include "orrery/sql/binder/routine_binding.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/expr/column_resolver.h"

namespace orrery::sql {

namespace {

std::vector<RowColumn> OutputsOf(const sql::Function& function) {
  std::vector<RowColumn> out;
  for (const sql::Function::Output& output : function.outputs) out.push_back({std::string(output.name), {output.type}});
  return out;
}

bool IsNullConstant(const Expr& expr) { return expr.kind == Expr::Kind::kConstant && expr.value.is_null(); }

bool SameColumns(std::span<const RowColumn> a, std::span<const RowColumn> b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](const RowColumn& x, const RowColumn& y) { return x.name == y.name && x.type == y.type; });
}

// Of what is written out, or comes from a function.
std::vector<RowColumn> ColumnsOfMadeRow(const Expr& row) {
  if (row.function && (row.kind == Expr::Kind::kSet || !row.function->outputs.empty())) return OutputsOf(*row.function);
  std::vector<RowColumn> out;
  std::vector<RowField> fields;
  if (row.type.oid == oid::kRecord && IsConstant(row) && !row.value.is_null()) {
    fields = FieldsOf(row.value);
    for (const RowField& field : fields) out.push_back({field.name, {field.type}});
  } else if (row.function == &RecordConstructor() || row.function == &WholeRow()) {
    for (const ExprPtr& arg : std::span(row.args).subspan(row.function == &WholeRow() ? 1 : 0)) {
      out.push_back({"", arg->type});
      fields.push_back({arg->type.oid, Datum()});
    }
    if (!row.value.is_null()) fields = FieldsOf(WithFieldNames(PackFields(fields), row.value));
    for (size_t i = 0; i < out.size(); ++i) out[i].name = fields[i].name;
  }
  for (size_t i = 0; i < out.size(); ++i)
    if (out[i].name.empty()) out[i].name = "f" + std::to_string(i + 1);
  return out;
}

}  // namespace

// Empty where that is not known, or differs from row to row. Fields without a name are f1, f2 …
std::vector<RowColumn> ColumnResolver::ColumnsOfRow(const Expr& row) const {
  std::vector<const Expr*> values;  // the row is one of them
  switch (row.kind) {
    case Expr::Kind::kColumn: {
      const auto found = row_columns_.find(row.column);
      return found == row_columns_.end() ? std::vector<RowColumn>() : found->second;
    }
    case Expr::Kind::kSubquery:
      if (row.subquery_kind != Expr::SubqueryKind::kScalar || !row.query) return {};
      return ColumnsOfRowIn(*row.query, row.query->columns[0].id);
    case Expr::Kind::kCase:
      for (size_t i = 1; i < row.args.size(); i += 2) values.push_back(row.args[i].get());
      values.push_back(row.args.back().get());
      break;
    case Expr::Kind::kCoalesce:
    case Expr::Kind::kGreatest:
    case Expr::Kind::kLeast:
      for (const ExprPtr& arg : row.args) values.push_back(arg.get());
      break;
    case Expr::Kind::kParameter:
      if (const RoutineUses* const uses = context_.options().routine_uses) {
        for (const VariableUse& use : uses->variables)
          if (use.slot == row.index) return use.columns;
      }
      return {};
    case Expr::Kind::kNullIf: return ColumnsOfRow(*row.args[2]);
    default: return ColumnsOfMadeRow(row);
  }
  std::erase_if(values, [](const Expr* value) { return IsNullConstant(*value); });
  if (values.empty()) return {};
  std::vector<RowColumn> out = ColumnsOfRow(*values[0]);
  for (const Expr* const other : std::span(values).subspan(1))
    if (!SameColumns(out, ColumnsOfRow(*other))) return {};
  return out;
}

// Of a column of a query: what has made it is looked for below.
std::vector<RowColumn> ColumnResolver::ColumnsOfRowIn(const Relation& query, ColumnId column) const {
  const Relation* next = nullptr;
  for (const Relation* at = &query;; at = next) {
    if (const auto found = row_columns_.find(column); found != row_columns_.end()) return found->second;
    if (at == nullptr) return {};
    const auto is_it = [&](const RelationColumn& c) { return c.id == column; };
    const size_t i = size_t(std::find_if(at->columns.begin(), at->columns.end(), is_it) - at->columns.begin());
    const bool makes = at->kind == Relation::Kind::kProject || at->kind == Relation::Kind::kAggregate;
    if (makes && i < at->columns.size()) {
      if (i >= at->exprs.size()) return {};  // an aggregate
      if (at->exprs[i]->kind != Expr::Kind::kColumn) return ColumnsOfRow(*at->exprs[i]);
      column = at->exprs[i]->column;
    }
    for (const SetCall& call : at->sets) {
      if (call.function == nullptr || call.outputs.size() != 1 || call.outputs[0].id != column) continue;
      return OutputsOf(*call.function);
    }
    next = nullptr;
    for (const auto& input : at->inputs)
      if (!next && std::any_of(input->columns.begin(), input->columns.end(), is_it)) next = input.get();
  }
}

// `columns` have the rows of those of `query`, in their order.
void ColumnResolver::NoteRowColumns(const Relation& query, std::span<const RelationColumn> columns) {
  for (size_t i = 0; i < columns.size() && i < query.columns.size(); ++i) {
    if (columns[i].type.oid != oid::kRecord) continue;
    std::vector<RowColumn> found = ColumnsOfRowIn(query, query.columns[i].id);
    const auto [known, is_new] = row_columns_.emplace(columns[i].id, found);
    if (!is_new && !SameColumns(known->second, found)) known->second.clear();  // of two sides of a UNION
  }
}

}  // namespace orrery::sql
