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

// `id` is a regclass constant that has no descriptor of its own.
bool MayBeIndex(DescriptorId id) { return id.value() >= kFirstUserDescriptorId; }

std::vector<DescriptorId> NamedOutsideDefaults(const TableDescriptor& table) {
  std::vector<DescriptorId> out = RelationsOfConditions(table);
  const auto add = [&](const std::string& sql) { std::ranges::copy(RelationsNamedBy(sql), std::back_inserter(out)); };
  for (const IndexDescriptor& index : table.indexes) {
    add(index.predicate_sql);
    for (const IndexPart& part : index.parts) add(part.expression_sql);
  }
  for (const IndexPart& part : table.partition_key) add(part.expression_sql);
  for (const TriggerDescriptor& trigger : table.triggers) add(trigger.when_sql);
  for (const StatisticsObject& statistics : table.statistics) std::ranges::for_each(statistics.expressions, add);
  return out;
}

// In their order, each once; not the table itself, nor its columns' sequences, which know it.
std::vector<DescriptorId> NamedByParts(const TableDescriptor* table) {
  std::vector<DescriptorId> out;
  if (table == nullptr || !table->view.query_sql.empty()) return out;  // a view has the records of its query
  const auto add = [&](const std::string& sql) { std::ranges::copy(RelationsNamedBy(sql), std::back_inserter(out)); };
  out = NamedOutsideDefaults(*table);
  for (const ColumnDescriptor& column : table->columns)
    if (column.default_sql) add(*column.default_sql);
  std::erase(out, table->id);
  for (const ColumnDescriptor& column : table->columns)
    for (const DescriptorId sequence : column.sequences) std::erase(out, sequence);
  std::ranges::sort(out);
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

}  // namespace

std::vector<DescriptorId> RelationsOfConditions(const TableDescriptor& table) {
  std::vector<DescriptorId> out;
  const auto add = [&](const std::string& sql) { std::ranges::copy(RelationsNamedBy(sql), std::back_inserter(out)); };
  for (const CheckDescriptor& check : table.checks) add(check.sql);
  for (const PolicyDescriptor& policy : table.policies) {
    add(policy.using_sql);
    add(policy.with_check_sql);
  }
  return out;
}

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
  const std::vector<DescriptorId> recorded = NamedOutsideDefaults(after);
  if (named == NamedByParts(before) && (named.empty() || recorded == NamedOutsideDefaults(*before))) return OkStatus();
  std::vector<CatalogReader::Dependency> needs;
  for (const DescriptorId id : named) {
    ASSIGN_OR_RETURN(const TablePtr relation, ddl_.lookup.LoadById(ddl_.context, id));
    // A sequence's own descriptor lists the tables whose defaults use it.
    if ((relation ? !relation->is_sequence() : MayBeIndex(id)) || std::ranges::count(recorded, id) > 0)
      needs.push_back({id, {}, {}});
  }
  return WriteNeeds(after.id, needs);
}

Status DependencyGraph::NoteNeeds(DescriptorId view, const CreateViewCommand& command) {
  std::vector<CatalogReader::Dependency> needs = command.needs;
  for (const DescriptorId id : RelationsIn(command.descriptor.view.query_sql)) {
    if (id == view || std::ranges::count(needs, id, &CatalogReader::Dependency::needed) > 0) continue;
    ASSIGN_OR_RETURN(const TablePtr named, ddl_.lookup.LoadById(ddl_.context, id));
    if (named || MayBeIndex(id)) needs.push_back({id, {}, {}});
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

Status DependencyGraph::NoteNeedsOfRules(const TableDescriptor& relation) {
  kv::Batch read;
  read.Scan(NeedsOf(relation.id));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
  ASSIGN_OR_RETURN(const std::vector<DependencyRecord> records, RecordsOf(read.responses[0]));
  std::vector<CatalogReader::Dependency> needs;
  for (const DependencyRecord& record : records)
    if (record.columns != std::vector{kRulesPart}) needs.push_back({record.needed, {}, record.columns});
  TableDescriptor rules{.rules = relation.rules};
  for (const std::string* const sql : DefinitionsOf(rules)) {
    for (const DescriptorId id : RelationsNamedBy(*sql)) {
      if (id == relation.id || std::ranges::count(needs, id, &CatalogReader::Dependency::needed) > 0) continue;
      RETURN_IF_ERROR(ddl_.lookup.LoadById(ddl_.context, id).status());
      needs.push_back({id, {}, {kRulesPart}});
    }
  }
  return WriteNeeds(relation.id, needs);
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

std::vector<std::string*> KeptQueriesOf(TableDescriptor& relation) {
  std::vector<std::string*> queries;
  if (!relation.view.query_sql.empty()) queries.push_back(&relation.view.query_sql);
  for (PolicyDescriptor& policy : relation.policies)
    for (std::string* const sql : {&policy.using_sql, &policy.with_check_sql})
      if (IsKeptQuery(*sql)) queries.push_back(sql);
  return queries;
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
