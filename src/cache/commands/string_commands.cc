// Commands that write strings of a namespace.
#include <cmath>
#include <limits>
#include <map>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/namespace_maker.h"
#include "cache/protocol/float_text.h"
#include "cache/values/collections.h"
#include "cache/values/strings.h"

namespace orrery::cache {
namespace {

// EX, PX, EXAT or PXAT, and where its number stands.
struct ExpiryForm {
  std::string_view name;
  TimeUnit unit;
  TimeOrigin origin;
};
constexpr ExpiryForm kExpiryForms[] = {{"ex", TimeUnit::kSeconds, TimeOrigin::kNow},
                                       {"px", TimeUnit::kMilliseconds, TimeOrigin::kNow},
                                       {"exat", TimeUnit::kSeconds, TimeOrigin::kEpoch},
                                       {"pxat", TimeUnit::kMilliseconds, TimeOrigin::kEpoch}};
struct ExpiryOption {
  const ExpiryForm* form = nullptr;  // null: there is none
  size_t number_at = 0;
};

// Moves `i` to the number. False: no such option, or one in another form came before. The last of a form counts.
bool ReadExpiryOption(const Call& call, size_t& i, ExpiryOption& option) {
  for (const ExpiryForm& form : kExpiryForms) {
    if (!call.Is(i, form.name) || i + 1 == call.words.size()) continue;
    if (option.form != nullptr && option.form != &form) return false;
    option = {&form, ++i};
    return true;
  }
  return false;
}

// Nothing if there is none. Numbers are looked at when all words are known to be in order.
StatusOr<std::optional<int64_t>> ExpiryIn(Call& call, const ExpiryOption& option) {
  if (option.form == nullptr) return std::optional<int64_t>();
  const auto number = ParseInteger(call.word(option.number_at));
  if (!number) return NotAnInteger();
  if (*number <= 0) return Refusal("ERR invalid expire time in '" + Lowercase(call.word(0)) + "' command");
  ASSIGN_OR_RETURN(const int64_t expires_us,
                   ExpiryOf(call, call.word(option.number_at), option.form->unit, option.form->origin));
  return std::optional(expires_us);
}

struct SetOptions {
  enum class Only : uint8_t { kAlways, kIfMissing, kIfThere };
  Only only = Only::kAlways;
  bool gets = false;
  bool keeps_expiry = false;
  std::optional<int64_t> expires_us;
  bool is_plain() const { return only == Only::kAlways && !gets && !keeps_expiry; }
};

StatusOr<SetOptions> ReadSetOptions(Call& call) {
  SetOptions options;
  ExpiryOption expiry;
  for (size_t i = 3; i < call.words.size(); ++i) {
    if (call.Is(i, "nx") && options.only != SetOptions::Only::kIfThere) {
      options.only = SetOptions::Only::kIfMissing;
    } else if (call.Is(i, "xx") && options.only != SetOptions::Only::kIfMissing) {
      options.only = SetOptions::Only::kIfThere;
    } else if (call.Is(i, "get")) {
      options.gets = true;
    } else if (call.Is(i, "keepttl") && expiry.form == nullptr) {
      options.keeps_expiry = true;
    } else if (options.keeps_expiry || !ReadExpiryOption(call, i, expiry)) {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(options.expires_us, ExpiryIn(call, expiry));
  return options;
}

Status CheckLength(size_t bytes) {
  if (int64_t(bytes) <= RequestLimits().string_bytes_max) return OkStatus();
  return Refusal("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
}

Status SetWithExpiry(Call& call, TimeUnit unit) {
  const auto number = ParseInteger(call.word(2));
  if (!number) return NotAnInteger();
  if (*number <= 0) return Refusal("ERR invalid expire time in '" + Lowercase(call.word(0)) + "' command");
  ASSIGN_OR_RETURN(const int64_t expires_us, ExpiryOf(call, call.word(2), unit, TimeOrigin::kNow));
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  RETURN_IF_ERROR(SetString(call, target, call.word(3), expires_us));
  call.reply.Ok();
  return OkStatus();
}

Status Add(Call& call, int64_t increment) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  int64_t sum = 0;
  RETURN_IF_ERROR(ChangeString(call, target, [&](std::optional<Entry>& string) -> StatusOr<Changed> {
    const auto before = string ? ParseInteger(string->value) : 0;
    if (!before) return NotAnInteger();
    if (__builtin_add_overflow(*before, increment, &sum)) return Refusal("ERR increment or decrement would overflow");
    if (!string) string.emplace();
    string->value = std::to_string(sum);
    return Changed::kYes;
  }));
  call.reply.Integer(sum);
  return OkStatus();
}

// Strings of one namespace by one statement. False: some are not written, as they are elsewhere, or no strings.
StatusOr<bool> SetTogether(Call& call, const Target& first) {
  const TableShape& table = *first.table;
  if (table.is_absent) return NeedsTables(call, first);
  if (IsInHand(call, first)) return false;
  std::map<std::string, std::string_view> values;  // the last of a key counts
  for (size_t i = 1; i < call.words.size(); i += 2) {
    ASSIGN_OR_RETURN(Target target, FindString(call, call.word(i)));
    if (target.table != first.table) return false;
    values.insert_or_assign(std::move(target.parts[0]), call.word(i + 1));
  }
  std::vector<std::string> keys;
  std::vector<std::string_view> words;
  for (const auto& [key, value] : values) {
    keys.push_back(key);
    words.push_back(value);
  }
  const std::string key_array = ArrayOfText(keys);
  const std::string value_array = ArrayOfValues(first, words);
  const Parameter parameters[] = {{key_array}, {value_array, true}};
  const std::string text =
      "INSERT INTO " + table.from + " AS t (key, value) SELECT k, v FROM unnest($1::text[], $2::" + table.value_type +
      "[]) AS given (k, v) ON CONFLICT (key) DO UPDATE SET value = excluded.value, expires_at = excluded.expires_at" +
      (table.has_types ? " WHERE t.type IS NULL" : "");
  ASSIGN_OR_RETURN(const Rows* const rows, first.link->Run(call.context, text, parameters));
  return rows->affected() == keys.size();
}

// All of them or none.
Status SetAll(Call& call, bool only_if_all_missing, bool& is_set) {
  ASSIGN_OR_RETURN(const Target first, FindString(call, call.word(1)));
  return call.connection.InTransaction(call.context, *first.link, SqlLink::Mode::kWrite, [&]() -> Status {
    is_set = false;
    // A refusal must precede the first change.
    for (size_t i = 1; i < call.words.size(); i += 2) RETURN_IF_ERROR(FindString(call, call.word(i)).status());
    for (size_t i = 1; only_if_all_missing && i < call.words.size(); i += 2) {
      ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(i)));
      ASSIGN_OR_RETURN(const auto entry, ReadEntry(call, target, EntryLock::kForUpdate));
      if (entry) return OkStatus();
    }
    for (size_t i = 1; i < call.words.size(); i += 2) {
      ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(i)));
      RETURN_IF_ERROR(SetString(call, target, call.word(i + 1), std::nullopt));
    }
    is_set = true;
    return OkStatus();
  });
}

}  // namespace

