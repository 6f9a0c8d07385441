// When strings end, and rows of tables that have a column for that (redis_expiry). Others live as long as SQL has them.
#include <algorithm>
#include <functional>
#include <utility>

#include "cache/commands/command_functions.h"
#include "cache/values/strings.h"

namespace orrery::cache {
namespace {

struct ExpiryCondition {
  bool if_none = false;     // NX
  bool if_some = false;     // XX
  bool if_later = false;    // GT
  bool if_earlier = false;  // LT
};

StatusOr<ExpiryCondition> ReadCondition(const Call& call) {
  ExpiryCondition condition;
  for (size_t i = 3; i < call.words.size(); ++i) {
    if (call.Is(i, "nx")) condition.if_none = true;
    else if (call.Is(i, "xx")) condition.if_some = true;
    else if (call.Is(i, "gt")) condition.if_later = true;
    else if (call.Is(i, "lt")) condition.if_earlier = true;
    else return Refusal("ERR Unsupported option " + std::string(call.word(i)));
  }
  if (condition.if_none && (condition.if_some || condition.if_later || condition.if_earlier))
    return Refusal("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (condition.if_later && condition.if_earlier)
    return Refusal("ERR GT and LT options at the same time are not compatible");
  return condition;
}

using EndTime = std::optional<int64_t>;  // in µs since 2000; nothing: never

StatusOr<const Rows*> ReadEndOfRow(Call& call, const Target& target, std::string_view lock) {
  const TableShape& table = *target.table;
  const std::string text = "SELECT " + table.expiry + " FROM " + table.from + " AS t WHERE " + table.where;
  return target.link->Run(call.context, text + std::string(lock), target.Key(), Rows::Form::kRaw);
}

EndTime EndIn(const Rows& rows) {
  const auto time = rows.at(0, 0);
  return time ? ParseInteger(*time) : std::nullopt;
}

// What ends now is removed.
Status WriteEndOfRow(Call& call, const Target& target, EndTime end) {
  const TableShape& table = *target.table;
  std::vector<Parameter> parameters = target.Key();
  if (end && *end <= call.connection.WallNowUs())
    return target.link->Run(call.context, "DELETE FROM " + table.from + " AS t WHERE " + table.where, parameters)
        .status();
  const std::string time = end ? BinaryTime(*end) : "";
  Parameter& last = parameters.emplace_back(Parameter{.value = {}, .is_binary = true});
  if (end) last.value = time;
  const std::string text = "UPDATE " + table.from + " AS t SET " + table.expiry + " = $" +
                           std::to_string(parameters.size()) + " WHERE " + table.where;
  return target.link->Run(call.context, text, parameters).status();
}

// Of what is there `change` makes another end, and tells whether it has. It may be called again. Answers 1 if it has.
Status ChangeEnd(Call& call, const Target& target, const std::function<bool(EndTime& end)>& change) {
  bool is_changed = false;
  const auto change_entry = [&](std::optional<Entry>& entry) -> StatusOr<Changed> {
    is_changed = entry && change(entry->expires_us);
    if (!is_changed) return Changed::kNo;
    if (entry->expires_us && *entry->expires_us <= call.connection.WallNowUs()) entry.reset();
    return Changed::kYes;
  };
  const auto change_row = [&]() -> Status {
    ASSIGN_OR_RETURN(const Rows* const rows, ReadEndOfRow(call, target, " FOR UPDATE"));
    EndTime end = rows->count() > 0 ? EndIn(*rows) : EndTime();
    is_changed = rows->count() > 0 && change(end);
    return is_changed ? WriteEndOfRow(call, target, end) : OkStatus();
  };
  RETURN_IF_ERROR(target.is_string()
                      ? ChangeEntry(call, target, EntryLock::kForUpdate, change_entry)
                      : call.connection.InTransaction(call.context, *target.link, SqlLink::Mode::kWrite, change_row));
  call.reply.Integer(is_changed);
  return OkStatus();
}

// What never ends, ends later than anything else.
bool Allows(const ExpiryCondition& condition, EndTime before, int64_t after) {
  if (condition.if_none && before) return false;
  if (condition.if_some && !before) return false;
  if (condition.if_later && (!before || after <= *before)) return false;
  return !condition.if_earlier || !before || after < *before;
}

Status SetExpiry(Call& call, TimeUnit unit, TimeOrigin origin) {
  ASSIGN_OR_RETURN(const ExpiryCondition condition, ReadCondition(call));
  ASSIGN_OR_RETURN(const int64_t expires_us, ExpiryOf(call, call.word(2), unit, origin));
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, call.word(1)));
  if (!target.is_string() && target.table->expiry.empty())
    return Refusal("ERR rows of \"" + target.table->name +
                   "\" do not expire: it has no column for that (redis_expiry)");
  return ChangeEnd(call, target, [&](EndTime& end) {
    const bool is_allowed = Allows(condition, end, expires_us);
    if (is_allowed) end = expires_us;
    return is_allowed;
  });
}

struct Life {
  bool is_there = false;
  EndTime end;
};

StatusOr<Life> ReadLife(Call& call) {
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, call.word(1)));
  if (target.is_string()) {
    ASSIGN_OR_RETURN(const auto entry, ReadEntry(call, target, EntryLock::kNone));
    return entry ? Life{true, entry->expires_us} : Life{};
  }
  if (!target.table->expiry.empty()) {
    ASSIGN_OR_RETURN(const Rows* const rows, ReadEndOfRow(call, target, ""));
    return rows->count() > 0 ? Life{true, EndIn(*rows)} : Life{};
  }
  const std::string& text = target.table->read_nothing;
  ASSIGN_OR_RETURN(const Rows* const rows, target.link->ReadRow(call.context, text, target.Key()));
  return Life{rows->count() > 0, std::nullopt};
}

