#include "cache/streams/stream.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/sql/types/version_19.h"

namespace orrery::cache {

namespace {

constexpr int64_t kEntriesPosition = 0;
constexpr int64_t kGroupsPosition = 1;
int64_t ConsumersPosition(const StreamGroup& group) { return 2 * group.number; }
int64_t PendingPosition(const StreamGroup& group) { return 2 * group.number + 1; }

std::string AtPosition(std::string_view verb) {
  return std::string(verb) + " FROM {} WHERE key = $1 AND position = $2";
}
std::string ConsumerSql() { return "substr(value, " + std::to_string(PendingEntry::kConsumerOffset + 1) + ")"; }

StatusOr<StreamId> StoredIdAt(const Rows& rows, size_t row) {
  StatusOr<StreamId> id = ParseStreamId(rows.at(row, 0).value_or(""));
  if (id.ok()) return id;
  return Status(Code::kFailedPrecondition, "22000", "a stream has an element that is not an entry");
}

StreamGroup GroupAt(const Rows& rows, size_t row) {
  StreamGroup group{std::string(rows.at(row, 0).value_or(""))};
  group.Decode(rows.at(row, 1).value_or(""));
  return group;
}

}  // namespace

StatusOr<const Rows*> Stream::Run(int64_t position, const std::string& text, std::vector<Parameter> more) {
  const std::string number = std::to_string(position);
  more.insert(more.begin(), Parameter{number});
  return RunOnItems(call_, target_, text, more);
}

StatusOr<const Rows*> Stream::ReadRange(int64_t position, const StreamRange& range) {
  const std::string from = range.from.Stored();
  const std::string to = range.to.Stored();
  const std::string count = std::to_string(range.count);
  std::vector<Parameter> parameters = {{from, true}, {to, true}};
  std::string text = AtPosition("SELECT member, value") + " AND member >= $3 AND member <= $4";
  const auto add = [&](const std::string& clause, const Parameter& parameter) {
    parameters.push_back(parameter);
    text += clause + " $" + std::to_string(parameters.size() + 2);
  };
  if (range.consumer) add(" AND " + ConsumerSql() + " =", {range.consumer, true});
  std::string too_recent;  // the record begins with the time
  if (range.delivered_ms_max) {
    too_recent = PendingEntry{{}, {}, std::max<int64_t>(*range.delivered_ms_max + 1, 0), 0}.Encode();
    add(" AND value <", {too_recent, true});
  }
  text += range.is_reverse ? " ORDER BY member DESC" : " ORDER BY member";
  if (range.count < INT64_MAX) add(" LIMIT", {count});
  return Run(position, text, std::move(parameters));
}

StatusOr<Stream::Counts> Stream::ReadCounts(int64_t position, const std::string& text) {
  ASSIGN_OR_RETURN(const Rows* const rows, Run(position, text));
  Counts counts;
  for (size_t i = 0; i < rows->count(); ++i)
    counts.emplace(rows->at(i, 0).value_or(""), ParseInteger(rows->at(i, 1).value_or("")).value_or(0));
  return counts;
}

Status Stream::Put(int64_t position, std::string_view member, const std::string& value) {
  const std::string text =
      "INSERT INTO {} (key, position, member, value) VALUES ($1, $2, $3, $4) "
      "ON CONFLICT (key, position, member) DO UPDATE SET value = excluded.value";
  return Run(position, text, {{member, true}, {value, true}}).status();
}

StatusOr<int64_t> Stream::Delete(int64_t position, std::string_view member) {
  ASSIGN_OR_RETURN(const Rows* const rows, Run(position, AtPosition("DELETE") + " AND member = $3", {{member, true}}));
  return int64_t(rows->affected());
}

StatusOr<std::vector<StreamEntry>> Stream::Read(StreamRange range) {
  std::vector<StreamEntry> entries;
  range.from = std::max(range.from, head_.first);
  range.to = std::min(range.to, head_.last);
  if (head_.length == 0 || range.from > range.to) return entries;
  ASSIGN_OR_RETURN(const Rows* const rows, ReadRange(kEntriesPosition, range));
  for (size_t i = 0; i < rows->count(); ++i) {
    ASSIGN_OR_RETURN(const StreamId id, StoredIdAt(*rows, i));
    entries.push_back({id, std::string(rows->at(i, 1).value_or(""))});
  }
  return entries;
}

StatusOr<std::optional<StreamEntry>> Stream::Find(StreamId id) {
  ASSIGN_OR_RETURN(std::vector<StreamEntry> entries, Read({id, id}));
  return entries.empty() ? std::nullopt : std::optional(std::move(entries[0]));
}

Status Stream::Append(const StreamEntry& entry) {
  ORRERY_ASSERT(entry.id > head_.last, "the IDs of a stream increase");
  if (head_.length++ == 0) head_.first = entry.id;
  if (head_.added < INT64_MAX) ++head_.added;
  head_.last = entry.id;
  return Put(kEntriesPosition, entry.id.Stored(), entry.fields);
}

StatusOr<int64_t> Stream::Remove(StreamId id) {
  ASSIGN_OR_RETURN(const int64_t removed, Delete(kEntriesPosition, id.Stored()));
  if (removed == 0) return removed;
  --head_.length;
  head_.deleted = std::max(head_.deleted, id);
  if (id != head_.first) return removed;
  ASSIGN_OR_RETURN(const std::vector<StreamEntry> rest, Read({.count = 1}));
  head_.first = rest.empty() ? StreamId() : rest[0].id;
  return removed;
}

StatusOr<int64_t> Stream::RemoveFirst(int64_t count) {
  if (count <= 0) return int64_t{0};
  const std::string first = head_.first.Stored();
  const std::string offset = std::to_string(count);
  ASSIGN_OR_RETURN(
      const Rows* rows,
      Run(kEntriesPosition, AtPosition("SELECT member") + " AND member >= $3 ORDER BY member LIMIT 1 OFFSET $4",
          {{first, true}, {offset}}));
  ASSIGN_OR_RETURN(head_.first, rows->count() > 0 ? StoredIdAt(*rows, 0) : StreamId());
  const std::string last = head_.first.Previous().Stored();  // the highest ID if nothing remains
  ASSIGN_OR_RETURN(rows, Run(kEntriesPosition, AtPosition("DELETE") + " AND member >= $3 AND member <= $4",
                             {{first, true}, {last, true}}));
  head_.length -= int64_t(rows->affected());
  return int64_t(rows->affected());
}

StatusOr<int64_t> Stream::CountBelow(StreamId id, int64_t count_max) {
  if (head_.length == 0 || id <= head_.first) return int64_t{0};
  const std::string first = head_.first.Stored();
  const std::string end = id.Stored();
  const std::string limit = std::to_string(count_max);
  const std::string text =
      AtPosition("SELECT count(*) FROM (SELECT 1") + " AND member >= $3 AND member < $4 LIMIT $5) AS t";
  ASSIGN_OR_RETURN(const Rows* const rows, Run(kEntriesPosition, text, {{first, true}, {end, true}, {limit}}));
  return ParseInteger(rows->at(0, 0).value_or("")).value_or(0);
}

StatusOr<std::vector<StreamGroup>> Stream::ReadGroups() {
  ASSIGN_OR_RETURN(const Rows* const rows,
                   Run(kGroupsPosition, AtPosition("SELECT member, value") + " ORDER BY member"));
  std::vector<StreamGroup> groups;
  for (size_t i = 0; i < rows->count(); ++i) groups.push_back(GroupAt(*rows, i));
  return groups;
}

StatusOr<std::optional<StreamGroup>> Stream::FindGroup(std::string_view name) {
  ASSIGN_OR_RETURN(const Rows* const rows,
                   Run(kGroupsPosition, AtPosition("SELECT member, value") + " AND member = $3", {{name, true}}));
  return rows->count() == 0 ? std::nullopt : std::optional(GroupAt(*rows, 0));
}

Status Stream::WriteGroup(const StreamGroup& group) { return Put(kGroupsPosition, group.name, group.Encode()); }

Status Stream::RemoveGroup(const StreamGroup& group) {
  RETURN_IF_ERROR(Run(ConsumersPosition(group), AtPosition("DELETE")).status());
  RETURN_IF_ERROR(Run(PendingPosition(group), AtPosition("DELETE")).status());
  return Delete(kGroupsPosition, group.name).status();
}

StatusOr<Stream::Counts> Stream::ReadConsumers(const StreamGroup& group) {
  return ReadCounts(ConsumersPosition(group), AtPosition("SELECT member, value"));
}

StatusOr<bool> Stream::HasConsumer(const StreamGroup& group, std::string_view name) {
  ASSIGN_OR_RETURN(const Rows* const rows,
                   Run(ConsumersPosition(group), AtPosition("SELECT 1") + " AND member = $3", {{name, true}}));
  return rows->count() > 0;
}

Status Stream::TouchConsumer(const StreamGroup& group, std::string_view name) {
  return Put(ConsumersPosition(group), name, std::to_string(UnixNowMs(call_)));
}

StatusOr<int64_t> Stream::RemoveConsumer(const StreamGroup& group, std::string_view name) {
  RETURN_IF_ERROR(Delete(ConsumersPosition(group), name).status());
  ASSIGN_OR_RETURN(
      const Rows* const rows,
      Run(PendingPosition(group), AtPosition("DELETE") + " AND " + ConsumerSql() + " = $3", {{name, true}}));
  return int64_t(rows->affected());
}

StatusOr<std::vector<PendingEntry>> Stream::ReadPending(const StreamGroup& group, const StreamRange& range) {
  ASSIGN_OR_RETURN(const Rows* const rows, ReadRange(PendingPosition(group), range));
  std::vector<PendingEntry> entries(rows->count());
  for (size_t i = 0; i < entries.size(); ++i) {
    ASSIGN_OR_RETURN(entries[i].id, StoredIdAt(*rows, i));
    entries[i].Decode(rows->at(i, 1).value_or(""));
  }
  return entries;
}

StatusOr<Stream::Counts> Stream::CountPending(const StreamGroup& group) {
  return ReadCounts(PendingPosition(group), AtPosition("SELECT " + ConsumerSql() + ", count(*)") + " GROUP BY 1");
}

Status Stream::WritePending(const StreamGroup& group, const PendingEntry& entry) {
  return Put(PendingPosition(group), entry.id.Stored(), entry.Encode());
}

StatusOr<int64_t> Stream::RemovePending(const StreamGroup& group, StreamId id) {
  return Delete(PendingPosition(group), id.Stored());
}

StatusOr<bool> WithStream(Call& call, std::string_view key, StreamUse use, const std::function<Status(Stream&)>& body) {
  if (use == StreamUse::kCreate && !call.connection.state().is_upgraded()) return sql::AwaitsUpgrade("a stream");
  ASSIGN_OR_RETURN(const Target target, FindString(call, key));
  bool is_there = false;
  const auto run = [&](Entry& entry) -> StatusOr<Left> {
    is_there = true;
    Stream stream(call, target, entry.value);
    RETURN_IF_ERROR(body(stream));
    entry.value = stream.head().Encode();
    return Left::kSomething;  // an empty stream exists
  };
  const auto attempt = [&]() -> Status {
    is_there = false;
    if (use != StreamUse::kRead)
      return ChangeCollection(call, target, kStreamType, use == StreamUse::kCreate ? IfNone::kCreate : IfNone::kLeave,
                              run);
    ASSIGN_OR_RETURN(std::optional<Entry> entry, ReadCollection(call, target, kStreamType));
    return entry ? run(*entry).status() : OkStatus();
  };
  RETURN_IF_ERROR((use == StreamUse::kRead ? ReadTogether : ChangeTogether)(call, target, attempt));
  return is_there;
}

void AnswerEntry(ReplyWriter& reply, const StreamEntry& entry) {
  const std::vector<std::string_view> words = DecodeStreamFields(entry.fields);
  reply.Array(2);
  reply.Bulk(entry.id.Text());
  reply.Array(words.size());
  for (const std::string_view word : words) reply.Bulk(word);
}

void AnswerEntries(ReplyWriter& reply, std::span<const StreamEntry> entries) {
  reply.Array(entries.size());
  for (const StreamEntry& entry : entries) AnswerEntry(reply, entry);
}

StatusOr<std::vector<StreamId>> ParseStreamIds(std::span<const std::string_view> words) {
  std::vector<StreamId> ids(words.size());
  for (size_t i = 0; i < ids.size(); ++i) {
    ASSIGN_OR_RETURN(ids[i], ParseStreamId(words[i]));
  }
  return ids;
}

}  // namespace orrery::cache
