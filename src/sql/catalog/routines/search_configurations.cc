#include "orrery/sql/catalog/search_configurations.h"

#include "absl/strings/str_join.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/system_views/user_routines.h"

namespace orrery::sql {
namespace {

void AddSearchConfigurations(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoutinePtr& one : RoutinesIn(view, kPgTsConfigClass))
    rows.push_back({Datum::Int(one->id), Text(one->name), Datum::Int(int64_t(one->schema.value())),
                    Datum::Int(one->owner), Datum::Int(kDefaultSearchParser)});
}

void AddSearchMappings(const CatalogView& view, std::vector<Row>& rows) {
  const auto add = [&](Oid configuration, const std::vector<SearchMapping>& mappings) {
    std::map<uint32_t, int64_t> counts;
    for (const auto& [token, dictionary] : mappings)
      rows.push_back(
          {Datum::Int(configuration), Datum::Int(token), Datum::Int(++counts[token]), Datum::Int(dictionary)});
  };
  for (const SearchLanguage& language : SearchLanguages())
    add(language.configuration, BuiltInSearchMappings(language.configuration));
  for (const RoutinePtr& one : RoutinesIn(view, kPgTsConfigClass)) add(one->id, one->mappings);
}

void AddSearchParser(const CatalogView&, std::vector<Row>& rows) {
  const Datum none = Datum::Int(0);  // it has no support functions
  rows.push_back({Datum::Int(kDefaultSearchParser), Text("default"), Datum::Int(int64_t(kPgCatalogSchemaId.value())),
                  none, none, none, none, none});
}

}  // namespace

std::span<const RowMaker> SearchRowMakers() {
  static constexpr RowMaker kAll[] = {
      {"pg_catalog.pg_ts_config", kNoTables, &AddSearchConfigurations},
      {"pg_catalog.pg_ts_config_map", kNoTables, &AddSearchMappings},
      {"pg_catalog.pg_ts_parser", kNoTables, &AddSearchParser},
  };
  return kAll;
}

DescriptorId SearchNames::SchemaOfUnaccent() const {
  for (const ExtensionDescriptor& extension : access_.descriptor().extensions)
    if (extension.name == "unaccent" && extension.database == database_) return extension.schema;
  return {};
}

Oid SearchNames::FindIn(Oid type, DescriptorId schema, const std::string& name) const {
  if (schema == kPgCatalogSchemaId) {
    for (const SearchLanguage& language : SearchLanguages()) {
      if (type == kRegconfig && language.name == name) return language.configuration;
      if (type == kRegdictionary && language.dictionary_name() == name) return language.dictionary;
    }
  }
  if (type == kRegdictionary) return name == "unaccent" && schema == SchemaOfUnaccent() ? kUnaccentDictionary : 0;
  if (!access_.descriptor().routines) return 0;
  for (const RoutinePtr& one : access_.descriptor().routines->Named(name))
    if (one->kind == RoutineKind::kSearchConfiguration && one->database == database_ && one->schema == schema)
      return one->id;
  return 0;
}

StatusOr<Oid> SearchNames::Find(Oid type, std::span<const std::string> name, RoleId role) const {
  const bool is_qualified = name.size() > 1;
  std::vector<std::string> schemas{is_qualified ? name[name.size() - 2] : "pg_catalog"};
  if (!is_qualified) schemas.insert(schemas.end(), path_.begin(), path_.end());
  for (const std::string& candidate : schemas) {
    const SchemaDescriptor* const schema = access_.FindSchema(database_, candidate);
    if (schema == nullptr && is_qualified) return NoSuchSchema(candidate);
    if (schema == nullptr) continue;
    if (is_qualified && role != 0 && (SchemaPrivileges(access_, role, schema->schema).held & privilege::kUsage) == 0)
      return PermissionDenied("schema", candidate);
    if (const Oid found = FindIn(type, schema->schema, name.back())) return found;
  }
  const std::string kind = type == kRegconfig ? "configuration" : "dictionary";
  return Status(Code::kNotFound, "42704",
                "text search " + kind + " \"" + absl::StrJoin(name, ".") + "\" does not exist");
}

std::optional<std::string> SearchNames::NameOf(Oid type, Oid object) const {
  if (type == kRegconfig) {
    const RoutinePtr found = FindRoutine(access_, object);
    if (!found || found->kind != RoutineKind::kSearchConfiguration) return std::nullopt;
    return RoutineText(access_, path_).Name(*found);
  }
  const SchemaDescriptor* const schema = access_.FindSchema(SchemaOfUnaccent());
  if (object != kUnaccentDictionary || schema == nullptr) return std::nullopt;
  const std::string name = "unaccent";
  return Find(type, {&name, 1}, 0).ok() ? name : QuoteIdentifier(schema->name) + "." + name;
}

}  // namespace orrery::sql
