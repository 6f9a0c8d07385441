// Expressions with user-defined types: stored constants, conditions and defaults of domains, composite values.
#include <algorithm>
#include <functional>
#include <optional>

#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/text_io.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/domain_rules.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

// A constant of a stored expression has the numbers of labels.
std::optional<Datum> ExpressionBinder::StoredLabels(const ParsedExpr& cast, Type type) const {
  const std::vector<std::string>& names = cast.type.names;
  if (names.size() != 2 || names[0] != kTypesByOid || cast.args[0]->kind != ParsedExpr::Kind::kString)
    return std::nullopt;
  if (HoldsComposite(type.oid)) {
    auto row = ParseStoredRow(type.oid, cast.args[0]->text, context_.options().format);
    return row.ok() ? std::optional(std::move(*row)) : std::nullopt;
  }
  const Oid element = ElementTypeOf(type.oid);
  if (FindEnum(element == oid::kInvalid ? type.oid : element) == nullptr) return std::nullopt;
  const Oid number = element == oid::kInvalid ? oid::kInt8 : ArrayTypeOf(oid::kInt8);
  auto value = ParseText({number, -1}, cast.args[0]->text, context_.options().format);
  if (!value.ok()) return std::nullopt;
  if (element == oid::kInvalid) return std::move(*value);
  Array array = Array::Unpack(*value);
  array.element = element;
  return array.Pack();
}

StatusOr<ExprPtr> ExpressionBinder::DomainCondition(const ParsedExpr& expr, Type base) {
  Scope scope;
  scope.clause = "check constraints";
  const ColumnId value = context_.NewColumn();
  scope.columns.push_back({.table = "", .name = "value", .id = value, .type = base});
  ASSIGN_OR_RETURN(const ExprPtr bound, Bind(expr, scope));
  ASSIGN_OR_RETURN(const ExprPtr condition, coercer_.CoerceBool(bound, "CHECK"));
  if (HasSubquery(*condition)) return context_.Error("0A000", "cannot use subquery in check constraint", expr.position);
  const std::function<ExprPtr(const ExprPtr&)> with_value = [&](const ExprPtr& e) -> ExprPtr {
    if (e->kind != Expr::Kind::kColumn) return MapChildren(e, with_value);
    auto out = New(Expr::Kind::kFunction, e->type, e->position);
    out->function = &CheckedValue();
    out->name = "VALUE";
    return out;
  };
  return with_value(condition);
}

// What a column without a DEFAULT of its own has: its domain's, or NULL, which the domain may refuse.
StatusOr<ExprPtr> ExpressionBinder::DomainDefault(const ColumnDescriptor& column) {
  const ExprPtr null = MakeConstant({oid::kUnknown}, Datum());
  if (FindDomain(column.type) == nullptr) return MakeConstant(column.full_type(), Datum());
  ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
  const TypeDescriptor* const descriptor = access->FindType(DescriptorId(column.type));
  if (descriptor == nullptr || !descriptor->default_sql)
    return coercer_.CoerceToDomain(null, column.type, CastContext::kAssignment);
  ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(*descriptor->default_sql));
  Scope nothing;
  nothing.clause = "DEFAULT expressions";
  ASSIGN_OR_RETURN(const ExprPtr expr, Bind(*parsed, nothing));
  return coercer_.AssignStored(expr, column);
}

// ---- composite types

StatusOr<ExprPtr> ExpressionBinder::FieldOfType(const ExprPtr& row, const std::string& name, int position) {
  context_.MarkNamesTypes();
  const UserType* type = FindComposite(row->type.oid);
  const bool may_differ = type != nullptr && type->is_changing.load() && context_.options().format.session != nullptr;
  const UserTypePtr own = may_differ ? context_.options().format.session->TypeAsChanged(type->info.oid) : nullptr;
  if (own) type = own.get();
  const std::optional<PartId> id = ParsePartName(name);
  for (size_t i = 0; type != nullptr && i < type->fields.size(); ++i) {
    const bool is_it = id && id->object == type->info.oid ? id->number == i + 1 : type->fields[i].name == name;
    if (type->fields[i].dropped || !is_it) continue;
    auto out = New(Expr::Kind::kFunction, type->fields[i].type, position);
    out->function = &RecordField();
    out->args = {row, MakeConstant({oid::kInt4}, Datum::Int(int64_t(i)))};
    return ExprPtr(std::move(out));
  }
  return context_.Error(
      "42703", "column \"" + name + "\" not found in data type " + std::string(TypeName(row->type.oid)), position);
}

