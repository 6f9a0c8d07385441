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
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/ddl/database_copy.h"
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

Status DatabaseExists(std::string_view name) {
  return {Code::kAlreadyExists, "42P04", "database \"" + std::string(name) + "\" already exists"};
}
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
  } else {
    return name == "strategy" || name == "collation_version" || IsAboutLocale(name);
  }
  return true;
}

}  // namespace

Status DatabaseDdl::CheckUnused(const DatabaseDescriptor& database, std::string_view what,
                                NameStatement::Others others) {
  if (!statement_.count_sessions) return OkStatus();
  ASSIGN_OR_RETURN(const uint64_t count, statement_.count_sessions(database.id.value(), others));
  if (count == 0) return OkStatus();
  return Status(Code::kFailedPrecondition, "55006",
                std::string(what) + " \"" + database.name + "\" is being accessed by other users")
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
      (void)std::from_chars(option.value.data(), option.value.data() + option.value.size(), limit);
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

// The new database gets schemas like the template's, of its own.
StatusOr<std::map<DescriptorId, DescriptorId>> DatabaseDdl::CopySchemas(const Access& access,
                                                                        const DatabaseDescriptor& from, DescriptorId to,
                                                                        AccessDescriptor& after) {
  std::map<DescriptorId, DescriptorId> ids;
  kv::Batch write;
  for (const SchemaDescriptor& schema : access.schemas()) {
    if (schema.database != from.id) continue;
    const SchemaRights rights = RightsOf(access, schema.schema);
    SchemaDescriptor copy{.schema = {}, .owner = rights.owner, .grants = {}, .name = schema.name, .database = to};
    if (!rights.is_unchanged) copy.grants = Grants{rights.grants};
    ASSIGN_OR_RETURN(copy.schema, ddl_.scope.NewId(ddl_.context));
    write.Put(NamespaceKey(to, copy.name), wire::Encode(NamespaceRecord{copy.schema, {}}));
    ids[schema.schema] = copy.schema;
    after.schemas.push_back(std::move(copy));
  }
  if (!write.requests.empty()) RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  return ids;
}

Status DatabaseDdl::Run(const CreateDatabase& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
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
  RETURN_IF_ERROR(ReadLocale(command.options, *from, database));
  if (from->id != ddl_.scope.database())
    RETURN_IF_ERROR(CheckUnused(*from, "source database", NameStatement::Others::kLeave));
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl_.lookup.LatestTables(ddl_.context));
  const auto is_copied = [&](DescriptorId id) {
    const SchemaDescriptor* const schema = access->FindSchema(id);
    return schema != nullptr && schema->database == from->id;
  };
  std::erase_if(tables, [&](const TablePtr& table) { return !is_copied(table->descriptor.schema); });
  for (const TablePtr& table : tables)
    if (table->descriptor.kind != RelationKind::kTable && !table->is_sequence() &&
        access->FindSchema(table->descriptor.schema)->name != kLargeObjectSchema)
      return UnsupportedError("CREATE DATABASE from a template that has views");
  for (const TypeDescriptor& type : access->types())
    if (is_copied(type.schema)) return UnsupportedError("CREATE DATABASE from a template that has types");
  for (const CollationDescriptor& collation : access->descriptor().collations)
    if (is_copied(collation.schema)) return UnsupportedError("CREATE DATABASE from a template that has collations");
  ASSIGN_OR_RETURN(database.id, ddl_.scope.NewId(ddl_.context));
  const DescriptorId id = database.id;
  AccessDescriptor after = access->descriptor();
  ASSIGN_OR_RETURN(auto schemas, CopySchemas(*access, *from, id, after));
  after.databases.push_back(std::move(database));
  for (ExtensionDescriptor extension : access->descriptor().extensions) {
    if (extension.database != from->id) continue;
    ASSIGN_OR_RETURN(const DescriptorId number, ddl_.scope.NewId(ddl_.context));
    extension.id = uint32_t(number.value());
    extension.database = id;
    if (const auto copied = schemas.find(extension.schema); copied != schemas.end()) extension.schema = copied->second;
    after.extensions.push_back(std::move(extension));
  }
  for (const DefaultGrants& rule : access->descriptor().defaults) {
    if (rule.schema != from->id && !schemas.contains(rule.schema)) continue;
    after.defaults.emplace_back(rule).schema = rule.schema == from->id ? id : schemas.at(rule.schema);
  }
  for (BuiltInGrants built_in : access->descriptor().built_ins) {  // the new database has the highest number
    if (built_in.database != from->id) continue;
    built_in.database = id;
    after.built_ins.push_back(std::move(built_in));
  }
  RETURN_IF_ERROR(AccessWriter(ddl_).PublishAccess(*access, std::move(after), access->roles(), access->types()));
  DatabaseCopy copy(ddl_, std::move(schemas));
  RETURN_IF_ERROR(copy.Run(tables, *access, from->id, id));
  return copy.CopyComments(from->id, id);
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
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  const DatabaseDescriptor* const found = access->FindDatabase(command.name);
  DatabaseDescriptor database = found != nullptr ? *found : DatabaseDescriptor();
  RETURN_IF_ERROR(ReadOptions(*access, command.options, database, nullptr));
  RETURN_IF_ERROR(ddl_.privileges.FindOwnDatabase(*access, command.name).status());
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) { PutDatabase(after, std::move(database)); });
}

