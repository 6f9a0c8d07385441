// XGROUP, and XINFO of groups and consumers. The key is the third word, and the group the fourth.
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

struct GroupOptions {
  StreamUse use = StreamUse::kChange;
  int64_t read = -1;
};

StatusOr<GroupOptions> ReadGroupOptions(const Call& call) {
  GroupOptions options;
  for (size_t i = 5; i < call.words.size(); ++i) {
    if (call.Is(i, "mkstream") && call.Is(1, "create")) {
      options.use = StreamUse::kCreate;
      continue;
    }
    if (!call.HasValue(i, "entriesread")) return SubcommandSyntaxError(call);
    ASSIGN_OR_RETURN(options.read, IntegerIn(call.word(++i)));
    if (options.read < -1) return Refusal("ERR value for ENTRIESREAD must be positive or -1");
  }
  return options;
}

Status WithExistingStream(Call& call, StreamUse use, const std::function<Status(Stream&)>& body) {
  ASSIGN_OR_RETURN(const bool is_there, WithStream(call, call.word(2), use, body));
  if (is_there) return OkStatus();
  if (use == StreamUse::kRead) return Refusal("ERR no such key");
  return Refusal(
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the "
      "MKSTREAM option to create an empty stream automatically.");
}

Status WithNamedGroup(Call& call, StreamUse use, const std::function<Status(Stream&, StreamGroup&)>& body) {
  return WithExistingStream(call, use, [&](Stream& stream) -> Status {
    ASSIGN_OR_RETURN(std::optional<StreamGroup> group, stream.FindGroup(call.word(3)));
    if (group) return body(stream, *group);
    return Refusal("NOGROUP No such consumer group '" + std::string(call.word(3)) + "' for key name '" +
                   std::string(call.word(2)) + "'");
  });
}

Status DescribeGroup(ReplyWriter& reply, Stream& stream, const StreamGroup& group) {
  ASSIGN_OR_RETURN(const Stream::Counts consumers, stream.ReadConsumers(group));
  ASSIGN_OR_RETURN(const Stream::Counts pending, stream.CountPending(group));
  int64_t total = 0;
  for (const auto& [consumer, count] : pending) total += count;
  reply.Map(6);
  reply.Named("name").Bulk(group.name);
  reply.Named("consumers").Integer(std::ssize(consumers));
  reply.Named("pending").Integer(total);
  reply.Named("last-delivered-id").Bulk(group.delivered.Text());
  if (group.read < 0) reply.Named("entries-read").Null();
  else reply.Named("entries-read").Integer(group.read);
  const StreamHead& head = stream.head();
  const bool is_counted = head.added > 0 && group.read >= 0 && !head.HasGapFrom(group.delivered);
  const int64_t read = is_counted ? group.read : head.CountUpTo(group.delivered);
  if (read < 0) reply.Named("lag").Null();
  else reply.Named("lag").Integer(head.added - read);
  return OkStatus();
}

}  // namespace

Status XGroupCreate(Call& call) {
  ASSIGN_OR_RETURN(const GroupOptions options, ReadGroupOptions(call));
  return WithExistingStream(call, options.use, [&](Stream& stream) -> Status {
    if (call.words.size() > 8) return SubcommandSyntaxError(call);
    ASSIGN_OR_RETURN(const StreamId id, call.Is(4, "$") ? stream.head().last : ParseStreamId(call.word(4)));
    ASSIGN_OR_RETURN(const auto existing, stream.FindGroup(call.word(3)));
    if (existing) return Refusal("BUSYGROUP Consumer Group name already exists");
    call.reply.Ok();
    return stream.WriteGroup({std::string(call.word(3)), ++stream.head().groups_made, options.read, id});
  });
}

Status XGroupSetId(Call& call) {
  ASSIGN_OR_RETURN(const GroupOptions options, ReadGroupOptions(call));
  return WithNamedGroup(call, StreamUse::kChange, [&](Stream& stream, StreamGroup& group) -> Status {
    if (call.words.size() > 7) return SubcommandSyntaxError(call);
    const std::string_view id = call.word(4);
    ASSIGN_OR_RETURN(group.delivered, id == "$"        ? stream.head().last
                                      : id.size() == 1 ? ParseIntervalStart(id)
                                                       : ParseStreamId(id));
    group.read = options.read;
    call.reply.Ok();
    return stream.WriteGroup(group);
  });
}

Status XGroupDestroy(Call& call) {
  return WithExistingStream(call, StreamUse::kChange, [&](Stream& stream) -> Status {
    ASSIGN_OR_RETURN(const auto group, stream.FindGroup(call.word(3)));
    call.reply.Integer(group ? 1 : 0);
    return group ? stream.RemoveGroup(*group) : OkStatus();
  });
}

Status XGroupCreateConsumer(Call& call) {
  return WithNamedGroup(call, StreamUse::kChange, [&](Stream& stream, StreamGroup& group) -> Status {
    ASSIGN_OR_RETURN(const bool exists, stream.HasConsumer(group, call.word(4)));
    call.reply.Integer(exists ? 0 : 1);
    return exists ? OkStatus() : stream.TouchConsumer(group, call.word(4));
  });
}

Status XGroupDelConsumer(Call& call) {
  return WithNamedGroup(call, StreamUse::kChange, [&](Stream& stream, StreamGroup& group) -> Status {
    ASSIGN_OR_RETURN(const int64_t pending, stream.RemoveConsumer(group, call.word(4)));
    call.reply.Integer(pending);
    return OkStatus();
  });
}

Status XInfoGroups(Call& call) {
  return WithExistingStream(call, StreamUse::kRead, [&](Stream& stream) -> Status {
    ASSIGN_OR_RETURN(const std::vector<StreamGroup> groups, stream.ReadGroups());
    call.reply.Array(groups.size());
    for (const StreamGroup& group : groups) RETURN_IF_ERROR(DescribeGroup(call.reply, stream, group));
    return OkStatus();
  });
}

Status XInfoConsumers(Call& call) {
  return WithNamedGroup(call, StreamUse::kRead, [&](Stream& stream, StreamGroup& group) -> Status {
    ASSIGN_OR_RETURN(const Stream::Counts consumers, stream.ReadConsumers(group));
    ASSIGN_OR_RETURN(Stream::Counts pending, stream.CountPending(group));
    call.reply.Array(consumers.size());
    for (const auto& [name, seen_ms] : consumers) {
      call.reply.Map(3);
      call.reply.Named("name").Bulk(name);
      call.reply.Named("pending").Integer(pending[name]);
      call.reply.Named("idle").Integer(std::max<int64_t>(0, UnixNowMs(call) - seen_ms));
    }
    return OkStatus();
  });
}

}  // namespace orrery::cache
