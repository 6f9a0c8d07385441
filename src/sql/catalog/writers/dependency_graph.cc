#include "sql/catalog/writers/dependency_graph.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/query_text.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/deparse/definition_forms.h"
#include "sql/catalog/records.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/txn/catalog_scope.h"

namespace orrery::sql {

namespace {

StatusOr<std::vector<DependencyRecord>> RecordsOf(const kv::Response& response) {
  std::vector<DependencyRecord> out;
  const auto& rows = std::get<kv::ScanResponse>(response).rows;
  for (auto cursor = rows.Begin(); cursor.Next();) {
    RETURN_IF_ERROR(wire::Decode(cursor.value(), out.emplace_back()).Annotate("dependency"));
  }
  return out;
}

// In their order, each once; not the table itself, nor its columns' sequences, which know it.
std::vector<DescriptorId> NamedByParts(const TableDescriptor* table) {
  std::vector<DescriptorId> out;
  if (table == nullptr) return out;
  const auto add = [&](const std::string& sql) { std::ranges::copy(RelationsNamedBy(sql), std::back_inserter(out)); };
  for (const CheckDescriptor& check : table->checks) add(check.sql);
  for (const PolicyDescriptor& policy : table->policies) {
    add(policy.using_sql);
    add(policy.with_check_sql);
  }
  std::erase(out, table->id);
  for (const ColumnDescriptor& column : table->columns)
    for (const DescriptorId sequence : column.sequences) std::erase(out, sequence);
  std::ranges::sort(out);
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

}  // namespace

Status DependencyGraph::WriteNeeds(DescriptorId dependent, const std::vector<CatalogReader::Dependency>& needs) {
  if (!ddl_.scope.catalog().has_names()) return OkStatus();  // then there is nothing that needs others so
  kv::Batch read;
  read.Scan(NeedsOf(dependent));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
  ASSIGN_OR_RETURN(const std::vector<DependencyRecord> before, RecordsOf(read.responses[0]));
  kv::Batch write;
  for (const DependencyRecord& old : before) {
    const auto is_it = [&](const CatalogReader::Dependency& need) { return need.needed == old.needed; };
    if (std::any_of(needs.begin(), needs.end(), is_it)) continue;
    write.Delete(DependencyKey(old.needed, dependent));
    write.Delete(NeedKey(dependent, old.needed));
  }
  for (const CatalogReader::Dependency& need : needs) {
    const std::string record = wire::Encode(DependencyRecord{need.needed, dependent, need.columns});
    write.Put(DependencyKey(need.needed, dependent), record);
    write.Put(NeedKey(dependent, need.needed), record);
  }
  return write.requests.empty() ? OkStatus() : ddl_.scope.txn()->Run(ddl_.context, write);
}

// LoadById locks what is needed against whoever would drop it.
Status DependencyGraph::NoteNeeds(const TableDescriptor* before, const TableDescriptor& after) {
  const std::vector<DescriptorId> named = NamedByParts(&after);
  if (named == NamedByParts(before)) return OkStatus();
  std::vector<CatalogReader::Dependency> needs;
  for (const DescriptorId id : named) {
    RETURN_IF_ERROR(ddl_.lookup.LoadById(ddl_.context, id).status());
    needs.push_back({id, {}, {}});
  }
  return WriteNeeds(after.id, needs);
}

Status DependencyGraph::NoteNeeds(DescriptorId view, const CreateViewCommand& command) {
  std::vector<CatalogReader::Dependency> needs = command.needs;
  for (const DescriptorId id : RelationsIn(command.descriptor.view.query_sql)) {
    if (id == view || std::ranges::count(needs, id, &CatalogReader::Dependency::needed) > 0) continue;
    ASSIGN_OR_RETURN(const TablePtr named, ddl_.lookup.LoadById(ddl_.context, id));
    if (named) needs.push_back({id, {}, {}});
  }
  const DefinitionForms definitions(ddl_);
  TableDescriptor stored = command.descriptor;
  RETURN_IF_ERROR(definitions.Fit(stored, stored));
  for (const PartId part : PartsReadBy(stored.view.query_sql, definitions.LookupWith(stored))) {
    const auto need = std::ranges::find(needs, DescriptorId(part.object), &CatalogReader::Dependency::needed);
    if (need == needs.end() || std::ranges::binary_search(need->columns, part.number)) continue;
    need->columns.insert(std::ranges::lower_bound(need->columns, part.number), part.number);
  }
  return WriteNeeds(view, needs);
}

// With locks: a record that has come since the transaction's snapshot is seen, or is a reason to begin anew.
StatusOr<std::vector<CatalogReader::Dependency>> DependencyGraph::FindDependents(DescriptorId needed) {
  std::vector<CatalogReader::Dependency> out;
  if (!ddl_.scope.catalog().has_names()) return out;
  kv::Batch read;
  read.Scan(DependenciesOn(needed), kv::Direction::kForward, kv::LockStrength::kShared);
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
  ASSIGN_OR_RETURN(std::vector<DependencyRecord> records, RecordsOf(read.responses[0]));
  for (DependencyRecord& record : records) out.push_back({record.needed, record.dependent, std::move(record.columns)});
  return out;
}

// PostgreSQL goes for the newest first, and for what needs it before that, and tells of them the other way round.
StatusOr<std::vector<ViewDependent>> DependencyGraph::ViewsOn(const std::vector<TablePtr>& relations, uint32_t column,
                                                              bool cascade) {
  std::vector<ViewDependent> out;
  const auto is_known = [&](DescriptorId id) {
    return std::any_of(relations.begin(), relations.end(), [&](const TablePtr& r) { return r->id() == id; }) ||
           std::any_of(out.begin(), out.end(), [&](const ViewDependent& d) { return d.view->id() == id; });
  };
  const std::function<Status(const Table&, uint32_t, const std::string&)> visit =
      [&](const Table& relation, uint32_t of_column, const std::string& name) -> Status {
    ASSIGN_OR_RETURN(std::vector<CatalogReader::Dependency> dependencies, FindDependents(relation.id()));
    std::sort(dependencies.begin(), dependencies.end(),
              [](const CatalogReader::Dependency& a, const CatalogReader::Dependency& b) {
                return a.dependent > b.dependent;
              });
    for (const CatalogReader::Dependency& dependency : dependencies) {
      const std::vector<uint32_t>& columns = dependency.columns;
      if (of_column != 0 && std::find(columns.begin(), columns.end(), of_column) == columns.end()) continue;
      if (is_known(dependency.dependent)) continue;
      ASSIGN_OR_RETURN(const TablePtr view, ddl_.lookup.LoadById(ddl_.context, dependency.dependent));
      if (!view || (!view->is_view() && view->descriptor.kind != RelationKind::kMaterializedView)) continue;
      if (cascade) RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *view));
      RETURN_IF_ERROR(visit(*view, 0, ddl_.lookup.Described(ddl_.context, *view)));
      if (!is_known(view->id())) out.push_back({view, name});
    }
    return OkStatus();
  };
  for (const TablePtr& relation : relations) {
    std::string name = ddl_.lookup.Described(ddl_.context, *relation);
    const int ordinal = relation->OrdinalOfId(column);
    if (column != 0 && ordinal >= 0) name = "column " + relation->columns()[size_t(ordinal)].name + " of " + name;
    if (column == kPrimaryKeyPart) name = "constraint " + relation->descriptor.primary_key_name + " on " + name;
    RETURN_IF_ERROR(visit(*relation, column, name));
  }
  std::reverse(out.begin(), out.end());
  return out;
}

