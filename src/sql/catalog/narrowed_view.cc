// Which relations the rows of a system catalog are about that have certain values: so a tool's question about one table
// costs the same among ten thousand.
#include <charconv>
#include <map>

#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/row_types.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

using By = FindingColumn::By;

class WantedRelations {
 public:
  explicit WantedRelations(const CatalogView& view) : view_(view), relations_(view.relations()) {}

  // False: rows with that value may be about any relation.
  bool Add(By by, const Datum& value) {
    if (value.is_null()) return true;  // it equals nothing
    switch (by) {
      case By::kOid: return AddOne(relations_.Find(Oid(value.as_int())));
      case By::kOidWithChildren:
        if (value.as_int() == 0) return false;  // of all that have none
        return AddWithChildren(relations_.Find(Oid(value.as_int())));
      case By::kName:
        for (const RelationEntry* const relation : relations_.FindNamed(value.as_bytes())) AddOne(relation);
        return true;
      case By::kNameWithChildren:
        for (const RelationEntry* const relation : relations_.FindNamed(value.as_bytes())) AddWithChildren(relation);
        return true;
      case By::kPart: return AddOwner(Oid(value.as_int()));
      case By::kConstraint: return AddConstrained(value.as_bytes());
      case By::kNeeded: return AddDependents(Oid(value.as_int()));
      case By::kRowType:
        if (value.as_int() == 0) return false;  // of indexes and sequences
        return AddOne(RelationOfRowType(Oid(value.as_int())));
      case By::kBuiltIn:
      case By::kKind: break;
    }
    return false;
  }
  std::map<DescriptorId, TablePtr>& found() { return found_; }

 private:
  bool AddOne(const RelationEntry* relation) {
    if (relation != nullptr) found_.emplace(relation->table->id(), relation->table);
    return true;
  }
  bool AddOne(DescriptorId id) { return AddOne(relations_.Find(Oid(id.value()))); }

  // Of a sequence: the tables that ask it for defaults.
  bool AddWithChildren(const RelationEntry* relation) {
    if (relation == nullptr) return true;
    std::vector<DescriptorId> users;
    for (const ReferenceDescriptor& reference : relation->table->descriptor.referenced_by)
      users.push_back(reference.child);
    for (size_t i = 0; i < users.size(); ++i) {
      AddOne(users[i]);
      const Table* const user = relations_.FindTable(users[i]);
      if (user == nullptr || !user->descriptor.is_partitioned()) continue;
      for (const ChildTable& partition : user->descriptor.children) users.push_back(partition.id);
    }
    return AddOne(relation);
  }

  bool AddOwner(Oid object) {
    const RelationEntry* const owner = relations_.FindOwner(object);
    if (owner == nullptr) return false;
    for (const CatalogReader::Dependency& dependency : view_.dependencies)
      if (dependency.dependent == owner->table->id()) AddOne(dependency.needed);
    return AddOne(owner);
  }

  bool AddConstrained(std::string_view name) {
    AddNotNull(name);
    for (const RelationEntry* const relation : relations_.FindNamed(name)) AddOne(relation);
    for (const RelationEntry* const relation : relations_.FindConstrained(name)) AddOne(relation);
    return true;
  }

  // information_schema names a column's NOT NULL by numbers: schema_table_column_not_null.
  void AddNotNull(std::string_view name) {
    const size_t middle = name.find('_') + 1;
    if (middle == 0 || !name.ends_with("_not_null")) return;
    uint64_t table = 0;
    const auto [end, error] = std::from_chars(name.data() + middle, name.data() + name.size(), table);
    if (error == std::errc() && *end == '_') AddOne(DescriptorId(table));
  }

  bool AddDependents(Oid needed) {
    const RelationEntry* const relation = relations_.Find(needed);
    if (relation == nullptr) return false;
    const Table& table = *relation->table;
    if (FindRoutine(*view_.access, RowTypeOf(table.id()))) return false;  // any definition may use a field of its rows
    for (const ColumnDescriptor& column : table.columns())
      for (const DescriptorId sequence : column.sequences) AddOne(sequence);
    for (const ChildTable& child : table.descriptor.children) AddOne(child.id);
    if (table.is_sequence()) AddOne(table.descriptor.sequence.owner_table);
    for (const CatalogReader::Dependency& dependency : view_.dependencies)
      if (dependency.needed == table.id() || dependency.needed.value() == needed) AddOne(dependency.dependent);
    return AddWithChildren(relation);
  }

  const CatalogView& view_;
  const Relations& relations_;
  std::map<DescriptorId, TablePtr> found_;  // by id, as the whole is
};

}  // namespace

bool Narrow(CatalogView& view, FindingColumn::By by, std::span<const Datum> values) {
  WantedRelations wanted(view);
  for (const Datum& value : values)
    if (!wanted.Add(by, value)) return false;
  for (auto& [id, table] : wanted.found()) {
    auto& list = table->is_sequence() ? view.sequences : table->virtual_table ? view.virtual_tables : view.tables;
    list.push_back(std::move(table));
  }
  return true;
}

}  // namespace orrery::sql
