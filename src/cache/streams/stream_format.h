// The IDs and the stored records of streams (docs/formats/redis.md). Records are text, because a namespace may store
// text. SQL can overwrite them, so decoding accepts any bytes. Pure functions.
#pragma once

#include <compare>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"

namespace orrery::cache {

struct StreamId {
  uint64_t ms = 0;
  uint64_t sequence = 0;

  static constexpr StreamId Max() { return {UINT64_MAX, UINT64_MAX}; }
  auto operator<=>(const StreamId&) const = default;
  // These wrap around.
  StreamId Next() const { return {sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1}; }
  StreamId Previous() const { return {sequence == 0 ? ms - 1 : ms, sequence - 1}; }
  std::string Text() const;
  std::string Stored() const;  // sorts as the IDs do
};

// "5-1", or "5", which gets that sequence number.
StatusOr<StreamId> ParseStreamId(std::string_view text, uint64_t sequence = 0);
// The ends of an interval, which may also be "-", "+" or exclusive: "(5-1". The result is inclusive.
StatusOr<StreamId> ParseIntervalStart(std::string_view text);
StatusOr<StreamId> ParseIntervalEnd(std::string_view text);

// The value of a stream's key.
struct StreamHead {
  int64_t length = 0;
  int64_t added = 0;        // entries, ever
  int64_t groups_made = 0;  // ever; this numbers them
  StreamId first;           // of the entries; zero if there is none
  StreamId last;            // the highest ever
  StreamId deleted;         // the highest that XDEL has removed

  static StreamHead Decode(std::string_view text);
  std::string Encode() const;
  // Whether XDEL has removed an entry from this ID on.
  bool HasGapFrom(StreamId id) const { return length > 0 && deleted >= first && deleted >= id; }
  // How many entries were ever added up to this ID; -1 if that is unknown.
  int64_t CountUpTo(StreamId id) const;
};

struct StreamGroup {
  std::string name;
  int64_t number = 0;
  int64_t read = -1;  // CountUpTo(delivered)
  StreamId delivered = {};

  void Decode(std::string_view text);
  std::string Encode() const;
};

// An entry that was delivered and not acknowledged.
struct PendingEntry {
  static constexpr size_t kConsumerOffset = 42;  // in the record
  StreamId id;
  std::string consumer = {};
  int64_t delivered_ms = 0;
  int64_t deliveries = 1;

  void Decode(std::string_view text);
  std::string Encode() const;
};

// An entry's names and values.
std::string EncodeStreamFields(std::span<const std::string_view> words);
std::vector<std::string_view> DecodeStreamFields(std::string_view text);

}  // namespace orrery::cache
