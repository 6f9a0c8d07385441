// XREAD and XREADGROUP. A request that finds nothing writes nothing, because that would wake the waiting clients.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cache/streams/stream.h"
#include "cache/streams/stream_commands.h"

namespace orrery::cache {

namespace {

struct StreamReadOptions {
  int64_t count = INT64_MAX;
  std::optional<Duration> timeout;
  std::optional<std::string_view> group;
  std::string_view consumer;
  bool needs_acknowledgement = true;
  std::span<const std::string_view> keys;
  std::span<const std::string_view> ids;
};

StatusOr<Duration> BlockTimeIn(const Call& call, std::string_view word) {
  constexpr int64_t kMillisecondsMax = 1'000'000'000'000;  // about 30 years
  if (call.connection.is_in_script())
    return Refusal("ERR " + std::string(call.word(0)) + " command is not allowed with BLOCK option from scripts");
  if (call.connection.is_in_sql()) return UnsupportedError("BLOCK in orrery.redis()");
  ASSIGN_OR_RETURN(const int64_t ms, IntegerIn(word, INT64_MIN, "ERR timeout is not an integer or out of range"));
  if (ms < 0) return Refusal("ERR timeout is negative");
  return Duration(std::min(ms, kMillisecondsMax) * 1ms);
}

StatusOr<StreamReadOptions> ReadStreamReadOptions(const Call& call) {
  const bool has_group = call.Is(0, "xreadgroup");
  const std::string only_groups = " option is only supported by XREADGROUP. You called XREAD instead.";
  StreamReadOptions options;
  size_t i = 1;
  for (; !call.HasValue(i, "streams"); ++i) {
    if (call.HasValue(i, "block")) {
      ASSIGN_OR_RETURN(options.timeout, BlockTimeIn(call, call.word(++i)));
    } else if (call.HasValue(i, "count")) {
      ASSIGN_OR_RETURN(options.count, IntegerIn(call.word(++i)));
    } else if (call.Is(i, "group") && i + 2 < call.words.size()) {
      if (!has_group) return Refusal("ERR The GROUP" + only_groups);
      options.group = call.word(++i);
      options.consumer = call.word(++i);
    } else if (call.Is(i, "noack")) {
      if (!has_group) return Refusal("ERR The NOACK" + only_groups);
      options.needs_acknowledgement = false;
    } else {
      return SyntaxError();
    }
  }
  const auto rest = call.words.subspan(i + 1);
  if (rest.size() % 2 != 0)
    return Refusal("ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
  if (has_group && !options.group) return Refusal("ERR Missing GROUP option for XREADGROUP");
  if (options.count <= 0) options.count = INT64_MAX;
  options.keys = rest.first(rest.size() / 2);
  options.ids = rest.last(rest.size() / 2);
  return options;
}

class StreamReader {
 public:
  StreamReader(Call& call, const StreamReadOptions& options)
      : call_(call), options_(options), after_(options.keys.size()) {}

  // In a transaction. Writes no reply if there is nothing to return.
  Status Attempt() {
    std::vector<size_t> candidates;
    for (size_t i = 0; i < after_.size(); ++i) {
      ASSIGN_OR_RETURN(const bool may_have_news, Inspect(i));
      if (may_have_news) candidates.push_back(i);
    }
    const size_t mark = call_.reply.mark();
    served_ = 0;
    for (const size_t i : candidates) {
      const auto serve = [&](Stream& stream) { return options_.group ? ServeGroup(stream, i) : Serve(stream, i); };
      RETURN_IF_ERROR(
          WithStream(call_, options_.keys[i], options_.group ? StreamUse::kChange : StreamUse::kRead, serve).status());
    }
    if (served_ > 0) call_.reply.WrapArray(mark, served_, call_.reply.protocol() == Protocol::kResp3 ? '%' : '*');
    return OkStatus();
  }
  bool has_served() const { return served_ > 0; }

  // The request waits with each "$" replaced by the ID that it stood for.
  ClientWait::Next AfterMiss(Duration timeout) {
    std::vector<std::string> texts(after_.size());
    std::vector<std::string_view> words(call_.words.begin(), call_.words.end());
    for (size_t i = 0; i < after_.size(); ++i) {
      if (after_[i]) words[words.size() - after_.size() + i] = texts[i] = after_[i]->Text();
    }
    return call_.connection.wait().AfterMiss({call_.context, call_.connection, call_.reply, words}, options_.keys,
                                             timeout);
  }

 private:
  StatusOr<std::vector<StreamEntry>> ReadAfter(Stream& stream, StreamId id, int64_t count) {
    return id >= stream.head().last ? std::vector<StreamEntry>() : stream.Read({.from = id.Next(), .count = count});
  }

  // Makes all refusals, which must precede the first change.
  StatusOr<bool> Inspect(size_t i) {
    const std::string_view id = options_.ids[i];
    StreamId last;
    std::optional<StreamGroup> group;
    std::vector<StreamEntry> news;
    const auto read = [&](Stream& stream) -> Status {
      last = stream.head().last;
      if (!options_.group) return OkStatus();
      ASSIGN_OR_RETURN(group, stream.FindGroup(*options_.group));
      ASSIGN_OR_RETURN(news, ReadAfter(stream, group && id == ">" ? group->delivered : last, 1));
      return OkStatus();
    };
    RETURN_IF_ERROR(WithStream(call_, options_.keys[i], StreamUse::kRead, read).status());
    if (options_.group && !group) {
      return Refusal("NOGROUP No such key '" + std::string(options_.keys[i]) + "' or consumer group '" +
                     std::string(*options_.group) + "' in XREADGROUP with GROUP option");
    }
    if (id == (group ? "$" : ">"))
      return Refusal("ERR The " + std::string(id) + " ID is not valid in " + (group ? "XREADGROUP" : "XREAD"));
    if (id == ">") return !news.empty();
    if (!after_[i]) {
      ASSIGN_OR_RETURN(after_[i], id == "$" ? last : ParseStreamId(id));
    }
    return group || last > after_[i];
  }

  void BeginStream(size_t i) {
    ++served_;
    if (call_.reply.protocol() == Protocol::kResp2) call_.reply.Array(2);
    call_.reply.Bulk(options_.keys[i]);
  }

  Status Serve(Stream& stream, size_t i) {
    ASSIGN_OR_RETURN(const std::vector<StreamEntry> entries, ReadAfter(stream, *after_[i], options_.count));
    if (entries.empty()) return OkStatus();
    BeginStream(i);
    AnswerEntries(call_.reply, entries);
    return OkStatus();
  }

  Status ServeGroup(Stream& stream, size_t i) {
    ASSIGN_OR_RETURN(std::optional<StreamGroup> group, stream.FindGroup(*options_.group));
    if (!group) return OkStatus();
    RETURN_IF_ERROR(stream.TouchConsumer(*group, options_.consumer));
    if (after_[i]) return ServePending(stream, *group, i);
    ASSIGN_OR_RETURN(const std::vector<StreamEntry> entries, ReadAfter(stream, group->delivered, options_.count));
    if (entries.empty()) return OkStatus();
    for (const StreamEntry& entry : entries) {
      const bool can_count = group->read >= 0 && group->read < INT64_MAX && !stream.head().HasGapFrom(entry.id);
      group->read = can_count ? group->read + 1 : stream.head().CountUpTo(entry.id);
      group->delivered = entry.id;
      if (options_.needs_acknowledgement)
        RETURN_IF_ERROR(stream.WritePending(*group, {entry.id, std::string(options_.consumer), UnixNowMs(call_)}));
    }
    BeginStream(i);
    AnswerEntries(call_.reply, entries);
    return stream.WriteGroup(*group);
  }

  Status ServePending(Stream& stream, const StreamGroup& group, size_t i) {
    const StreamRange range{.from = after_[i]->Next(),
                            .count = after_[i] == StreamId::Max() ? 0 : options_.count,
                            .consumer = options_.consumer};
    ASSIGN_OR_RETURN(std::vector<PendingEntry> pending, stream.ReadPending(group, range));
    BeginStream(i);
    call_.reply.Array(pending.size());
    for (PendingEntry& one : pending) {
      ASSIGN_OR_RETURN(const std::optional<StreamEntry> entry, stream.Find(one.id));
      if (!entry) {
        call_.reply.Array(2);
        call_.reply.Named(one.id.Text()).NullArray();
        continue;
      }
      AnswerEntry(call_.reply, *entry);
      one.delivered_ms = UnixNowMs(call_);
      if (one.deliveries < INT64_MAX) ++one.deliveries;
      RETURN_IF_ERROR(stream.WritePending(group, one));
    }
    return OkStatus();
  }

  Call& call_;
  const StreamReadOptions& options_;
  std::vector<std::optional<StreamId>> after_;  // by key; nothing for ">"
  size_t served_ = 0;
};

}  // namespace

Status XRead(Call& call) {
  ASSIGN_OR_RETURN(const StreamReadOptions options, ReadStreamReadOptions(call));
  ASSIGN_OR_RETURN(const Target first, FindString(call, options.keys[0]));
  StreamReader reader(call, options);
  const auto attempt = [&] { return reader.Attempt(); };
  const auto with_locks = [&] { return KeepInHand(call, *first.link, options.keys, attempt); };
  auto next = ClientWait::Next::kLookAgain;
  while (next == ClientWait::Next::kLookAgain) {
    RETURN_IF_ERROR(options.group ? ChangeTogether(call, first, with_locks) : ReadTogether(call, first, attempt));
    if (reader.has_served()) return OkStatus();
    next = options.timeout ? reader.AfterMiss(*options.timeout) : ClientWait::Next::kGiveUp;
  }
  if (next == ClientWait::Next::kGiveUp) call.reply.NullArray();
  return OkStatus();
}

}  // namespace orrery::cache
