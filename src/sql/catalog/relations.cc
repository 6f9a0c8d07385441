#include "sql/catalog/relations.h"

#include <algorithm>

#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/object_oids.h"

namespace orrery::sql {

Relations::Relations(std::vector<TablePtr> ordinary, std::span<const TablePtr> virtual_tables) {
  for (TablePtr& table : ordinary) (table->is_sequence() ? sequences_ : tables_).push_back(std::move(table));
  for (const TablePtr& table : virtual_tables)
    if (!IsFunctionTable(*table)) virtual_tables_.push_back(table);
  const size_t expected = 2 * tables_.size() + sequences_.size() + virtual_tables_.size();
  relations_.reserve(expected);
  by_oid_.reserve(expected);
  by_name_.reserve(expected);
  HashedOids defaults;
  HashedOids checks;
  for (const TablePtr& table : tables_) {
    has_views_ = has_views_ || !table->descriptor.view.query_sql.empty();
    const auto position = uint32_t(relations_.size());
    Add(TableOid(*table), {table});
    for (const Table::Index& index : ShownIndexes(*table))
      Add(Oid(index.descriptor.id.value()), {table, &index.descriptor});
    for (const ColumnDescriptor& column : table->columns()) {
      if (HasShownDefault(column))
        owners_.emplace(DealOid(HashedObject::kDefault, *table, std::to_string(column.id), defaults), position);
    }
    for (const CheckDescriptor& check : table->descriptor.checks) {
      const Oid oid = DealOid(HashedObject::kCheck, *table, check.name, checks);
      checks_.emplace(oid, &check);
      owners_.emplace(oid, position);
      constrained_[check.name].push_back(position);
    }
    for (const ForeignKeyDescriptor& key : table->descriptor.foreign_keys) {
      foreign_keys_.emplace(Oid(key.id.value()), std::pair(table.get(), &key));
      constrained_[key.name].push_back(position);
    }
  }
  for (const auto* const others : {&sequences_, &virtual_tables_})
    for (const TablePtr& table : *others) Add(TableOid(*table), {table});
}

void Relations::Add(Oid oid, RelationEntry relation) {
  const auto position = uint32_t(relations_.size());
  relations_.push_back(std::move(relation));
  by_oid_.emplace(oid, position);
  const auto [first, is_new] = by_name_.emplace(relations_.back().name(), position);
  next_of_name_.push_back(is_new ? position : first->second);
  first->second = position;
}

Oid Relations::DealOid(HashedObject kind, const Table& table, std::string_view object, HashedOids& oids) {
  const Oid oid = oids.Next(table, object);
  if (oid != HashedOids::FirstChoice(table, object)) moved_.push_back({kind, &table, std::string(object), oid});
  return oid;
}

Oid Relations::OidOf(HashedObject kind, const Table& table, std::string_view object) const {
  for (const Moved& moved : moved_)
    if (moved.kind == kind && moved.table->id() == table.id() && moved.object == object) return moved.oid;
  return HashedOids::FirstChoice(table, object);
}

const RelationEntry* Relations::Find(Oid oid) const {
  const auto found = by_oid_.find(oid);
  return found == by_oid_.end() ? nullptr : &relations_[found->second];
}

const Table* Relations::FindTable(DescriptorId id) const {
  const RelationEntry* const found = Find(Oid(id.value()));
  return found == nullptr || found->index != nullptr ? nullptr : found->table.get();
}

std::vector<const RelationEntry*> Relations::FindNamed(std::string_view name) const {
  std::vector<const RelationEntry*> out;
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) return out;
  for (uint32_t at = found->second;; at = next_of_name_[at]) {
    out.push_back(&relations_[at]);
    if (next_of_name_[at] == at) return out;
  }
}

bool Relations::IsVisible(const RelationEntry& relation, std::span<const std::string> path) const {
  const auto rank = [&](const RelationEntry& of) {
    return std::ranges::find(path, of.table->schema_name) - path.begin();
  };
  const auto own = rank(relation);
  return own < std::ssize(path) &&
         std::ranges::all_of(FindNamed(relation.name()), [&](const RelationEntry* r) { return rank(*r) >= own; });
}

const RelationEntry* Relations::FindOwner(Oid object) const {
  if (const RelationEntry* const relation = Find(object)) return relation;
  if (const Table* const child = FindForeignKey(object).first) return Find(TableOid(*child));
  if (const auto found = owners_.find(object); found != owners_.end()) return &relations_[found->second];
  const RelationEntry* const view = Find(object - 1);
  const bool is_rule = view != nullptr && view->index == nullptr && !view->table->descriptor.view.query_sql.empty() &&
                       RuleOid(*view->table) == object;
  return is_rule ? view : nullptr;
}

std::vector<const RelationEntry*> Relations::FindConstrained(std::string_view constraint) const {
  std::vector<const RelationEntry*> out;
  if (const auto found = constrained_.find(constraint); found != constrained_.end())
    for (const uint32_t position : found->second) out.push_back(&relations_[position]);
  return out;
}

const CheckDescriptor* Relations::FindCheck(Oid oid) const {
  const auto found = checks_.find(oid);
  return found == checks_.end() ? nullptr : found->second;
}

std::pair<const Table*, const ForeignKeyDescriptor*> Relations::FindForeignKey(Oid oid) const {
  const auto found = foreign_keys_.find(oid);
  return found == foreign_keys_.end() ? std::pair<const Table*, const ForeignKeyDescriptor*>() : found->second;
}

StatusOr<RelationsPtr> FindRelations(const runtime::Context& context, CatalogReader& catalog) {
  if (auto* const source = dynamic_cast<RelationSource*>(&catalog)) return source->FindRelations(context);
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, catalog.ListTables(context));
  return std::make_shared<const Relations>(std::move(tables), catalog.VirtualTables());
}

}  // namespace orrery::sql
