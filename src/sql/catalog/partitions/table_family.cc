#include "orrery/sql/catalog/table_family.h"

#include <algorithm>

#include "orrery/kv/api/keys.h"

namespace orrery::sql {

const TableFamily::Member* TableFamily::MemberOfKey(std::string_view key) const {
  if (!key.starts_with(kv::kTableDataStart)) return nullptr;
  key.remove_prefix(kv::kTableDataStart.size());
  uint64_t storage = 0;
  const auto found = ordered::ReadUint(key, storage) ? by_storage.find(DescriptorId(storage)) : by_storage.end();
  return found == by_storage.end() ? nullptr : &members[found->second];
}

void TableFamily::Widen(const Member& member, std::span<const Datum> own, std::span<Datum> row) const {
  for (size_t i = 0; i < member.ordinals.size(); ++i) row[member.ordinals[i]] = own[i];
  row[tableoid] = Datum::Int(int64_t(member.table->id().value()));
}

TablePtr MakeFamilyTable(const std::vector<TablePtr>& tables) {
  const auto out = std::make_shared<Table>(*tables[0]);
  const auto family = std::make_shared<TableFamily>();
  TableDescriptor& wide = out->descriptor;
  std::map<std::tuple<std::string, Oid, bool>, uint32_t> ordinals;
  const auto key_of = [](const ColumnDescriptor& c) { return std::tuple(c.name, c.type, c.hidden); };
  for (uint32_t i = 0; i < wide.columns.size(); ++i) ordinals[key_of(wide.columns[i])] = i;
  const auto add_column = [&](const std::string& name, Oid type) {
    wide.columns.push_back({.id = wide.next_column_id++, .name = name, .type = type, .hidden = true});
  };
  family->tableoid = uint32_t(wide.columns.size());
  family->identity = {family->tableoid};
  add_column("tableoid", oid::kOid);
  for (uint32_t i = 0; i < tables.size(); ++i)
    family->by_id[tables[i]->id()] = family->by_storage[tables[i]->descriptor.storage] = i;
  for (const TablePtr& table : tables) {
    TableFamily::Member& member = family->members.emplace_back();
    member.table = table;
    for (const ColumnDescriptor& column : table->columns()) {
      const auto [at, is_new] = ordinals.try_emplace(key_of(column), wide.columns.size());
      if (is_new) add_column(column.name, column.type);
      wide.columns[at->second].not_null &= column.not_null && !column.hidden;
      member.ordinals.push_back(at->second);
    }
    for (const Table::KeyPart& part : table->key()) {
      const uint32_t ordinal = member.ordinals[part.ordinal];
      if (std::ranges::count(family->identity, ordinal) == 0) family->identity.push_back(ordinal);
    }
    for (const ChildTable& child : table->descriptor.children) member.children.push_back(family->by_id.at(child.id));
    if (table->descriptor.is_partitioned()) member.partitions = std::make_shared<PartitionMap>(table->descriptor);
  }
  out->family = family;
  return out;
}

const ColumnDescriptor& OwnColumnOf(const TableFamily& family, uint32_t ordinal) {
  const auto has_it = [&](const TableFamily::Member& one) { return std::ranges::count(one.ordinals, ordinal) > 0; };
  const auto member = std::ranges::find_if(family.members, has_it);
  ORRERY_ASSERT(member != family.members.end(), "a column of a family belongs to a member");
  return member->table->columns()[size_t(std::ranges::find(member->ordinals, ordinal) - member->ordinals.begin())];
}

std::vector<uint32_t> IdentityOf(const Table& table) {
  if (table.family) return table.family->identity;
  std::vector<uint32_t> out;
  for (const Table::KeyPart& part : table.key()) out.push_back(part.ordinal);
  return out;
}

}  // namespace orrery::sql
