// Databases and schemas in Access: those that are stored, and those that are there by themselves.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/types/collation.h"
#include "sql/catalog/writers/access_changes.h"

namespace orrery::sql {

namespace {

// As PostgreSQL makes them: nobody but a superuser may create or have temporary tables in a template.
DatabaseDescriptor Template(DescriptorId id, std::string_view name, bool refuses_connections) {
  DatabaseDescriptor out{.id = id, .name = std::string(name), .is_template = true};
  out.refuses_connections = refuses_connections;
  out.grants = Grants{
      {{kEverybody, kRoleOid, privilege::kConnect, 0}, {kRoleOid, kRoleOid, AllPrivileges(ObjectKind::kDatabase), 0}}};
  return out;
}

bool IsBytewise(std::string_view locale) { return locale.empty() || IcuLocaleOf(locale).empty(); }

// What the database's strings are sorted by, under the database's own id: it has PostgreSQL's collation "default".
Collation DefaultOf(const DatabaseDescriptor& database) {
  const std::string locale = !database.icu_locale.empty() ? database.icu_locale : IcuLocaleOf(database.locale);
  return {Oid(database.id.value()), "default", locale};
}

}  // namespace

// en_US.UTF-8 is ICU's en-US.
std::string IcuLocaleOf(std::string_view libc_locale) {
  std::string out(libc_locale.substr(0, libc_locale.find_first_of(".@")));
  std::replace(out.begin(), out.end(), '_', '-');
  return FindSystemCollation(out + "-x-icu") != nullptr ? out : "";
}

uint32_t Access::CollationOf(DescriptorId database) const {
  const DatabaseDescriptor* const found = FindDatabase(database);
  if (found == nullptr) return 0;
  if (!found->builtin_locale.empty()) return found->builtin_locale == "C" ? kCCollation : 0;
  if (!found->icu_locale.empty() || !IsBytewise(found->locale)) return uint32_t(found->id.value());
  return found->locale == "C" || found->locale == "POSIX" ? kCCollation : 0;
}

Dialect Access::DialectOf(DescriptorId database) const {
  const DatabaseDescriptor* const found = FindDatabase(database);
  return found != nullptr ? found->dialect : Dialect::k15;
}

std::string DialectSetting(Dialect dialect) {
  return std::string(kDialectSetting) + "=" + std::string(DialectName(dialect));
}

std::vector<DatabaseDescriptor> DatabasesOf(const ClusterDescriptor& cluster) {
  std::vector<DatabaseDescriptor> out = cluster.databases;
  for (const DatabaseDescriptor& initial :
       {Template(kTemplate1Id, "template1", false), Template(kTemplate0Id, "template0", true),
        DatabaseDescriptor{.id = kDatabaseId, .name = "postgres"}})
    if (std::ranges::count(out, initial.id, &DatabaseDescriptor::id) == 0) out.push_back(initial);
  for (DatabaseDescriptor& database : out) {
    if (!database.icu_locale.empty() || !IsBytewise(database.locale)) RegisterCollation(DefaultOf(database));
    if (database.owner == 0) database.owner = kRoleOid;
    if (database.id != kDatabaseId) continue;
    database.grants = cluster.database;
    database.settings = cluster.database_settings;
  }
  const std::string later = DialectSetting(Dialect::k17);
  for (DatabaseDescriptor& database : out)
    database.dialect = std::ranges::count(database.settings, later) > 0 ? Dialect::k17 : Dialect::k15;
  std::ranges::sort(out, {}, &DatabaseDescriptor::id);
  return out;
}

DatabaseCatalogPtr MakeDatabaseCatalog(DescriptorId database, AccessDescriptor descriptor,
                                       std::vector<TypeDescriptor> types) {
  auto out = std::make_shared<DatabaseCatalog>();
  for (const CollationDescriptor& made : descriptor.collations)
    RegisterCollation({Oid(made.id.value()), made.name, made.locale, made.nondeterministic, made.builtin_locale});
  const auto add = [&](DescriptorId id, std::string_view name, DescriptorId home) {
    const auto changed = std::ranges::find(descriptor.schemas, id, &SchemaDescriptor::schema);
    SchemaDescriptor schema = changed != descriptor.schemas.end() ? *changed : SchemaDescriptor{.schema = id};
    schema.database = home;
    if (schema.name.empty()) schema.name = name;
    if (!schema.is_dropped) out->schemas.push_back(std::move(schema));
  };
  for (const Schema& schema : kSystemSchemas) add(schema.id, schema.name, {});
  for (const PublicSchema& schema : kPublicSchemas)
    if (database == kAllDatabases || database == schema.database) add(schema.id, "public", schema.database);
  for (const SchemaDescriptor& schema : descriptor.schemas) {
    if (IsSystemSchema(schema.schema) || IsFirstPublic(schema.schema)) continue;
    out->schemas.push_back(schema);
    if (!schema.database) out->schemas.back().database = kDatabaseId;
  }
  std::ranges::sort(out->schemas, {}, &SchemaDescriptor::schema);
  for (size_t i = 0; i < out->schemas.size(); ++i) {
    const SchemaDescriptor& schema = out->schemas[i];
    out->schemas_by_name.emplace(std::pair(schema.database.value(), schema.name), i);
    uint64_t& hash = out->schema_hashes[schema.database.value()];
    hash = Hash64(schema.name, hash ^ schema.schema.value());
  }
  std::ranges::sort(types, {}, &TypeDescriptor::id);
  out->database = database;
  out->descriptor = std::move(descriptor);
  out->types = std::move(types);
  return out;
}

const DatabaseDescriptor* Access::FindDatabase(DescriptorId id) const {
  const auto before = [](const DatabaseDescriptor& database, DescriptorId wanted) { return database.id < wanted; };
  const auto it = std::lower_bound(databases().begin(), databases().end(), id, before);
  return it == databases().end() || it->id != id ? nullptr : &*it;
}

const DatabaseDescriptor* Access::FindDatabase(std::string_view name) const {
  for (const DatabaseDescriptor& database : databases())
    if (database.name == name) return &database;
  return nullptr;
}

const SchemaDescriptor* Access::FindSchema(DescriptorId id) const {
  const auto before = [](const SchemaDescriptor& schema, DescriptorId wanted) { return schema.schema < wanted; };
  const auto it = std::lower_bound(schemas().begin(), schemas().end(), id, before);
  return it == schemas().end() || it->schema != id ? nullptr : &*it;
}

const SchemaDescriptor* Access::FindSchema(DescriptorId database, std::string_view name) const {
  for (const uint64_t owner : {uint64_t{0}, database.value()}) {
    const auto it = objects_->schemas_by_name.find(std::pair(owner, std::string(name)));
    if (it != objects_->schemas_by_name.end()) return &schemas()[it->second];
  }
  return nullptr;
}

const std::vector<std::string>& SettingsIn(const RoleDescriptor& role, DescriptorId database) {
  static const std::vector<std::string> kNone;
  if (database == kDatabaseId) return role.database_settings;
  for (const DatabaseSettings& other : role.other_settings)
    if (other.database == database) return other.settings;
  return kNone;
}

std::vector<std::string>& SettingsToChange(RoleDescriptor& role, DescriptorId database) {
  if (database == kDatabaseId) return role.database_settings;
  for (DatabaseSettings& other : role.other_settings)
    if (other.database == database) return other.settings;
  return role.other_settings.emplace_back(DatabaseSettings{database, {}}).settings;
}

SchemaDescriptor& SchemaToChange(AccessDescriptor& access, DescriptorId schema) {
  const auto found = std::find_if(access.schemas.begin(), access.schemas.end(),
                                  [&](const SchemaDescriptor& s) { return s.schema == schema; });
  if (found != access.schemas.end()) return *found;
  return access.schemas.emplace_back(SchemaDescriptor{.schema = schema});
}

void PutDatabase(ClusterDescriptor& access, DatabaseDescriptor database) {
  std::erase_if(access.databases, [&](const DatabaseDescriptor& d) { return d.id == database.id; });
  if (database.id == kDatabaseId) {
    access.database = std::exchange(database.grants, std::nullopt);
    access.database_settings = std::exchange(database.settings, {});
    const bool is_as_made = database.name == "postgres" && database.owner == kRoleOid && !database.sessions_max &&
                            !database.is_template && !database.refuses_connections;
    if (is_as_made) return;
  }
  access.databases.push_back(std::move(database));
}

uint64_t Access::HashOfSchemas(DescriptorId database) const {
  const auto it = objects_->schema_hashes.find(database.value());
  return it == objects_->schema_hashes.end() ? 0 : it->second;
}

}  // namespace orrery::sql
