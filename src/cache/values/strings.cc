#include "cache/values/strings.h"

#include <algorithm>
#include <limits>

#include "cache/key_locks.h"
#include "cache/namespace_maker.h"
#include "cache/values/binary_array.h"
#include "cache/values/row_changes.h"

namespace orrery::cache {
namespace {

constexpr int64_t kMaxUnixMs = 9'224'318'015'999'999;  // the end of the year 294276: timestamptz goes no further
constexpr size_t kHandBytesMax = size_t{512} << 10;

FoundEntry EntryIn(const Rows& rows, size_t row, int64_t now_us) {
  FoundEntry found{.entry = {}, .type = std::string(TypeIn(rows, row))};
  if (!IsAlive(rows, row, 1, now_us)) return found;
  found.entry = Entry{.value = std::string(rows.at(row, 0).value_or("")), .expires_us = {}, .type = found.type};
  if (const auto expires = rows.at(row, 1)) found.entry->expires_us = ParseInteger(*expires);
  return found;
}

// A row that is about to be written is locked by a change that changes nothing. FOR UPDATE would have its lock
// replicated first, which costs as much as the commit.
StatusOr<FoundEntry> ReadRowOf(Call& call, const Target& target, EntryLock lock) {
  const TableShape& table = *target.table;
  const Rows* rows = nullptr;
  const bool claims = call.connection.claims_keys() && table.takes_writes;
  if ((lock == EntryLock::kForUpdate || claims) && !table.is_absent) {
    // A missing key is claimed by inserting one that has expired.
    std::string text = claims ? "INSERT INTO " + table.from +
                                    " AS t VALUES ($1, '', 'epoch') ON CONFLICT (key) DO UPDATE SET value = t.value"
                              : "UPDATE " + table.from + " AS t SET value = t.value WHERE key = $1";
    text += table.has_types ? " RETURNING value, expires_at, type" : " RETURNING value, expires_at";
    ASSIGN_OR_RETURN(rows, target.link->Run(call.context, text, target.Key(), Rows::Form::kRaw));
  } else {
    ASSIGN_OR_RETURN(rows, target.link->ReadRow(call.context, table.read_all, target.Key(), Rows::Form::kRaw));
  }
  return rows->count() == 0 ? FoundEntry() : EntryIn(*rows, 0, call.connection.ExpiryNowUs());
}

Status RemoveItems(Call& call, const Target& target) {
  return target.link->Run(call.context, "DELETE FROM " + target.table->items + " WHERE key = $1", target.Key())
      .status();
}

Status RemoveRow(Call& call, const Target& target) {
  if (target.table->is_absent) return OkStatus();
  return target.link->Run(call.context, "DELETE FROM " + target.table->from + " WHERE key = $1", target.Key()).status();
}

// Whatever is there, which has been looked at.
Status PutEntry(Call& call, const Target& target, const Entry& entry) {
  const TableShape& table = *target.table;
  if (table.is_absent || (!table.has_types && !entry.is_string())) return NeedsTables(call, target);
  const std::string text = "INSERT INTO " + table.from +
                           (table.has_types ? " (key, value, expires_at, type) VALUES ($1, $2, $3, $4)"
                                            : " (key, value, expires_at) VALUES ($1, $2, $3)") +
                           " ON CONFLICT (key) DO UPDATE SET value = excluded.value, expires_at = excluded.expires_at" +
                           (table.has_types ? ", type = excluded.type" : "");
  const std::string expires = entry.expires_us ? BinaryTime(*entry.expires_us) : "";
  Parameter parameters[] = {{target.parts[0], true}, {entry.value, true}, {{}, true}, {{}, true}};
  if (entry.expires_us) parameters[2].value = expires;
  if (!entry.is_string()) parameters[3].value = entry.type;
  return target.link->Run(call.context, text, std::span(parameters).first(table.has_types ? 4 : 3)).status();
}

Status WriteRow(Call& call, const Target& target, const std::optional<Entry>& entry) {
  return entry ? PutEntry(call, target, *entry) : RemoveRow(call, target);
}

// Small rows of one table share a statement, and others have their own.
Status WriteRowsInHand(Call& call, EntriesInHand& hand) {
  hand.bytes = 0;
  const auto rows = std::exchange(hand.rows, {});
  const bool has_several = std::ranges::count_if(rows, [](const auto& row) { return row.second.is_changed; }) > 1;
  std::optional<RowChanges> changes;
  for (const auto& [name, row] : rows) {
    if (!row.is_changed) continue;
    if (has_several && !changes) changes.emplace(row.table);
    if (changes && changes->TryAdd(name.first, row)) continue;
    const Target target{row.table, hand.link, {name.first}};
    if (row.has_stale_items) RETURN_IF_ERROR(RemoveItems(call, target));
    RETURN_IF_ERROR(WriteRow(call, target, row.found.entry));
  }
  return changes ? changes->Write(call.context, *hand.link) : OkStatus();
}

Status EmptyHand(Call& call, EntriesInHand& hand) {
  const bool outer = call.connection.ExchangeIsRemoving(hand.only_removes);
  Status status = WriteRowsInHand(call, hand);
  call.connection.ExchangeIsRemoving(outer);
  return status;
}

EntriesInHand::Row& PutInHand(EntriesInHand& hand, const Target& target, FoundEntry found) {
  EntriesInHand::Row& row = hand.rows[{target.parts[0], target.table->from}];
  hand.bytes += sizeof row + target.parts[0].size() + (found.entry ? found.entry->value.size() : 0);
  row.table = target.table;
  row.found = std::move(found);
  return row;
}

StatusOr<FoundEntry*> FindInHand(Call& call, const Target& target, EntryLock lock) {
  EntriesInHand& hand = *call.connection.in_hand();
  if (hand.bytes > kHandBytesMax && hand.rows.size() > 1) RETURN_IF_ERROR(EmptyHand(call, hand));
  if (const auto known = hand.rows.find({target.parts[0], target.table->from}); known != hand.rows.end()) {
    std::optional<Entry>& entry = known->second.found.entry;
    if (entry && entry->expires_us && *entry->expires_us <= call.connection.ExpiryNowUs()) {
      if (!entry->is_string() && known->second.is_changed) {  // its elements must not outlive its row
        RETURN_IF_ERROR(RemoveItems(call, target));
        known->second.found.type.clear();
      }
      entry.reset();
    }
    return &known->second.found;
  }
  ASSIGN_OR_RETURN(FoundEntry found, ReadRowOf(call, target, hand.has_locks ? EntryLock::kNone : lock));
  EntriesInHand::Row& row = PutInHand(hand, target, std::move(found));
  const bool is_missing = !row.found.entry && row.found.type.empty();
  row.is_changed = is_missing && call.connection.claims_keys() && target.table->takes_writes;  // removes the claim
  return &row.found;
}

StatusOr<FoundEntry> ReadFound(Call& call, const Target& target, EntryLock lock) {
  if (!IsInHand(call, target)) return ReadRowOf(call, target, lock);
  ASSIGN_OR_RETURN(const FoundEntry* const found, FindInHand(call, target, lock));
  return *found;
}

}  // namespace

std::string BinaryTime(int64_t us) {
  std::string out;
  for (int shift = 56; shift >= 0; shift -= 8) out += char(uint64_t(us) >> shift);
  return out;
}

StatusOr<Target> FindString(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(Target target, call.connection.Find(call.context, key));
  if (!target.is_string()) return WrongType();
  return target;
}

bool IsAlive(const Rows& rows, size_t row, size_t column, int64_t now_us) {
  const auto expires = rows.at(row, column);
  return !expires || ParseInteger(*expires).value_or(std::numeric_limits<int64_t>::max()) > now_us;
}

std::string_view TypeIn(const Rows& rows, size_t row) {
  return rows.width() > 2 ? rows.at(row, 2).value_or("") : std::string_view();
}

StatusOr<std::optional<Entry>> ReadEntry(Call& call, const Target& target, EntryLock lock) {
  ASSIGN_OR_RETURN(const FoundEntry found, ReadFound(call, target, lock));
  if (found.entry && found.entry->expires_us) call.connection.tracking().NoteEnd(target, *found.entry->expires_us);
  return found.entry;
}

StatusOr<std::optional<Entry>> ReadString(Call& call, const Target& target, EntryLock lock) {
  ASSIGN_OR_RETURN(std::optional<Entry> entry, ReadEntry(call, target, lock));
  if (entry && !entry->is_string()) return WrongType();
  return entry;
}

StatusOr<std::optional<std::string>> ReadStringAt(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, key));
  ASSIGN_OR_RETURN(std::optional<Entry> entry, ReadString(call, target, EntryLock::kNone));
  return entry ? std::optional(std::move(entry->value)) : std::nullopt;
}

