#include "cache/streams/stream_format.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cache/commands.h"

namespace orrery::cache {

namespace {

std::string PaddedNumber(uint64_t number) {
  constexpr size_t kDigits = 20;
  const std::string digits = std::to_string(number);
  return std::string(kDigits - digits.size(), '0') + digits;
}

// Reads each number and the separator after it.
template <class... Numbers>
void TakeNumbers(std::string_view& text, Numbers&... numbers) {
  const auto take = [&](auto& number) {
    const char* const end = std::from_chars(text.data(), text.data() + text.size(), number).ptr;
    text.remove_prefix(std::min(text.size(), size_t(end - text.data()) + 1));
  };
  (take(numbers), ...);
}

bool ReadIdPart(std::string_view text, uint64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

StatusOr<StreamId> ParseInclusiveEnd(std::string_view text, uint64_t sequence) {
  if (text == "-" || text == "+") return text == "-" ? StreamId() : StreamId::Max();
  return ParseStreamId(text, sequence);
}

}  // namespace

std::string StreamId::Text() const { return std::to_string(ms) + "-" + std::to_string(sequence); }
std::string StreamId::Stored() const { return PaddedNumber(ms) + "-" + PaddedNumber(sequence); }

StatusOr<StreamId> ParseStreamId(std::string_view text, uint64_t sequence) {
  StreamId id{0, sequence};
  const size_t dash = text.find('-');
  if (ReadIdPart(text.substr(0, dash), id.ms) &&
      (dash == std::string_view::npos || ReadIdPart(text.substr(dash + 1), id.sequence)))
    return id;
  return Refusal("ERR Invalid stream ID specified as stream command argument");
}

StatusOr<StreamId> ParseIntervalStart(std::string_view text) {
  if (!text.starts_with('(')) return ParseInclusiveEnd(text, 0);
  ASSIGN_OR_RETURN(const StreamId id, ParseStreamId(text.substr(1)));
  if (id == StreamId::Max()) return Refusal("ERR invalid start ID for the interval");
  return id.Next();
}

StatusOr<StreamId> ParseIntervalEnd(std::string_view text) {
  if (!text.starts_with('(')) return ParseInclusiveEnd(text, UINT64_MAX);
  ASSIGN_OR_RETURN(const StreamId id, ParseStreamId(text.substr(1), UINT64_MAX));
  if (id == StreamId()) return Refusal("ERR invalid end ID for the interval");
  return id.Previous();
}

StreamHead StreamHead::Decode(std::string_view text) {
  StreamHead head;
  TakeNumbers(text, head.length, head.added, head.groups_made);
  for (StreamId* const id : {&head.first, &head.last, &head.deleted}) TakeNumbers(text, id->ms, id->sequence);
  return head;
}

std::string StreamHead::Encode() const {
  return std::to_string(length) + " " + std::to_string(added) + " " + std::to_string(groups_made) + " " + first.Text() +
         " " + last.Text() + " " + deleted.Text();
}

int64_t StreamHead::CountUpTo(StreamId id) const {
  if (added == 0 || id == last || (length == 0 && id < last)) return added;
  if (id > first || deleted >= first) return -1;
  return added - length + (id == first ? 1 : 0);
}

void StreamGroup::Decode(std::string_view text) { TakeNumbers(text, number, read, delivered.ms, delivered.sequence); }
std::string StreamGroup::Encode() const {
  return std::to_string(number) + " " + std::to_string(read) + " " + delivered.Text();
}

void PendingEntry::Decode(std::string_view text) {
  TakeNumbers(text, delivered_ms, deliveries);
  consumer = text;
}

std::string PendingEntry::Encode() const {
  return PaddedNumber(uint64_t(delivered_ms)) + " " + PaddedNumber(uint64_t(deliveries)) + " " + consumer;
}

std::string EncodeStreamFields(std::span<const std::string_view> words) {
  std::string text;
  for (const std::string_view word : words)
    text.append(std::to_string(word.size())).append(":").append(word).append(",");
  return text;
}

std::vector<std::string_view> DecodeStreamFields(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    size_t size = text.size();
    TakeNumbers(text, size);
    words.push_back(text.substr(0, size));
    text.remove_prefix(std::min(text.size(), words.back().size() + 1));
  }
  return words;
}

}  // namespace orrery::cache
