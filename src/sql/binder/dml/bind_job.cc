// A table job as an INSERT: rows as they are become rows of the changed table.
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {
namespace {

// What rows have in a column that came after them.
ExprPtr MissingOf(const ColumnDescriptor& column) {
  Datum value;
  const TupleReader reader({{.id = column.id, .type = column.type, .slot = 0, .missing = {}}});
  if (column.missing && !reader.Read(*column.missing, std::span<Datum>(&value, 1)).ok()) value = Datum();
  return MakeConstant(column.full_type(), value.Owned());
}

// Existing rows need not satisfy a constraint that is NOT VALID.
void DropUnvalidatedChecks(const Table& table, BoundRowRules& rules) {
  for (const CheckDescriptor& check : table.descriptor.checks)
    if (check.not_valid) std::erase_if(rules.checks, [&](const BoundCheck& bound) { return bound.name == check.name; });
}

// A rewrite runs no expression whose inputs it leaves unchanged. It is the owner's code, and may fail by now.
void DropUnaffectedRules(const TableJob& job, BoundRowRules& rules) {
  const Table& table = *job.to;
  const auto is_affected = [&](std::string_view sql) {
    return std::ranges::any_of(job.computed, [&](const TableJob::Computed& computed) {
      return UsesColumn(sql, table.columns()[size_t(table.OrdinalOfId(computed.column_id))].name);
    });
  };
  for (const CheckDescriptor& check : table.descriptor.checks) {
    if (!is_affected(check.sql) &&
        std::ranges::count(job.from->descriptor.checks, check.sql, &CheckDescriptor::sql) > 0)
      std::erase_if(rules.checks, [&](const BoundCheck& bound) { return bound.name == check.name; });
  }
  std::erase_if(rules.generated, [&](const BoundAssignment& assignment) {
    return std::ranges::count(job.computed, table.columns()[assignment.ordinal].id, &TableJob::Computed::column_id) ==
           0;
  });
}

}  // namespace

StatusOr<std::vector<ExprPtr>> RowBinder::ConvertedRow(const TableJob& job, std::span<const ColumnId> old_row) {
  const Table& from = *job.from;
  std::vector<ExprPtr> exprs;
  for (const ColumnDescriptor& column : job.to->columns()) {
    const int ordinal = from.OrdinalOfId(column.id);
    if (ordinal < 0) {
      exprs.push_back(MissingOf(column));
    } else {
      exprs.push_back(MakeColumn(old_row[size_t(ordinal)], column.full_type(), column.name));
    }
  }
  for (const TableJob::Computed& computed : job.computed) {
    const int ordinal = job.to->OrdinalOfId(computed.column_id);
    if (ordinal < 0) return InternalError("a table job computes a column that is not there");
    ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(computed.sql));
    ASSIGN_OR_RETURN(const ExprPtr expr,
                     expressions_.Bind(*parsed, TableBinder::StoredScope(from, old_row, "transform expressions")));
    ASSIGN_OR_RETURN(exprs[size_t(ordinal)], coercer_.Assign(expr, job.to->columns()[size_t(ordinal)], -1));
  }
  return exprs;
}

StatusOr<std::shared_ptr<const BoundTargetRow>> RowBinder::TargetRow(const TablePtr& table,
                                                                     std::span<const ColumnId> row) {
  const Requirements::Uncalled uncalled(context_.required());
  TableJob job{.from = table, .to = table->target};
  for (const PendingChange::Computed& computed : table->descriptor.change->computed)
    job.computed.push_back({computed.column_id, computed.sql});
  BoundTargetRow out;
  ASSIGN_OR_RETURN(out.values, ConvertedRow(job, row));
  for (size_t i = 0; i < out.values.size(); ++i) out.row.push_back(context_.NewColumn());
  ASSIGN_OR_RETURN(out.rules, RowRules(job.to, out.row, RowChange::kMove));
  DropUnvalidatedChecks(*job.to, out.rules);
  return std::make_shared<const BoundTargetRow>(std::move(out));
}

StatusOr<BoundStatement> RowBinder::JobInsert(const TableJob& job) {
  const Table& from = *job.from;
  auto rows = std::make_shared<Relation>();
  rows->kind = Relation::Kind::kExternal;
  std::vector<ColumnId> old_row;
  for (const ColumnDescriptor& column : from.columns()) {
    old_row.push_back(context_.NewColumn());
    rows->columns.push_back({old_row.back(), column.name, column.full_type()});
  }
  ASSIGN_OR_RETURN(std::vector<ExprPtr> exprs, ConvertedRow(job, old_row));
  RETURN_IF_ERROR(context_.CheckCalls());
  BoundInsert insert;
  insert.table = job.to;
  insert.input = FullRow(*job.to, std::move(rows), std::move(exprs));
  for (size_t i = 0; i < job.to->columns().size(); ++i) insert.new_row.push_back(context_.NewColumn());
  ASSIGN_OR_RETURN(insert.rules, RowRules(job.to, insert.new_row, RowChange::kMove));
  DropUnvalidatedChecks(*job.to, insert.rules);
  if (from.descriptor.storage != job.to->descriptor.storage) DropUnaffectedRules(job, insert.rules);
  BoundStatement out;
  out.command = "INSERT";
  out.node = std::move(insert);
  out.uses = std::move(context_.uses());
  out.cacheable = false;
  return out;
}

}  // namespace orrery::sql