// All columns are replaced: then the row that was there is never looked at. Only where there may be a list or the like
// it is, as its elements have to go.
Status SetString(Call& call, const Target& target, std::string_view value, std::optional<int64_t> expires_us) {
  const TableShape& table = *target.table;
  if (table.is_absent) return NeedsTables(call, target);
  const auto replace = [&](std::optional<Entry>& entry) -> StatusOr<Changed> {
    entry = Entry{.value = std::string(value), .expires_us = expires_us};
    return Changed::kYes;
  };
  if (IsInHand(call, target)) return ChangeEntry(call, target, EntryLock::kForUpdate, replace);
  const std::string text =
      table.has_types ? "INSERT INTO " + table.from +
                            " AS t (key, value, expires_at) VALUES ($1, $2, $3) ON CONFLICT (key) DO UPDATE SET "
                            "value = excluded.value, expires_at = excluded.expires_at WHERE t.type IS NULL"
                      : "INSERT INTO " + table.from +
                            " (key, value, expires_at) VALUES ($1, $2, $3) ON CONFLICT (key) DO UPDATE SET "
                            "value = excluded.value, expires_at = excluded.expires_at";
  const std::string expires = expires_us ? BinaryTime(*expires_us) : "";
  Parameter last{.value = {}, .is_binary = true};
  if (expires_us) last.value = expires;
  const Parameter parameters[] = {{target.parts[0], true}, {value, true}, last};
  ASSIGN_OR_RETURN(const Rows* const rows, target.link->Run(call.context, text, parameters));
  if (rows->affected() > 0) return OkStatus();
  return ChangeEntry(call, target, EntryLock::kForUpdate, replace);
}

