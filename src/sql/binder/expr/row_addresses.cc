#include "sql/binder/expr/row_addresses.h"

#include <algorithm>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/types/row_handles.h"
#include "orrery/sql/types/system_types.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/function_resolver.h"

namespace orrery::sql {
namespace {

StatusOr<RowHandles*> HandlesOf(const EvalContext& context) {
  RowHandles* const handles = context.format.session != nullptr ? context.format.session->row_handles() : nullptr;
  if (handles == nullptr) return UnsupportedError("ctid outside of a session");
  return handles;
}

Status HandleOfKey(EvalContext& context, std::span<const Datum> key, Datum* out) {
  *out = Datum();
  if (std::ranges::all_of(key, &Datum::is_null)) return OkStatus();  // by an outer join
  ASSIGN_OR_RETURN(RowHandles* const handles, HandlesOf(context));
  const bool is_plain =
      key.size() == 1 && context.argument_types[0] == oid::kTid && RowHandles::IsPlain(key[0].as_int());
  ASSIGN_OR_RETURN(const int64_t handle, is_plain ? key[0].as_int() : handles->Add(context.argument_types, key));
  *out = Datum::Int(handle);
  return OkStatus();
}

Status ColumnOfHandle(EvalContext& context, std::span<const Datum> args, Datum* out) {
  ASSIGN_OR_RETURN(const RowHandles* const handles, HandlesOf(context));
  ASSIGN_OR_RETURN(*out, handles->Column(args[0].as_int(), size_t(args[1].as_int()), Oid(args[2].as_int())));
  return OkStatus();
}

const Function& HandleFunction() {
  static const Function kFunction{.name = "row_handle",
                                  .arguments = {oid::kAny},
                                  .result = oid::kTid,
                                  .volatility = Volatility::kStable,
                                  .strict = false,
                                  .variadic_any = true,
                                  .needs_argument_types = true,
                                  .evaluate = &HandleOfKey};
  return kFunction;
}

// The same function, for calls whose arguments are exactly the columns that the handle stores.
const Function& ReversibleHandleFunction() {
  static const Function kFunction = HandleFunction();
  return kFunction;
}

std::shared_ptr<Expr> HandleOf(std::vector<ExprPtr> key) {
  auto call = New(Expr::Kind::kFunction, {oid::kTid}, -1);
  call->function = &HandleFunction();
  call->args = std::move(key);
  return call;
}

}  // namespace

ExprPtr AddressOfRow(const ScopeTable& table) {
  std::vector<ExprPtr> key;
  key.reserve(table.key.size());
  for (const RelationColumn& column : table.key)
    key.push_back(MakeColumn(column.id, column.type, column.name, table.alias));
  const Oid type = key[0]->type.oid;
  const bool is_number = key.size() == 1 && (type == oid::kInt2 || type == oid::kInt4 || type == oid::kInt8);
  const auto address = is_number ? std::make_shared<Expr>(*Represented(key[0], oid::kTid)) : HandleOf(key);
  address->name = "ctid";
  address->qualifier = table.alias;
  // Children may have other keys, whose columns are NULL in the rest of the family.
  if (!is_number && key.size() == table.table->key().size() && type != oid::kTid)
    address->function = &ReversibleHandleFunction();
  return address;
}

StatusOr<ExprPtr> KeyAtAddress(FunctionResolver& functions, const Expr& address, const ExprPtr& value) {
  static const Function kColumn{.name = "key_of_handle",
                                .arguments = {oid::kTid, oid::kInt4, oid::kOid},
                                .result = oid::kAny,
                                .volatility = Volatility::kStable,
                                .evaluate = &ColumnOfHandle};
  if (address.function != &ReversibleHandleFunction()) return ExprPtr();
  if (value->kind != Expr::Kind::kConstant && value->kind != Expr::Kind::kParameter) return ExprPtr();
  std::vector<ExprPtr> tests;
  for (const ExprPtr& column : address.args) {
    const auto part = New(Expr::Kind::kFunction, column->type, -1);
    part->function = &kColumn;
    part->args = {value, MakeConstant({oid::kInt4}, Datum::Int(int64_t(tests.size()))),
                  MakeConstant({oid::kOid}, Datum::Int(column->type.oid))};
    ASSIGN_OR_RETURN(tests.emplace_back(), functions.ApplyOperator("=", column, part, -1));
  }
  return MakeAnd(std::move(tests));
}

void NarrowAddresses(BindContext& context, std::string_view statement, Output& output) {
  constexpr std::string_view kStart = "DECLARE c";
  const auto is_address = [](const ResultColumn& column) {
    return column.type.oid == oid::kTid && column.name == "ctid";
  };
  const auto at = size_t(std::ranges::find_if(output.result, is_address) - output.result.begin());
  if (at == output.result.size()) return;
  if (!statement.starts_with(kStart) || statement.find(" CURSOR FOR\nSELECT ") == std::string_view::npos) return;
  const auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = output.root->columns;
  for (const RelationColumn& column : project->columns)
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  project->exprs[at] = HandleOf({project->exprs[at]});
  project->columns[at].id = context.NewColumn();
  project->inputs = {std::exchange(output.root, project)};
  context.MarkUncacheable();
}

}  // namespace orrery::sql
