#include "sql/catalog/ddl/database_ddl.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/types/encoding.h"
#include "orrery/sql/types/large_objects.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/copy/database_copy.h"
#include "sql/catalog/copy/template_source.h"
#include "sql/catalog/ddl/database_dialect.h"
#include "sql/catalog/ddl/database_locale.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/shared_types.h"
#include "sql/catalog/writers/access_changes.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/schema_locks.h"

namespace orrery::sql {

namespace {

Status Forbidden(std::string_view message) { return {Code::kPermissionDenied, "42501", message}; }

bool MayCreateDatabases(const Access& access, RoleId role) {
  const RoleDescriptor* const found = access.Find(role);
  return found != nullptr && (found->superuser || found->create_database);
}

std::string Upper(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = c >= 'a' && c <= 'z' ? char(c - 32) : c;
  return out;
}

StatusOr<bool> Boolean(const ParsedOption& option) {
  const std::string value = Upper(option.value);
  if (!option.has_value || value == "TRUE" || value == "ON" || value == "1") return true;
  if (value == "FALSE" || value == "OFF" || value == "0") return false;
  return Status(Code::kInvalidArgument, "42601", option.name + " requires a Boolean value");
}

// Everything is UTF-8, and sorts by its bytes.
Status CheckEncoding(const ParsedOption& option) {
  const std::string value = Upper(option.value);
  if (!option.has_value || value == "UTF8" || value == "UTF-8" || value == "UNICODE" || value == "6") return OkStatus();
  if (!FindEncoding(option.value)) return {Code::kNotFound, "42704", option.value + " is not a valid encoding name"};
  return UnsupportedError("encoding " + option.value + " of a database");
}
// Says nothing to anybody here, or has one value alone.
StatusOr<bool> IsInert(const ParsedOption& option) {
  const std::string& name = option.name;
  if (name == "encoding") {
    RETURN_IF_ERROR(CheckEncoding(option));
  } else if (name == "tablespace") {
    if (option.has_value && option.value != "pg_default")
      return Status(Code::kNotFound, "42704", "tablespace \"" + option.value + "\" does not exist");
  } else if (name == "icu_rules") {
    return UnsupportedError("a database with ICU_RULES");
  } else {
    return name == kDialectOption || name == "strategy" || name == "collation_version" || IsAboutLocale(name);
  }
  return true;
}

}  // namespace

Status DatabaseDdl::CheckUnused(const DatabaseDescriptor& database, NameStatement::Others others) {
  if (!statement_.count_sessions) return OkStatus();
  ASSIGN_OR_RETURN(const uint64_t count, statement_.count_sessions(database.id.value(), others));
  if (count == 0) return OkStatus();
  return Status(Code::kFailedPrecondition, "55006",
                "database \"" + database.name + "\" is being accessed by other users")
      .WithDetail(count == 1 ? "There is 1 other session using the database."
                             : "There are " + std::to_string(count) + " other sessions using the database.");
}

Status DatabaseDdl::ReadOptions(const Access& access, const std::vector<ParsedOption>& options,
                                DatabaseDescriptor& database, std::string* template_name) {
  for (size_t i = 0; i < options.size(); ++i) {
    const ParsedOption& option = options[i];
    for (size_t j = 0; j < i; ++j)
      if (options[j].name == option.name) return {Code::kInvalidArgument, "42601", "conflicting or redundant options"};
    if (option.name == "connection_limit") {
      int64_t limit = 0;
      std::from_chars(option.value.data(), option.value.data() + option.value.size(), limit);
      if (limit < -1 || limit > INT32_MAX)
        return {Code::kInvalidArgument, "22023", "invalid connection limit: " + option.value};
      database.sessions_max.reset();
      if (limit >= 0) database.sessions_max = uint32_t(limit);
    } else if (option.name == "allow_connections") {
      ASSIGN_OR_RETURN(const bool allows, Boolean(option));
      if (!allows && database.id == ddl_.scope.database())
        return {Code::kInvalidArgument, "22023", "cannot disallow connections for current database"};
      database.refuses_connections = !allows;
    } else if (option.name == "is_template") {
      ASSIGN_OR_RETURN(database.is_template, Boolean(option));
    } else if (template_name != nullptr && option.name == "template") {
      if (option.has_value) *template_name = option.value;
    } else if (template_name != nullptr && option.name == "owner") {
      if (!option.has_value) continue;
      const RoleDescriptor* const owner = access.Find(option.value);
      if (owner == nullptr) return {Code::kNotFound, "42704", "role \"" + option.value + "\" does not exist"};
      database.owner = owner->id;
    } else {
      ASSIGN_OR_RETURN(const bool is_inert, template_name == nullptr ? StatusOr<bool>(false) : IsInert(option));
      if (is_inert) continue;
      if (option.name == "tablespace") return UnsupportedError("ALTER DATABASE … SET TABLESPACE");
      return {Code::kInvalidArgument, "42601", "option \"" + option.name + "\" not recognized"};
    }
  }
  return OkStatus();
}

Status DatabaseDdl::Run(const CreateDatabase& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  std::string template_name = "template1";
  DatabaseDescriptor database{.id = {}, .name = command.name, .owner = ddl_.scope.role()};
  RETURN_IF_ERROR(ReadOptions(*access, command.options, database, &template_name));
  if (!MayCreateDatabases(*access, ddl_.scope.role())) return Forbidden("permission denied to create database");
  RETURN_IF_ERROR(RoleResolver(*access, ddl_.scope.role()).CheckMember(database.owner));
  const DatabaseDescriptor* const from = access->FindDatabase(template_name);
  if (from == nullptr) return {Code::kNotFound, "3D000", "template database \"" + template_name + "\" does not exist"};
  if (!from->is_template && !IsOwner(*access, ddl_.scope.role(), from->owner))
    return Forbidden("permission denied to copy database \"" + template_name + "\"");
  if (access->FindDatabase(command.name) != nullptr) return DatabaseExists(command.name);
  RETURN_IF_ERROR(ChooseDialect(ddl_, *access, command.options, *from, database));
  RETURN_IF_ERROR(ReadLocale(command.options, *from, database));
  if (!database.builtin_locale.empty() && !ddl_.scope.catalog().has_version_26())
    return AwaitsUpgrade("the locale provider builtin");
  // The copy has the privileges of that time, which may have been revoked since.
  if (!command.as_of.IsZero() && !access->IsSuperuser(ddl_.scope.role()))
    return Forbidden("must be superuser to copy a database as of a past time");
  TemplateSource source(ddl_, *from, command.as_of);
  ASSIGN_OR_RETURN(const BackedUpCatalog catalog, source.ReadCatalog(*access));
  if (from->name == "template0" && !catalog.relations.empty() &&
      (database.locale != from->locale || database.icu_locale != from->icu_locale ||
       database.builtin_locale != from->builtin_locale))
    return UnsupportedError("copying tables into a database with another locale");
  RestoreResult made;
  ASSIGN_OR_RETURN(const AccessPtr present, MayShareTypes(catalog.catalogs.cluster->descriptor)
                                                ? ddl_.schemas.FindAccessOfAll(ddl_.context)
                                                : StatusOr<AccessPtr>(access));
  DatabaseCopy copy(ddl_, catalog, from->id, present, made);
  RETURN_IF_ERROR(copy.AllocateIds().status());
  RETURN_IF_ERROR(copy.WriteSchemas());
  RETURN_IF_ERROR(copy.WriteObjects(command.name, {}));
  for (std::string& notice : made.notices) ddl_.Warn("01000", std::move(notice));
  RETURN_IF_ERROR(source.Load(catalog, std::move(made.storages)));
  return copy.Register(std::move(database));  // last, so that no other command waits for the rows
}

StatusOr<const DatabaseDescriptor*> DatabaseDdl::FindDatabaseToDrop(const Access& access,
                                                                    const std::string& name) const {
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const database, ddl_.privileges.FindOwnDatabase(access, name));
  if (database->id == ddl_.scope.database())
    return Status(Code::kFailedPrecondition, "55006", "cannot drop the currently open database");
  if (database->is_template) return Status(Code::kInvalidArgument, "42809", "cannot drop a template database");
  if (database->id.value() < kFirstUserDescriptorId)
    return UnsupportedError("DROP DATABASE of one that every cluster has");
  return database;
}

