#include "orrery/sql/binder/routine_binding.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/routine_body.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/overloads.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

std::optional<std::vector<ExprPtr>> PlainExpressionsOf(const BoundNode& node) {
  const auto* const query = std::get_if<BoundQuery>(&node);
  if (query == nullptr || query->root->kind != Relation::Kind::kProject) return std::nullopt;
  const Relation& input = *query->root->inputs[0];
  if (input.kind != Relation::Kind::kValues || input.rows.size() != 1 || !input.columns.empty()) return std::nullopt;
  if (std::ranges::any_of(query->root->exprs, [](const ExprPtr& expr) { return HasSubquery(*expr); }))
    return std::nullopt;
  return query->root->exprs;
}

StatusOr<Type> WithDimensions(Type type, const ParsedTypeName& written) {
  if (written.array_dimensions == 0 || ElementTypeOf(type.oid) != oid::kInvalid) return type;
  const Oid element = std::exchange(type.oid, ArrayTypeOf(type.oid));
  if (type.oid != oid::kInvalid) return type;
  return Status(Code::kNotFound, "42704", "could not find array type for data type " + std::string(TypeName(element)));
}

StatusOr<Type> BindVariableType(const BinderOptions& options, const runtime::Context& context,
                                const PlVariable& variable, std::vector<TableUse>& uses) {
  BindContext binding(options, context, "", {}, 0);
  CatalogResolver catalog(binding);
  ParsedTypeName name = variable.type;
  if (variable.typing != PlVariable::Typing::kNamed) name.array_dimensions = 0;
  StatusOr<Type> type =
      variable.typing == PlVariable::Typing::kOfColumn ? catalog.TypeOfColumn(name) : catalog.ResolveType(name);
  if (variable.typing == PlVariable::Typing::kOfRelation &&
      (type.ok() ? !IsCompositeType(type->oid) : type.status().sqlstate() == "42704"))
    return binding.Error("42P01", "relation \"" + variable.type.names.back() + "\" does not exist");
  if (type.ok()) type = WithDimensions(*type, variable.type);
  if (type.ok() && type->oid != oid::kRecord && FindType(type->oid)->kind == 'p')
    return binding.Error("0A000", "variable \"" + variable.name + "\" has pseudo-type " + FormatType(*type));
  if (type.ok() && !variable.collation.empty()) {
    ASSIGN_OR_RETURN(type->collation, catalog.CollationOf(*type, variable.collation, -1));
  }
  uses.insert(uses.end(), binding.uses().begin(), binding.uses().end());
  return type;
}

StatusOr<ExprPtr> BindConversion(const BinderOptions& options, const runtime::Context& context, Oid source,
                                 Type target) {
  StatementBinder binder(options, context, "", {}, 0);
  ExprPtr value = New(Expr::Kind::kParameter, {source}, -1);
  if (source == oid::kUnknown || !CanCast(options.functions, source, target.oid, CastContext::kAssignment)) {
    CastPath through_text;
    through_text.method = CastPath::Method::kText;
    through_text.source = source;
    through_text.target = {BaseTypeOf(target.oid)};
    ASSIGN_OR_RETURN(value, binder.expressions().coercer().Ruled(CastExpr(value, std::move(through_text))));
  }
  return binder.expressions().coercer().Coerce(value, target, CastContext::kAssignment);
}

StatusOr<PlProgram> ParseRoutine(const RoutineDescriptor& routine, Dialect dialect, PlBudget budget) {
  return ParseRoutineBody(routine, dialect, std::move(budget));
}

StatusOr<RoutineLanguage> LanguageNamed(const std::string& name) {
  if (name == "sql") return RoutineLanguage::kSql;
  if (name == "plpgsql") return RoutineLanguage::kPlpgsql;
  if (name == "c" || name == "internal" || name.starts_with("pl"))
    return UnsupportedError("language \"" + name + "\"").WithHint("Routines can be written in SQL and PL/pgSQL.");
  return Status(Code::kNotFound, "42704", "language \"" + name + "\" does not exist");
}

StatusOr<bool> CheckSqlResult(const FunctionCatalog& functions, Oid result, std::span<const RowColumn> fields,
                              std::span<const ResultColumn> columns) {
  const auto mismatch = [&](const std::string& detail) {
    return Status(Code::kInvalidArgument, "42P13",
                  "return type mismatch in function declared to return " + FormatType({result}))
        .WithDetail(detail);
  };
  const auto fits = [&](size_t column, Oid type) {
    return CanCast(functions, columns[column].type.oid, type, CastContext::kAssignment);
  };
  if (columns.empty()) return mismatch("Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.");
  if (RepresentedAs(result) != oid::kRecord) {
    if (columns.size() > 1) return mismatch("Final statement must return exactly one column.");
    if (!fits(0, result)) return mismatch("Actual return type is " + FormatType({columns[0].type.oid}) + ".");
    return true;
  }
  const bool is_first_field = fields.size() == 1 && fields[0].type.oid == columns[0].type.oid;
  if (columns.size() == 1 && !is_first_field && fits(0, result)) return true;
  for (size_t i = 0; i < columns.size() && !fields.empty(); ++i) {
    if (i == fields.size()) return mismatch("Final statement returns too many columns.");
    if (fits(i, fields[i].type.oid)) continue;
    return mismatch("Final statement returns " + FormatType({columns[i].type.oid}) + " instead of " +
                    FormatType({fields[i].type.oid}) + " at column " + std::to_string(i + 1) + ".");
  }
  if (columns.size() < fields.size()) return mismatch("Final statement returns too few columns.");
  return false;
}

}  // namespace orrery::sql
