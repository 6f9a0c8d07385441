#include "sql/session/commands/extension_commands.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/extension_needs.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/extensions.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_info_source.h"
#include "sql/session/session_names.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/commit.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {

namespace {

std::string Quoted(std::string_view name) { return "extension \"" + std::string(name) + "\""; }

Status NoExtension(std::string_view name) { return {Code::kNotFound, "42704", Quoted(name) + " does not exist"}; }
Status ExtensionExists(std::string_view name) {
  return {Code::kAlreadyExists, "42710", Quoted(name) + " already exists"};
}

}  // namespace

Status ExtensionCommands::Run(const SessionStatement& statement, ResultSink& sink) {
  if (transaction_.IsReadOnly()) {
    return {Code::kFailedPrecondition, "25006",
            "cannot execute " + std::string(statement.command) + " in a read-only transaction"};
  }
  RETURN_IF_ERROR(transaction_.CheckFence(CurrentTransaction::Change::kDefinition));
  if (const auto* create = std::get_if<CreateExtension>(&statement.action)) return Create(*create, sink);
  if (const auto* alter = std::get_if<AlterExtension>(&statement.action)) return Alter(*alter, sink);
  return UnsupportedError(statement.command);
}

StatusOr<const ExtensionDescriptor*> ExtensionCommands::Find(std::string_view name) {
  const DescriptorId database = names_.database();
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  const auto& all = access->descriptor().extensions;
  const auto found = std::find_if(all.begin(), all.end(), [&](const ExtensionDescriptor& extension) {
    return extension.name == name && extension.database == database;
  });
  return found == all.end() ? nullptr : &*found;
}

StatusOr<ExtensionDescriptor> ExtensionCommands::FindOwn(std::string_view name) {
  ASSIGN_OR_RETURN(const ExtensionDescriptor* const found, Find(name));
  if (found == nullptr) return NoExtension(name);
  const ExtensionDescriptor extension = *found;
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  if (!IsOwner(*access, roles_.acting(), extension.owner)) return NotOwner("extension", name);
  return extension;
}

StatusOr<DescriptorId> ExtensionCommands::SchemaOf(const std::string& name) {
  const std::string chosen = name.empty() ? std::string(info_.current_schema()) : name;
  if (chosen.empty()) return Status(Code::kNotFound, "3F000", "no schema has been selected to create in");
  const DescriptorId schema = catalog_.Get().FindSchema(chosen);
  if (!schema) return Status(Code::kNotFound, "3F000", "schema \"" + chosen + "\" does not exist");
  return schema;
}

Status ExtensionCommands::Change(ResultSink& sink, const CatalogTxn::ChangeExtensions& change) {
  RETURN_IF_ERROR(controller_.WithRetries(
      Commit::kLater, &sink, [&](kv::Txn&) { return catalog_.Get().SetExtensions(state_.context, change); }));
  return roles_.Find().status();  // takes effect with the next statement
}

Status ExtensionCommands::Create(const CreateExtension& node, ResultSink& sink) {
  ASSIGN_OR_RETURN(const ExtensionDescriptor* const existing, Find(node.name));
  if (existing != nullptr || node.name == kFirstExtension) {
    const Status exists = ExtensionExists(node.name);
    if (!node.if_not_exists) return exists;
    state_.Warn(sink, Severity::kNotice, exists.sqlstate(), std::string(exists.message()) + ", skipping");
    return OkStatus();
  }
  const BuiltinExtension* const builtin = FindBuiltinExtension(node.name);
  if (builtin == nullptr) {
    return Status(Code::kUnimplemented, "0A000", Quoted(node.name) + " is not available")
        .WithHint("Those that this server has are in pg_available_extensions.");
  }
  if (!node.version.empty() && node.version != builtin->version) {
    return {Code::kInvalidArgument, "22023",
            Quoted(node.name) + " has no installation script nor update path for version \"" + node.version + "\""};
  }
  ASSIGN_OR_RETURN(const DescriptorId schema, SchemaOf(node.schema));
  const DescriptorId database = names_.database();
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  const RoleId owner = roles_.acting();
  if (!access->IsSuperuser(owner) && !(DatabasePrivileges(*access, owner, database).held & privilege::kCreate)) {
    return Status(Code::kPermissionDenied, "42501", "permission denied to create " + Quoted(node.name))
        .WithHint("Must have CREATE privilege on current database to create this extension.");
  }
  const std::string required(RequiredExtension(node.name));
  ASSIGN_OR_RETURN(const ExtensionDescriptor* const found_required, Find(required));
  if (!required.empty() && found_required == nullptr && node.cascade) {
    state_.Warn(sink, Severity::kNotice, "00000", "installing required " + Quoted(required));
    RETURN_IF_ERROR(Create({.name = required, .schema = node.schema, .version = ""}, sink));
  }
  return Change(sink, [&](std::vector<ExtensionDescriptor>& extensions, uint32_t id) -> Status {
    const auto is_required = [&](const auto& other) { return other.name == required && other.database == database; };
    if (!required.empty() && std::ranges::none_of(extensions, is_required)) {
      return Status(Code::kNotFound, "42704", "required " + Quoted(required) + " is not installed")
          .WithHint("Use CREATE EXTENSION ... CASCADE to install required extensions too.");
    }
    for (const ExtensionDescriptor& other : extensions)  // created concurrently
      if (other.name == node.name && other.database == database) return ExtensionExists(node.name);
    extensions.push_back({id, node.name, std::string(builtin->version), schema, database, owner});
    return OkStatus();
  });
}

Status ExtensionCommands::Alter(const AlterExtension& node, ResultSink& sink) {
  if (node.name == kFirstExtension && !node.schema.empty()) {
    return UnsupportedError("ALTER EXTENSION plpgsql SET SCHEMA");
  }
  const BuiltinExtension* const builtin = FindBuiltinExtension(node.name);
  if (node.name != kFirstExtension) RETURN_IF_ERROR(FindOwn(node.name).status());
  if (node.schema.empty()) {
    const std::string version(builtin->version);
    if (!node.version.empty() && node.version != version) {
      return {Code::kInvalidArgument, "22023",
              Quoted(node.name) + " has no update path from version \"" + version + "\" to version \"" + node.version +
                  "\""};
    }
    state_.Warn(sink, Severity::kNotice, "00000",
                "version \"" + version + "\" of " + Quoted(node.name) + " is already installed");
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const DescriptorId schema, SchemaOf(node.schema));
  const DescriptorId database = names_.database();
  return Change(sink, [&](std::vector<ExtensionDescriptor>& extensions, uint32_t) {
    for (ExtensionDescriptor& extension : extensions)
      if (extension.name == node.name && extension.database == database) extension.schema = schema;
    return OkStatus();
  });
}

}  // namespace orrery::sql
