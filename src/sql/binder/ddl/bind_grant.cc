// What GRANT and REVOKE name: functions by their arguments, types, languages.
#include <algorithm>
#include <iterator>

#include "orrery/sql/catalog/object_names.h"
#include "orrery/sql/parser/parsed_grants.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/schema_binder.h"

namespace orrery::sql {

namespace {
std::string TypeList(std::span<const Oid> types, std::string_view separator) {
  std::string out;
  for (const Oid type : types) out.append(out.empty() ? "" : separator).append(FormatType({type, -1}));
  return out;
}
}  // namespace

StatusOr<GrantedObject> SchemaBinder::FindGranted(const GrantedRoutine& routine, std::string_view word) {
  const std::string& schema = routine.name.schema;
  const std::string& name = routine.name.name;
  if (!schema.empty() && !options_.catalog.FindSchema(schema))
    return Status(Code::kNotFound, "3F000", "schema \"" + schema + "\" does not exist");
  const std::string shown = schema.empty() ? name : schema + "." + name;
  const auto overloads = options_.functions.Overloads(name);
  std::vector<Oid> types;
  if (!routine.arguments) {
    if (overloads.empty()) {
      return Status(Code::kNotFound, "42883",
                    "could not find a " + std::string(word) + " named \"" + shown + "\"");
    }
    if (overloads.size() > 1) {
      return Status(Code::kInvalidArgument, "42725", std::string(word) + " name \"" + shown + "\" is not unique")
          .WithHint("Specify the argument list to select the " + std::string(word) + " unambiguously.");
    }
    types = overloads[0]->arguments;
  } else {
    for (const ParsedTypeName& argument : *routine.arguments) {
      ASSIGN_OR_RETURN(const Type type, ResolveType(argument));
      types.push_back(type.oid);
    }
  }
  const std::string list = "(" + TypeList(types, ",") + ")";
  // Among them are those that nobody calls by name: array_in(cstring,oid,integer).
  const ObjectNames names(context_, &options_.catalog, options_.functions, "");
  const auto found = names.Find(oid::kRegprocedure, QuoteIdentifier(name) + list);
  if (!found.ok()) {
    return Status(Code::kNotFound, "42883",
                  std::string(word) + " " + shown + "(" + TypeList(types, ", ") + ") does not exist");
  }
  if (word == "procedure") return Status(Code::kInvalidArgument, "42809", name + list + " is not a procedure");
  return GrantedObject{*found, name, name + list};
}

Status SchemaBinder::FindGranted(GrantPrivileges& grant) {
  for (const GrantedRoutine& routine : grant.routines) {
    ASSIGN_OR_RETURN(grant.found.emplace_back(), FindGranted(routine, grant.word));
  }
  for (const ParsedTypeName& type : grant.types) {
    ASSIGN_OR_RETURN(const Type found, ResolveType(type));
    grant.found.push_back({found.oid, type.names.back()});
  }
  if (grant.all_in_schema && grant.target == GrantTarget::kFunction && grant.word != "procedure") {
    const bool has_built_ins = std::ranges::any_of(
        grant.objects, [](const ParsedTableName& schema) { return schema.name == "pg_catalog"; });
    if (has_built_ins)
      for (const sql::Function* const function : options_.functions.functions())
        grant.found.push_back({function->oid, std::string(function->name),
                               std::string(function->name) + "(" + TypeList(function->arguments, ",") + ")"});
  }
  if (grant.target != GrantTarget::kLanguage) return OkStatus();
  constexpr std::string_view kLanguages[] = {"internal", "c", "sql"};
  constexpr uint32_t kFirstLanguage = 12;
  for (const ParsedTableName& language : grant.objects) {
    const auto* const found = std::ranges::find(kLanguages, language.name);
    if (found == std::end(kLanguages))
      return Status(Code::kNotFound, "42704", "language \"" + language.name + "\" does not exist");
    grant.found.push_back({kFirstLanguage + uint32_t(found - std::begin(kLanguages)), language.name});
  }
  return OkStatus();
}

}  // namespace orrery::sql