// The arguments are the attributes by position, dropped ones included. Attributes that were added since are NULL.
StatusOr<ExprPtr> ExpressionBinder::StoredRow(const ParsedExpr& call, const Scope& scope) {
  ASSIGN_OR_RETURN(const Oid oid, catalog_.MadeType({.names = call.names, .position = call.position}));
  const UserType* const type = FindComposite(oid);
  if (type == nullptr || call.args.size() > type->fields.size() || call.over) return Function(call, scope);
  auto out = New(Expr::Kind::kFunction, {type->info.oid, -1}, call.position);
  out->function = &RecordConstructor();
  for (size_t i = 0; i < type->fields.size(); ++i) {
    const UserType::Field& field = type->fields[i];
    ExprPtr value = MakeConstant({field.type.oid, -1}, Datum());
    if (i < call.args.size() && !field.dropped) {
      ASSIGN_OR_RETURN(const ExprPtr bound, Bind(*call.args[i], scope));
      ASSIGN_OR_RETURN(value, coercer_.Coerce(bound, field.type, CastContext::kExplicit));
    }
    out->args.push_back(std::move(value));
  }
  return coercer_.Fold(std::move(out));
}

// Of a row that is made here the field is what it is made of.
ExprPtr ExpressionBinder::FieldOfRecord(const ExprPtr& row, size_t number, Type type, int position) {
  if (row->function == &RecordConstructor()) return row->args[number];
  if (row->function == &WholeRow()) return row->args[number + 1];  // NULL as well where there is no row
  auto field = New(Expr::Kind::kFunction, type, position);
  field->function = &RecordField();
  field->args = {row, MakeConstant({oid::kInt4}, Datum::Int(int64_t(number)))};
  return coercer_.Fold(std::move(field));
}

// name(row) means (row).name if no function fits. Returns null for any other call.
ExprPtr ExpressionBinder::CallAsField(const ParsedExpr& call, const ExprPtr& row) {
  const std::string& name = call.names[0];
  if (RepresentedAs(row->type.oid) != oid::kRecord || call.names.size() > 1 || call.variadic ||
      !functions_.NoAggregateSyntax(call).ok() || functions_.ChooseFunction(name, {&row->type.oid, 1}).ok())
    return nullptr;
  ExprPtr field;
  if (row->type.oid == oid::kRecord) {
    const std::vector<RowColumn> columns = columns_.ColumnsOfRow(*row);
    const auto found = std::ranges::find(columns, name, &RowColumn::name);
    if (found != columns.end()) field = FieldOfRecord(row, size_t(found - columns.begin()), found->type, call.position);
  } else if (const StatusOr<ExprPtr> found = FieldOfType(row, name, call.position); found.ok()) {
    field = *found;
  }
  if (field && context_.mode().notes) context_.mode().notes->CalledField(call);
  return field;
}

