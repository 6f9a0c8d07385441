// The statements of a RETURN or BEGIN ATOMIC body are stored like the queries of views (stored_definitions.h), with
// parameters as $n. Pure functions, apart from the lookups that they are given.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/parsed_merge.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

// The clauses of an INSERT, UPDATE, DELETE or MERGE, for code that treats them alike. Those that it lacks are null or
// empty. Only the sole owner of the parsed tree may write through these.
struct ChangeClauses {
  std::vector<ParsedCte>* ctes = nullptr;
  ParsedTableName* table = nullptr;
  std::string* alias = nullptr;
  std::span<ParsedFromPtr> from;
  ParsedExprPtr* condition = nullptr;  // WHERE, or the ON of MERGE
  std::vector<ParsedTarget>* returning = nullptr;
  std::span<ParsedAssignment> set;
  ParsedInsert* insert = nullptr;
  std::span<ParsedMergeAction> actions;
};
// All are null for another kind of statement.
ChangeClauses ClausesOfChange(const ParsedNode& node);

// Ends a stored SELECT that was written as RETURN.
inline constexpr std::string_view kWrittenAsReturn = "/*return*/";

// `statement` is as QueryNotes leaves it, and is consumed. 42703 if a name means nothing. `rule_of`: the
// statement belongs to a rule of that relation, whose OLD and NEW form a query level around it.
StatusOr<std::string> WriteStoredStatement(ParsedNode& statement, const RelationLookup& lookup,
                                           DescriptorId rule_of = {});
// For the binder.
StatusOr<ParsedStatement> ReadStoredStatement(std::string_view sql, const RelationLookup& lookup,
                                              DescriptorId rule_of = {});
// As pg_get_function_sqlbody() shows it, but with types and routines still by id. Precondition: it has `statements`.
StatusOr<std::string> StoredBodyText(const RoutineDescriptor& routine, const RelationLookup& lookup, QueryStyle style);

// The same for a rule's definition from its WHERE on.
StatusOr<std::string> StoredRuleText(const RuleDescriptor& rule, DescriptorId relation, const RelationLookup& lookup,
                                     const QueryStyle& style);

}  // namespace orrery::sql
