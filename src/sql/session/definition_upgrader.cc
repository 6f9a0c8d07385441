#include "sql/session/definition_upgrader.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/containment.h"
#include "orrery/sql/binder/definition_upgrade.h"
#include "orrery/sql/catalog/extension_users.h"
#include "orrery/sql/catalog/routine_calls.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "orrery/sql/parser/parsed_types.h"

namespace orrery::sql {

namespace {

constexpr Duration kUpgradeLockTimeout = 500ms;  // statements on the relation queue behind the upgrade for so long
constexpr Duration kUpgradeFirstPause = 1s;
constexpr Duration kUpgradeLongestPause = 5min;

bool HasDefinitionIds(const SqlServices& services) {
  return services.version == nullptr || services.version->IsActive(kv::Feature::kDefinitionIds);
}

StoredCasts CastsToConvert(const SqlServices& services) {
  const bool is_ready = services.version == nullptr || services.version->IsActive(kv::Feature::kOrderedCounters);
  return is_ready ? StoredCasts::kConvert : StoredCasts::kKeep;
}

std::vector<TypeDescriptor> TypesOfDatabase(const Access& access, DescriptorId database) {
  std::vector<TypeDescriptor> out;
  for (const TypeDescriptor& type : access.types()) {
    const SchemaDescriptor* const schema = access.FindSchema(type.schema);
    if (schema != nullptr && schema->database == database) out.push_back(type);
  }
  return out;
}

Status RunUpgrade(const runtime::Context& context, const BinderOptions& options, CatalogTxn& catalog,
                  std::span<const TablePtr> relations, std::span<const TypeDescriptor> types, StoredCasts casts) {
  ASSIGN_OR_RETURN(const DdlCommand command, BindDefinitionUpgrade(context, options, relations, types, casts));
  DdlResult result;
  return catalog.RunDdl(context, command, result);
}

Status InUpgradeTransaction(const runtime::Context& context, const SqlServices& services, DescriptorId database,
                            const std::function<Status(CatalogTxn&)>& body) {
  std::unique_ptr<CatalogTxn> catalog;
  const Status status = services.database.RunTxn(context, "upgrade definitions", [&](kv::Txn& txn) {
    if (catalog) catalog->OnRolledBack(CatalogTxn::End::kRolledBack);
    catalog = services.catalog.BeginTxn();
    catalog->SetDatabase(database);
    catalog->SetLockTimeout(kUpgradeLockTimeout);
    catalog->SetTxn(&txn);
    Status done = body(*catalog);
    txn.LimitCommitToLease([&catalog] { return catalog->CommitDeadline(); });
    return done;
  });
  if (catalog && status.ok()) catalog->OnCommitted(context);
  else if (catalog) catalog->OnRolledBack(CatalogTxn::End::kUnknown);
  return status;
}

// A relation that is busy does not hold up the others.
Status UpgradeDatabase(const runtime::Context& context, SharedSessions& shared, const Access& access,
                       DescriptorId database) {
  const uint32_t extensions = ExtensionBitsOf(access, database);
  const FormatContext format;
  const auto& routines = access.descriptor().routines;
  const auto with_routines = routines ? WithRoutines(shared.Functions(extensions), *routines, database) : nullptr;
  Status first_error;
  const auto upgrade = [&](std::span<const TablePtr> relations, std::span<const TypeDescriptor> types) {
    const Status status = InUpgradeTransaction(context, shared.services, database, [&](CatalogTxn& catalog) {
      const BinderOptions options{.functions = with_routines ? *with_routines : shared.Functions(extensions),
                                  .catalog = catalog,
                                  .format = format,
                                  .collation = access.CollationOf(database)};
      return ContainStatus(
          [&] { return RunUpgrade(context, options, catalog, relations, types, CastsToConvert(shared.services)); });
    });
    if (first_error.ok()) first_error = status;
  };
  const std::unique_ptr<CatalogTxn> reader = shared.services.catalog.BeginTxn();
  reader->SetDatabase(database);
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, reader->ListTables(context));
  for (const TablePtr& relation : relations) {
    RETURN_IF_ERROR(context.Check());
    if (TableDescriptor descriptor = relation->descriptor; !DefinitionsOf(descriptor).empty())
      upgrade({&relation, 1}, {});
  }
  if (const std::vector<TypeDescriptor> types = TypesOfDatabase(access, database); !types.empty()) upgrade({}, types);
  return first_error;
}

bool UpgradeDatabases(const runtime::Context& context, SharedSessions& shared) {
  const auto access = shared.services.catalog.FindAccess(context);
  if (!access.ok()) return false;
  bool is_complete = true;
  for (const DatabaseDescriptor& database : (*access)->databases())
    is_complete = UpgradeDatabase(context, shared, **access, database.id).ok() && is_complete;
  return is_complete;
}

bool ChangesAttributesOrLabels(const ParsedNode& statement) {
  const auto* const types = std::get_if<TypeStatementPtr>(&statement);
  if (types == nullptr) return false;
  const auto& action = (*types)->action;
  const auto* const rename = std::get_if<RenameInType>(&action);
  const auto* const drop = std::get_if<DropTypes>(&action);
  return std::holds_alternative<AlterAttributes>(action) || std::holds_alternative<RenameEnumLabel>(action) ||
         (rename != nullptr && rename->part == RenameInType::Part::kAttribute) || (drop != nullptr && drop->cascade);
}

// A new name or a new collation could change what a definition means that has a collation by name.
bool ChangesCollations(const ParsedNode& statement) {
  const auto* const names = std::get_if<NameStatementPtr>(&statement);
  return names != nullptr && (std::holds_alternative<AlterCollation>((*names)->action) ||
                              std::holds_alternative<CreateCollation>((*names)->action) ||
                              std::holds_alternative<DropCollations>((*names)->action));
}

// Whether the statement may drop a user-defined cast, or its function.
bool DropsCast(const DropRoutines& drop, const Access& access) {
  return std::ranges::any_of(RoutinesOf(access), [&](const RoutinePtr& cast) {
    const RoutinePtr function = cast->kind == RoutineKind::kCast ? FindRoutine(access, cast->function) : nullptr;
    return function && std::ranges::any_of(drop.targets, [&](const ParsedRoutineName& target) {
             return target.kind == RoutineKind::kCast ||
                    (!target.names.empty() && target.names.back() == function->name);
           });
  });
}

}  // namespace

