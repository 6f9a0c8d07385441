#include "sql/exec/table_rows.h"

#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "orrery/sql/catalog/entry_columns.h"
#include "orrery/sql/catalog/row_versions.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/citext.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/range_types.h"

namespace orrery::sql {
namespace {

// The value rows written before ADD COLUMN have.
Datum MissingValue(const ColumnDescriptor& column) {
  if (!column.missing) return Datum::Null();
  TupleReader reader({{.id = column.id, .type = column.type, .slot = 0}});
  Datum value;
  if (!reader.Read(*column.missing, std::span<Datum>(&value, 1)).ok()) return Datum::Null();
  return value.Owned();
}

bool KeyOfElementMayBeInexact(Oid type) {
  const Oid element = ElementTypeOf(type);
  return element != oid::kInvalid && KeyMayBeInexact(element);
}

}  // namespace

bool KeyMayBeInexact(Oid type) {
  if (IsNondeterministic(type)) return true;
  const Oid represented = RepresentedAs(PlainType(type));
  switch (represented) {
    case oid::kNumeric:
    case oid::kBpchar:
    case oid::kFloat4:
    case oid::kFloat8:
    case oid::kInterval:
    case oid::kJsonb:
    case oid::kRecord:
    case kCitext:
      return true;
    default: return IsRangeOrMultirange(represented) || KeyOfElementMayBeInexact(represented);
  }
}

RowReader RowReader::Full(const Table& table) {
  return Partial(table, std::vector<bool>(table.columns().size(), true));
}
RowReader RowReader::Partial(const Table& table, const std::vector<bool>& wanted) {
  std::vector<Wanted> columns;
  for (uint32_t i = 0; i < wanted.size(); ++i) {
    if (wanted[i]) columns.push_back({i, i});
  }
  return RowReader(table, 0, columns);
}
RowReader::RowReader(const Table& table, std::span<const uint32_t> ordinals) : RowReader(table, 0, ordinals) {}
RowReader::RowReader(const Table& table, uint32_t index, std::span<const uint32_t> ordinals)
    : RowReader(table, index, [&] {
        std::vector<Wanted> columns;
        for (uint32_t i = 0; i < ordinals.size(); ++i) {
          if (EntriesHave(table, index, ordinals[i])) columns.push_back({ordinals[i], i});
        }
        return columns;
      }()) {}

RowReader::RowReader(const Table& table, uint32_t index, const std::vector<Wanted>& wanted)
    : prefix_bytes_(ColumnsOffset(table.indexes[index])) {
  std::vector<TupleReader::Column> values;
  std::vector<TupleReader::Column> inexact;
  const std::vector<Table::KeyPart> key = KeyPartsOf(table, index);
  for (const Table::KeyPart& part : key) key_slots_.push_back({.type = part.type, .direction = part.direction});
  for (auto [ordinal, slot] : wanted) {
    const ColumnDescriptor& column = table.columns()[ordinal];
    TupleReader::Column tuple{.id = column.id, .type = column.type, .slot = slot};
    const auto part = std::find_if(key.begin(), key.end(), [&](const auto& p) { return p.ordinal == ordinal; });
    if (part == key.end()) {
      tuple.missing = MissingValue(column);
      values.push_back(std::move(tuple));
    } else {
      key_slots_[size_t(part - key.begin())].slot = int(slot);
      if (KeyMayBeInexact(part->type)) inexact.push_back(std::move(tuple));
    }
  }
  while (!key_slots_.empty() && key_slots_.back().slot < 0) key_slots_.pop_back();
  if (!values.empty()) value_reader_.emplace(std::move(values));
  if (!inexact.empty()) inexact_reader_.emplace(std::move(inexact), TupleReader::Absent::kKeep);
}

Status RowReader::Read(std::string_view key, std::string_view value, std::span<Datum> row) const {
  if (!key_slots_.empty()) {
    if (key.size() < prefix_bytes_) return DataLossError("row key is shorter than its table's prefix");
    key.remove_prefix(prefix_bytes_);
    for (const KeySlot& slot : key_slots_) {
      if (slot.slot < 0) {
        RETURN_IF_ERROR(SkipKeyColumn(key, slot.type, slot.direction));
      } else {
        RETURN_IF_ERROR(ReadKeyColumn(key, slot.type, slot.direction, row[size_t(slot.slot)]));
      }
    }
  }
  if (inexact_reader_) RETURN_IF_ERROR(inexact_reader_->Read(value, row));
  if (value_reader_) RETURN_IF_ERROR(value_reader_->Read(value, row));
  return OkStatus();
}

EntryRowKey::EntryRowKey(const Table& table, uint32_t index)
    : table_(&table), prefix_bytes_(ColumnsOffset(table.indexes[index])) {
  const Table::Index& of = table.indexes[index];
  const bool whole = std::none_of(table.key().begin(), table.key().end(),
                                  [&](const Table::KeyPart& part) { return of.PositionOf(part.ordinal) >= 0; });
  if (whole && !of.descriptor.unique && BucketsOf(table.indexes[0]) == 0) {
    skipped_ = of.parts;
    return;
  }
  std::vector<uint32_t> ordinals;
  for (const Table::KeyPart& part : table.key()) ordinals.push_back(part.ordinal);
  key_columns_.emplace(table, index, ordinals);
}

Status EntryRowKey::Append(std::string_view key, std::string_view value, std::string& row_key) const {
  if (key_columns_) {
    absl::InlinedVector<Datum, 4> columns(table_->key().size());
    const std::span<Datum> cells(columns.data(), columns.size());
    RETURN_IF_ERROR(key_columns_->Read(key, value, cells));
    return AppendRowKey(*table_, cells, row_key) ? OkStatus() : DataLossError("an index entry has no row key");
  }
  if (key.size() < prefix_bytes_) return DataLossError("index key is shorter than its prefix");
  key.remove_prefix(prefix_bytes_);
  for (const Table::KeyPart& part : skipped_) RETURN_IF_ERROR(SkipKeyColumn(key, part.type, part.direction));
  row_key += table_->key_prefix();
  row_key += key;
  return OkStatus();
}

RowWriter::RowWriter(const Table& table) : table_(&table) {
  for (size_t i = 0; i < table.value_columns.size(); ++i) {
    columns_.push_back({.tuple = table.value_columns[i], .ordinal = table.value_ordinals[i]});
    value_columns_.push_back(table.value_columns[i]);
  }
  for (const Table::KeyPart& part : table.key()) {
    if (!KeyMayBeInexact(part.type)) continue;
    may_be_inexact_ = true;
    columns_.push_back({.tuple = {table.columns()[part.ordinal].id, part.type}, .ordinal = part.ordinal, .in_key = true});
  }
  std::sort(columns_.begin(), columns_.end(), [](const Column& a, const Column& b) { return a.tuple.id < b.tuple.id; });
}

void AppendKeyOfRow(const Table& table, std::span<const Datum> row, std::string& key) {
  key += table.key_prefix();
  for (const Table::KeyPart& part : table.key()) AppendKeyPart(part, row[part.ordinal], key);
}

void RowWriter::AppendKey(std::span<const Datum> row, std::string& key) const { AppendKeyOfRow(*table_, row, key); }

void RowWriter::AppendValue(std::span<const Datum> row, std::string& value, uint32_t version) const {
  absl::InlinedVector<Datum, 16> values;
  const auto append = [&](std::span<const TupleColumn> columns) {
    AppendTuple(value, columns, std::span<const Datum>(values.data(), values.size()));
    const uint32_t last = columns.empty() ? 0 : columns.back().id;
    if (version != 0 && last < kRowVersionColumn) ExtendTuple(value, last, {kRowVersionColumn}, Datum::Int(version));
  };
  if (!may_be_inexact_) {
    for (uint32_t ordinal : table_->value_ordinals) values.push_back(row[ordinal]);
    return append(value_columns_);
  }
  absl::InlinedVector<TupleColumn, 16> columns;
  for (const Column& column : columns_) {
    const Datum& datum = row[column.ordinal];
    if (column.in_key && KeyIsExact(column.tuple.type, datum)) continue;
    columns.push_back(column.tuple);
    values.push_back(datum);
  }
  append({columns.data(), columns.size()});
}

bool AppendRowKey(const Table& table, std::span<const Datum> key_values, std::string& key) {
  key += table.key_prefix();
  for (size_t i = 0; i < table.key().size(); ++i) {
    if (key_values[i].is_null()) return false;
    AppendKeyPart(table.key()[i], key_values[i], key);
  }
  return true;
}

}  // namespace orrery::sql