StatusOr<bool> RemoveEntry(Call& call, const Target& target) {
  const TableShape& table = *target.table;
  if (table.is_absent) return false;
  if (!IsInHand(call, target)) {
    const std::string text = "DELETE FROM " + table.from + " WHERE key = $1" +
                             (table.has_types ? " AND type IS NULL" : "") + " RETURNING expires_at";
    ASSIGN_OR_RETURN(const Rows* const rows, target.link->Run(call.context, text, target.Key(), Rows::Form::kRaw));
    if (rows->count() > 0) return IsAlive(*rows, 0, 0, call.connection.WallNowUs());
    // It may be of another type, or a transaction that the statement waited for has deleted it and set it again.
    ASSIGN_OR_RETURN(const auto there, ReadEntry(call, target, EntryLock::kNone));
    if (!there) return false;
  }
  bool is_removed = false;
  const auto remove = [&](std::optional<Entry>& entry) -> StatusOr<Changed> {
    is_removed = entry.has_value();
    entry.reset();
    return is_removed ? Changed::kYes : Changed::kNo;
  };
  RETURN_IF_ERROR(ChangeEntry(call, target, EntryLock::kForUpdate, remove));
  return is_removed;
}

StatusOr<bool> DropEntry(Call& call, const Target& target) {
  if (!IsInHand(call, target)) return RemoveEntry(call, target);
  ASSIGN_OR_RETURN(const FoundEntry* const found, FindInHand(call, target, EntryLock::kForUpdate));
  const bool is_there = found->entry.has_value();
  const bool has_items = !found->type.empty();
  if (!is_there && !has_items) return false;
  EntriesInHand::Row& row = PutInHand(*call.connection.in_hand(), target, {});
  row.is_changed = true;
  row.has_stale_items = has_items;
  call.connection.in_hand()->has_stale_items |= has_items;
  return is_there;
}

