#include "sql/catalog/routines/search_ddl.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_join.h"
#include "orrery/sql/catalog/search_configurations.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl/latest_tables.h"
#include "sql/catalog/writers/dependency_locks.h"

namespace orrery::sql {
namespace {

// An entry is deleted by computing it again, so the configuration of an index must not change.
Status CheckNotIndexed(const DdlContext& ddl, const RoutineDescriptor& configuration) {
  RETURN_IF_ERROR(DependencyLocks(ddl).Exclude(DescriptorId(configuration.id)));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, LatestTablesOfDatabase(ddl));
  const auto uses = [&](const std::string& sql) {
    return std::ranges::count(RoutinesNamedBy(sql), configuration.id) > 0;
  };
  for (const TablePtr& table : tables) {
    for (const IndexDescriptor& index : table->descriptor.indexes) {
      if (!uses(index.predicate_sql) && std::ranges::none_of(index.parts, uses, &IndexPart::expression_sql)) continue;
      return UnsupportedError("changing the text search configuration of index \"" + index.name + "\"")
          .WithHint("Drop the index, change the mappings, and create it again.");
    }
  }
  return OkStatus();
}

}  // namespace

Status DefineSearchConfiguration(const DdlContext& ddl, const Access& access, const CreateRoutine& create,
                                 RoutineDescriptor& configuration) {
  if (!ddl.scope.catalog().has_composite_keys()) return AwaitsUpgrade("a text search configuration");
  if (access.FindSchema(configuration.schema) == nullptr)
    return UnsupportedError("a temporary text search configuration");
  const SearchNames names(access, configuration.database, ddl.schemas.SearchPath());
  for (const CreateRoutine::Attribute& option : create.attributes) {
    if (option.name == "copy") {
      ASSIGN_OR_RETURN(const Oid source, names.Find(kRegconfig, option.value.name.names, ddl.scope.role()));
      configuration.mappings =
          source < kFirstUserOid ? BuiltInSearchMappings(source) : FindRoutine(access, source)->mappings;
    } else if (option.name != "parser") {
      return {Code::kInvalidArgument, "42601",
              "text search configuration parameter \"" + option.name + "\" not recognized"};
    } else if (const std::string name = absl::StrJoin(option.value.name.names, ".");
               name != "default" && name != "pg_catalog.default") {
      return {Code::kNotFound, "42704", "text search parser \"" + name + "\" does not exist"};
    }
    if (option.name != create.attributes[0].name)
      return {Code::kInvalidArgument, "42601", "cannot specify both PARSER and COPY options"};
  }
  return OkStatus();
}

Status ChangeSearchMappings(const DdlContext& ddl, const Access& access, const ParsedMappingChange& change,
                            RoutineDescriptor& configuration) {
  using enum ParsedMappingChange::Kind;
  constexpr size_t kDictionariesMax = 100;
  if (change.dictionaries.size() > kDictionariesMax)
    return {Code::kResourceExhausted, "54000", "too many dictionaries for a token type"};
  std::map<uint32_t, std::string> tokens;
  for (const std::string& name : change.tokens) {
    ASSIGN_OR_RETURN(const uint32_t token, FindSearchTokenType(name));
    tokens[token] = name;
  }
  const SearchNames names(access, configuration.database, ddl.schemas.SearchPath());
  std::vector<Oid> dictionaries;
  for (const std::vector<std::string>& name : change.dictionaries) {
    ASSIGN_OR_RETURN(dictionaries.emplace_back(), names.Find(kRegdictionary, name, ddl.scope.role()));
  }
  RETURN_IF_ERROR(CheckNotIndexed(ddl, configuration));
  std::vector<SearchMapping>& mappings = configuration.mappings;
  if (change.kind == kReplace) {
    for (auto& [token, dictionary] : mappings)
      if (dictionary == dictionaries[0] && (tokens.empty() || tokens.contains(token))) dictionary = dictionaries[1];
    return OkStatus();
  }
  for (const auto& [token, name] : tokens) {
    const bool existed = std::erase_if(mappings, [kind = token](const auto& old) { return old.token == kind; }) > 0;
    const std::string subject = "mapping for token type \"" + name + "\"";
    if (change.kind == kAdd && existed) return {Code::kAlreadyExists, "23505", subject + " already exists"};
    if (change.kind == kDrop && !existed) {
      if (!change.if_exists) return {Code::kNotFound, "42704", subject + " does not exist"};
      ddl.NoteSkipped("00000", subject + " does not exist");
    }
    for (const Oid dictionary : dictionaries) mappings.push_back({token, dictionary});
  }
  std::ranges::stable_sort(mappings, {}, &SearchMapping::token);
  return OkStatus();
}

}  // namespace orrery::sql
