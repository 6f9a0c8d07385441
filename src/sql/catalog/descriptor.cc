#include "orrery/sql/catalog/descriptor.h"

#include <algorithm>

#include "orrery/base/assert.h"
#include "orrery/kv/api/keys.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/types/collation.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/records.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/writers/key_collations.h"

namespace orrery::sql {

int Table::FindColumn(std::string_view column) const {
  for (size_t i = 0; i < descriptor.columns.size(); ++i)
    if (!descriptor.columns[i].hidden && descriptor.columns[i].name == column) return int(i);
  return -1;
}

int Table::OrdinalOfId(uint32_t column_id) const {
  for (size_t i = 0; i < descriptor.columns.size(); ++i)
    if (descriptor.columns[i].id == column_id) return int(i);
  return -1;
}

bool Table::Index::is_plain() const {
  const auto is_column = [](const KeyPart& part) { return part.ordinal != KeyPart::kExpression; };
  return descriptor.predicate_sql.empty() && std::all_of(parts.begin(), parts.end(), is_column);
}

int Table::Index::PositionOf(uint32_t ordinal) const {
  for (size_t i = 0; i < parts.size(); ++i)
    if (parts[i].ordinal == ordinal) return int(i);
  return -1;
}

bool Table::MayBeReferenced(uint32_t ordinal) const {
  return std::any_of(indexes.begin(), indexes.end(), [&](const Index& index) {
    return index.descriptor.unique && index.is_plain() && index.PositionOf(ordinal) >= 0;
  });
}

const Table::Index* Table::IndexOfKey(std::string_view key) const {
  for (const Index& index : indexes)
    if (key.starts_with(index.key_prefix)) return &index;
  return nullptr;
}

const Table::Index* Table::FindIndex(DescriptorId id) const {
  for (const Index& index : indexes)
    if (index.descriptor.id == id) return &index;
  return nullptr;
}

namespace {

// The primary key as an index: what its own fields of the descriptor say.
IndexDescriptor PrimaryIndex(const TableDescriptor& d) {
  IndexDescriptor out;
  out.id = DescriptorId(kIndexOids + Oid(d.id.value()));
  out.number = d.primary_index;
  out.name = d.primary_key_name;
  out.unique = true;
  out.constraint = IndexConstraint::kPrimaryKey;
  out.marks = d.primary_key_marks;
  out.included = d.primary_key_included;
  out.options = d.primary_key_options;
  if (d.primary_key_buckets > 0) out.options.push_back("buckets=" + std::to_string(d.primary_key_buckets));
  for (const KeyColumn& part : d.primary_key) {
    out.parts.push_back({.column_id = part.column_id, .expression_sql = {}, .direction = part.direction});
  }
  return out;
}

Table::Index MakeIndex(const Table& table, IndexDescriptor descriptor) {
  Table::Index index;
  index.descriptor = std::move(descriptor);
  index.key_prefix = std::string(kv::kTableDataStart);
  AppendIndexPrefix(index.key_prefix, table.descriptor.storage.value(), index.descriptor.number);
  for (const IndexPart& part : index.descriptor.parts) {
    Table::KeyPart& out = index.parts.emplace_back();
    out = {Table::KeyPart::kExpression, part.type, part.direction, part.nulls_moved};
    if (index.parts.size() == 1) out.buckets = uint16_t(BucketsOf(index.descriptor.options));
    if (part.column_id == 0) out.type = CollatedType(part.type, CollationOfPart(table.descriptor, part, nullptr));
    if (IsInverted(index.descriptor)) {
      out.type = oid::kBytea;
      break;
    }
    if (part.by_length) out.type = oid::kBytea;
    if (part.column_id == 0 || part.by_length) continue;
    const int ordinal = table.OrdinalOfId(part.column_id);
    ORRERY_ASSERT(ordinal >= 0, "a key column is one of the table's: DecodeDescriptor refuses others");
    out.ordinal = uint32_t(ordinal);
    const ColumnDescriptor& column = table.columns()[size_t(ordinal)];
    out.type = CollatedType(column.type, CollationOfPart(table.descriptor, part, &column));
  }
  return index;
}

}  // namespace

TablePtr MakeTable(TableDescriptor descriptor, std::string schema_name) {
  auto table = std::make_shared<Table>();
  table->descriptor = std::move(descriptor);
  table->schema_name = std::move(schema_name);
  if (table->is_sequence()) {
    table->descriptor.columns = SequenceColumns();
    table->virtual_table = SequenceRow(table->descriptor);
  }
  const TableDescriptor& d = table->descriptor;
  RegisterKeyCollations(d);
  table->indexes.push_back(MakeIndex(*table, PrimaryIndex(d)));
  for (const IndexDescriptor& index : d.indexes) table->indexes.push_back(MakeIndex(*table, index));
  std::vector<uint32_t> ordinals;
  for (uint32_t i = 0; i < d.columns.size(); ++i)
    if (table->KeyPosition(i) < 0) ordinals.push_back(i);
  std::sort(ordinals.begin(), ordinals.end(),
            [&](uint32_t a, uint32_t b) { return d.columns[a].id < d.columns[b].id; });
  for (const uint32_t ordinal : ordinals)
    table->value_columns.push_back({d.columns[ordinal].id, d.columns[ordinal].type});
  table->value_ordinals = std::move(ordinals);
  if (d.change && !d.change->target.empty()) {
    auto target = DecodeDescriptor(d.change->target);
    ORRERY_ASSERT(target.ok(), "the target of a change is valid: DecodeDescriptor refuses others");
    table->target = MakeTable(std::move(*target), table->schema_name);
  }
  return table;
}

}  // namespace orrery::sql
