#include "cache/row_keys.h"

#include <algorithm>
#include <iterator>

#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/types/oid.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::cache {
namespace {

bool HasOneText(sql::Oid type) {
  constexpr sql::Oid kTypes[] = {sql::oid::kInt2, sql::oid::kInt4,    sql::oid::kInt8,
                                 sql::oid::kText, sql::oid::kVarchar, sql::oid::kUuid};
  return std::find(std::begin(kTypes), std::end(kTypes), type) != std::end(kTypes);
}

bool HaveOneText(const sql::Table& table) {
  const auto& key = table.key();
  return std::all_of(key.begin(), key.end(), [](const sql::Table::KeyPart& part) { return HasOneText(part.type); });
}

}  // namespace

std::optional<std::string> RowKeyOf(const sql::Table& table, std::span<const std::string> parts) {
  if (!HaveOneText(table) || parts.size() != table.key().size()) return std::nullopt;
  std::string key = table.key_prefix();
  for (size_t i = 0; i < parts.size(); ++i) {
    const sql::Table::KeyPart& part = table.key()[i];
    const auto value = sql::ParseText({.oid = part.type}, parts[i], sql::FormatContext());
    if (!value.ok()) return std::nullopt;
    sql::AppendKeyPart(part, *value, key);
  }
  return key;
}

std::optional<std::vector<std::string>> PartsOfRowKey(const sql::Table& table, std::string_view key) {
  if (!HaveOneText(table) || !key.starts_with(table.key_prefix())) return std::nullopt;
  key.remove_prefix(std::min(key.size(), sql::ColumnsOffset(table.indexes[0])));
  std::vector<std::string> parts;
  for (const sql::Table::KeyPart& part : table.key()) {
    sql::Datum value;
    if (!sql::ReadKeyColumn(key, part.type, part.direction, value).ok() || value.is_null()) return std::nullopt;
    parts.push_back(sql::FormatText(part.type, value, sql::FormatContext()));
  }
  if (!key.empty()) return std::nullopt;
  return parts;
}

std::optional<std::string> FirstPartOfRowKey(const sql::Table& table, std::string_view key) {
  if (!key.starts_with(table.key_prefix())) return std::nullopt;
  key.remove_prefix(std::min(key.size(), sql::ColumnsOffset(table.indexes[0])));
  sql::Datum value;
  const sql::Table::KeyPart& part = table.key()[0];
  if (!sql::ReadKeyColumn(key, part.type, part.direction, value).ok() || value.is_null()) return std::nullopt;
  return sql::FormatText(part.type, value, sql::FormatContext());
}

}  // namespace orrery::cache