Status Set(Call& call) {
  ASSIGN_OR_RETURN(const SetOptions options, ReadSetOptions(call));
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, call.word(1)));
  if (!target.is_string() && options.is_plain() && !options.expires_us) return SetRow(call, target);
  if (!target.is_string()) return WrongType();
  if (options.is_plain()) {
    RETURN_IF_ERROR(SetString(call, target, call.word(2), options.expires_us));
    call.reply.Ok();
    return OkStatus();
  }
  std::optional<Entry> before;
  bool is_set = false;
  RETURN_IF_ERROR(
      ChangeEntry(call, target, EntryLock::kForUpdate, [&](std::optional<Entry>& string) -> StatusOr<Changed> {
        if (options.gets && string && !string->is_string()) return WrongType();
        before = string;
        is_set = options.only == SetOptions::Only::kAlways ||
                 string.has_value() == (options.only == SetOptions::Only::kIfThere);
        if (!is_set) return Changed::kNo;
        const auto expires_us = options.keeps_expiry && string ? string->expires_us : options.expires_us;
        string = Entry{.value = std::string(call.word(2)), .expires_us = expires_us};
        return Changed::kYes;
      }));
  if (options.gets && before) call.reply.Bulk(before->value);
  else if (options.gets || !is_set) call.reply.Null();
  else call.reply.Ok();
  return OkStatus();
}

Status SetEx(Call& call) { return SetWithExpiry(call, TimeUnit::kSeconds); }
Status PSetEx(Call& call) { return SetWithExpiry(call, TimeUnit::kMilliseconds); }

Status SetNx(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  bool is_set = false;
  RETURN_IF_ERROR(
      ChangeEntry(call, target, EntryLock::kForUpdate, [&](std::optional<Entry>& string) -> StatusOr<Changed> {
        is_set = !string;
        if (!is_set) return Changed::kNo;
        string = Entry{.value = std::string(call.word(2)), .expires_us = {}};
        return Changed::kYes;
      }));
  call.reply.Integer(is_set);
  return OkStatus();
}

Status GetSet(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  std::optional<Entry> before;
  RETURN_IF_ERROR(ChangeString(call, target, [&](std::optional<Entry>& string) -> StatusOr<Changed> {
    before = std::exchange(string, Entry{.value = std::string(call.word(2)), .expires_us = {}});
    return Changed::kYes;
  }));
  if (before) call.reply.Bulk(before->value);
  else call.reply.Null();
  return OkStatus();
}