StatusOr<std::vector<ExprPtr>> ExpressionBinder::FieldsOfValue(const ParsedExpr& expr, const Scope& scope) {
  ASSIGN_OR_RETURN(const ExprPtr row, Bind(expr, scope));
  const UserType* const type = FindComposite(row->type.oid);
  const std::vector<RowColumn> columns = columns_.ColumnsOfRow(*row);
  if (RepresentedAs(row->type.oid) != oid::kRecord)
    return context_.Error("42809", "type " + std::string(TypeName(row->type.oid)) + " is not composite", -1);
  if (type == nullptr && columns.empty())
    return context_.At(UnsupportedError("expansion of composite values"), expr.position);
  std::vector<ExprPtr> out;
  for (size_t i = 0; i < columns.size() && type == nullptr; ++i) {
    const auto field = std::make_shared<Expr>(*FieldOfRecord(row, i, columns[i].type, expr.position));
    field->name = columns[i].name;
    if (context_.mode().notes) context_.mode().notes->RecordField(expr, field->name);
    out.push_back(field);
  }
  if (type == nullptr) return out;
  for (const UserType::Field& field : type->fields) {
    if (field.dropped) continue;
    ASSIGN_OR_RETURN(const ExprPtr value, FieldOfType(row, field.name, expr.position));
    const auto named = std::make_shared<Expr>(*value);
    named->name = field.name;
    out.push_back(named);
  }
  return out;
}

static bool AssignsByUserFunction(const FunctionCatalog& functions, Oid source, Type target) {
  if (functions.additions().casts.empty() || target.oid == oid::kInvalid) return false;
  const auto path = FindCast(functions, source, target, CastContext::kAssignment);
  const Function* const function = path.ok() ? ScalarPathOf(*path).function : nullptr;
  return function != nullptr && function->oid >= kFirstUserOid;
}

// ROW(…) where a composite type is wanted: its fields take the types of the attributes. Other expressions as they are.
// What does not fit is told at the cast, if there is one.
StatusOr<ExprPtr> ExpressionBinder::BindAs(const ParsedExpr& expr, const Scope& scope, Type target, CastContext context,
                                           int cast_position) {
  const UserType* const type = expr.kind == ParsedExpr::Kind::kRow ? FindComposite(target.oid) : nullptr;
  const bool has_star = std::any_of(expr.args.begin(), expr.args.end(), [](const ParsedExprPtr& arg) {
    return arg && arg->kind == ParsedExpr::Kind::kStar;
  });
  if (type == nullptr || has_star) {
    ASSIGN_OR_RETURN(ExprPtr value, Bind(expr, scope));
    const bool may_be_captured = expr.is_stored && context == CastContext::kAssignment &&
                                 AssignsByUserFunction(context_.options().functions, value->type.oid, target);
    return may_be_captured ? coercer_.AssignStored(value, {.type = target.oid, .typmod = target.typmod}) : value;
  }
  context_.MarkNamesTypes();
  const auto mismatch = [&](const std::string& detail, int position) {
    return context_
        .Error("42846", "cannot cast type record to " + std::string(TypeName(target.oid)),
               cast_position < 0 ? position : cast_position)
        .WithDetail(detail);
  };
  auto out = New(Expr::Kind::kFunction, {type->info.oid, -1}, expr.position);
  out->function = &RecordConstructor();
  size_t next = 0;
  for (const UserType::Field& field : type->fields) {
    if (field.dropped) {
      out->args.push_back(MakeConstant({field.type.oid, -1}, Datum()));
      continue;
    }
    if (next >= expr.args.size()) return mismatch("Input has too few columns.", expr.position);
    const ParsedExpr& arg = *expr.args[next++];
    ASSIGN_OR_RETURN(const ExprPtr bound, BindAs(arg, scope, field.type, context));
    if (bound->type.oid != oid::kUnknown &&
        !CanCast(context_.options().functions, bound->type.oid, field.type.oid, context))
      return mismatch("Cannot cast type " + std::string(TypeName(bound->type.oid)) + " to " +
                          std::string(TypeName(field.type.oid)) + " in column " + std::to_string(next) + ".",
                      bound->position);
    ASSIGN_OR_RETURN(ExprPtr value, coercer_.Coerce(bound, field.type, context));
    out->args.push_back(std::move(value));
  }
  if (next < expr.args.size()) return mismatch("Input has too many columns.", expr.position);
  ExprPtr row = coercer_.Fold(std::move(out));
  if (context_.mode().notes) context_.mode().notes->Bound(expr, row, scope);
  return row;
}

}  // namespace orrery::sql