// Milliseconds since `origin_ms`, which counts from 2000 on; −1: it does not end; −2: there is none.
StatusOr<int64_t> EndMs(Call& call, int64_t origin_ms) {
  ASSIGN_OR_RETURN(const Life life, ReadLife(call));
  if (!life.is_there || !life.end) return int64_t(life.is_there ? -1 : -2);
  return std::max<int64_t>(0, (*life.end + 999) / 1000 - origin_ms);
}

Status AnswerTime(Call& call, TimeUnit unit, int64_t origin_ms) {
  ASSIGN_OR_RETURN(const int64_t ms, EndMs(call, origin_ms));
  call.reply.Integer(ms < 0 || unit == TimeUnit::kMilliseconds ? ms : (ms + 500) / 1000);
  return OkStatus();
}

int64_t NowMs(const Call& call) { return call.connection.WallNowUs() / 1000; }

}  // namespace

Status Expire(Call& call) { return SetExpiry(call, TimeUnit::kSeconds, TimeOrigin::kNow); }
Status PExpire(Call& call) { return SetExpiry(call, TimeUnit::kMilliseconds, TimeOrigin::kNow); }
Status ExpireAt(Call& call) { return SetExpiry(call, TimeUnit::kSeconds, TimeOrigin::kEpoch); }
Status PExpireAt(Call& call) { return SetExpiry(call, TimeUnit::kMilliseconds, TimeOrigin::kEpoch); }

Status Persist(Call& call) {
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, call.word(1)));
  if (target.is_string() || !target.table->expiry.empty())
    return ChangeEnd(call, target, [](EndTime& end) { return std::exchange(end, std::nullopt).has_value(); });
  call.reply.Integer(0);
  return OkStatus();
}

Status Ttl(Call& call) { return AnswerTime(call, TimeUnit::kSeconds, NowMs(call)); }
Status PTtl(Call& call) { return AnswerTime(call, TimeUnit::kMilliseconds, NowMs(call)); }
Status ExpireTime(Call& call) { return AnswerTime(call, TimeUnit::kSeconds, -kYear2000Ms); }
Status PExpireTime(Call& call) { return AnswerTime(call, TimeUnit::kMilliseconds, -kYear2000Ms); }

}  // namespace orrery::cache
