#include "sql/session/commands/extension_scripts.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/version_19.h"
#include "sql/session/routines/routine_host.h"
#include "sql/session/routines/routine_sql.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {
namespace {

using MemberKind = ExtensionMember::Kind;

// The settings of a script, which last while this exists.
class ScriptSettings {
 public:
  explicit ScriptSettings(Settings& settings) : settings_(settings) {}
  ~ScriptSettings() {
    for (const auto& [key, before] : entered_) settings_.LeaveClause(key, before);
    if (definer_) settings_.ExchangeDefiner(*std::move(definer_));
  }
  ScriptSettings(const ScriptSettings&) = delete;
  ScriptSettings& operator=(const ScriptSettings&) = delete;

  Status Set(const std::string& key, std::string_view value) {
    ASSIGN_OR_RETURN(std::optional<std::string> before, settings_.EnterClause(key, value));
    entered_.emplace_back(key, std::move(before));
    return OkStatus();
  }
  void ActAs(Settings::Identity role) { definer_ = settings_.ExchangeDefiner({std::move(role), std::nullopt}); }

 private:
  Settings& settings_;
  std::vector<std::pair<std::string, std::optional<std::string>>> entered_;
  std::optional<Settings::Definer> definer_;
};

// A script may have the placeholder within a string constant or a routine's body, where no quoting would be safe.
Status Substitute(const std::string& placeholder, const std::string& name, std::string& script) {
  if (script.find(placeholder) == std::string::npos) return OkStatus();
  if (name.find_first_of("\"$'\\") != std::string::npos)
    return {Code::kInvalidArgument, "22P02", "the name for " + placeholder + " must not contain any of \"$'\\"};
  absl::StrReplaceAll({{placeholder, QuoteIdentifier(name)}}, &script);
  return OkStatus();
}

}  // namespace

Status ExtensionScripts::CheckPrivileges(std::string_view verb) {
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  if (!package_.needs_superuser || access->IsSuperuser(roles_.acting())) return OkStatus();
  const Privileges held = DatabasePrivileges(*access, roles_.acting(), catalog_.Get().database()).held;
  if (package_.is_trusted && (held & privilege::kCreate) != 0) return OkStatus();
  const std::string action = "to " + std::string(verb);
  return Status(Code::kPermissionDenied, "42501",
                "permission denied " + action + " extension \"" + package_.name + "\"")
      .WithHint((package_.is_trusted ? "Must have CREATE privilege on current database " : "Must be superuser ") +
                action + " this extension.");
}

// Returns the extension as it was. Meanwhile it has no members, so that a script can drop any of them.
StatusOr<ExtensionDescriptor> ExtensionScripts::Detach(uint32_t extension) {
  ExtensionDescriptor before;
  const auto detach = [&](std::vector<ExtensionDescriptor>& all, uint32_t) -> Status {
    const auto found = std::ranges::find(all, extension, &ExtensionDescriptor::id);
    if (found == all.end()) return {Code::kNotFound, "42704", "extension \"" + package_.name + "\" does not exist"};
    before = *found;
    found->members.clear();
    for (const std::string& name : package_.required) {
      const auto other = std::ranges::find(all, name, &ExtensionDescriptor::name);
      if (other != all.end()) required_.push_back(*other);
      if (other != all.end() || name == "plpgsql") continue;
      return Status(Code::kNotFound, "42704", "required extension \"" + name + "\" is not installed")
          .WithHint("Use CREATE EXTENSION ... CASCADE to install required extensions too.");
    }
    return OkStatus();
  };
  RETURN_IF_ERROR(catalog_.Get().SetExtensions(state_.context, detach));
  return before;
}

StatusOr<std::string> ExtensionScripts::Expanded(const std::string& script, const ExtensionDescriptor& extension) {
  ASSIGN_OR_RETURN(const std::string file,
                   ExtensionFiles(state_.context, state_.shared.services.database).ReadScript(package_, script));
  std::string text;
  for (const absl::string_view line : absl::StrSplit(file, '\n'))
    text.append(line.substr(0, 5) == "\\echo" ? "" : std::string(line)).append("\n");  // it keeps psql from running it
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  RETURN_IF_ERROR(Substitute("@extowner@", access->NameOf(extension.owner), text));
  if (!package_.is_relocatable)
    RETURN_IF_ERROR(Substitute("@extschema@", access->FindSchema(extension.schema)->name, text));
  for (const ExtensionDescriptor& other : required_)
    RETURN_IF_ERROR(Substitute("@extschema:" + other.name + "@", access->FindSchema(other.schema)->name, text));
  return text;
}

