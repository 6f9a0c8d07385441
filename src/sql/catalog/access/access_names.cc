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
  if (!found->icu_locale.empty() || !IsBytewise(found->locale)) return uint32_t(found->id.value());
  return found->locale == "C" || found->locale == "POSIX" ? kCCollation : 0;
}

void Access::ReadDatabases() {
  for (const CollationDescriptor& made : descriptor_.collations)
    RegisterCollation({Oid(made.id.value()), made.name, made.locale, made.nondeterministic});
  databases_ = {Template(kTemplate1Id, "template1", false),
                Template(kTemplate0Id, "template0", true),
                {.id = kDatabaseId, .name = "postgres"}};
  for (const DatabaseDescriptor& stored : descriptor_.databases) {
    const auto found = std::find_if(databases_.begin(), databases_.end(),
                                    [&](const DatabaseDescriptor& d) { return d.id == stored.id; });
    if (found != databases_.end()) *found = stored;
    else databases_.push_back(stored);
    if (!stored.icu_locale.empty() || !IsBytewise(stored.locale)) RegisterCollation(DefaultOf(stored));
  }
  for (DatabaseDescriptor& database : databases_) {
    if (database.owner == 0) database.owner = kRoleOid;
    if (database.id != kDatabaseId) continue;
    database.grants = descriptor_.database;
    database.settings = descriptor_.database_settings;
  }
  std::sort(databases_.begin(), databases_.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
}

void Access::ReadSchemas() {
  const auto stored = [&](DescriptorId id) -> const SchemaDescriptor* {
    const auto is_it = [&](const SchemaDescriptor& schema) { return schema.schema == id; };
    const auto found = std::find_if(descriptor_.schemas.begin(), descriptor_.schemas.end(), is_it);
    return found == descriptor_.schemas.end() ? nullptr : &*found;
  };
  const auto add = [&](DescriptorId id, std::string_view name, DescriptorId database) {
    const SchemaDescriptor* const changed = stored(id);
    if (changed != nullptr && changed->is_dropped) return;
    SchemaDescriptor& schema = schemas_.emplace_back();
    if (changed != nullptr) schema = *changed;
    schema.schema = id;
    schema.database = database;
    if (schema.name.empty()) schema.name = name;
  };
  for (const Schema& schema : kSystemSchemas) add(schema.id, schema.name, {});
  for (const PublicSchema& schema : kPublicSchemas) add(schema.id, "public", schema.database);
  for (const SchemaDescriptor& schema : descriptor_.schemas) {
    if (IsSystemSchema(schema.schema) || IsFirstPublic(schema.schema)) continue;
    schemas_.push_back(schema);
    if (!schema.database) schemas_.back().database = kDatabaseId;
  }
  std::sort(schemas_.begin(), schemas_.end(), [](const auto& a, const auto& b) { return a.schema < b.schema; });
  for (size_t i = 0; i < schemas_.size(); ++i) {
    const SchemaDescriptor& schema = schemas_[i];
    schemas_by_name_.emplace(std::pair(schema.database.value(), schema.name), i);
    uint64_t& hash = schema_hashes_[schema.database.value()];
    hash = Hash64(schema.name, hash ^ schema.schema.value());
  }
}

const DatabaseDescriptor* Access::FindDatabase(DescriptorId id) const {
  const auto before = [](const DatabaseDescriptor& database, DescriptorId wanted) { return database.id < wanted; };
  const auto it = std::lower_bound(databases_.begin(), databases_.end(), id, before);
  return it == databases_.end() || it->id != id ? nullptr : &*it;
}

const DatabaseDescriptor* Access::FindDatabase(std::string_view name) const {
  for (const DatabaseDescriptor& database : databases_)
    if (database.name == name) return &database;
  return nullptr;
}

const SchemaDescriptor* Access::FindSchema(DescriptorId id) const {
  const auto before = [](const SchemaDescriptor& schema, DescriptorId wanted) { return schema.schema < wanted; };
  const auto it = std::lower_bound(schemas_.begin(), schemas_.end(), id, before);
  return it == schemas_.end() || it->schema != id ? nullptr : &*it;
}

const SchemaDescriptor* Access::FindSchema(DescriptorId database, std::string_view name) const {
  for (const uint64_t owner : {uint64_t{0}, database.value()}) {
    const auto it = schemas_by_name_.find(std::pair(owner, std::string(name)));
    if (it != schemas_by_name_.end()) return &schemas_[it->second];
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

void PutDatabase(AccessDescriptor& access, DatabaseDescriptor database) {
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
  const auto it = schema_hashes_.find(database.value());
  return it == schema_hashes_.end() ? 0 : it->second;
}

}  // namespace orrery::sql
