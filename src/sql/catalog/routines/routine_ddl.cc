#include "sql/catalog/routines/routine_ddl.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/user_types.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/access/privilege_checks.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl/extension_ddl.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/routines/search_ddl.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_changes.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/txn/schema_lookup.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/dependency_locks.h"
#include "sql/catalog/writers/routine_writer.h"
#include "sql/catalog/writers/schema_locks.h"

namespace orrery::sql {

namespace {

Status BadDefinition(const std::string& message) { return {Code::kInvalidArgument, "42P13", message}; }

class RoutineDdl {
 public:
  RoutineDdl(const DdlContext& ddl, const RoutineCommand& command, const Access& access)
      : ddl_(ddl),
        command_(command),
        access_(access),
        text_(access, ddl.schemas.SearchPath()),
        role_(ddl.scope.role()) {}

  Status Create(const CreateRoutine& create) {
    RoutineDescriptor made = command_.made;
    made.database = ddl_.scope.database();
    made.owner = role_;
    const bool is_configuration = made.kind == RoutineKind::kSearchConfiguration;
    if (made.kind <= RoutineKind::kOperator || is_configuration) {
      ASSIGN_OR_RETURN(made.schema, SchemaFor(create.names.size() > 1 ? create.names[create.names.size() - 2] : ""));
    }
    if (is_configuration) RETURN_IF_ERROR(DefineSearchConfiguration(ddl_, access_, create, made));
    RETURN_IF_ERROR(CheckMayCreate(made));
    RETURN_IF_ERROR(ApplyOptions(made));
    if (const RoutinePtr old = FindSame(made)) {
      if (!create.replace) return Duplicate(made);
      RETURN_IF_ERROR(CheckOwner(*old));
      RETURN_IF_ERROR(CheckReplaceable(*old, made));
      ddl_.result.NoteReused(DescriptorId(old->id), old->name);
      made.id = old->id;
      made.owner = old->owner;
      made.grants = old->grants;
      made.comment = old->comment;
      if (MakeRoutine(made)->fingerprint == old->fingerprint) return OkStatus();
    } else {
      ASSIGN_OR_RETURN(const DescriptorId id, ddl_.scope.NewId(ddl_.context, 1));
      made.id = Oid(id.value());
      if (made.is_callable()) {
        ASSIGN_OR_RETURN(made.grants, ddl_.privileges.FirstGrants(access_, role_, ObjectKind::kFunction, made.schema));
      }
    }
    return RoutineWriter(ddl_).Put(std::move(made));
  }

  Status Alter(const AlterRoutine& alter) {
    ASSIGN_OR_RETURN(const RoutinePtr old, Target(command_.targets[0]));
    RETURN_IF_ERROR(CheckOwner(*old));
    RoutineDescriptor routine = *old;
    RETURN_IF_ERROR(ApplyOptions(routine));
    if (alter.mapping) RETURN_IF_ERROR(ChangeSearchMappings(ddl_, access_, *alter.mapping, routine));
    routine.comment = alter.comment.value_or(routine.comment);
    routine.firing = alter.firing.value_or(routine.firing);
    if (!alter.new_name.empty()) {
      routine.name = alter.new_name;
      if (access_.FindSchema(routine.schema) != nullptr)
        RETURN_IF_ERROR(ddl_.privileges.CheckSchema(ddl_.context, routine.schema, privilege::kCreate));
    }
    if (!alter.new_schema.empty()) {
      ASSIGN_OR_RETURN(routine.schema, SchemaFor(alter.new_schema));
    }
    if ((!alter.new_name.empty() || routine.schema != old->schema) && FindSame(routine)) {
      if (!routine.schema) return Duplicate(routine);
      return {Code::kAlreadyExists, routine.kind == RoutineKind::kSearchConfiguration ? "42710" : "42723",
              RoutineText(access_, {text_.SchemaOf(routine)}).Described(routine) + " already exists in schema \"" +
                  text_.SchemaOf(routine) + "\""};
    }
    if (alter.owner) RETURN_IF_ERROR(Give(*alter.owner, routine));
    return MakeRoutine(routine)->fingerprint == old->fingerprint ? OkStatus()
                                                                 : RoutineWriter(ddl_).Put(std::move(routine));
  }