std::vector<std::string*> KeptQueriesOf(TableDescriptor& relation) {
  std::vector<std::string*> queries;
  if (!relation.view.query_sql.empty()) queries.push_back(&relation.view.query_sql);
  for (PolicyDescriptor& policy : relation.policies)
    for (std::string* const sql : {&policy.using_sql, &policy.with_check_sql})
      if (IsKeptQuery(*sql)) queries.push_back(sql);
  return queries;
}

StatusOr<std::vector<SequenceDefault>> DependencyGraph::DefaultsOf(const std::vector<TablePtr>& sequences) {
  std::vector<SequenceDefault> out;
  for (const TablePtr& sequence : sequences) {
    std::vector<DescriptorId> tables{sequence->descriptor.sequence.owner_table};
    for (const ReferenceDescriptor& reference : sequence->descriptor.referenced_by) tables.push_back(reference.child);
    for (const DescriptorId id : tables) {
      ASSIGN_OR_RETURN(const TablePtr table, id ? ddl_.lookup.LoadById(ddl_.context, id) : TablePtr());
      if (!table) continue;
      for (const ColumnDescriptor& column : table->columns()) {
        if (column.default_sql && std::ranges::count(RelationsIn(*column.default_sql), sequence->id()) > 0)
          out.push_back({sequence, table, column.id, column.name});
      }
    }
  }
  return out;
}

StatusOr<std::vector<CatalogReader::Dependency>> ReadDependencies(const runtime::Context& context,
                                                                  const CatalogScope& scope) {
  std::vector<CatalogReader::Dependency> out;
  if (!scope.catalog().has_names()) return out;
  ASSIGN_OR_RETURN(KvBlock rows, scope.ScanForView(context, AllDependencies()));
  ASSIGN_OR_RETURN(std::vector<DependencyRecord> records, RecordsOf(kv::ScanResponse{.rows = std::move(rows)}));
  for (DependencyRecord& record : records) out.push_back({record.needed, record.dependent, std::move(record.columns)});
  return out;
}

}  // namespace orrery::sql
