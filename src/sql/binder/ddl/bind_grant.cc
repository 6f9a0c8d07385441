// GRANT and REVOKE on functions, types and languages, and the conditions of policies.
#include <algorithm>
#include <iterator>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/object_names.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/parsed_grants.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/ddl/grant_binder.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/table_binder.h"
#include "sql/binder/routines/bind_routine_statements.h"

namespace orrery::sql {

namespace {
std::string TypeList(std::span<const Oid> types, std::string_view separator) {
  std::string out;
  for (const Oid type : types) out.append(out.empty() ? "" : separator).append(FormatType({type, -1}));
  return out;
}
}  // namespace

StatusOr<GrantedObject> GrantBinder::FindGranted(const GrantedRoutine& routine, std::string_view word) {
  const std::string& schema = routine.name.schema;
  const std::string& name = routine.name.name;
  if (!schema.empty() && !context_.options().catalog.FindSchema(schema))
    return Status(Code::kNotFound, "3F000", "schema \"" + schema + "\" does not exist");
  const std::string shown = schema.empty() ? name : schema + "." + name;
  const auto overloads = context_.options().functions.Overloads(name);
  std::vector<Oid> types;
  if (!routine.arguments) {
    if (overloads.empty()) {
      return Status(Code::kNotFound, "42883", "could not find a " + std::string(word) + " named \"" + shown + "\"");
    }
    if (overloads.size() > 1) {
      return Status(Code::kInvalidArgument, "42725", std::string(word) + " name \"" + shown + "\" is not unique")
          .WithHint("Specify the argument list to select the " + std::string(word) + " unambiguously.");
    }
    types = overloads[0]->arguments;
  } else {
    for (const ParsedTypeName& argument : *routine.arguments) {
      ASSIGN_OR_RETURN(const Type type, catalog_.ResolveType(argument));
      types.push_back(type.oid);
    }
  }
  const std::string list = "(" + TypeList(types, ",") + ")";
  // Among them are those that nobody calls by name: array_in(cstring,oid,integer).
  const ObjectNames names(context_.runtime_context(), &context_.options().catalog, context_.options().functions, "");
  const auto found = names.Find(oid::kRegprocedure, QuoteIdentifier(name) + list);
  if (!found.ok()) {
    return Status(Code::kNotFound, "42883",
                  std::string(word) + " " + shown + "(" + TypeList(types, ", ") + ") does not exist");
  }
  if (word == "procedure") return Status(Code::kInvalidArgument, "42809", name + list + " is not a procedure");
  return GrantedObject{*found, name, name + list};
}

Status GrantBinder::FindGranted(GrantPrivileges& grant) {
  for (const GrantedRoutine& routine : grant.routines) {
    ParsedRoutineName name{grant.word == "function"    ? RoutineKind::kFunction
                           : grant.word == "procedure" ? RoutineKind::kProcedure
                                                       : RoutineKind::kRoutine,
                           {routine.name.name}};
    if (!routine.name.schema.empty()) name.names.insert(name.names.begin(), routine.name.schema);
    if (routine.arguments) {
      name.arguments.emplace();
      for (const ParsedTypeName& type : *routine.arguments) name.arguments->push_back({type});
    }
    const auto defined = FindNamedRoutine(context_, name);
    if (defined.status().sqlstate() != "42883") RETURN_IF_ERROR(defined.status());
    ASSIGN_OR_RETURN(grant.found.emplace_back(), defined.ok() ? (GrantedObject{(*defined)->id, (*defined)->name})
                                                              : FindGranted(routine, grant.word));
  }
  for (const ParsedTypeName& type : grant.types) {
    ASSIGN_OR_RETURN(const Type found, catalog_.ResolveType(type));
    grant.found.push_back({found.oid, type.names.back()});
  }
  if (grant.all_in_schema && grant.target == GrantTarget::kFunction && grant.word != "procedure") {
    const bool has_built_ins =
        std::ranges::any_of(grant.objects, [](const ParsedTableName& schema) { return schema.name == "pg_catalog"; });
    if (has_built_ins)
      for (const sql::Function* const function : context_.options().functions.functions())
        grant.found.push_back({function->oid, std::string(function->name),
                               std::string(function->name) + "(" + TypeList(function->arguments, ",") + ")"});
  }
  if (grant.target != GrantTarget::kLanguage) return OkStatus();
  constexpr std::string_view kLanguages[] = {"internal", "c", "sql"};
  constexpr uint32_t kFirstLanguage = 12;
  for (const ParsedTableName& language : grant.objects) {
    if (language.name == "plpgsql") {
      grant.found.push_back({kPlpgsqlLanguageOid, language.name});
      continue;
    }
    const auto* const found = std::ranges::find(kLanguages, language.name);
    if (found == std::end(kLanguages))
      return Status(Code::kNotFound, "42704", "language \"" + language.name + "\" does not exist");
    grant.found.push_back({kFirstLanguage + uint32_t(found - std::begin(kLanguages)), language.name});
  }
  return OkStatus();
}

// Returns the text to store for a policy's condition.
StatusOr<std::string> GrantBinder::PolicySql(const ParsedExprPtr& condition, const std::string& written,
                                             const TablePtr& table) {
  if (!condition) return std::string();
  std::vector<ColumnId> row;
  for (size_t i = 0; i < table->columns().size(); ++i) row.push_back(context_.NewColumn());
  Scope scope = tables_.RowScope(table, table->name(), row);
  scope.clause = "policy expressions";
  ASSIGN_OR_RETURN(const ExprPtr bound, expressions_.Bind(*condition, scope));
  ASSIGN_OR_RETURN(const ExprPtr test, coercer_.CoerceBool(bound, "POLICY"));
  if (!HasSubquery(*test)) return DefinitionBinder::StoredSql(test);
  // Kept as a view's query is, with its relations by id: no reader's search path may choose others.
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> select,  // not as a stored text
                   Parse("SELECT (" + written + "\n)", {}, context_.options().format.dialect));
  ParsedExprPtr again = std::move(std::get<ParsedSelectPtr>(select.at(0).node)->targets.at(0).expr);
  QueryNotes notes;
  context_.mode().notes = &notes;
  const bool places = std::exchange(context_.mode().places, false);
  const auto noted = expressions_.Bind(*again, scope);
  context_.mode().notes = nullptr;
  context_.mode().places = places;
  RETURN_IF_ERROR(noted.status());
  RETURN_IF_ERROR(notes.WriteInto(again));
  const std::string from = QuoteIdentifier(kRelationsById) + "." + QuoteIdentifier(ToString(table->id()));
  ASSIGN_OR_RETURN(const ParsedSelectPtr query, ParseQuery("SELECT 1 FROM " + from));
  query->targets[0].expr = std::move(again);
  query->from[0]->alias.name = table->name();
  ASSIGN_OR_RETURN(
      std::string kept,
      WriteStoredQuery(*query, LookupIn(context_.runtime_context(), context_.options().catalog), QueryForm::kIds));
  // What cannot be read again is refused now, and not with each statement on the table.
  const auto read = catalog_.StoredQuery(kept);
  context_.nesting().views.emplace_back();  // for relations by id
  const bool is_sound = IsKeptQuery(kept) && read.ok() && expressions_.Bind(*(*read)->targets[0].expr, scope).ok();
  context_.nesting().views.pop_back();
  if (!is_sound) return UnsupportedError("a part of this subquery in a policy");
  return kept;
}