  Status Drop(const DropRoutines& drop) {
    DropRequest request{.cascade = drop.cascade};
    for (const Oid id : command_.targets) {
      if (drop.if_exists && !FindRoutine(access_, id)) continue;
      ASSIGN_OR_RETURN(const RoutinePtr routine, Target(id));
      const bool owns_schema =
          access_.FindSchema(routine->schema) != nullptr && IsSchemaOwner(access_, role_, routine->schema);
      if (!owns_schema) RETURN_IF_ERROR(CheckOwner(*routine));
      request.objects.emplace_back(ObjectClass::kRoutine, id);
    }
    return DropObjects(ddl_, request);
  }

 private:
  StatusOr<RoutinePtr> Target(Oid id) const {
    if (RoutinePtr routine = FindRoutine(access_, id)) return routine;
    return Status(Code::kNotFound, "42883", "function with OID " + std::to_string(id) + " does not exist");
  }

  StatusOr<DescriptorId> SchemaFor(const std::string& written) const {
    ASSIGN_OR_RETURN(const std::string name, SchemaLocks(ddl_).SchemaForCreation(written));
    return ddl_.schemas.FindSchema(name);
  }

  RoutinePtr FindSame(const RoutineDescriptor& routine) const {
    if (!access_.descriptor().routines) return nullptr;
    for (const RoutinePtr& other : access_.descriptor().routines->Named(routine.name)) {
      const bool is_alike = routine.is_callable() ? other->is_callable() : other->kind == routine.kind;
      if (!is_alike || other->database != routine.database || other->schema != routine.schema) continue;
      if (other->InputTypes() == routine.InputTypes() &&
          (routine.kind != RoutineKind::kCast || other->result == routine.result))
        return other;
    }
    return nullptr;
  }

  Status Duplicate(const RoutineDescriptor& routine) const {
    if (routine.is_callable())
      return {Code::kAlreadyExists, "42723",
              "function \"" + routine.name + "\" already exists with same argument types"};
    if (routine.kind == RoutineKind::kOperator)
      return {Code::kAlreadyExists, "42723", "operator " + routine.name + " already exists"};
    // Migrations catch unique_violation, because CREATE TEXT SEARCH CONFIGURATION has no IF NOT EXISTS.
    const char* const sqlstate = routine.kind == RoutineKind::kSearchConfiguration ? "23505" : "42710";
    return {Code::kAlreadyExists, sqlstate, text_.Described(routine) + " already exists"};
  }

  bool OwnsType(Oid oid) const {
    const UserType* const made = FindUserType(oid);
    if (made == nullptr) return access_.IsSuperuser(role_);
    if (const TypeDescriptor* const type = access_.FindType(DescriptorId(made->info.oid)))
      return IsOwner(access_, role_, type->owner != 0 ? type->owner : kRoleOid);
    const auto use = ddl_.lookup.FindTableById(ddl_.context, DescriptorId(made->relation));
    return IsOwner(access_, role_, use.ok() && use->table ? OwnerOf(use->table->descriptor) : kRoleOid);
  }

  Status CheckOwner(const RoutineDescriptor& routine) const {
    if (routine.kind != RoutineKind::kCast)
      return IsOwner(access_, role_, routine.owner) ? OkStatus()
                                                    : NotOwner(RoutineKindName(routine.kind), routine.name);
    if (OwnsType(routine.parameters[0].type) || OwnsType(routine.result)) return OkStatus();
    return NotOwner("type", text_.TypeText(routine.parameters[0].type) + " or type " + text_.TypeText(routine.result));
  }

  Status CheckMayCreate(const RoutineDescriptor& made) const {
    if (made.kind == RoutineKind::kCast) RETURN_IF_ERROR(CheckOwner(made));
    if (made.kind == RoutineKind::kEventTrigger && !access_.IsSuperuser(role_)) {
      return Status(Code::kPermissionDenied, "42501", "permission denied to create event trigger \"" + made.name + "\"")
          .WithHint("Must be superuser to create an event trigger.");
    }
    const bool is_sql = made.language == RoutineLanguage::kSql;
    if (made.kind <= RoutineKind::kProcedure &&
        LanguagePrivileges(access_, role_, made.database, is_sql ? kSqlLanguageOid : kPlpgsqlLanguageOid).held == 0)
      return PermissionDenied("language", is_sql ? "sql" : "plpgsql");
    for (const Oid function : {made.function, made.final_function, made.combine_function}) {
      if (function >= kFirstUserOid) RETURN_IF_ERROR(Target(function).status());
      if (function == 0 || FunctionPrivileges(access_, role_, made.database, function).held != 0) continue;
      return PermissionDenied(
          "function", function >= kFirstUserOid ? FindRoutine(access_, function)->name : std::to_string(function));
    }
    for (const Oid used : made.Dependencies()) {  // a type may have been dropped since the statement was bound
      const UserType* const type = FindUserType(used);
      if (type == nullptr || type->relation != 0) continue;
      if (access_.FindType(DescriptorId(used)) == nullptr)
        return {Code::kNotFound, "42704", "type \"" + type->name + "\" does not exist"};
      RETURN_IF_ERROR(ddl_.privileges.CheckMayUseType(ddl_.context, used));
    }
    return OkStatus();
  }