Status DatabaseDdl::Run(const AlterDatabase& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindClusterForChange());
  const DatabaseDescriptor* const found = access->FindDatabase(command.name);
  ddl_.result.skipped = found == nullptr && statement_.command == "UPDATE";  // of pg_database
  if (ddl_.result.skipped) return OkStatus();
  DatabaseDescriptor database = found != nullptr ? *found : DatabaseDescriptor();
  RETURN_IF_ERROR(ReadOptions(*access, command.options, database, nullptr));
  RETURN_IF_ERROR(ddl_.privileges.FindOwnDatabase(*access, command.name).status());
  return AccessWriter(ddl_).ChangeCluster([&](ClusterDescriptor& after) { PutDatabase(after, std::move(database)); });
}

Status DatabaseDdl::Run(const RenameDatabase& command) {
  ASSIGN_OR_RETURN(const AccessPtr known, ddl_.schemas.FindAccess(ddl_.context));
  const DatabaseDescriptor* const seen = known->FindDatabase(command.name);
  if (seen != nullptr && seen->id != ddl_.scope.database())  // waits for others, but lets nobody wait
    RETURN_IF_ERROR(CheckUnused(*seen, NameStatement::Others::kLeave));
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindClusterForChange());
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const found, ddl_.privileges.FindOwnDatabase(*access, command.name));
  if (!MayCreateDatabases(*access, ddl_.scope.role())) return Forbidden("permission denied to rename database");
  if (access->FindDatabase(command.new_name) != nullptr) return DatabaseExists(command.new_name);
  if (found->id == ddl_.scope.database()) return {Code::kUnimplemented, "0A000", "current database cannot be renamed"};
  DatabaseDescriptor database = *found;
  database.name = command.new_name;
  return AccessWriter(ddl_).ChangeCluster([&](ClusterDescriptor& after) { PutDatabase(after, std::move(database)); });
}

