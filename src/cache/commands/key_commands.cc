// Commands about any key: a row, which reads as JSON, or a string.
#include <algorithm>

#include "cache/commands/command_functions.h"
#include "cache/point_reads.h"
#include "cache/values/strings.h"

namespace orrery::cache {
namespace {

// What GET answers; valid until the link's next statement.
StatusOr<std::optional<std::string_view>> ReadValue(Call& call, const Target& target) {
  if (IsInHand(call, target)) {
    ASSIGN_OR_RETURN(const Entry* const entry, ReadInHand(call, target));
    call.connection.CountLookup(entry != nullptr);
    if (entry == nullptr) return std::optional<std::string_view>();
    if (!entry->is_string()) return WrongType();
    return std::optional<std::string_view>(entry->value);
  }
  const bool is_string = target.is_string();
  ASSIGN_OR_RETURN(const Rows* const rows, ReadRow(call, target, RowForm::kValue));
  const bool is_there = rows->count() > 0 && (!is_string || IsAlive(*rows, 0, 1, call.connection.WallNowUs()));
  call.connection.CountLookup(is_there);
  if (is_there && is_string && !TypeIn(*rows, 0).empty()) return WrongType();
  return is_there ? rows->at(0, 0) : std::optional<std::string_view>();
}

StatusOr<bool> IsThere(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, key));
  if (target.is_string()) {
    ASSIGN_OR_RETURN(const auto entry, ReadEntry(call, target, EntryLock::kNone));
    return entry.has_value();
  }
  const std::string& text = target.table->read_nothing;
  ASSIGN_OR_RETURN(const Rows* const rows, target.link->ReadRow(call.context, text, target.Key()));
  return rows->count() > 0;
}

StatusOr<bool> Remove(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, key));
  if (target.is_string()) return DropEntry(call, target);
  const std::string text = "DELETE FROM " + target.table->from + " AS t WHERE " + target.table->where;
  bool is_removed = false;
  const auto remove = [&]() -> Status {
    ASSIGN_OR_RETURN(const Rows* const rows, target.link->Run(call.context, text, target.Key()));
    is_removed = rows->affected() > 0;
    return OkStatus();
  };
  RETURN_IF_ERROR(remove());
  if (is_removed) return true;
  // Under READ COMMITTED the statement skips a row that was deleted and inserted again while it waited.
  ASSIGN_OR_RETURN(const bool is_there, IsThere(call, key));
  if (is_there) RETURN_IF_ERROR(target.link->InTransaction(call.context, SqlLink::Mode::kWrite, remove));
  return is_removed;
}

// For how many of the keys `step` is true. Several are one transaction.
Status CountKeys(Call& call, SqlLink::Mode mode, StatusOr<bool> (*step)(Call& call, std::string_view key)) {
  int64_t count = 0;
  const auto body = [&]() -> Status {
    count = 0;
    if (mode == SqlLink::Mode::kWrite && call.words.size() > 2) {  // a refusal must precede the first change
      for (const std::string_view key : call.words.subspan(1))
        RETURN_IF_ERROR(call.connection.Find(call.context, key).status());
    }
    for (const std::string_view key : call.words.subspan(1)) {
      ASSIGN_OR_RETURN(const bool counts, step(call, key));
      count += counts;
    }
    return OkStatus();
  };
  if (call.words.size() == 2) {
    RETURN_IF_ERROR(body());
  } else {
    ASSIGN_OR_RETURN(const Target first, call.connection.Find(call.context, call.word(1)));
    RETURN_IF_ERROR(call.connection.InTransaction(call.context, *first.link, mode, body));
  }
  call.reply.Integer(count);
  return OkStatus();
}

// Keys of one table, by one read of KV. False: that is not possible here.
StatusOr<bool> GetTogether(Call& call) {
  if (call.connection.in_hand()) return false;
  KeyBatch batch;
  for (const std::string_view key : call.words.subspan(1)) {
    if (batch.TryAdd(key)) continue;
    ASSIGN_OR_RETURN(Target target, call.connection.Find(call.context, key));
    if (batch.size() == 0) batch.Start(call.connection, std::move(target), key);
    else if (!batch.Add(target, key)) return false;
  }
  call.reply.Array(batch.size());
  return batch.Answer(call, RowForm::kValueOrNull);
}

}  // namespace