  Status ApplyOptions(RoutineDescriptor& routine) const {
    const ParsedRoutineOptions& options = command_.options;
    const auto invalid = [](const char* message) { return Status(Code::kInvalidArgument, "22023", message); };
    const bool is_for_function = options.strict || options.leakproof ||
                                 !(options.volatility + options.parallel + options.cost + options.rows).empty();
    if (is_for_function && routine.kind == RoutineKind::kProcedure)
      return BadDefinition("invalid attribute in procedure definition");
    if (options.leakproof.value_or(false) && !access_.IsSuperuser(role_))
      return {Code::kPermissionDenied, "42501", "only superuser can define a leakproof function"};
    if (!options.cost.empty() && std::strtod(options.cost.c_str(), nullptr) <= 0)
      return invalid("COST must be positive");
    if (!options.rows.empty() && std::strtod(options.rows.c_str(), nullptr) <= 0)
      return invalid("ROWS must be positive");
    if (!options.rows.empty() && !routine.returns_set)
      return invalid("ROWS is not applicable when function does not return a set");
    if (!options.parallel.empty()) routine.parallel = options.parallel;
    if (const std::string& mode = routine.parallel;
        !mode.empty() && mode != "safe" && mode != "restricted" && mode != "unsafe")
      return {Code::kInvalidArgument, "42601", "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE"};
    if (!options.volatility.empty())
      routine.volatility = Volatility(std::string_view("isv").find(options.volatility[0]));
    if (!options.cost.empty()) routine.cost = options.cost;
    if (!options.rows.empty()) routine.rows = options.rows;
    routine.strict = options.strict.value_or(routine.strict);
    routine.security_definer = options.security_definer.value_or(routine.security_definer);
    routine.leakproof = options.leakproof.value_or(routine.leakproof);
    for (const ParsedRoutineOptions::Setting& setting : options.settings) {
      if (setting.name.empty()) routine.settings.clear();
      auto at = std::ranges::find_if(routine.settings,
                                     [&](const std::string& old) { return old.starts_with(setting.name + "="); });
      if (at != routine.settings.end()) at = routine.settings.erase(at);
      if (setting.value) routine.settings.insert(at, setting.name + "=" + *setting.value);
    }
    return OkStatus();
  }

  Status CheckReplaceable(const RoutineDescriptor& old, const RoutineDescriptor& made) const {
    if (old.kind != made.kind) {
      return Status(Code::kInvalidArgument, "42809", "cannot change routine kind")
          .WithDetail(
              "\"" + old.name + "\" is " +
              (old.kind == RoutineKind::kAggregate ? "an aggregate function" : "a " + RoutineKindName(old.kind)) + ".");
    }
    const auto refuse = [&](const std::string& message) {
      return BadDefinition(message).WithHint("Use DROP " + command_.statement->command.substr(sizeof("CREATE")) + " " +
                                             text_.Signature(old) + " first.");
    };
    const auto only = [](std::vector<RoutineParameter> parameters, bool (RoutineParameter::*is_kept)() const) {
      std::erase_if(parameters, std::not_fn(is_kept));
      return parameters;
    };
    const auto same = [](const RoutineParameter& a, const RoutineParameter& b) {
      return a.name == b.name && a.type == b.type;
    };
    const Status other_result = refuse("cannot change return type of existing function");
    if (old.result != made.result || old.returns_set != made.returns_set) return other_result;
    if (old.result == oid::kRecord && !std::ranges::equal(only(old.parameters, &RoutineParameter::is_output),
                                                          only(made.parameters, &RoutineParameter::is_output), same))
      return other_result.WithDetail("Row type defined by OUT parameters is different.");
    const auto before = only(old.parameters, &RoutineParameter::is_input);
    const auto after = only(made.parameters, &RoutineParameter::is_input);
    for (size_t i = 0; i < before.size(); ++i) {
      if (!before[i].name.empty() && before[i].name != after[i].name)
        return refuse("cannot change name of input parameter \"" + before[i].name + "\"");
      if (!before[i].default_sql.empty() && after[i].default_sql.empty())
        return refuse("cannot remove parameter defaults from existing function");
    }
    return OkStatus();
  }

