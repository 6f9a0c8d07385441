// The commands on a group's pending entries. The key is the second word, and the group the third.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cache/streams/stream.h"
#include "cache/streams/stream_commands.h"

namespace orrery::cache {

namespace {

Status WithGroup(Call& call, StreamUse use, const std::function<Status(Stream&, StreamGroup&)>& body) {
  const auto missing = [&] {
    return Refusal("NOGROUP No such key '" + std::string(call.word(1)) + "' or consumer group '" +
                   std::string(call.word(2)) + "'");
  };
  const auto run = [&](Stream& stream) -> Status {
    ASSIGN_OR_RETURN(std::optional<StreamGroup> group, stream.FindGroup(call.word(2)));
    return group ? body(stream, *group) : missing();
  };
  ASSIGN_OR_RETURN(const bool is_there, WithStream(call, call.word(1), use, run));
  return is_there ? OkStatus() : missing();
}

Status SummarizePending(ReplyWriter& reply, Stream& stream, const StreamGroup& group) {
  ASSIGN_OR_RETURN(const Stream::Counts counts, stream.CountPending(group));
  int64_t total = 0;
  for (const auto& [consumer, count] : counts) total += count;
  reply.Array(4);
  reply.Integer(total);
  for (const bool is_last : {false, true}) {
    ASSIGN_OR_RETURN(const auto end, stream.ReadPending(group, {.count = 1, .is_reverse = is_last}));
    if (end.empty()) reply.Null();
    else reply.Bulk(end[0].id.Text());
  }
  if (counts.empty()) reply.NullArray();
  else reply.Array(counts.size());
  for (const auto& [consumer, count] : counts) {
    reply.Array(2);
    reply.Named(consumer).Bulk(std::to_string(count));
  }
  return OkStatus();
}

StatusOr<StreamRange> ReadPendingRange(const Call& call) {
  if (call.words.size() < 6 || call.words.size() > 9) return SyntaxError();
  StreamRange range;
  auto rest = call.words.subspan(3);
  if (call.Is(3, "idle")) {
    ASSIGN_OR_RETURN(const int64_t idle_ms, IntegerIn(rest[1]));
    if (idle_ms > 0) range.delivered_ms_max = UnixNowMs(call) - idle_ms;
    rest = rest.subspan(2);
    if (rest.size() < 3) return SyntaxError();
  }
  ASSIGN_OR_RETURN(range.count, IntegerIn(rest[2]));
  range.count = std::max<int64_t>(range.count, 0);
  ASSIGN_OR_RETURN(range.from, ParseIntervalStart(rest[0]));
  ASSIGN_OR_RETURN(range.to, ParseIntervalEnd(rest[1]));
  if (rest.size() > 3) range.consumer = rest[3];
  return range;
}

struct ClaimOptions {
  int64_t idle_ms_min = 0;
  int64_t delivered_ms = -1;  // -1: now
  int64_t deliveries = -1;    // -1: one more
  bool is_forced = false;
  bool returns_ids = false;
  StreamId last;
  std::vector<StreamId> ids;
};

StatusOr<ClaimOptions> ReadClaimOptions(const Call& call) {
  ClaimOptions options;
  size_t i = 4;
  const auto number = [&](const std::string& name) {
    return IntegerIn(call.word(i), INT64_MIN, "ERR Invalid " + name + " argument for XCLAIM");
  };
  ASSIGN_OR_RETURN(options.idle_ms_min, number("min-idle-time"));
  for (++i; i < call.words.size() && ParseStreamId(call.word(i)).ok(); ++i)
    options.ids.push_back(*ParseStreamId(call.word(i)));
  const auto take = [&](std::string_view option) { return call.HasValue(i, option) && ++i > 0; };
  for (; i < call.words.size(); ++i) {
    if (call.Is(i, "force")) {
      options.is_forced = true;
    } else if (call.Is(i, "justid")) {
      options.returns_ids = true;
    } else if (take("idle")) {
      ASSIGN_OR_RETURN(const int64_t idle_ms, number("IDLE option"));
      options.delivered_ms = UnixNowMs(call) - std::max<int64_t>(idle_ms, 0);
    } else if (take("time")) {
      ASSIGN_OR_RETURN(options.delivered_ms, number("TIME option"));
    } else if (take("retrycount")) {
      ASSIGN_OR_RETURN(options.deliveries, number("RETRYCOUNT option"));
    } else if (take("lastid")) {
      ASSIGN_OR_RETURN(options.last, ParseStreamId(call.word(i)));
    } else {
      return Refusal("ERR Unrecognized XCLAIM option '" + std::string(call.word(i)) + "'");
    }
  }
  return options;
}

// Gives entries to the consumer that the fourth word names, and replies with an array of them.
class Claims {
 public:
  Claims(Call& call, Stream& stream, const StreamGroup& group, const ClaimOptions& options)
      : call_(call), stream_(stream), group_(group), options_(options), mark_(call.reply.mark()) {}

