// Stream: the entries, groups, consumers and pending entries of one key, within one transaction. They are rows of the
// namespace's table of elements (docs/formats/redis.md). Not thread-safe.
//
// Invariant: head().length and head().first describe the stored entries, so that no read scans trimmed ones.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cache/streams/stream_format.h"
#include "cache/values/collections.h"

namespace orrery::cache {

struct StreamEntry {
  StreamId id;
  std::string fields;  // EncodeStreamFields
};

struct StreamRange {
  StreamId from = {};  // both are included
  StreamId to = StreamId::Max();
  int64_t count = INT64_MAX;
  bool is_reverse = false;
  // These select pending entries.
  std::optional<std::string_view> consumer = {};
  std::optional<int64_t> delivered_ms_max = {};
};

class Stream {
 public:
  using Counts = std::map<std::string, int64_t, std::less<>>;  // by consumer

  Stream(Call& call, const Target& target, std::string_view head)
      : call_(call), target_(target), head_(StreamHead::Decode(head)) {}
  StreamHead& head() { return head_; }

  StatusOr<std::vector<StreamEntry>> Read(StreamRange range);
  StatusOr<std::optional<StreamEntry>> Find(StreamId id);
  // Its ID must be above head().last.
  Status Append(const StreamEntry& entry);
  // These return the number of entries.
  StatusOr<int64_t> Remove(StreamId id);
  StatusOr<int64_t> RemoveFirst(int64_t count);
  StatusOr<int64_t> CountBelow(StreamId id, int64_t count_max);

  StatusOr<std::vector<StreamGroup>> ReadGroups();
  StatusOr<std::optional<StreamGroup>> FindGroup(std::string_view name);
  Status WriteGroup(const StreamGroup& group);
  Status RemoveGroup(const StreamGroup& group);

  // With the times at which they were last seen.
  StatusOr<Counts> ReadConsumers(const StreamGroup& group);
  StatusOr<bool> HasConsumer(const StreamGroup& group, std::string_view name);
  Status TouchConsumer(const StreamGroup& group, std::string_view name);
  // Returns the number of its pending entries, which are removed too.
  StatusOr<int64_t> RemoveConsumer(const StreamGroup& group, std::string_view name);

  StatusOr<std::vector<PendingEntry>> ReadPending(const StreamGroup& group, const StreamRange& range);
  StatusOr<Counts> CountPending(const StreamGroup& group);
  Status WritePending(const StreamGroup& group, const PendingEntry& entry);
  StatusOr<int64_t> RemovePending(const StreamGroup& group, StreamId id);

 private:
  // The position is $2, and `more` follow.
  StatusOr<const Rows*> Run(int64_t position, const std::string& text, std::vector<Parameter> more = {});
  StatusOr<const Rows*> ReadRange(int64_t position, const StreamRange& range);
  StatusOr<Counts> ReadCounts(int64_t position, const std::string& text);
  Status Put(int64_t position, std::string_view member, const std::string& value);
  StatusOr<int64_t> Delete(int64_t position, std::string_view member);

  Call& call_;
  const Target& target_;
  StreamHead head_;
};

enum class StreamUse : uint8_t { kRead, kChange, kCreate };
// Runs `body` in one transaction, perhaps several times; only its last reply counts. Returns false without running it
// if there is no such key and `use` is not kCreate.
StatusOr<bool> WithStream(Call& call, std::string_view key, StreamUse use, const std::function<Status(Stream&)>& body);

void AnswerEntry(ReplyWriter& reply, const StreamEntry& entry);
void AnswerEntries(ReplyWriter& reply, std::span<const StreamEntry> entries);
StatusOr<std::vector<StreamId>> ParseStreamIds(std::span<const std::string_view> words);
inline int64_t UnixNowMs(const Call& call) { return call.connection.WallNowUs() / 1000 + kYear2000Ms; }

}  // namespace orrery::cache
