#include "sql/binder/stored_types.h"

#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/text_io.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

namespace {

// The numbers of labels in their place.
std::string ValueText(Oid type, const Datum& value) {
  if (HoldsComposite(type)) return StoredRowText(type, value);
  if (FindEnum(type) != nullptr) return std::to_string(value.as_int());
  const Oid element = ElementTypeOf(type);
  if (element == oid::kInvalid || FindEnum(element) == nullptr) return FormatText(type, value, FormatContext());
  Array array = Array::Unpack(value);
  array.element = oid::kInt8;
  return FormatText(ArrayTypeOf(oid::kInt8), array.Pack(), FormatContext());
}

}  // namespace

std::string StoredTypeName(Type type) {
  const UserType* const made = FindUserType(type.oid);
  if (made == nullptr) return FormatType(type);
  const std::string oid = std::to_string(made->info.oid);
  return std::string(kTypesByOid) + ".\"" + oid + "\"" + (made->info.oid == type.oid ? "" : "[]");
}

std::string StoredConstant(const Expr& constant) {
  const Oid type = constant.type.oid;
  if (FindUserType(type) == nullptr) return ExprToSql(constant);
  std::string out = "NULL";
  if (!constant.value.is_null()) {
    out = "'";
    for (const char c : ValueText(type, constant.value)) out.append(c == '\'' ? 2 : 1, c);
    out += "'";
  }
  return out + "::" + StoredTypeName(constant.type);
}

std::string StoredAttribute(const Expr& field) {
  if (field.function != &RecordField() || !IsConstant(*field.args[1])) return "";
  const UserType* const type = FindUserType(BaseTypeOf(field.args[0]->type.oid));
  return type == nullptr ? "" : PartName({type->info.oid, uint32_t(field.args[1]->value.as_int() + 1)});
}

ExprPtr WithStoredType(const ExprPtr& expr) {
  if (const std::string attribute = StoredAttribute(*expr); !attribute.empty()) {
    auto out = New(Expr::Kind::kFunction, expr->type, expr->position);
    out->function = &UniqueRowIdFunction();
    out->name = "(" + ExprToSql(*expr->args[0]) + ").\"" + attribute + "\"";
    return out;
  }
  const UserType* const type = FindUserType(expr->type.oid);
  const bool is_constant = expr->kind == Expr::Kind::kConstant;
  const bool is_row = expr->function == &RecordConstructor();
  if (type == nullptr || (!is_constant && !is_row && expr->kind != Expr::Kind::kCast)) return expr;
  auto out = New(Expr::Kind::kFunction, expr->type, expr->position);
  out->function = &UniqueRowIdFunction();  // never called: the text alone counts
  if (is_constant) {
    out->name = StoredConstant(*expr);
    return out;
  }
  if (is_row) {
    for (size_t i = 0; i < expr->args.size(); ++i)
      out->name += (i == 0 ? "" : ", ") + (type->fields[i].dropped ? "NULL" : ExprToSql(*expr->args[i]));
    out->name = StoredTypeName(expr->type) + "(" + out->name + ")";
    return out;
  }
  out->name = "(" + ExprToSql(*expr->args[0]) + ")::" + StoredTypeName(expr->type);
  return out;
}

}  // namespace orrery::sql
