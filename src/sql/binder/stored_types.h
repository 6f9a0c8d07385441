// How stored expressions and queries name types that users make: pg_type."16400", and constants of enums by the numbers
// of their labels. So both may be renamed. Pure functions, private to sql/binder.
#pragma once

#include <string>

#include "orrery/sql/binder/expr.h"

namespace orrery::sql {

// Expr::name of a constant that was written so.
inline constexpr std::string_view kEmptyArray = "ARRAY[]";

// A cast with this attribute has never been used by an older release, so every definition that uses it names its
// function. A stored conversion that names none is older than the cast, and ignores it.
inline constexpr std::string_view kAlwaysStoredAsCall = "stored";

// The alias of the query of a stored INSERT … SELECT, if it became a subquery below the casts of its results.
inline constexpr std::string_view kInsertedQuery = "*SELECT*";

// The path that converts the elements of an array; any other path itself.
inline const CastPath& ScalarPathOf(const CastPath& path) {
  return path.method == CastPath::Method::kArray ? *path.element : path;
}

// Other types as FormatType has them.
std::string StoredTypeName(Type type);
std::string StoredConstant(const Expr& constant);
// The PartName of the attribute that the expression selects; empty if it is no such expression.
std::string StoredAttribute(const Expr& field);
// The mark of the user-defined function that a cast is stored as (kCastCall); empty for any other expression.
std::string MarkOfCast(const Expr& expr);
// Whether the expression is a cast that an assignment adds only while a user's CREATE CAST is in effect.
bool IsUserDefinedCast(const Expr& expr);
// A constant, row, attribute or cast of such a type in that form; other expressions as they are.
ExprPtr WithStoredType(const ExprPtr& expr);
// The text of a special form, with this name for the type of its result (expr_sql.cc).
std::string FormSql(const Expr& call, std::string_view type);

}  // namespace orrery::sql