Status Get(Call& call) {
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, call.word(1)));
  if (IsInHand(call, target)) {
    ASSIGN_OR_RETURN(const auto value, ReadValue(call, target));
    call.reply.BulkOrNull(value);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const Rows* const rows, ReadRow(call, target, RowForm::kValue));
  call.connection.CountLookup(
      AnswerRow(call.connection, call.reply, target, RowForm::kValue, *rows, rows->count() > 0 ? 0 : -1));
  return OkStatus();
}

Status MGet(Call& call) {
  const size_t mark = call.reply.mark();
  ASSIGN_OR_RETURN(const bool is_answered, GetTogether(call));
  if (is_answered) return OkStatus();
  std::vector<Target> targets;
  for (const std::string_view key : call.words.subspan(1)) {
    ASSIGN_OR_RETURN(Target target, call.connection.Find(call.context, key));
    targets.push_back(std::move(target));
  }
  return call.connection.InTransaction(call.context, *targets[0].link, SqlLink::Mode::kSnapshot, [&]() -> Status {
    call.reply.Rewind(mark);
    call.reply.Array(targets.size());
    for (const Target& target : targets) {
      if (target.link != targets[0].link) return Refusal("ERR the keys of one request must be of one database");
      const auto value = ReadValue(call, target);
      if (!value.ok() && !IsWrongType(value.status())) return value.status();
      call.reply.BulkOrNull(value.ok() ? *value : std::nullopt);
    }
    return OkStatus();
  });
}

Status Exists(Call& call) { return CountKeys(call, SqlLink::Mode::kSnapshot, IsThere); }
Status Del(Call& call) {
  const auto keys = call.words.subspan(1);
  const auto is_plain = [&](std::string_view key) { return FindString(call, key).ok(); };
  if (keys.size() == 1 || !std::ranges::all_of(keys, is_plain)) return CountKeys(call, SqlLink::Mode::kWrite, Remove);
  int64_t count = 0;
  const auto remove_all = [&]() -> Status {
    constexpr size_t kKeysOfRead = 256;
    count = 0;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (i % kKeysOfRead == 0)
        RETURN_IF_ERROR(ReadIntoHand(call, keys.subspan(i, std::min(kKeysOfRead, keys.size() - i))));
      ASSIGN_OR_RETURN(const bool was_there, Remove(call, keys[i]));
      count += was_there ? 1 : 0;
    }
    return OkStatus();
  };
  ASSIGN_OR_RETURN(SqlLink* const link, call.connection.LinkOfKeys(call.context, keys));
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *link, SqlLink::Mode::kWrite, [&]() -> Status {
    // A refusal, such as that of a second database, must precede the first change.
    for (const std::string_view key : keys) RETURN_IF_ERROR(FindString(call, key).status());
    return KeepInHand(call, *link, keys, remove_all);
  }));
  call.reply.Integer(count);
  return OkStatus();
}

Status TypeOf(Call& call) {
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, call.word(1)));
  if (!target.is_string()) {
    ASSIGN_OR_RETURN(const bool is_there, IsThere(call, call.word(1)));
    call.reply.Simple(is_there ? "hash" : "none");
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto entry, ReadEntry(call, target, EntryLock::kNone));
  call.reply.Simple(!entry ? "none" : entry->is_string() ? "string" : entry->type);
  return OkStatus();
}

Status Strlen(Call& call) {
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, call.word(1)));
  ASSIGN_OR_RETURN(const auto value, ReadValue(call, target));
  call.reply.Integer(int64_t(value.value_or("").size()));
  return OkStatus();
}

// Places from the end are negative; what lies outside is cut off.
Status GetRange(Call& call) {
  const auto first = ParseInteger(call.word(2));
  const auto last = ParseInteger(call.word(3));
  if (!first || !last) return NotAnInteger();
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, call.word(1)));
  ASSIGN_OR_RETURN(const auto value, ReadValue(call, target));
  const std::string_view text = value.value_or("");
  const auto size = int64_t(text.size());
  const bool is_backward = *first < 0 && *last < 0 && *first > *last;
  const int64_t begin = std::max<int64_t>(0, *first < 0 ? *first + size : *first);
  const int64_t end = std::min(size - 1, std::max<int64_t>(0, *last < 0 ? *last + size : *last));
  call.reply.Bulk(is_backward || size == 0 || begin > end ? "" : text.substr(size_t(begin), size_t(end - begin + 1)));
  return OkStatus();
}

}  // namespace orrery::cache