Status ExtensionScripts::RunScript(const std::string& script, const ExtensionDescriptor& extension) {
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  std::vector<DescriptorId> schemas{extension.schema};
  for (const ExtensionDescriptor& other : required_) schemas.push_back(other.schema);
  std::string path;
  for (const DescriptorId id : schemas) {
    const SchemaDescriptor* const schema = access->FindSchema(id);
    if (schema == nullptr) return {Code::kNotFound, "3F000", "the schema of an extension does not exist"};
    if (path.empty() || schema->name != "pg_catalog") path += QuoteIdentifier(schema->name) + ", ";
  }
  ScriptSettings settings(state_.settings);
  if (package_.needs_superuser && !access->IsSuperuser(roles_.acting()))
    settings.ActAs({.role = kRoleOid, .name = access->NameOf(kRoleOid), .is_superuser = true});
  RETURN_IF_ERROR(settings.Set("search_path", path + "pg_temp"));
  RETURN_IF_ERROR(settings.Set("check_function_bodies", "off"));
  if (state_.settings.hot().client_min_messages < Severity::kWarning)
    RETURN_IF_ERROR(settings.Set("client_min_messages", "warning"));
  ASSIGN_OR_RETURN(const std::string text, Expanded(script, extension));
  const Status status = state_.routines->RunScript(text);
  return status.ok() ? status
                     : WithContext(status, "extension script file \"" + package_.name + "--" + script + ".sql\"");
}

// All but the relations. The transaction holds the lock of this catalog, so only the scripts change it.
StatusOr<std::vector<ExtensionMember>> ExtensionScripts::ObjectsInCatalog() {
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  std::vector<ExtensionMember> objects;
  const auto add = [&](MemberKind kind, DescriptorId id, DescriptorId schema) {
    if (!schema || access->FindSchema(schema) != nullptr) objects.push_back({kind, id});  // it is not temporary
  };
  for (const SchemaDescriptor& schema : access->schemas()) add(MemberKind::kSchema, schema.schema, {});
  for (const TypeDescriptor& type : access->types())
    if (type.kind != UserTypeKind::kMultirange) add(MemberKind::kType, type.id, type.schema);
  for (const CollationDescriptor& collation : access->descriptor().collations)
    add(MemberKind::kCollation, collation.id, collation.schema);
  for (const RoutinePtr& routine : RoutinesOf(*access)) {
    if (routine->kind != RoutineKind::kRowType && !routine->Attribute("constructor"))
      add(MemberKind::kRoutine, DescriptorId(routine->id), routine->schema);
  }
  std::ranges::sort(objects);
  return objects;
}

