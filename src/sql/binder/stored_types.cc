#include "sql/binder/stored_types.h"

#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/administrative_functions.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/constant_text.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/special_form.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/text_io.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

namespace {

// A regtype prints as a name even without a session, unlike the other reg* types.
bool NamesUserType(const Expr& expr) {
  if (!IsConstant(expr) || expr.value.is_null()) return false;
  const auto is_made = [](const Datum& type) { return !type.is_null() && type.as_int() >= kExtensionFunctionOids; };
  if (expr.type.oid == oid::kRegtype) return is_made(expr.value);
  if (ElementTypeOf(expr.type.oid) != oid::kRegtype) return false;
  return std::ranges::any_of(Array::Unpack(expr.value).elements, is_made);
}

// The numbers of labels and types in their place.
std::string ValueText(Oid type, const Datum& value) {
  if (HoldsComposite(type)) return StoredRowText(type, value);
  const auto is_numbered = [](Oid of) { return of == oid::kRegtype || FindEnum(of) != nullptr; };
  if (is_numbered(type)) return std::to_string(value.as_int());
  const Oid element = ElementTypeOf(type);
  if (element == oid::kInvalid || !is_numbered(element)) return ConstantText(type, value);
  Array array = Array::Unpack(value);
  array.element = oid::kInt8;
  return FormatText(ArrayTypeOf(oid::kInt8), array.Pack(), FormatContext());
}

// The text of an expression whose own collation, operator or function is stored by id; empty for others.
std::string WithObjectId(const Expr& expr) {
  if (const std::string mark = MarkOfCast(expr); !mark.empty()) {
    return QuoteIdentifier(mark) + "." + QuoteIdentifier(kCastCall) + "(" + ExprToSql(*expr.args[0]) +
           ")::" + StoredTypeName(expr.type);
  }
  if (expr.kind == Expr::Kind::kCast) {
    const uint32_t collation = expr.cast->target.collation;
    if (IsCollated(expr.type.oid) || collation < (kExplicitCollation | kFirstUserOid)) return "";
    return "(" + ExprToSql(*expr.args[0]) + " COLLATE " + std::string(kCollationsByOid) + ".\"" +
           std::to_string(collation & ~kExplicitCollation) + "\")";
  }
  if (expr.kind != Expr::Kind::kFunction && expr.kind != Expr::Kind::kAnyArray) return "";
  const std::string mark = IsAdministrative(expr.function->oid) ? "orrery" : ExtensionMarkOf(expr.function->oid);
  if (mark.empty()) return "";
  if (expr.op == nullptr) return QuoteIdentifier(mark) + "." + ExprToSql(expr);
  const std::string name = "OPERATOR(" + QuoteIdentifier(mark) + "." + std::string(expr.op->name) + ")";
  const Operator qualified{.name = name};
  Expr copy = expr;
  copy.op = &qualified;
  return ExprToSql(copy);
}

ExprPtr AsText(const Expr& expr, std::string text) {
  auto out = New(Expr::Kind::kFunction, expr.type, expr.position);
  out->function = &UniqueRowIdFunction();  // never called: only the text counts
  out->name = std::move(text);
  return out;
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
  if (FindUserType(type) == nullptr && !NamesUserType(constant)) return ExprToSql(constant);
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

std::string MarkOfCast(const Expr& expr) {
  const Function* const function = expr.kind == Expr::Kind::kCast ? ScalarPathOf(*expr.cast).function : nullptr;
  const bool is_call = function != nullptr && function->oid >= kFirstUserOid && function->arguments.size() == 1;
  return is_call ? ExtensionMarkOf(function->oid) : "";
}

bool IsUserDefinedCast(const Expr& expr) {
  if (expr.kind != Expr::Kind::kCast || expr.cast->method != CastPath::Method::kText) return !MarkOfCast(expr).empty();
  const auto is_string = [](Oid type) { return FindType(type) != nullptr && FindType(type)->category == 'S'; };
  return is_string(expr.cast->source) && !is_string(expr.type.oid);
}

ExprPtr WithStoredType(const ExprPtr& expr) {
  if (std::string text = WithObjectId(*expr); !text.empty()) return AsText(*expr, std::move(text));
  if (const std::string attribute = StoredAttribute(*expr); !attribute.empty())
    return AsText(*expr, "(" + ExprToSql(*expr->args[0]) + ").\"" + attribute + "\"");
  if (IsConstant(*expr) && expr->name == kEmptyArray) return AsText(*expr, "ARRAY[]::" + StoredTypeName(expr->type));
  const UserType* const type = FindUserType(expr->type.oid);
  if (type == nullptr && !NamesUserType(*expr)) return expr;
  if (IsConstant(*expr)) return AsText(*expr, StoredConstant(*expr));
  if (IsFormFunction(expr->function)) return AsText(*expr, FormSql(*expr, StoredTypeName(expr->type)));
  if (expr->function == &RecordConstructor()) {
    std::string fields;
    for (size_t i = 0; i < expr->args.size(); ++i)
      fields += (i == 0 ? "" : ", ") + (type->fields[i].dropped ? "NULL" : ExprToSql(*expr->args[i]));
    return AsText(*expr, StoredTypeName(expr->type) + "(" + fields + ")");
  }
  if (expr->kind != Expr::Kind::kCast || (expr->cast->target.collation & kExplicitCollation) != 0) return expr;
  return AsText(*expr, "(" + ExprToSql(*expr->args[0]) + ")::" + StoredTypeName(expr->type));
}

}  // namespace orrery::sql
