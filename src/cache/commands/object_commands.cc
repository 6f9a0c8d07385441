// OBJECT and MEMORY: how Redis would keep what stands under a key.
#include <algorithm>

#include "cache/commands/command_functions.h"
#include "cache/point_reads.h"
#include "cache/values/strings.h"

namespace orrery::cache {
namespace {

// What stands under a key.
struct Held {
  std::string type;       // as TYPE has it
  std::string text;       // of a string
  size_t count = 0;       // of fields or elements
  size_t longest = 0;     // of them
  size_t bytes = 0;       // all, with their names
  bool is_whole = false;  // a small set of whole numbers
};

constexpr size_t kWholeNumbersMax = 512;

StatusOr<bool> HasWholeNumbers(Call& call, const Target& target) {
  const std::string text = "SELECT member FROM " + target.table->items + " WHERE key = $1 AND position = 0";
  ASSIGN_OR_RETURN(const Rows* const rows, target.link->Run(call.context, text, target.Key(), Rows::Form::kRaw));
  for (size_t i = 0; i < rows->count(); ++i) {
    if (!ParseInteger(rows->at(i, 0).value_or(""))) return false;
  }
  return true;
}

Status ReadElements(Call& call, const Target& target, Held& held) {
  const std::string text =
      "SELECT count(*), max(greatest(octet_length(member), octet_length(value))), sum(octet_length(member) + "
      "coalesce(octet_length(value), 8)) FROM " +
      target.table->items + " WHERE key = $1";
  ASSIGN_OR_RETURN(const Rows* const rows, target.link->Run(call.context, text, target.Key()));
  const auto number = [&](size_t i) { return size_t(ParseInteger(rows->at(0, i).value_or("0")).value_or(0)); };
  held.count = number(0);
  held.longest = number(1);
  held.bytes = number(2);
  if (held.type != "set" || held.count > kWholeNumbersMax) return OkStatus();
  ASSIGN_OR_RETURN(held.is_whole, HasWholeNumbers(call, target));
  return OkStatus();
}

StatusOr<std::optional<Held>> ReadHeld(Call& call) {
  ASSIGN_OR_RETURN(const Target target, call.connection.Find(call.context, call.word(2)));
  Held held{.type = "hash", .text = {}};
  if (target.is_string()) {
    ASSIGN_OR_RETURN(const auto entry, ReadEntry(call, target, EntryLock::kNone));
    if (!entry) return std::optional<Held>();
    held.type = entry->is_string() ? "string" : entry->type;
    held.text = entry->value;
    held.bytes = held.text.size();
    if (!entry->is_string()) RETURN_IF_ERROR(ReadElements(call, target, held));
    return std::optional(std::move(held));
  }
  ASSIGN_OR_RETURN(const Rows* const rows, ReadRow(call, target, RowForm::kHash));
  if (rows->count() == 0) return std::optional<Held>();
  for (size_t i = 0; i < rows->width(); ++i) {
    const auto value = rows->at(0, i);
    if (!value) continue;
    ++held.count;
    held.longest = std::max(held.longest, value->size());
    held.bytes += rows->name(i).size() + value->size();
  }
  return std::optional(std::move(held));
}

// The limits are those of Redis' default configuration.
std::string_view EncodingOf(const Held& held) {
  constexpr size_t kEmbeddedMax = 44;
  constexpr size_t kPackedFieldsMax = 128;
  constexpr size_t kPackedBytesMax = 64;
  const bool is_packed = held.count <= kPackedFieldsMax && held.longest <= kPackedBytesMax;
  if (held.type == "list") return "quicklist";
  if (held.type == "stream") return "stream";
  if (held.type == "set") return held.is_whole ? "intset" : "hashtable";
  if (held.type == "zset") return is_packed ? "listpack" : "skiplist";
  if (held.type == "hash") return is_packed ? "listpack" : "hashtable";
  if (ParseInteger(held.text)) return "int";
  return held.text.size() <= kEmbeddedMax ? "embstr" : "raw";
}

}  // namespace

Status ObjectEncoding(Call& call) {
  ASSIGN_OR_RETURN(const auto held, ReadHeld(call));
  if (held) call.reply.Bulk(EncodingOf(*held));
  else call.reply.Null();
  return OkStatus();
}

Status ObjectFreq(Call& call) {
  ASSIGN_OR_RETURN(const auto held, ReadHeld(call));
  if (held) {
    return Refusal(
        "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching "
        "between policies at runtime LRU and LFU data will take some time to adjust.");
  }
  call.reply.Null();
  return OkStatus();
}

Status ObjectRefCount(Call& call) {
  ASSIGN_OR_RETURN(const auto held, ReadHeld(call));
  if (held) call.reply.Integer(1);
  else call.reply.Null();
  return OkStatus();
}

// The key and what it holds, without what storage adds.
Status MemoryUsage(Call& call) {
  if (call.words.size() > 3) {
    const auto samples = call.words.size() == 5 && call.Is(3, "samples") ? ParseInteger(call.word(4)) : std::nullopt;
    if (!samples || *samples < 0) return SyntaxError();
  }
  ASSIGN_OR_RETURN(const auto held, ReadHeld(call));
  if (held) call.reply.Integer(int64_t(call.word(2).size() + held->bytes));
  else call.reply.Null();
  return OkStatus();
}

}  // namespace orrery::cache