Status ExtensionScripts::Run(uint32_t id, const std::string& version) {
  if (state_.extension_script != nullptr)
    return UnsupportedError("creating or updating an extension in the script of another");
  ASSIGN_OR_RETURN(ExtensionDescriptor extension, Detach(id));
  const std::optional<std::vector<std::string>> scripts = package_.Path(extension.version, version);
  if (!scripts) {
    return {Code::kInvalidArgument, "22023",
            "extension \"" + package_.name + "\" has no " +
                (extension.version.empty() ? "installation script nor update path for"
                                           : "update path from version \"" + extension.version + "\" to") +
                " version \"" + version + "\""};
  }
  ASSIGN_OR_RETURN(const std::vector<ExtensionMember> before, ObjectsInCatalog());
  const size_t change_count = catalog_.Get().change_count();
  std::set<ExtensionMember> members(extension.members.begin(), extension.members.end());
  std::vector<ExtensionConfiguration> configuration = extension.configuration;
  ExtensionScriptState running{id, members, configuration, package_.name, before, change_count};
  state_.extension_script = &running;
  Status status;
  for (size_t i = 0; i < scripts->size() && status.ok(); ++i) status = RunScript((*scripts)[i], extension);
  state_.extension_script = nullptr;
  RETURN_IF_ERROR(status);
  ASSIGN_OR_RETURN(const std::vector<ExtensionMember> after, ObjectsInCatalog());
  std::erase_if(members, [&](const ExtensionMember& member) {
    return member.kind != MemberKind::kRelation && !std::ranges::binary_search(after, member);
  });
  std::ranges::set_difference(after, before, std::inserter(members, members.end()));
  for (const CatalogTxn::RelationChange& change : catalog_.Get().ChangesSince(change_count)) {
    if (change.before && !change.after) members.erase({MemberKind::kRelation, change.before->id()});
    if (change.after && !change.before && !change.after->descriptor.temporary)
      members.insert({MemberKind::kRelation, change.after->id()});
  }
  for (const ExtensionMember& released : running.released) members.erase(released);
  for (const ExtensionDescriptor& other : required_) members.insert({MemberKind::kExtension, DescriptorId(other.id)});
  std::erase_if(configuration, [&](const auto& one) {
    return !members.contains({MemberKind::kRelation, one.relation});
  });
  return catalog_.Get().SetExtensions(state_.context, [&](std::vector<ExtensionDescriptor>& all, uint32_t) -> Status {
    const auto found = std::ranges::find(all, id, &ExtensionDescriptor::id);
    if (found == all.end()) return {Code::kFailedPrecondition, "55000", "the script has dropped its extension"};
    found->version = version;
    found->is_relocatable = package_.is_relocatable;
    found->members.assign(members.begin(), members.end());
    found->configuration = configuration;
    return OkStatus();
  });
}

Status CheckReusedByScript(const ExtensionScriptState& script, CatalogTxn& catalog, const DdlResult& result,
                           const runtime::Context& context) {
  const DescriptorId id = result.reused;
  if (!id || std::ranges::count(script.members, id, &ExtensionMember::id) > 0) return OkStatus();
  for (const CatalogTxn::RelationChange& change : catalog.ChangesSince(script.earlier_changes))
    if (!change.before && change.after->id() == id) return OkStatus();
  if (std::ranges::count(script.earlier_objects, id, &ExtensionMember::id) == 0) {
    ASSIGN_OR_RETURN(const TableUse relation, catalog.FindTableById(context, id));
    if (!relation.table) return OkStatus();  // the script has created it
  }
  return Status(Code::kFailedPrecondition, "55000",
                QuoteIdentifier(result.reused_name) + " is not a member of extension \"" + script.name + "\"")
      .WithDetail("A script can use IF NOT EXISTS and OR REPLACE only for the objects of its extension.");
}

StatusOr<std::string> NoteConfigurationTable(SessionState& state, std::string_view arguments) {
  if (state.extension_script == nullptr)
    return UnsupportedError("pg_extension_config_dump() outside the script of an extension");
  uint64_t relation = 0;
  std::from_chars(arguments.begin(), arguments.end(), relation);
  std::vector<ExtensionConfiguration>& all = state.extension_script->configuration;
  std::erase_if(all, [&](const ExtensionConfiguration& one) { return one.relation.value() == relation; });
  all.push_back({DescriptorId(relation), std::string(arguments.substr(arguments.find('\0') + 1))});
  return std::string();
}

StatusOr<std::string> PutExtensionFile(SessionState& state, CurrentTransaction& transaction,
                                       std::string_view arguments) {
  if (transaction.IsReadOnly())
    return Status(Code::kFailedPrecondition, "25006", "cannot store a file in a read-only transaction");
  if (transaction.in_block())  // a rollback would not undo it
    return Status(Code::kFailedPrecondition, "25001", "cannot store a file inside a transaction block");
  if (!state.IsActive(kv::Feature::kOrderedCounters)) return AwaitsUpgrade("the file of an extension");
  const size_t end = arguments.find('\0');
  const auto text = end == std::string_view::npos ? std::nullopt : std::optional(arguments.substr(end + 1));
  RETURN_IF_ERROR(ExtensionFiles(state.context, state.shared.services.database).Put(arguments.substr(0, end), text));
  return std::string();
}

}  // namespace orrery::sql