Status DatabaseDdl::Run(const RenameDatabase& command) {
  ASSIGN_OR_RETURN(const AccessPtr known, ddl_.schemas.FindAccess(ddl_.context));
  const DatabaseDescriptor* const seen = known->FindDatabase(command.name);
  if (seen != nullptr && seen->id != ddl_.scope.database())  // waits for others, but lets nobody wait
    RETURN_IF_ERROR(CheckUnused(*seen, "database", NameStatement::Others::kLeave));
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const found, ddl_.privileges.FindOwnDatabase(*access, command.name));
  if (!MayCreateDatabases(*access, ddl_.scope.role())) return Forbidden("permission denied to rename database");
  if (access->FindDatabase(command.new_name) != nullptr) return DatabaseExists(command.new_name);
  if (found->id == ddl_.scope.database()) return {Code::kUnimplemented, "0A000", "current database cannot be renamed"};
  DatabaseDescriptor database = *found;
  database.name = command.new_name;
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) { PutDatabase(after, std::move(database)); });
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
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const seen, FindDatabaseToDrop(*known, command.name));
  RETURN_IF_ERROR(
      CheckUnused(*seen, "database", command.force ? NameStatement::Others::kEnd : NameStatement::Others::kLeave));
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const database, FindDatabaseToDrop(*access, command.name));
  if (std::ranges::count(access->descriptor().subscriptions, database->id, &SubscriptionDescriptor::database) > 0)
    return {Code::kFailedPrecondition, "55006",
            "database \"" + command.name + "\" is being used by logical replication subscription"};
  std::vector<const SchemaDescriptor*> schemas;
  for (const SchemaDescriptor& schema : access->schemas())
    if (schema.database == database->id) schemas.push_back(&schema);
  RETURN_IF_ERROR(SchemaLocks(ddl_).LockSchemas(schemas));
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl_.lookup.LatestTables(ddl_.context));
  ASSIGN_OR_RETURN(const SharedTypes inherited, InheritedTypes(*access, database->id, tables));
  std::erase_if(tables, [&](const TablePtr& table) {
    const SchemaDescriptor* const schema = access->FindSchema(table->descriptor.schema);
    return schema == nullptr || schema->database != database->id;
  });
  RETURN_IF_ERROR(RemoveAll(tables));
  kv::Batch write;
  for (const SchemaDescriptor* const schema : schemas) write.Delete(NamespaceKey(schema->database, schema->name));
  if (!write.requests.empty()) RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  const auto all = [](const CommentId&) { return true; };
  for (const SchemaDescriptor* const schema : schemas)
    RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(schema->schema, all));
  RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(database->id, all));
  const auto is_its = [&](DescriptorId id) {
    const SchemaDescriptor* const schema = access->FindSchema(id);
    return schema != nullptr && schema->database == database->id;
  };
  AccessDescriptor after = access->descriptor();
  std::erase_if(after.databases, [&](const DatabaseDescriptor& d) { return d.id == database->id; });
  std::erase_if(after.schemas, [&](const SchemaDescriptor& s) { return is_its(s.schema); });
  std::erase_if(after.defaults, [&](const DefaultGrants& d) { return d.schema == database->id || is_its(d.schema); });
  std::erase_if(after.collations, [&](const CollationDescriptor& c) { return is_its(c.schema); });
  std::erase_if(after.extensions, [&](const ExtensionDescriptor& e) { return e.database == database->id; });
  std::erase_if(after.publications, [&](const PublicationDescriptor& p) { return p.database == database->id; });
  std::erase_if(after.built_ins, [&](const BuiltInGrants& b) { return b.database == database->id; });
  std::vector<RoleDescriptor> roles = access->roles();
  for (RoleDescriptor& role : roles)
    std::erase_if(role.other_settings, [&](const DatabaseSettings& s) { return s.database == database->id; });
  std::vector<TypeDescriptor> types = access->types();
  std::erase_if(types, [&](const TypeDescriptor& type) { return is_its(type.schema); });
  types.insert(types.end(), inherited.types.begin(), inherited.types.end());
  after.collations.insert(after.collations.end(), inherited.collations.begin(), inherited.collations.end());
  return AccessWriter(ddl_).PublishAccess(*access, std::move(after), std::move(roles), std::move(types));
}

}  // namespace orrery::sql