Status UpgradeAllDefinitions(const runtime::Context& context, SharedSessions& shared) {
  std::optional<StoredCasts> done;
  Duration pause = kUpgradeFirstPause;
  while (context.runtime().scheduler().SleepFor(context, pause).ok()) {
    const kv::ClusterVersion* const version = shared.services.version;
    if (version != nullptr && !version->IsActive(kv::Feature::kObjectIds)) continue;
    const StoredCasts casts = CastsToConvert(shared.services);
    if (done == casts) continue;
    if (UpgradeDatabases(context, shared)) done = casts;
    if (done == StoredCasts::kConvert) break;
    pause = done == casts ? kUpgradeFirstPause : std::min(2 * pause, kUpgradeLongestPause);
  }
  return OkStatus();
}

Status UpgradeDefinitionsBefore(const runtime::Context& context, const ParsedNode& statement,
                                const SqlServices& services, const BinderOptions& options, CatalogTxn& catalog) {
  const bool of_collations = ChangesCollations(statement);
  const auto* const names = std::get_if<NameStatementPtr>(&statement);
  const bool of_extensions = names != nullptr && std::holds_alternative<DropExtensions>((*names)->action);
  const DropRoutines* const drop = RoutineActionOf<DropRoutines>(statement);
  if ((!drop && !of_collations && !of_extensions && !ChangesAttributesOrLabels(statement)) ||
      !HasDefinitionIds(services))
    return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccess(context));
  const bool has_composites = std::ranges::count(access->types(), UserTypeKind::kComposite, &TypeDescriptor::kind) > 0;
  const bool may_matter = drop            ? DropsCast(*drop, *access)
                          : of_collations ? !access->descriptor().collations.empty()
                                          : has_composites || of_extensions;
  if (!may_matter) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, catalog.ListTables(context));
  return RunUpgrade(context, options, catalog, relations, TypesOfDatabase(*access, catalog.database()),
                    CastsToConvert(services));
}

}  // namespace orrery::sql