  Status Give(const ParsedRoleName& name, RoutineDescriptor& routine) const {
    const RoleResolver roles(access_, role_);
    ASSIGN_OR_RETURN(const RoleId owner, roles.Find(name));
    if (owner == kEverybody) return {Code::kNotFound, "42704", "role \"public\" does not exist"};
    if (owner == routine.owner) return OkStatus();
    RETURN_IF_ERROR(roles.CheckMember(owner));
    if (routine.kind == RoutineKind::kEventTrigger && !access_.IsSuperuser(owner))
      return {Code::kPermissionDenied, "42501",
              "permission denied to change owner of event trigger \"" + routine.name + "\""};
    if (!access_.IsSuperuser(role_) &&
        (SchemaPrivileges(access_, owner, routine.schema).held & privilege::kCreate) == 0)
      return PermissionDenied("schema", text_.SchemaOf(routine));
    if (routine.grants) ChangeOwner(routine.grants->list, routine.owner, owner);
    routine.owner = owner;
    return OkStatus();
  }

  const DdlContext ddl_;
  const RoutineCommand& command_;
  const Access& access_;
  const RoutineText text_;
  const RoleId role_;
};

}  // namespace

static Status SetVolatilityInExtension(const DdlContext& ddl, const RoutineCommand& command, const std::string& name) {
  if (!ddl.scope.catalog().has_version_26()) return AwaitsUpgrade("ALTER FUNCTION for a function of an extension");
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl).FindAccessForChange());
  // In PostgreSQL, the functions of a trusted extension belong to a superuser, whoever has created it.
  if (!access->IsSuperuser(ddl.scope.role())) return NotOwner("function", name);
  const std::string mark = ExtensionMarkOf(command.extension_function);
  return ExtensionDdl(ddl).SetExtensions([&](std::vector<ExtensionDescriptor>& extensions, uint32_t) {
    for (ExtensionDescriptor& extension : extensions) {
      if (extension.database != ddl.scope.database() || extension.name != MarkedExtension(mark)) continue;
      std::erase(extension.immutable_functions, command.extension_function);
      if (command.options.volatility.starts_with('i'))
        extension.immutable_functions.push_back(command.extension_function);
    }
    return OkStatus();
  });
}

Status RunRoutineCommand(const DdlContext& ddl, const RoutineCommand& command) {
  const auto* const create = std::get_if<CreateRoutine>(&command.statement->action);
  const auto* const alter = std::get_if<AlterRoutine>(&command.statement->action);
  const auto* const drop = std::get_if<DropRoutines>(&command.statement->action);
  if (drop == nullptr) RETURN_IF_ERROR(RoutineWriter(ddl).CheckVersion());
  const RoutineKind kind = create  ? create->kind
                           : alter ? alter->target.kind
                           : drop  ? drop->targets[0].kind
                                   : RoutineKind::kTrigger;
  if (kind == RoutineKind::kTrigger || kind == RoutineKind::kRule) return RunTriggerCommand(ddl, command);
  if (command.extension_function != 0) return SetVolatilityInExtension(ddl, command, alter->target.names.back());
  for (const std::string& message : command.missing) ddl.NoteSkipped("00000", message);
  if (drop != nullptr && command.targets.empty()) return OkStatus();
  for (const std::string& sql : command.made.statements) RETURN_IF_ERROR(DependencyLocks(ddl).HoldRelations(sql));
  for (const RoutineParameter& parameter : command.made.parameters)
    RETURN_IF_ERROR(DependencyLocks(ddl).HoldRelations(parameter.default_sql));
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl).FindAccessForChange());
  RoutineDdl routines(ddl, command, *access);
  return create ? routines.Create(*create) : alter ? routines.Alter(*alter) : routines.Drop(*drop);
}

}  // namespace orrery::sql
