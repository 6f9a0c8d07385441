#include "sql/session/commands/extension_commands.h"

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/extension_needs.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/extensions.h"
#include "sql/session/commands/extension_scripts.h"
#include "sql/session/routines/routine_host.h"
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
  if (const auto* member = std::get_if<AlterExtensionMember>(&statement.action)) return AlterMember(*member, sink);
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
  if (builtin == nullptr) return CreateFromScripts(node, sink);
  if (!node.version.empty() && node.version != builtin->version) {
    return {Code::kInvalidArgument, "22023",
            Quoted(node.name) + " has no installation script nor update path for version \"" + node.version + "\""};
  }
  ASSIGN_OR_RETURN(const DescriptorId schema, SchemaOf(node.schema));
  const DescriptorId database = names_.database();
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  const RoleId owner = roles_.acting();
  if (!access->IsSuperuser(owner) && !IsTrustedExtension(node.name)) {
    return Status(Code::kPermissionDenied, "42501", "permission denied to create " + Quoted(node.name))
        .WithHint("Must be superuser to create this extension.");
  }
  if (!access->IsSuperuser(owner) && !(DatabasePrivileges(*access, owner, database).held & privilege::kCreate)) {
    return Status(Code::kPermissionDenied, "42501", "permission denied to create " + Quoted(node.name))
        .WithHint("Must have CREATE privilege on current database to create this extension.");
  }
  const std::string required(RequiredExtension(node.name));
  if (!required.empty()) RETURN_IF_ERROR(CreateRequired({required}, node, sink));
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
  ASSIGN_OR_RETURN(const ExtensionDescriptor own,
                   node.name != kFirstExtension ? FindOwn(node.name) : ExtensionDescriptor());
  if (node.schema.empty() && (own.has_script || builtin == nullptr)) return UpdateFromScripts(own, node, sink);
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
  if (own.has_script && schema != own.schema)
    RETURN_IF_ERROR(
        controller_.WithRetries(Commit::kLater, &sink, [&](kv::Txn&) { return MoveMembers(own, node.schema); }));
  return Change(sink, [&](std::vector<ExtensionDescriptor>& extensions, uint32_t) -> Status {
    for (ExtensionDescriptor& extension : extensions) {
      if (extension.id == own.id) extension.schema = schema;
      const ExtensionMember moved{ExtensionMember::Kind::kExtension, DescriptorId(own.id)};
      if (schema != own.schema && std::ranges::count(extension.members, moved) > 0)  // its script may name the schema
        return UnsupportedError("SET SCHEMA of an extension that " + Quoted(extension.name) + " requires");
    }
    return OkStatus();
  });
}

Status ExtensionCommands::CreateRequired(const std::vector<std::string>& names, const CreateExtension& node,
                                         ResultSink& sink) {
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const ExtensionDescriptor* const found, Find(name));
    if (found != nullptr || name == kFirstExtension || !node.cascade) continue;
    if (name == node.name || std::ranges::count(creating_, name) > 0) {
      return {Code::kInvalidArgument, "42P19",
              "cyclic dependency detected between extensions \"" + name + "\" and \"" + node.name + "\""};
    }
    state_.Warn(sink, Severity::kNotice, "00000", "installing required " + Quoted(name));
    creating_.push_back(node.name);
    const Status created = Create({.name = name, .cascade = true, .schema = node.schema, .version = ""}, sink);
    creating_.pop_back();
    RETURN_IF_ERROR(created);
  }
  return OkStatus();
}

StatusOr<ExtensionPackage> ExtensionCommands::FindPackage(const std::string& name) {
  ASSIGN_OR_RETURN(auto package, ExtensionFiles(state_.context, state_.shared.services.database).Find(name));
  if (package) return *std::move(package);
  return Status(Code::kUnimplemented, "0A000", Quoted(name) + " is not available")
      .WithHint("Those that this server has are in pg_available_extensions. See also dbctl extension add.");
}

