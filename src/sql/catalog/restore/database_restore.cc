#include "sql/catalog/restore/database_restore.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/fenced_database.h"
#include "orrery/sql/parser/parsed_names.h"
#include "sql/catalog/copy/database_copy.h"
#include "sql/catalog/extensions/extension_keys.h"
#include "sql/catalog/restore/cluster_restore.h"
#include "sql/catalog/writers/access_writer.h"

namespace orrery::sql {

DdlCommand DropRestoredDatabase(const std::string& name) {
  return std::make_shared<const NameStatement>(
      NameStatement{.command = "DROP DATABASE", .action = DropDatabase{.name = name}});
}

DdlCommand CreateRestoredSchema(const std::string& name) {
  return std::make_shared<const NameStatement>(
      NameStatement{.command = "CREATE SCHEMA", .action = CreateSchema{.name = name, .if_not_exists = true}});
}

DdlCommand DropRestoredSchema(const std::string& name) {
  return std::make_shared<const NameStatement>(
      NameStatement{.command = "DROP SCHEMA", .action = DropSchemas{.names = {name}, .if_exists = true}});
}

StatusOr<const DatabaseDescriptor*> DatabaseRestore::FindSource() const {
  const DatabaseDescriptor* const database = backup_.access->FindDatabase(command_.database);
  if (database != nullptr) return database;
  return Status(Code::kNotFound, "3D000", "the backup has no database \"" + command_.database + "\"");
}

Status DatabaseRestore::MakeDatabase() {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindClusterForChange());
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const source, FindSource());
  if (access->FindDatabase(command_.to_database) != nullptr) return DatabaseExists(command_.to_database);
  // Stored rows may still have the OIDs of dropped types, which must not be those of copies.
  ASSIGN_OR_RETURN(const DescriptorId next, ddl_.scope.NewId(ddl_.context));
  if (const DescriptorId last = backup_.LastId(); next < last)
    RETURN_IF_ERROR(ddl_.scope.NewId(ddl_.context, last.value() - next.value()).status());
  DatabaseCopy copy(ddl_, backup_, source->id, access, result_);
  DatabaseDescriptor made = *source;
  made.name = command_.to_database;
  made.is_template = made.refuses_connections = false;
  // The copy is no side of the original's migration.
  std::erase_if(made.settings, [&](const std::string& setting) {
    return setting.starts_with("dbctl.") || (IsFenced(*source) && setting == "default_transaction_read_only=on");
  });
  if (IsFenced(*source))
    result_.notices.push_back("database " + source->name + " was fenced, but its copy is writable");
  copy.rights().AddOwner(source->owner);
  made.owner = copy.rights().OwnerNow(source->owner);
  copy.rights().SettleGrants(made.grants);
  ASSIGN_OR_RETURN(made.id, copy.AllocateIds());
  RETURN_IF_ERROR(copy.WriteSchemas());
  if (!made.name.starts_with(kRehearsalPrefix)) RETURN_IF_ERROR(CopyExtensionFiles(*source, *access));
  return copy.Register(made, [&](std::vector<RoleDescriptor>& roles) { CopyRoleSettings(*source, made.id, roles); });
}

Status DatabaseRestore::CopyExtensionFiles(const DatabaseDescriptor& source, const Access& present) {
  const auto& files = backup_.extension_files;
  for (const ExtensionDescriptor& extension : backup_.access->descriptor().extensions) {
    const std::string package = PackageKey(extension.name), scripts = ScriptKey(extension.name, "");
    const auto backed_up = std::ranges::find_if(files, [&](const auto& file) { return file.first == package; });
    if (extension.database != source.id || backed_up == files.end()) continue;
    kv::Batch read;
    read.Get(package, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
    const auto& stored = std::get<kv::GetResponse>(read.responses[0]).value;
    if (stored && *stored == backed_up->second) continue;
    // A script runs as a superuser, and in any database.
    if (stored || !present.IsSuperuser(ddl_.scope.role())) {
      result_.notices.push_back("files of extension " + extension.name +
                                (stored ? ": the cluster has others" : ": only a superuser can restore them"));
      continue;
    }
    for (const auto& [key, value] : files) {
      if (key != package && !key.starts_with(scripts)) continue;
      kv::Batch write;  // a script may have megabytes
      write.Put(key, value);
      RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
    }
  }
  return OkStatus();
}

void DatabaseRestore::CopyRoleSettings(const DatabaseDescriptor& source, DescriptorId to,
                                       std::vector<RoleDescriptor>& roles) {
  for (const RoleDescriptor& former : backup_.access->roles()) {
    const std::vector<std::string>& settings = SettingsIn(former, source.id);
    if (settings.empty()) continue;
    const auto role = std::ranges::find(roles, former.name, &RoleDescriptor::name);
    if (role != roles.end()) role->other_settings.push_back({to, settings});
    else result_.notices.push_back("settings of role " + former.name + ": there is no such role");
  }
}

Status DatabaseRestore::MakeRelations() {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccessOfAll(ddl_.context));
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const source, FindSource());
  for (const SubscriptionDescriptor& subscription : backup_.access->descriptor().subscriptions) {
    if (subscription.database == source->id)
      result_.notices.push_back("subscription " + subscription.name +
                                ": only a restore of the whole cluster includes it");
  }
  DatabaseCopy copy(ddl_, backup_, source->id, access, result_);
  const DatabaseDescriptor* const made = access->FindDatabase(command_.to_database);
  if (command_.dry_run) {
    if (made != nullptr) return DatabaseExists(command_.to_database);
    for (const TableDescriptor& relation : copy.relations()) {
      const std::string schema = backup_.access->FindSchema(relation.schema)->name;
      AddStorage(relation, MakeTable(relation, schema), command_.to_database, result_);
    }
    return OkStatus();
  }
  if (made == nullptr) return Status(Code::kNotFound, "3D000", "database \"" + command_.to_database + "\" is gone");
  copy.UseIdsOf(made->id);
  return copy.WriteObjects(command_.to_database, command_.storages);
}

}  // namespace orrery::sql