Status GetDel(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  std::optional<Entry> before;
  RETURN_IF_ERROR(ChangeString(call, target, [&](std::optional<Entry>& string) -> StatusOr<Changed> {
    before = std::exchange(string, std::nullopt);
    return before ? Changed::kYes : Changed::kNo;
  }));
  if (before) call.reply.Bulk(before->value);
  else call.reply.Null();
  return OkStatus();
}

Status GetEx(Call& call) {
  bool persists = false;
  ExpiryOption expiry;
  for (size_t i = 2; i < call.words.size(); ++i) {
    if (call.Is(i, "persist") && expiry.form == nullptr) persists = true;
    else if (persists || !ReadExpiryOption(call, i, expiry)) return SyntaxError();
  }
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  std::optional<Entry> before;
  if (call.words.size() == 2) {
    ASSIGN_OR_RETURN(before, ReadString(call, target, EntryLock::kNone));
  } else {
    RETURN_IF_ERROR(ChangeString(call, target, [&](std::optional<Entry>& string) -> StatusOr<Changed> {
      before = string;
      if (!string || (persists && !string->expires_us)) return Changed::kNo;
      ASSIGN_OR_RETURN(string->expires_us, ExpiryIn(call, expiry));
      if (string->expires_us && *string->expires_us <= call.connection.WallNowUs()) string.reset();
      return Changed::kYes;
    }));
  }
  if (before) call.reply.Bulk(before->value);
  else call.reply.Null();
  return OkStatus();
}

Status Append(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  size_t length = 0;
  RETURN_IF_ERROR(ChangeString(call, target, [&](std::optional<Entry>& string) -> StatusOr<Changed> {
    if (!string) string.emplace();
    RETURN_IF_ERROR(CheckLength(string->value.size() + call.word(2).size()));
    string->value += call.word(2);
    length = string->value.size();
    return Changed::kYes;
  }));
  call.reply.Integer(int64_t(length));
  return OkStatus();
}

Status Incr(Call& call) { return Add(call, 1); }
Status Decr(Call& call) { return Add(call, -1); }

Status IncrBy(Call& call) {
  const auto increment = ParseInteger(call.word(2));
  return increment ? Add(call, *increment) : NotAnInteger();
}

Status DecrBy(Call& call) {
  const auto decrement = ParseInteger(call.word(2));
  if (!decrement) return NotAnInteger();
  if (*decrement == std::numeric_limits<int64_t>::min()) return Refusal("ERR decrement would overflow");
  return Add(call, -*decrement);
}

Status IncrByFloat(Call& call) {
  const auto increment = ParseFloat(call.word(2));
  if (!increment) return NotAFloat();
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  std::string sum;
  RETURN_IF_ERROR(ChangeString(call, target, [&](std::optional<Entry>& string) -> StatusOr<Changed> {
    const auto before = string ? ParseFloat(string->value) : 0;
    if (!before) return NotAFloat();
    if (!std::isfinite(*before + *increment)) return Refusal("ERR increment would produce NaN or Infinity");
    if (!string) string.emplace();
    sum = string->value = FloatText(*before + *increment);
    return Changed::kYes;
  }));
  call.reply.Bulk(sum);
  return OkStatus();
}

// What lies between the end and the offset becomes zeros.
Status SetRange(Call& call) {
  const auto offset = ParseInteger(call.word(2));
  if (!offset) return NotAnInteger();
  if (*offset < 0) return Refusal("ERR offset is out of range");
  const std::string_view part = call.word(3);
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  size_t length = 0;
  RETURN_IF_ERROR(ChangeString(call, target, [&](std::optional<Entry>& string) -> StatusOr<Changed> {
    length = string ? string->value.size() : 0;
    if (part.empty()) return Changed::kNo;
    if (*offset > RequestLimits().string_bytes_max) return CheckLength(size_t(*offset));
    const size_t end = size_t(*offset) + part.size();
    RETURN_IF_ERROR(CheckLength(end));
    if (!string) string.emplace();
    if (string->value.size() < end) string->value.resize(end);
    string->value.replace(size_t(*offset), part.size(), part);
    length = string->value.size();
    return Changed::kYes;
  }));
  call.reply.Integer(int64_t(length));
  return OkStatus();
}

Status MSet(Call& call) {
  if (call.words.size() % 2 == 0) return Refusal("ERR wrong number of arguments for 'mset' command");
  ASSIGN_OR_RETURN(const Target first, FindString(call, call.word(1)));
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *first.link, SqlLink::Mode::kWrite, [&]() -> Status {
    ASSIGN_OR_RETURN(const bool is_done, SetTogether(call, first));
    bool is_set = false;
    return is_done ? OkStatus() : SetAll(call, false, is_set);
  }));
  call.reply.Ok();
  return OkStatus();
}

Status MSetNx(Call& call) {
  if (call.words.size() % 2 == 0) return Refusal("ERR wrong number of arguments for 'msetnx' command");
  bool is_set = false;
  RETURN_IF_ERROR(SetAll(call, true, is_set));
  call.reply.Integer(is_set);
  return OkStatus();
}

}  // namespace orrery::cache