  // `pending` is null if the entry is not pending.
  Status Try(StreamId id, const PendingEntry* pending) {
    ASSIGN_OR_RETURN(const std::optional<StreamEntry> entry, stream_.Find(id));
    if (!entry) {
      deleted_.push_back(id);
      return stream_.RemovePending(group_, id).status();
    }
    const int64_t now_ms = UnixNowMs(call_);
    if (pending != nullptr && std::max<int64_t>(now_ms - pending->delivered_ms, 0) < options_.idle_ms_min)
      return OkStatus();
    PendingEntry claimed{id, std::string(call_.word(3)), now_ms, pending != nullptr ? pending->deliveries : 1};
    if (options_.delivered_ms >= 0) claimed.delivered_ms = std::min(options_.delivered_ms, now_ms);
    if (options_.deliveries >= 0) claimed.deliveries = options_.deliveries;
    else if (!options_.returns_ids && claimed.deliveries < INT64_MAX) ++claimed.deliveries;
    if (options_.returns_ids) call_.reply.Bulk(id.Text());
    else AnswerEntry(call_.reply, *entry);
    ++count_;
    return stream_.WritePending(group_, claimed);
  }
  Status Finish() {
    call_.reply.WrapArray(mark_, count_);
    return count_ > 0 ? stream_.TouchConsumer(group_, call_.word(3)) : OkStatus();
  }
  size_t handled() const { return count_ + deleted_.size(); }
  const std::vector<StreamId>& deleted() const { return deleted_; }

 private:
  Call& call_;
  Stream& stream_;
  const StreamGroup& group_;
  const ClaimOptions& options_;
  const size_t mark_;
  size_t count_ = 0;
  std::vector<StreamId> deleted_;
};

}  // namespace

Status XAck(Call& call) {
  Status status = WithGroup(call, StreamUse::kChange, [&](Stream& stream, StreamGroup& group) -> Status {
    ASSIGN_OR_RETURN(const std::vector<StreamId> ids, ParseStreamIds(call.words.subspan(3)));
    int64_t count = 0;
    for (const StreamId id : ids) {
      ASSIGN_OR_RETURN(const int64_t removed, stream.RemovePending(group, id));
      count += removed;
    }
    call.reply.Integer(count);
    return OkStatus();
  });
  if (!IsRefusal(status) || !status.message().starts_with("NOGROUP ")) return status;
  call.reply.Integer(0);
  return OkStatus();
}

Status XPending(Call& call) {
  const bool is_summary = call.words.size() == 3;
  ASSIGN_OR_RETURN(const StreamRange range, is_summary ? StreamRange() : ReadPendingRange(call));
  return WithGroup(call, StreamUse::kRead, [&](Stream& stream, StreamGroup& group) -> Status {
    if (is_summary) return SummarizePending(call.reply, stream, group);
    ASSIGN_OR_RETURN(const std::vector<PendingEntry> pending, stream.ReadPending(group, range));
    call.reply.Array(pending.size());
    for (const PendingEntry& entry : pending) {
      call.reply.Array(4);
      call.reply.Bulk(entry.id.Text());
      call.reply.Bulk(entry.consumer);
      call.reply.Integer(std::max<int64_t>(0, UnixNowMs(call) - entry.delivered_ms));
      call.reply.Integer(entry.deliveries);
    }
    return OkStatus();
  });
}

Status XClaim(Call& call) {
  return WithGroup(call, StreamUse::kChange, [&](Stream& stream, StreamGroup& group) -> Status {
    ASSIGN_OR_RETURN(const ClaimOptions options, ReadClaimOptions(call));
    if (options.last > group.delivered) {
      group.delivered = options.last;
      RETURN_IF_ERROR(stream.WriteGroup(group));
    }
    Claims claims(call, stream, group, options);
    for (const StreamId id : options.ids) {
      ASSIGN_OR_RETURN(const std::vector<PendingEntry> pending, stream.ReadPending(group, {id, id}));
      if (!pending.empty() || options.is_forced)
        RETURN_IF_ERROR(claims.Try(id, pending.empty() ? nullptr : pending.data()));
    }
    return claims.Finish();
  });
}

Status XAutoClaim(Call& call) {
  constexpr int64_t kExaminedPerClaim = 10;
  ClaimOptions options;
  ASSIGN_OR_RETURN(options.idle_ms_min,
                   IntegerIn(call.word(4), INT64_MIN, "ERR Invalid min-idle-time argument for XAUTOCLAIM"));
  ASSIGN_OR_RETURN(const StreamId start, ParseIntervalStart(call.word(5)));
  int64_t count = 100;
  for (size_t i = 6; i < call.words.size(); ++i) {
    if (call.Is(i, "justid")) options.returns_ids = true;
    else if (call.HasValue(i, "count")) count = ParseInteger(call.word(++i)).value_or(0);
    else return SyntaxError();
    if (count < 1 || count > INT64_MAX / 16) return Refusal("ERR COUNT must be > 0");
  }
  return WithGroup(call, StreamUse::kChange, [&](Stream& stream, StreamGroup& group) -> Status {
    const int64_t examined_max = count * kExaminedPerClaim;
    ASSIGN_OR_RETURN(const auto pending, stream.ReadPending(group, {.from = start, .count = examined_max + 1}));
    call.reply.Array(3);
    const size_t mark = call.reply.mark();
    Claims claims(call, stream, group, options);
    size_t next = 0;
    for (; next < std::min(pending.size(), size_t(examined_max)) && claims.handled() < size_t(count); ++next)
      RETURN_IF_ERROR(claims.Try(pending[next].id, &pending[next]));
    RETURN_IF_ERROR(claims.Finish());
    call.reply.InsertBulk(mark, (next < pending.size() ? pending[next].id : StreamId()).Text());
    call.reply.Array(claims.deleted().size());
    for (const StreamId id : claims.deleted()) call.reply.Bulk(id.Text());
    return OkStatus();
  });
}

}  // namespace orrery::cache
