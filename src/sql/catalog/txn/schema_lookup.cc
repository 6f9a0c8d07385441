#include "sql/catalog/txn/schema_lookup.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "sql/catalog/ddl_errors.h"

namespace orrery::sql {

StatusOr<AccessPtr> SchemaLookup::FindAccess(const runtime::Context& context) {
  const AccessPtr own = changes_.OwnAccess();
  if (!own) return scope_.catalog().FindAccessIn(context, scope_.database());
  const CatalogSet& changed = changes_.OwnCatalogs();
  const bool has_database = changed.databases.contains(scope_.database());
  if (changed.cluster && has_database) return changes_.Rebase(*own);
  ASSIGN_OR_RETURN(const AccessPtr committed,
                   scope_.catalog().FindAccessIn(context, has_database ? kClusterOnly : scope_.database()));
  return changes_.Rebase(*committed);
}

StatusOr<AccessPtr> SchemaLookup::FindAccessOfAll(const runtime::Context& context) {
  if (!changes_.OwnAccess()) return scope_.catalog().FindAccess(context);
  ASSIGN_OR_RETURN(CatalogSet all, scope_.catalog().access().FindCatalogs(context, kAllDatabases));
  all.Apply(changes_.OwnCatalogs());
  return all.View(kAllDatabases);
}

StatusOr<AccessPtr> SchemaLookup::FindLatestAccess(const runtime::Context& context) {
  if (!changes_.OwnCatalogs().databases.contains(scope_.database()))
    RETURN_IF_ERROR(scope_.catalog().access().Refresh(context, scope_.database()).status());
  return FindAccess(context);
}

DescriptorId SchemaLookup::FindSchema(std::string_view name) const {
  if (scope_.IsTemporary(name)) return scope_.temporary()->id;
  const SchemaDescriptor* const schema = Names().FindSchema(scope_.database(), name);
  return schema != nullptr ? schema->schema : DescriptorId();
}

std::string SchemaLookup::SchemaNameOf(DescriptorId id) const {
  if (scope_.temporary() != nullptr && id && id == scope_.temporary()->id) return scope_.temporary()->name;
  const SchemaDescriptor* const schema = Names().FindSchema(id);
  return schema != nullptr ? schema->name : std::string();
}

bool SchemaLookup::IsOfDatabase(const TableDescriptor& relation) const {
  if (relation.temporary) return scope_.temporary() != nullptr && relation.schema == scope_.temporary()->id;
  const SchemaDescriptor* const schema = Names().FindSchema(relation.schema);
  return schema != nullptr && schema->database == scope_.database();
}

std::vector<std::string> SchemaLookup::SearchPath() const {
  std::vector<std::string> path = scope_.search_path();
  if (std::find(path.begin(), path.end(), "pg_catalog") == path.end()) path.insert(path.begin(), "pg_catalog");
  if (scope_.temporary() == nullptr || !scope_.temporary()->id) return path;
  std::ranges::replace(path, std::string("pg_temp"), scope_.temporary()->name);
  if (std::ranges::find(path, scope_.temporary()->name) == path.end())
    path.insert(path.begin(), scope_.temporary()->name);
  return path;
}

Status SchemaLookup::NoTable(const TableName& name) const {
  const bool is_known = name.schema.empty() || FindSchema(name.schema);
  return is_known ? NoSuchTable(name) : NoSuchSchema(name.schema);
}

StatusOr<bool> SchemaLookup::SkipsSchema(const TableName& name, bool if_exists, DdlResult& result) const {
  const Status missing = NoTable(name);
  if (missing.sqlstate() != "3F000") return false;
  if (!if_exists) return missing;
  result.notices.push_back(Skipping("00000", std::string(missing.message())));
  return true;
}

}  // namespace orrery::sql
