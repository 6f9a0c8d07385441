#include "cache/streams/stream_commands.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cache/streams/stream.h"

namespace orrery::cache {

namespace {

struct TrimOptions {
  std::optional<int64_t> length_max;
  std::optional<StreamId> id_min;
  bool is_approximate = false;
  std::optional<int64_t> limit;
  StreamUse use = StreamUse::kCreate;
  size_t next = 2;  // the first word that is not an option
  bool trims() const { return length_max || id_min; }
};

StatusOr<int64_t> TrimNumber(std::string_view word, const std::string& option) {
  ASSIGN_OR_RETURN(const int64_t number, IntegerIn(word));
  if (number < 0) return Refusal("ERR The " + option + " argument must be >= 0.");
  return number;
}

Status ReadThreshold(const Call& call, TrimOptions& options) {
  if (options.trims()) return Refusal("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  size_t& i = options.next;
  const bool is_length = call.Is(i++, "maxlen");
  if (i + 1 < call.words.size() && (call.Is(i, "~") || call.Is(i, "="))) options.is_approximate = call.Is(i++, "~");
  if (is_length) {
    ASSIGN_OR_RETURN(options.length_max, TrimNumber(call.word(i), "MAXLEN"));
  } else {
    ASSIGN_OR_RETURN(options.id_min, ParseStreamId(call.word(i)));
  }
  return OkStatus();
}

StatusOr<TrimOptions> ReadTrimOptions(const Call& call) {
  TrimOptions options;
  for (size_t& i = options.next;; ++i) {
    if (call.HasValue(i, "maxlen") || call.HasValue(i, "minid")) {
      RETURN_IF_ERROR(ReadThreshold(call, options));
    } else if (call.HasValue(i, "limit")) {
      ASSIGN_OR_RETURN(options.limit, TrimNumber(call.word(++i), "LIMIT"));
    } else if (call.Is(i, "nomkstream") && call.Is(0, "xadd")) {
      options.use = StreamUse::kChange;
    } else {
      return options;
    }
  }
}

Status CheckTrimOptions(const Call& call, const TrimOptions& options) {
  if (options.limit > 0 && !options.trims())
    return Refusal("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  if (!options.trims() && call.Is(0, "xtrim"))
    return Refusal("ERR syntax error, XTRIM must be called with a trimming strategy");
  if (options.limit && !options.is_approximate)
    return Refusal("ERR syntax error, LIMIT cannot be used without the special ~ option");
  return OkStatus();
}

// An approximate trim removes whole hundreds, or everything, so that most additions remove nothing.
StatusOr<int64_t> TrimStream(Stream& stream, const TrimOptions& options) {
  constexpr int64_t kBlockEntries = 100;
  const int64_t length = stream.head().length;
  int64_t limit = options.is_approximate ? options.limit.value_or(100 * kBlockEntries) : 0;
  if (limit == 0) limit = INT64_MAX;
  int64_t count = std::min(length - options.length_max.value_or(length), limit);
  if (options.id_min) {
    ASSIGN_OR_RETURN(count, stream.CountBelow(*options.id_min, limit));
  }
  return stream.RemoveFirst(options.is_approximate && count < length ? count - count % kBlockEntries : count);
}

// The least ID that XADD's word permits: "*", "5-*" or "5-1".
StatusOr<StreamId> LeastNewId(const Call& call, std::string_view word) {
  if (word == "*") return StreamId{uint64_t(UnixNowMs(call))};
  return word.ends_with("-*") ? ParseStreamId(std::string(word.substr(0, word.size() - 1)) + "0") : ParseStreamId(word);
}

// For commands that return 0 if there is no stream.
Status AnswerStreamCount(Call& call, StreamUse use, const std::function<StatusOr<int64_t>(Stream&)>& body) {
  int64_t count = 0;
  const auto run = [&](Stream& stream) -> Status {
    ASSIGN_OR_RETURN(count, body(stream));
    return OkStatus();
  };
  ASSIGN_OR_RETURN(const bool is_there, WithStream(call, call.word(1), use, run));
  call.reply.Integer(is_there ? count : 0);
  return OkStatus();
}

Status DescribeStream(Call& call, Stream& stream) {
  if (call.words.size() > 3)
    return call.Is(3, "full") ? Refusal("ERR XINFO STREAM FULL is not supported") : SubcommandSyntaxError(call);
  const StreamHead& head = stream.head();
  ASSIGN_OR_RETURN(const std::vector<StreamGroup> groups, stream.ReadGroups());
  ReplyWriter& reply = call.reply;
  reply.Map(10);
  reply.Named("length").Integer(head.length);
  reply.Named("radix-tree-keys").Integer(0);  // there is no such tree, but clients expect the fields
  reply.Named("radix-tree-nodes").Integer(0);
  reply.Named("last-generated-id").Bulk(head.last.Text());
  reply.Named("max-deleted-entry-id").Bulk(head.deleted.Text());
  reply.Named("entries-added").Integer(head.added);
  reply.Named("recorded-first-entry-id").Bulk(head.first.Text());
  reply.Named("groups").Integer(std::ssize(groups));
  for (const bool is_last : {false, true}) {
    ASSIGN_OR_RETURN(const std::vector<StreamEntry> entries, stream.Read({.count = 1, .is_reverse = is_last}));
    reply.Bulk(is_last ? "last-entry" : "first-entry");
    if (entries.empty()) reply.Null();
    else AnswerEntry(reply, entries[0]);
  }
  return OkStatus();
}

}  // namespace

Status XAdd(Call& call) {
  ASSIGN_OR_RETURN(const TrimOptions options, ReadTrimOptions(call));
  const auto rest = call.words.subspan(options.next);
  const std::string_view wanted = rest.empty() ? "*" : rest[0];
  ASSIGN_OR_RETURN(const StreamId least, LeastNewId(call, wanted));
  RETURN_IF_ERROR(CheckTrimOptions(call, options));
  if (rest.size() < 3 || rest.size() % 2 == 0) return Refusal("ERR wrong number of arguments for 'xadd' command");
  const bool is_exact = !wanted.ends_with('*');
  if (is_exact && least == StreamId()) return Refusal("ERR The ID specified in XADD must be greater than 0-0");
  const auto add = [&](Stream& stream) -> Status {
    const StreamId last = stream.head().last;
    if (last == StreamId::Max())
      return Refusal("ERR The stream has exhausted the last possible ID, unable to add more items");
    const StreamId id = std::max(least, last.Next());
    if (is_exact ? id != least : wanted != "*" && id.ms != least.ms)
      return Refusal("ERR The ID specified in XADD is equal or smaller than the target stream top item");
    RETURN_IF_ERROR(stream.Append({id, EncodeStreamFields(rest.subspan(1))}));
    call.reply.Bulk(id.Text());
    return TrimStream(stream, options).status();
  };
  ASSIGN_OR_RETURN(const bool is_there, WithStream(call, call.word(1), options.use, add));
  if (!is_there) call.reply.Null();
  return OkStatus();
}

Status XTrim(Call& call) {
  ASSIGN_OR_RETURN(const TrimOptions options, ReadTrimOptions(call));
  if (options.next < call.words.size()) return SyntaxError();
  RETURN_IF_ERROR(CheckTrimOptions(call, options));
  return AnswerStreamCount(call, StreamUse::kChange, [&](Stream& stream) { return TrimStream(stream, options); });
}

Status XDel(Call& call) {
  return AnswerStreamCount(call, StreamUse::kChange, [&](Stream& stream) -> StatusOr<int64_t> {
    ASSIGN_OR_RETURN(const std::vector<StreamId> ids, ParseStreamIds(call.words.subspan(2)));
    const int64_t before = stream.head().length;
    for (const StreamId id : ids) RETURN_IF_ERROR(stream.Remove(id).status());
    return before - stream.head().length;
  });
}

Status XLen(Call& call) {
  return AnswerStreamCount(call, StreamUse::kRead, [](Stream& stream) { return stream.head().length; });
}

Status XRange(Call& call) {
  StreamRange range{.is_reverse = call.Is(0, "xrevrange")};
  ASSIGN_OR_RETURN(range.from, ParseIntervalStart(call.word(range.is_reverse ? 3 : 2)));
  ASSIGN_OR_RETURN(range.to, ParseIntervalEnd(call.word(range.is_reverse ? 2 : 3)));
  for (size_t i = 4; i < call.words.size(); i += 2) {
    if (!call.HasValue(i, "count")) return SyntaxError();
    ASSIGN_OR_RETURN(range.count, IntegerIn(call.word(i + 1)));
  }
  const auto read = [&](Stream& stream) -> Status {
    if (range.count <= 0) {
      call.reply.NullArray();
      return OkStatus();
    }
    ASSIGN_OR_RETURN(const std::vector<StreamEntry> entries, stream.Read(range));
    AnswerEntries(call.reply, entries);
    return OkStatus();
  };
  ASSIGN_OR_RETURN(const bool is_there, WithStream(call, call.word(1), StreamUse::kRead, read));
  if (!is_there) call.reply.Array(0);
  return OkStatus();
}

Status XSetId(Call& call) {
  ASSIGN_OR_RETURN(const StreamId id, ParseStreamId(call.word(2)));
  const std::string too_small = "ERR The ID specified in XSETID is smaller than ";
  std::optional<int64_t> added;
  StreamId deleted;
  for (size_t i = 3; i < call.words.size(); i += 2) {
    if (call.HasValue(i, "entriesadded")) {
      ASSIGN_OR_RETURN(added, IntegerIn(call.word(i + 1)));
      if (*added < 0) return Refusal("ERR entries_added must be positive");
      continue;
    }
    if (!call.HasValue(i, "maxdeletedid")) return SyntaxError();
    ASSIGN_OR_RETURN(deleted, ParseStreamId(call.word(i + 1)));
    if (id < deleted) return Refusal(too_small + "the provided max_deleted_entry_id");
  }
  const auto change = [&](Stream& stream) -> Status {
    StreamHead& head = stream.head();
    ASSIGN_OR_RETURN(const std::vector<StreamEntry> top, stream.Read({.count = 1, .is_reverse = true}));
    if (!top.empty() && id < top[0].id) return Refusal(too_small + "the target stream top item");
    if (added && *added < head.length)
      return Refusal("ERR The entries_added specified in XSETID is smaller than the target stream length");
    head.last = id;
    head.added = added.value_or(head.added);
    if (deleted != StreamId()) head.deleted = deleted;
    call.reply.Ok();
    return OkStatus();
  };
  ASSIGN_OR_RETURN(const bool is_there, WithStream(call, call.word(1), StreamUse::kChange, change));
  return is_there ? OkStatus() : Refusal("ERR no such key");
}

Status XInfoStream(Call& call) {
  const auto describe = [&](Stream& stream) { return DescribeStream(call, stream); };
  ASSIGN_OR_RETURN(const bool is_there, WithStream(call, call.word(2), StreamUse::kRead, describe));
  return is_there ? OkStatus() : Refusal("ERR no such key");
}

}  // namespace orrery::cache