Status ExtensionCommands::CreateFromScripts(const CreateExtension& node, ResultSink& sink) {
  ASSIGN_OR_RETURN(const ExtensionPackage package, FindPackage(node.name));
  const std::string& version = node.version.empty() ? package.default_version : node.version;
  if (version.empty()) return {Code::kInvalidArgument, "22023", "version to install must be specified"};
  if (!package.schema.empty() && !node.schema.empty() && node.schema != package.schema && !node.cascade)
    return {Code::kUnimplemented, "0A000",
            Quoted(node.name) + " must be installed in schema \"" + package.schema + "\""};
  RETURN_IF_ERROR(ExtensionScripts(state_, roles_, catalog_, package).CheckPrivileges("create"));
  RETURN_IF_ERROR(CreateRequired(package.required, node, sink));
  if (node.name == kCronExtension) {
    ASSIGN_OR_RETURN(const AccessPtr all, catalog_.Get().FindAccessOfAll(state_.context));
    if (std::ranges::count(all->descriptor().extensions, node.name, &ExtensionDescriptor::name) > 0)
      return UnsupportedError("pg_cron in a second database").WithHint("Use cron.schedule_in_database().");
  }
  RETURN_IF_ERROR(controller_.WithRetries(Commit::kLater, &sink, [&](kv::Txn&) -> Status {
    if (!package.schema.empty() && !catalog_.Get().FindSchema(package.schema))
      RETURN_IF_ERROR(state_.routines->RunScript("CREATE SCHEMA " + QuoteIdentifier(package.schema)));
    ExtensionDescriptor created{.name = node.name, .database = names_.database(), .owner = roles_.acting()};
    ASSIGN_OR_RETURN(created.schema, SchemaOf(package.schema.empty() ? node.schema : package.schema));
    created.has_script = true;
    created.comment = package.comment;
    const auto add = [&](std::vector<ExtensionDescriptor>& all, uint32_t id) {
      if (std::ranges::count(all, node.name, &ExtensionDescriptor::name) > 0) return ExtensionExists(node.name);
      created.id = id;
      all.push_back(created);
      return OkStatus();
    };
    RETURN_IF_ERROR(catalog_.Get().SetExtensions(state_.context, add));
    return ExtensionScripts(state_, roles_, catalog_, package).Run(created.id, version);
  }));
  return roles_.Find().status();
}

Status ExtensionCommands::UpdateFromScripts(const ExtensionDescriptor& extension, const AlterExtension& node,
                                            ResultSink& sink) {
  ASSIGN_OR_RETURN(const ExtensionPackage package, FindPackage(node.name));
  const std::string& version = node.version.empty() ? package.default_version : node.version;
  if (version.empty()) return {Code::kInvalidArgument, "22023", "version to install must be specified"};
  if (version == extension.version) {
    state_.Warn(sink, Severity::kNotice, "00000",
                "version \"" + version + "\" of " + Quoted(node.name) + " is already installed");
    return OkStatus();
  }
  RETURN_IF_ERROR(ExtensionScripts(state_, roles_, catalog_, package).CheckPrivileges("update"));
  RETURN_IF_ERROR(controller_.WithRetries(Commit::kLater, &sink, [&](kv::Txn&) {
    return ExtensionScripts(state_, roles_, catalog_, package).Run(extension.id, version);
  }));
  return roles_.Find().status();
}

Status ExtensionCommands::MoveMembers(const ExtensionDescriptor& extension, const std::string& schema) {
  using Kind = ExtensionMember::Kind;
  if (!extension.is_relocatable)
    return {Code::kUnimplemented, "0A000", Quoted(extension.name) + " does not support SET SCHEMA"};
  for (const ExtensionMember& member : extension.members) {
    ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
    const auto id = Oid(member.id.value());
    const RoutinePtr routine = member.kind == Kind::kRoutine ? FindRoutine(*access, id) : nullptr;
    if (member.kind == Kind::kExtension || (routine && !routine->schema)) continue;
    if (member.kind == Kind::kRelation) {
      ASSIGN_OR_RETURN(const TableUse use, catalog_.Get().FindTableById(state_.context, member.id));
      if (!use.table || use.table->descriptor.sequence.owner_table) continue;  // it moves with its table
    } else if (member.kind != Kind::kType && !(routine && routine->is_callable())) {
      return UnsupportedError("SET SCHEMA of an extension with a schema, a collation, an operator or a configuration");
    }
    state_.frames.DropCatalogInfo();
    const auto [word, type] = routine                      ? std::pair("ROUTINE ", oid::kRegprocedure)
                              : member.kind == Kind::kType ? std::pair("TYPE ", oid::kRegtype)
                                                           : std::pair("TABLE ", oid::kRegclass);
    RETURN_IF_ERROR(state_.routines->RunScript(std::string("ALTER ") + word + info_.RegName(type, id).value_or("") +
                                               " SET SCHEMA " + QuoteIdentifier(schema)));
  }
  return OkStatus();
}