// All that one database has: nothing outside refers to it.
Status DatabaseDdl::RemoveAll(const std::vector<TablePtr>& relations) {
  for (const TablePtr& listed : relations) {
    ASSIGN_OR_RETURN(const TablePtr relation, ddl_.lookup.LoadById(ddl_.context, listed->id()));
    if (relation) RETURN_IF_ERROR(writer_.Remove(relation));
  }
  return OkStatus();
}

Status DatabaseDdl::Run(const DropDatabase& command) {
  ASSIGN_OR_RETURN(const AccessPtr known, ddl_.schemas.FindAccess(ddl_.context));
  if (command.if_exists && known->FindDatabase(command.name) == nullptr) {
    ddl_.NoteSkipped("00000", std::string(NoSuchDatabase(command.name).message()));
    return OkStatus();
  }
  // It may take a while until others have gone: nobody else's changes wait for that.
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const database, FindDatabaseToDrop(*known, command.name));
  RETURN_IF_ERROR(CheckUnused(*database, command.force ? NameStatement::Others::kEnd : NameStatement::Others::kLeave));
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).LockDatabase(database->id));
  if (std::ranges::count(access->descriptor().subscriptions, database->id, &SubscriptionDescriptor::database) > 0)
    return {Code::kFailedPrecondition, "55006",
            "database \"" + command.name + "\" is being used by logical replication subscription"};
  std::vector<const SchemaDescriptor*> schemas;
  for (const SchemaDescriptor& schema : access->schemas())
    if (schema.database == database->id) schemas.push_back(&schema);
  RETURN_IF_ERROR(SchemaLocks(ddl_).LockSchemas(schemas));
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl_.lookup.LatestTables(ddl_.context));
  CatalogSet changes{nullptr, {{database->id, nullptr}}};
  if (MayShareTypes(access->cluster())) RETURN_IF_ERROR(HandOverTypes(database->id, tables, changes));
  std::erase_if(tables, [&](const TablePtr& table) {
    const SchemaDescriptor* const schema = access->FindSchema(table->descriptor.schema);
    return schema == nullptr || schema->database != database->id;
  });
  RETURN_IF_ERROR(RemoveAll(tables));
  kv::Batch write;
  for (const TablePtr& table : tables) {
    write.Delete(StatisticsKey(table->id()));
    write.Delete(TableSummaryKey(table->id()));
  }
  for (const SchemaDescriptor* const schema : schemas) write.Delete(NamespaceKey(schema->database, schema->name));
  if (!write.requests.empty()) RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  const auto all = [](const CommentId&) { return true; };
  for (const SchemaDescriptor* const schema : schemas)
    RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(schema->schema, all));
  RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(database->id, all));
  for (const TypeDescriptor& type : access->types()) RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(type.id, all));
  ASSIGN_OR_RETURN(const AccessPtr latest, AccessWriter(ddl_).FindClusterForChange());
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const named, FindDatabaseToDrop(*latest, command.name));
  if (named->id != database->id) return NoSuchDatabase(command.name);  // it was renamed meanwhile
  ClusterDescriptor cluster = latest->cluster();
  std::erase_if(cluster.databases, [&](const DatabaseDescriptor& d) { return d.id == database->id; });
  std::erase(cluster.sharing, database->id);
  std::vector<RoleDescriptor> roles = latest->roles();
  for (RoleDescriptor& role : roles)
    std::erase_if(role.other_settings, [&](const DatabaseSettings& s) { return s.database == database->id; });
  changes.cluster = MakeClusterCatalog(std::move(cluster), std::move(roles));
  return AccessWriter(ddl_).Publish(std::move(changes));
}

Status DatabaseDdl::HandOverTypes(DescriptorId dropped, const std::vector<TablePtr>& relations, CatalogSet& changes) {
  ASSIGN_OR_RETURN(const AccessPtr all, ddl_.schemas.FindAccessOfAll(ddl_.context));
  ASSIGN_OR_RETURN(SharedTypes moved, InheritedTypes(*all, dropped, relations));
  if (moved.types.empty() && moved.collations.empty()) return OkStatus();
  const DescriptorId heir =
      all->FindSchema(moved.types.empty() ? moved.collations[0].schema : moved.types[0].schema)->database;
  ASSIGN_OR_RETURN(const AccessPtr before, AccessWriter(ddl_).LockDatabase(heir));
  AccessDescriptor after = before->descriptor();
  after.collations.insert(after.collations.end(), moved.collations.begin(), moved.collations.end());
  moved.types.insert(moved.types.end(), before->types().begin(), before->types().end());
  changes.databases[heir] = MakeDatabaseCatalog(heir, std::move(after), std::move(moved.types));
  return OkStatus();
}

}  // namespace orrery::sql
