#include "sql/catalog/writers/key_collations.h"

#include <algorithm>
#include <set>

#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/table_collations.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/citext.h"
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
  for (const KeyCollation& key : table.key_collations)
    RegisterCollation({key.oid, key.name, key.locale, key.nondeterministic});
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

static Status CheckNondeterministicKeys(const TableDescriptor& table) {
  const auto column_of = [&](const IndexPart& part) {
    const auto found = std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id);
    return found == table.columns.end() ? nullptr : &*found;
  };
  const auto collation_of = [&](IndexPart part) {
    part.operator_class.clear();
    return NondeterministicCollation(CollationOfPart(table, part, column_of(part)));
  };
  const auto refuse = [](const std::string& place) {
    return UnsupportedError("a nondeterministic collation in " + place);
  };
  if (std::ranges::any_of(table.partition_key, collation_of)) return refuse("a partition key");
  for (const KeyColumn& key : table.primary_key) {
    const IndexPart part{.column_id = key.column_id};
    const ColumnDescriptor* const column = column_of(part);
    const Oid element = column != nullptr ? ElementTypeOf(BaseTypeOf(column->type)) : oid::kInvalid;
    if (element != oid::kInvalid && collation_of(part) != 0) return refuse("an index on an array");
    // The key of a collated array has its bytes, which equal values of these types need not share.
    if ((element == kCitext || element == oid::kBpchar) && CollationOfPart(table, part, column) != 0)
      return UnsupportedError("a key of type " + std::string(TypeName(column->type)) + " with an ICU collation");
  }
  for (const IndexDescriptor& index : table.indexes) {
    for (const IndexPart& part : index.parts) {
      if (collation_of(part) == 0 || IsInverted(index)) continue;
      const ColumnDescriptor* const column = column_of(part);
      if (index.is_exclusion()) return refuse("an exclusion constraint");
      if (part.operator_class.ends_with("_pattern_ops")) return refuse("operator class " + part.operator_class);
      if (ElementTypeOf(column != nullptr ? column->type : part.type) != oid::kInvalid)
        return refuse("an index on an array");
      // Entries omit the key columns that the index has, and partitions are unique only by bytes.
      const bool identifies = std::ranges::count(table.primary_key, part.column_id, &KeyColumn::column_id) > 0 ||
                              std::ranges::count(table.partition_key, part.column_id, &IndexPart::column_id) > 0;
      if (identifies && column != nullptr && column->collation != collation_of(part))
        return refuse("an index on a key column with another collation");
    }
  }
  return OkStatus();
}

bool HasNondeterministicDeferrableKey(const TableDescriptor& table) {
  return std::ranges::any_of(table.columns, [&](const ColumnDescriptor& column) {
    const auto has_it = [&](const IndexDescriptor& index) {
      return index.is_deferrable() && std::ranges::count(index.parts, column.id, &IndexPart::column_id) > 0;
    };
    return NondeterministicCollation(column.collation) != 0 && std::ranges::any_of(table.indexes, has_it);
  });
}

Status SettleKeyCollations(const TableDescriptor* before, TableDescriptor& after) {
  RETURN_IF_ERROR(CheckNondeterministicKeys(after));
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
    after.key_collations.push_back(
        {oid, collation.name, collation.locale, CollationVersion(oid), collation.nondeterministic});
  }
  return OkStatus();
}

}  // namespace orrery::sql
