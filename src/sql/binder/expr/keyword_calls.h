// The built-in functions whose arguments SQL separates with keywords. A definition shows such a call as it was written,
// because schema tools compare the text. Pure functions.
#pragma once

#include <algorithm>
#include <string_view>
#include <utility>

#include "orrery/sql/binder/expr.h"

namespace orrery::sql {

// The Expr::name of a call that was written with keywords.
inline constexpr std::string_view kKeywordCall = "KEYWORDS";

// The text of the call with a digit in place of each argument, or nothing if it has no such form.
inline std::string_view KeywordFormOf(const Expr& call) {
  static constexpr std::pair<std::string_view, std::string_view> kForms[] = {
      {"btrim", "TRIM(BOTH FROM 0)"},
      {"btrim", "TRIM(BOTH 1 FROM 0)"},
      {"ltrim", "TRIM(LEADING FROM 0)"},
      {"ltrim", "TRIM(LEADING 1 FROM 0)"},
      {"rtrim", "TRIM(TRAILING FROM 0)"},
      {"rtrim", "TRIM(TRAILING 1 FROM 0)"},
      {"position", "POSITION((1) IN (0))"},
      {"substring", "SUBSTRING(0 FROM 1)"},
      {"substring", "SUBSTRING(0 FROM 1 FOR 2)"},
      {"overlay", "OVERLAY(0 PLACING 1 FROM 2)"},
      {"overlay", "OVERLAY(0 PLACING 1 FROM 2 FOR 3)"},
  };
  // PostgreSQL has no keywords for the substring that matches a POSIX pattern.
  if (call.function->name == "substring" && call.args.size() > 1 && call.function->arguments[1] != oid::kInt4)
    return call.args.size() == 3 ? "SUBSTRING(0 SIMILAR 1 ESCAPE 2)" : "";
  const auto is_argument = [](char c) { return c >= '0' && c <= '9'; };
  for (const auto& [name, form] : kForms)
    if (name == call.function->name && std::ranges::count_if(form, is_argument) == std::ssize(call.args)) return form;
  return {};
}

// Unlike a plain call, one with keywords does not show the built-in implicit casts of its arguments.
inline ExprPtr WithoutArgumentCasts(const ExprPtr& expr) {
  static constexpr std::pair<Oid, Oid> kHidden[] = {
      {oid::kVarchar, oid::kText}, {oid::kBpchar, oid::kText}, {oid::kName, oid::kText}, {oid::kInt2, oid::kInt4}};
  if (expr->kind != Expr::Kind::kFunction || expr->name != kKeywordCall) return expr;
  return MapChildren(expr, [](const ExprPtr& argument) {
    if (argument->kind != Expr::Kind::kCast || argument->cast->context == CastContext::kExplicit) return argument;
    const std::pair<Oid, Oid> types(argument->args[0]->type.oid, argument->type.oid);
    return std::ranges::count(kHidden, types) > 0 ? argument->args[0] : argument;
  });
}

}  // namespace orrery::sql
