#include "cache/values/row_changes.h"

#include <span>
#include <string>
#include <utility>

#include "cache/values/strings.h"

namespace orrery::cache {

RowChanges::RowChanges(TableShapePtr table)
    : table_(std::move(table)), values_(table_->value_type == "text" ? sql::oid::kText : sql::oid::kBytea) {}

bool RowChanges::TryAdd(std::string_view key, const EntriesInHand::Row& row) {
  const std::optional<Entry>& entry = row.found.entry;
  constexpr size_t kValueBytesMax = size_t{16} << 10;
  if (row.table != table_ || (entry && entry->value.size() > kValueBytesMax)) return false;
  if (row.has_stale_items) emptied_.Add(key);
  (entry ? keys_ : deleted_).Add(key);
  if (!entry) return true;
  values_.Add(entry->value);
  if (entry->expires_us) expiries_.Add(BinaryTime(*entry->expires_us));
  else expiries_.Add(std::nullopt);
  types_.Add(entry->is_string() ? std::nullopt : std::optional<std::string_view>(entry->type));
  return true;
}

Status RowChanges::Write(const runtime::Context& context, SqlLink& link) {
  const TableShape& table = *table_;
  for (const auto& [from, array] : {std::pair(&table.items, &emptied_), std::pair(&table.from, &deleted_)}) {
    if (array->empty()) continue;
    const Parameter keys[] = {{array->Finish(), true}};
    RETURN_IF_ERROR(link.Run(context, "DELETE FROM " + *from + " WHERE key = ANY ($1::text[])", keys).status());
  }
  if (keys_.empty()) return OkStatus();
  const Parameter columns[] = {
      {keys_.Finish(), true}, {values_.Finish(), true}, {expiries_.Finish(), true}, {types_.Finish(), true}};
  const std::string text =
      "INSERT INTO " + table.from + " (key, value, expires_at" + (table.has_types ? ", type" : "") +
      ") SELECT * FROM unnest($1::text[], $2::" + table.value_type + "[], $3::timestamptz[]" +
      (table.has_types ? ", $4::text[]" : "") +
      ") ON CONFLICT (key) DO UPDATE SET value = excluded.value, expires_at = excluded.expires_at" +
      (table.has_types ? ", type = excluded.type" : "");
  return link.Run(context, text, std::span(columns).first(table.has_types ? 4 : 3)).status();
}

}  // namespace orrery::cache
