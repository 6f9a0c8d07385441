#include "sql/catalog/deparse/definition_forms.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/records.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/dependency_graph.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

namespace {

bool HasQueryByNames(TableDescriptor relation) {
  return std::ranges::any_of(KeptQueriesOf(relation),
                             [](const std::string* sql) { return FormOfQuery(*sql) == QueryForm::kNames; });
}

// A query that an older release has broken stays as it is.
Status UseIdsInQueries(TableDescriptor& relation, const RelationLookup& lookup) {
  for (std::string* const sql : KeptQueriesOf(relation)) {
    if (FormOfQuery(*sql) != QueryForm::kNames) continue;
    const auto query = ParseQuery(*sql);
    if (!query.ok()) continue;
    auto by_id = WriteStoredQuery(**query, lookup, QueryForm::kColumnIds);
    if (by_id.ok()) *sql = std::move(*by_id);
    else if (!by_id.status().sqlstate().starts_with("42")) return by_id.status();
  }
  return OkStatus();
}

}  // namespace

bool CatalogImpl::has_view_defaults() const {
  return version_ == nullptr || version_->IsActive(kv::Feature::kViewDefaults);
}

bool CatalogImpl::has_definition_ids() const {
  return version_ == nullptr || version_->IsActive(kv::Feature::kDefinitionIds);
}

StatusOr<std::optional<std::string>> DefinitionForms::Read(DescriptorId id) const {
  kv::Batch read;
  read.Get(DescriptorKey(id));
  RETURN_IF_ERROR(ddl_.scope.WaitForLocks(
      ddl_.context, [&](const runtime::Context& limited) { return ddl_.scope.txn()->Run(limited, read); }));
  const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
  return bytes ? std::optional(std::string(*bytes)) : std::nullopt;
}

RelationLookup DefinitionForms::LookupWith(const TableDescriptor& relation) const {
  return [self = *this, known = std::make_shared<const TableDescriptor>(relation)](
             const ParsedTableName& name) -> StatusOr<DescriptorPtr> {
    const DescriptorId id = IdOfRelation(name);
    if (!id) return DescriptorOf(self.ddl_.schemas.FindVirtual(name.schema, name.name));
    if (id == known->id) return known;
    ASSIGN_OR_RETURN(const std::optional<std::string> bytes, self.Read(id));
    if (!bytes) return DescriptorPtr();
    ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(*bytes));
    return DescriptorOf(MakeTable(std::move(descriptor), ""));
  };
}

Status DefinitionForms::Fit(TableDescriptor& relation, const TableDescriptor& changed) const {
  if (ddl_.scope.catalog().has_object_ids()) return OkStatus();
  const RelationLookup lookup = LookupWith(changed);
  Status status;
  const auto row_type = [&](Oid id) -> ObjectNaming::Name {
    const auto table = lookup({.schema = std::string(kRelationsById), .name = std::to_string(id)});
    if (!table.ok()) status = table.status();
    if (!table.ok() || !*table) return std::nullopt;
    return QuoteIdentifier(ddl_.schemas.SchemaNameOf((*table)->schema)) + "." + QuoteIdentifier((*table)->name);
  };
  for (std::string* const sql : DefinitionsOf(relation)) {
    *sql = WithUnqualifiedObjects(WithObjectNames(*sql, {.row_type = row_type}));
    RETURN_IF_ERROR(status);
    if (ddl_.scope.catalog().has_definition_ids()) continue;
    ASSIGN_OR_RETURN(const std::string by_names, QueryByNames(*sql, lookup));
    *sql = WithAttributeNames(by_names);
  }
  return OkStatus();
}

void DefinitionForms::Fit(TypeDescriptor& domain) const {
  for (std::string* const sql : DefinitionsOf(domain)) {
    if (!ddl_.scope.catalog().has_object_ids()) *sql = WithUnqualifiedObjects(*sql);
    if (!ddl_.scope.catalog().has_definition_ids()) *sql = WithAttributeNames(*sql);
  }
}

Status DefinitionForms::KeepMeanings(const Table& before, TableDescriptor& after) const {
  const RelationLookup lookup = LookupWith(before.descriptor);
  RETURN_IF_ERROR(UseIdsInQueries(after, lookup));
  ASSIGN_OR_RETURN(const std::vector<CatalogReader::Dependency> dependencies,
                   DependencyGraph(ddl_).FindDependents(before.id()));
  for (const CatalogReader::Dependency& dependency : dependencies) {
    if (dependency.dependent == before.id()) continue;
    // Without a lock first: readers of a view that is stored by ids need not wait.
    ASSIGN_OR_RETURN(const DescriptorPtr seen,
                     lookup({.schema = std::string(kRelationsById), .name = ToString(dependency.dependent)}));
    if (!seen || !HasQueryByNames(*seen)) continue;
    ASSIGN_OR_RETURN(const TablePtr user, ddl_.lookup.LoadById(ddl_.context, dependency.dependent));
    if (!user) continue;
    TableDescriptor descriptor = user->descriptor;
    RETURN_IF_ERROR(UseIdsInQueries(descriptor, lookup));
    RETURN_IF_ERROR(Fit(descriptor, after));
    if (wire::Encode(descriptor) != wire::Encode(user->descriptor))
      RETURN_IF_ERROR(DescriptorWriter(ddl_).Replace(user, std::move(descriptor)).status());
  }
  return OkStatus();
}

Status DefinitionForms::Upgrade(const UpgradeDefinitionsCommand& command, UpgradedRelation upgraded) const {
  const TableDescriptor& after = upgraded.view.descriptor;
  if (!upgraded.is_changed) {
    ASSIGN_OR_RETURN(const std::optional<std::string> bytes, Read(after.id));
    TableDescriptor stored;
    if (bytes) RETURN_IF_ERROR(wire::Decode(*bytes, stored));
    if (!UseColumnIds(stored)) return OkStatus();
  }
  ASSIGN_OR_RETURN(const TablePtr before, ddl_.lookup.LoadById(ddl_.context, after.id));
  if (!before) return OkStatus();
  if (!upgraded.is_changed) return DescriptorWriter(ddl_).Replace(before, before->descriptor).status();
  if (before->descriptor.version != after.version) {
    ASSIGN_OR_RETURN(upgraded, command.convert_relation(*before));
    if (!upgraded.is_changed) return OkStatus();
  }
  if (after.view.query_sql != before->descriptor.view.query_sql)
    RETURN_IF_ERROR(DependencyGraph(ddl_).NoteNeeds(after.id, upgraded.view));
  return DescriptorWriter(ddl_).Replace(before, after).status();
}

Status DefinitionForms::Run(const UpgradeDefinitionsCommand& command) {
  if (!ddl_.scope.catalog().has_definition_ids()) return OkStatus();
  for (const UpgradedRelation& relation : command.relations) RETURN_IF_ERROR(Upgrade(command, relation));
  if (command.domains.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  std::vector<TypeDescriptor> types = access->types();
  for (const TypeDescriptor& domain : command.domains) {
    const auto type = std::ranges::find(types, domain.id, &TypeDescriptor::id);
    if (type == types.end()) continue;
    ASSIGN_OR_RETURN(const bool is_changed, command.convert_domain(*type));
    if (!is_changed) continue;
    Fit(*type);
    ++type->version;
  }
  return AccessWriter(ddl_).PublishAccess(*access, access->descriptor(), std::move(types));
}

}  // namespace orrery::sql
