// System columns (PostgreSQL documentation, "System Columns"), as far as there is something true to say of them;
// docs/guide/system_columns.md says what clients may do with each.
#include "orrery/sql/types/system_columns.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/transaction_ids.h"
#include "orrery/sql/types/version_19.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/row_addresses.h"

namespace orrery::sql {
namespace {

// Changes a call of pg_current_xact_id() so that it assigns no ID: reading a catalog must not cost a write.
ExprPtr WithoutAssigningId(const Expr& call) {
  static const Function kApproximate = [&] {
    Function function = *call.function;
    function.evaluate = [](EvalContext& context, auto /*arguments*/, Datum* out) -> Status {
      *out = Datum::Int(FromUnsigned(ApproximateTransactionId(context)));
      return OkStatus();
    };
    return function;
  }();
  auto changed = std::make_shared<Expr>(call);
  changed->function = &kApproximate;
  return changed;
}

}  // namespace

// `of` is a table, not a view or a function; `name` one of IsSystemColumn.
StatusOr<ExprPtr> ColumnResolver::SystemColumn(const ScopeTable& of, const Scope& level, const std::string& name,
                                               int position) {
  std::vector<ExprPtr> columns;
  for (const ScopeColumn& column : level.columns) {
    if (column.table != of.alias) continue;
    if (columns.empty())
      context_.required().Need(column.mention, privilege::kSelect, ColumnIdOfNumber(FindSystemColumn(name)->number));
    columns.push_back(MakeColumn(column.id, column.type, column.name));
  }
  ExprPtr value;
  if (name == "tableoid" && of.table->family) {
    value = MakeColumn(of.present.id, of.present.type, name, of.alias);
  } else if (name == "tableoid") {
    value = MakeConstant({oid::kOid}, Datum::Int(int64_t(of.table->id().value())));
  } else if (name == "xmax" && of.writer != 0) {
    reads_writer_ = true;
    value = MakeColumn(of.writer, {oid::kXid}, name, of.alias);
  } else if (name == "xmax" && !of.is_deleted) {
    value = MakeConstant({oid::kXid}, Datum::Int(0));
  } else if (name == "xmin" && of.table->virtual_table) {
    // Its rows are made as they are read: tools that look for what has changed since find all of it.
    ASSIGN_OR_RETURN(const ExprPtr number, functions_.CallFunction("pg_current_xact_id", {}, position));
    ASSIGN_OR_RETURN(value, functions_.CallFunction("xid", {WithoutAssigningId(*number)}, position));
  } else if ((name == "cmin" || name == "cmax") && of.table->virtual_table) {
    value = MakeConstant({oid::kCid}, Datum::Int(0));
  } else if (name == "xmin" && !of.table->is_view()) {
    if (!context_.options().has_row_versions) return AwaitsUpgrade("the system column xmin");
    if (of.version != 0) context_.NoteRowVersion(of.version);
    if (of.version != 0 || context_.mode().keeps)
      value = MakeColumn(of.version != 0 ? of.version : context_.NewColumn(), {oid::kXid}, name, of.alias);
    else if (context_.row_versions() == RowVersions::kOmitted) context_.row_versions() = RowVersions::kWanted;
  } else if (name == "ctid" && !of.key.empty()) {
    value = AddressOfRow(of);
  }
  if (!value) return context_.At(UnsupportedError("system column " + name), position);
  if (of.nullable && value->kind == Expr::Kind::kConstant) {
    auto missing = New(Expr::Kind::kIsNull, {oid::kBool}, position);
    missing->args.push_back(PresenceOf(of, columns, position));
    auto out = New(Expr::Kind::kCase, value->type, position);
    out->args = {std::move(missing), MakeConstant(value->type, Datum()), value};
    return ExprPtr(std::move(out));
  }
  return BeginningAt(std::move(value), position);
}

}  // namespace orrery::sql