Status RemoveStaleItems(Call& call, std::span<const std::string_view> keys) {
  std::optional<EntriesInHand>& hand = call.connection.in_hand();
  if (!hand || !hand->has_stale_items) return OkStatus();
  for (const std::string_view key : keys) {
    const StatusOr<Target> target = FindString(call, key);
    if (!target.ok()) continue;  // the command reports that
    const auto known = hand->rows.find({target->parts[0], target->table->from});
    if (known != hand->rows.end() && std::exchange(known->second.has_stale_items, false))
      RETURN_IF_ERROR(RemoveItems(call, *target));
  }
  return OkStatus();
}

Status ChangeEntry(Call& call, const Target& target, EntryLock lock, const EntryChange& change) {
  return call.connection.InTransaction(call.context, *target.link, SqlLink::Mode::kWrite, [&]() -> Status {
    ASSIGN_OR_RETURN(FoundEntry found, ReadFound(call, target, lock));
    const bool is_in_hand = IsInHand(call, target);
    if (!found.entry && !found.type.empty()) {  // its time has come
      RETURN_IF_ERROR(RemoveItems(call, target));
      found.type.clear();
      if (is_in_hand) PutInHand(*call.connection.in_hand(), target, found).is_changed = true;
    }
    ASSIGN_OR_RETURN(const Changed changed, change(found.entry));
    if (changed == Changed::kNo) return OkStatus();
    const bool stays = found.entry && found.entry->type == found.type;
    if (changed == Changed::kYes && !found.type.empty() && !stays) RETURN_IF_ERROR(RemoveItems(call, target));
    if (!is_in_hand) return WriteRow(call, target, found.entry);
    if (found.entry && !found.entry->is_string() && !target.table->has_types) return NeedsTables(call, target);
    found.type = found.entry ? found.entry->type : "";
    PutInHand(*call.connection.in_hand(), target, std::move(found)).is_changed = true;
    return OkStatus();
  });
}

Status ChangeString(Call& call, const Target& target, const EntryChange& change) {
  return ChangeEntry(call, target, EntryLock::kForUpdate, [&](std::optional<Entry>& entry) -> StatusOr<Changed> {
    if (entry && !entry->is_string()) return WrongType();
    return change(entry);
  });
}

std::string ArrayOfText(std::span<const std::string> values) {
  std::string out = "{";
  for (const std::string& value : values) {
    out += out.size() == 1 ? "\"" : ",\"";
    for (const char c : value) {
      if (c == '"' || c == '\\') out += '\\';
      out += c;
    }
    out += '"';
  }
  return out + "}";
}

bool IsInHand(const Call& call, const Target& target) {
  return call.connection.in_hand() && target.is_string() && !target.table->is_absent;
}

StatusOr<const Entry*> ReadInHand(Call& call, const Target& target) {
  ASSIGN_OR_RETURN(const FoundEntry* const found, FindInHand(call, target, EntryLock::kNone));
  return found->entry ? &*found->entry : nullptr;
}

