#include "sql/catalog/txn/basis_checks.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/change_basis.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/records.h"

namespace orrery::sql {
namespace {

// A routine that the statement calls can have another search path. No name contains a zero byte.
std::string SearchedSchemas(const CatalogScope& scope, const TableName& name) {
  if (!name.schema.empty()) return name.schema;
  std::string path;
  for (const std::string& schema : scope.search_path()) path.append(schema).push_back('\0');
  return path;
}

// With its low priority, the read does not wait for the transaction's own intent.
StatusOr<std::optional<std::string>> DescriptorAt(const runtime::Context& context, const CatalogScope& scope,
                                                  DescriptorId relation, Timestamp time) {
  kv::Batch read;
  read.Get(DescriptorKey(relation));
  kv::Database& db = scope.catalog().db();
  RETURN_IF_ERROR(db.Begin({.priority = -1, .read_at = std::min(time, db.Now())})->Run(context, read));
  return std::move(std::get<kv::GetResponse>(read.responses[0]).value);
}

bool HasGivenUpName(const DescriptorChanges& changes, const ChangeBasis::Meaning& meaning, const std::string& name) {
  const std::optional<TablePtr> own = changes.FindOwn(meaning.relation);
  return own && (!*own || (*own)->name() != name || (*own)->descriptor.schema != meaning.schema);
}

bool HasCreated(const DescriptorChanges& changes, const Table& relation) {
  return std::ranges::any_of(changes.Since(0), [&](const CatalogTxn::RelationChange& change) {
    return !change.before && change.after->id() == relation.id();
  });
}

// A transaction releases its locks before it announces its changes of the catalog, so the cache may not have them yet.
StatusOr<AccessPtr> LatestNames(const runtime::Context& context, const CatalogScope& scope) {
  RETURN_IF_ERROR(scope.catalog().access().Refresh(context, scope.database()).status());
  return scope.catalog().FindAccessIn(context, scope.database());
}

// The next run starts from the names that were committed together with the descriptor.
Status OutdateByDescriptor(const runtime::Context& context, const CatalogScope& scope) {
  RETURN_IF_ERROR(LatestNames(context, scope).status());
  return scope.basis()->Outdate();
}

}  // namespace

Status CheckLockedCatalog(const CatalogScope& scope, DescriptorId database, const CatalogSet& locked) {
  ChangeBasis* const basis = scope.basis();
  if (basis == nullptr) return OkStatus();
  const Access& seen = basis->access();
  const bool is_newer = database == kAllDatabases
                            ? locked.cluster->descriptor.version != seen.cluster().version
                            : database == seen.database_catalog()->database &&
                                  locked.Of(database)->descriptor.version != seen.descriptor().version;
  return is_newer ? basis->Outdate() : OkStatus();
}

Status CheckLockedDescriptor(const runtime::Context& context, const CatalogScope& scope, DescriptorId relation,
                             const kv::GetResponse& locked) {
  ChangeBasis* const basis = scope.basis();
  if (basis == nullptr) return OkStatus();
  if (!locked.newer.IsZero()) return OutdateByDescriptor(context, scope);
  if (scope.txn()->read_timestamp() <= basis->snapshot()) return OkStatus();
  // The snapshot has moved, as it does after each wait, so the response cannot tell what is newer than the basis.
  ASSIGN_OR_RETURN(const std::optional<std::string> before, DescriptorAt(context, scope, relation, basis->snapshot()));
  if (before == locked.value) return OkStatus();
  // The locked value can be the transaction's own, because ACCESS EXCLUSIVE mode writes the descriptor.
  ASSIGN_OR_RETURN(const std::optional<std::string> committed,
                   DescriptorAt(context, scope, relation, scope.txn()->read_timestamp()));
  return before == committed ? OkStatus() : OutdateByDescriptor(context, scope);
}

Status CheckSchema(const runtime::Context& context, const CatalogScope& scope, const DescriptorChanges& changes,
                   DescriptorId schema, CatalogCache cache) {
  ChangeBasis* const basis = scope.basis();
  if (basis == nullptr || changes.OwnCatalogs().databases.contains(scope.database())) return OkStatus();
  const SchemaDescriptor* const seen = basis->access().FindSchema(schema);
  if (seen == nullptr) return OkStatus();  // it is temporary, or of another database
  ASSIGN_OR_RETURN(const AccessPtr latest, cache == CatalogCache::kMayLag
                                               ? LatestNames(context, scope)
                                               : scope.catalog().FindAccessIn(context, scope.database()));
  const SchemaDescriptor* const present = latest->FindSchema(schema);
  if (present == nullptr || present->name != seen->name || present->owner != seen->owner) return basis->Outdate();
  // `latest` lacks the transaction's own changes of roles, which must not outdate every run.
  const bool is_same_database = latest->descriptor().version == basis->access().descriptor().version;
  if (is_same_database && changes.OwnCatalogs().cluster) return OkStatus();
  const auto held = [&](const Access& access) { return SchemaPrivileges(access, scope.role(), schema).held; };
  return held(*latest) == held(basis->access()) ? OkStatus() : basis->Outdate();
}

void NoteNameOf(const CatalogScope& scope, const Table& relation) {
  if (scope.basis() == nullptr) return;
  ChangeBasis::Meaning& meaning = scope.basis()->MeaningOf(relation.schema_name, relation.name());
  if (!meaning.relation) meaning = {relation.descriptor.schema, relation.id()};
}

Status CheckMeaning(const CatalogScope& scope, const DescriptorChanges& changes, const TableName& name,
                    const TablePtr& found) {
  ChangeBasis* const basis = scope.basis();
  if (basis == nullptr) return OkStatus();
  ChangeBasis::Meaning& meaning = basis->MeaningOf(SearchedSchemas(scope, name), name.name);
  const bool differs = meaning.relation && (!found || found->id() != meaning.relation);
  if (differs && !HasGivenUpName(changes, meaning, name.name) && !(found && HasCreated(changes, *found)))
    return basis->Outdate();
  meaning = found ? ChangeBasis::Meaning{found->descriptor.schema, found->id()} : ChangeBasis::Meaning();
  return OkStatus();
}

}  // namespace orrery::sql