StatusOr<BoundNode> GrantBinder::Grants(const GrantStatementPtr& statement) {
  if (const auto* const grant = std::get_if<GrantPrivileges>(&statement->what)) {
    GrantPrivileges bound = *grant;
    RETURN_IF_ERROR(FindGranted(bound));
    return BoundNode(
        BoundDdl{std::make_shared<const GrantStatement>(GrantStatement{statement->command, std::move(bound)}), {}});
  }
  const auto* const policy = std::get_if<ChangePolicy>(&statement->what);
  if (!policy || (!policy->using_condition && !policy->with_check)) return BoundNode(BoundDdl{statement, {}});
  context_.mode().folds = false;
  ASSIGN_OR_RETURN(const TableUse use, context_.options().catalog.FindTable(context_.runtime_context(),
                                                                            policy->table.schema, policy->table.name));
  if (!use.table || use.table->virtual_table) return BoundNode(BoundDdl{statement, {}});  // the catalog has the error
  ChangePolicy checked{.creates = policy->creates,
                       .name = policy->name,
                       .table = policy->table,
                       .policy_command = policy->policy_command,
                       .permissive = policy->permissive,
                       .roles = policy->roles};
  ASSIGN_OR_RETURN(checked.using_sql, PolicySql(policy->using_condition, policy->using_sql, use.table));
  ASSIGN_OR_RETURN(checked.with_check_sql, PolicySql(policy->with_check, policy->with_check_sql, use.table));
  auto bound = std::make_shared<const GrantStatement>(GrantStatement{statement->command, std::move(checked)});
  return BoundNode(BoundDdl{std::move(bound), {}});
}

}  // namespace orrery::sql