Status KeepInHand(Call& call, SqlLink& link, std::span<const std::string_view> keys,
                  const std::function<Status()>& body, Duration lock_timeout) {
  std::optional<EntriesInHand>& hand = call.connection.in_hand();
  if (hand) return body();
  ASSIGN_OR_RETURN(const bool has_locks,
                   call.connection.is_in_sql() ? false : LockKeys(call, link, keys, lock_timeout));
  hand = EntriesInHand{.link = &link, .has_locks = has_locks};
  Status status = body();
  if (status.ok()) status = EmptyHand(call, *hand);
  hand.reset();
  return status;
}

Status ReadIntoHand(Call& call, std::span<const std::string_view> keys) {
  EntriesInHand& hand = *call.connection.in_hand();
  if (hand.bytes > kHandBytesMax / 2) RETURN_IF_ERROR(EmptyHand(call, hand));
  ASSIGN_OR_RETURN(const Target first, FindString(call, keys[0]));
  if (!hand.has_locks || first.table->is_absent) return OkStatus();
  std::vector<std::string> names;
  for (const std::string_view key : keys) {
    StatusOr<Target> target = call.connection.Find(call.context, key);
    if (!target.ok() || target->table != first.table) continue;
    if (!hand.rows.contains({target->parts[0], first.table->from})) names.push_back(std::move(target->parts[0]));
  }
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  BinaryArray array(sql::oid::kText);
  for (const std::string& name : names) array.Add(name);
  const Parameter parameters[] = {{array.Finish(), true}};
  const std::string text = "SELECT CASE WHEN octet_length(value) <= 512 THEN value END, expires_at, " +
                           std::string(first.table->has_types ? "type" : "NULL::text") + ", key FROM " +
                           first.table->from + " WHERE key = ANY ($1::text[])";
  ASSIGN_OR_RETURN(const Rows* const rows, first.link->Run(call.context, text, parameters, Rows::Form::kRaw));
  Target target{first.table, first.link, {""}};
  std::vector<bool> has_row(names.size());
  for (size_t row = 0; row < rows->count(); ++row) {
    target.parts[0] = rows->at(row, 3).value_or("");
    const auto name = std::ranges::lower_bound(names, target.parts[0]);
    if (name == names.end() || *name != target.parts[0]) return InternalError("a key has several spellings");
    has_row[size_t(name - names.begin())] = true;
    if (rows->at(row, 0)) PutInHand(hand, target, EntryIn(*rows, row, call.connection.ExpiryNowUs()));
  }
  for (size_t i = 0; i < names.size(); ++i) {
    target.parts[0] = std::move(names[i]);
    if (!has_row[i]) PutInHand(hand, target, {});
  }
  return OkStatus();
}

Status WithNothingInHand(Call& call, const std::function<Status()>& body) {
  std::optional<EntriesInHand> hand = std::exchange(call.connection.in_hand(), std::nullopt);
  Status status = hand ? EmptyHand(call, *hand) : OkStatus();
  if (status.ok()) status = body();
  call.connection.in_hand() = std::move(hand);
  return status;
}

StatusOr<int64_t> ExpiryOf(Call& call, std::string_view amount, TimeUnit unit, TimeOrigin origin) {
  const auto number = ParseInteger(amount);
  if (!number) return NotAnInteger();
  const Status invalid = Refusal("ERR invalid expire time in '" + Lowercase(call.word(0)) + "' command");
  const int64_t factor = unit == TimeUnit::kSeconds ? 1000 : 1;
  const int64_t now_ms = call.connection.state().services.runtime.clock().WallNowNs() / 1'000'000;
  const int64_t base_ms = origin == TimeOrigin::kNow ? now_ms : 0;
  if (*number > std::numeric_limits<int64_t>::max() / factor || *number < std::numeric_limits<int64_t>::min() / factor)
    return invalid;
  if (*number * factor > std::numeric_limits<int64_t>::max() - base_ms) return invalid;
  const int64_t unix_ms = std::min(*number * factor + base_ms, kMaxUnixMs);
  // Long ago is long ago.
  return (std::max<int64_t>(unix_ms, 0) - kYear2000Ms) * 1000;
}

}  // namespace orrery::cache
