#include "sql/catalog/writers/key_collations.h"

#include <algorithm>
#include <set>

#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/table_collations.h"
#include "orrery/sql/types/collation.h"

namespace orrery::sql {

uint32_t CollationOfPart(const TableDescriptor& table, const IndexPart& part, const ColumnDescriptor* column) {
  if (part.operator_class.ends_with("_pattern_ops")) return 0;
  uint32_t collation = part.collation;
  if (collation == 0) collation = column != nullptr ? column->collation : part.own_collation;
  if (collation == 0 || collation == kDefaultCollation) collation = table.collation;
  return SortsByRules(collation) ? collation : 0;
}

void RegisterKeyCollations(const TableDescriptor& table) {
  for (const KeyCollation& key : table.key_collations) RegisterCollation({key.oid, key.name, key.locale});
}

Status CheckKeyCollations(const TableDescriptor& table) {
  for (const KeyCollation& key : table.key_collations) {
    const std::string version = CollationVersion(key.oid);
    if (version == key.version) continue;
    return Status(Code::kFailedPrecondition, "55000", "collation \"" + key.name + "\" has version mismatch")
        .WithDetail("Keys of table \"" + table.name + "\" were sorted by version " + key.version +
                    " of its rules, but this node has version " + version + ".")
        .WithHint("REINDEX TABLE sorts them anew; until then, use a node with the other version of ICU.");
  }
  return OkStatus();
}

Status SettleKeyCollations(const TableDescriptor* before, TableDescriptor& after) {
  std::set<uint32_t> used;
  const auto use = [&](const IndexPart& part) {
    const auto column = std::find_if(after.columns.begin(), after.columns.end(),
                                     [&](const ColumnDescriptor& c) { return c.id == part.column_id; });
    const uint32_t collation = CollationOfPart(after, part, column == after.columns.end() ? nullptr : &*column);
    if (collation != 0) used.insert(collation);
  };
  for (const KeyColumn& part : after.primary_key) use({.column_id = part.column_id});
  for (const IndexDescriptor& index : after.indexes)
    if (!IsInverted(index)) std::for_each(index.parts.begin(), index.parts.end(), use);
  const bool keys_stay = before != nullptr && before->storage == after.storage;
  if (keys_stay) RETURN_IF_ERROR(CheckKeyCollations(*before));
  after.key_collations.clear();
  for (const uint32_t oid : used) {
    const Collation& collation = *FindCollation(oid);
    after.key_collations.push_back({oid, collation.name, collation.locale, CollationVersion(oid)});
  }
  return OkStatus();
}

}  // namespace orrery::sql