StatusOr<ExtensionMember> ExtensionCommands::FindOwnObject(const AlterExtensionMember& node) {
  using Kind = AlterExtensionMember::Kind;
  const Oid type = node.kind == Kind::kRelation ? oid::kRegclass
                   : node.kind == Kind::kType   ? oid::kRegtype
                   : node.kind == Kind::kSchema ? oid::kRegnamespace
                   : node.object.ends_with(')') ? oid::kRegprocedure
                                                : oid::kRegproc;
  catalog_.Get();  // passes on the search path
  ASSIGN_OR_RETURN(const Oid id, info_.RegLookup(type, node.object));
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  std::optional<RoleId> owner;
  if (node.kind == Kind::kRelation && id >= kFirstUserOid) {
    ASSIGN_OR_RETURN(const TableUse use, catalog_.Get().FindTableById(state_.context, DescriptorId(id)));
    if (use.table && !use.table->descriptor.temporary) owner = OwnerOf(use.table->descriptor);
  } else if (const TypeDescriptor* const made = access->FindType(DescriptorId(id))) {
    owner = made->owner;
  } else if (const RoutinePtr routine = FindRoutine(*access, id); routine && node.kind == Kind::kRoutine) {
    owner = routine->owner;
  } else if (node.kind == Kind::kSchema && id >= kFirstUserOid && access->FindSchema(DescriptorId(id)) != nullptr) {
    owner = RightsOf(*access, DescriptorId(id)).owner;
  }
  if (!owner) return Status(Code::kInvalidArgument, "42809", node.object + " cannot be a member of an extension");
  if (!IsOwner(*roles_.known(), roles_.acting(), *owner == 0 ? kRoleOid : *owner))
    return NotOwner("object", node.object);
  return ExtensionMember{ExtensionMember::Kind(node.kind), DescriptorId(id)};
}

Status ExtensionCommands::AlterMember(const AlterExtensionMember& node, ResultSink& sink) {
  ASSIGN_OR_RETURN(const ExtensionDescriptor own, FindOwn(node.name));
  if (!own.has_script) return UnsupportedError("changing the members of a built-in extension");
  ASSIGN_OR_RETURN(const ExtensionMember member, FindOwnObject(node));
  const auto refuse = [&](const std::string& text) {
    return Status(Code::kFailedPrecondition, "55000", node.object + text);
  };
  if (member == ExtensionMember{ExtensionMember::Kind::kSchema, own.schema})
    return refuse(" contains " + Quoted(own.name));
  ExtensionScriptState* const script = state_.extension_script;
  const bool is_running = script != nullptr && script->extension == own.id;
  return Change(sink, [&](std::vector<ExtensionDescriptor>& extensions, uint32_t) -> Status {
    const auto holder = std::ranges::find_if(
        extensions, [&](const ExtensionDescriptor& one) { return std::ranges::count(one.members, member) > 0; });
    if (node.adds && holder != extensions.end()) return refuse(" is already a member of " + Quoted(holder->name));
    if (is_running) {
      (node.adds ? script->members : script->released).insert(member);
      (node.adds ? script->released : script->members).erase(member);
      return OkStatus();
    }
    const auto changed = std::ranges::find(extensions, own.id, &ExtensionDescriptor::id);
    if (changed == extensions.end()) return NoExtension(node.name);
    if (!node.adds && holder != changed) return refuse(" is not a member of " + Quoted(own.name));
    std::erase(changed->members, member);
    std::erase_if(changed->configuration, [&](const auto& one) { return one.relation == member.id; });
    if (node.adds) changed->members.push_back(member);
    return OkStatus();
  });
}

}  // namespace orrery::sql
