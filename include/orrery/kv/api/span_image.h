// A SpanImage stands for a copy of a span's rows. It lets a scan of the local store return only what differs from the
// copy. Such a scan is isolated like any other, so the copy plus the differences is exact at its snapshot.
// Thread-safe. See docs/design/distributed_queries.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/kv_block.h"
#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/keys.h"

namespace orrery::kv {

class SpanImage {
 public:
  enum class State : uint8_t {
    kCurrent,
    kWorn,      // it still serves, but it is time for a new copy
    kEnded,     // changes are no longer tracked; a SpanSnapshot can be opened again
    kObsolete,  // the history since its SpanSnapshot has been collected, or one of its sources has been removed
  };
  virtual ~SpanImage() = default;
  virtual const Span& span() const = 0;
  virtual State state() const = 0;
};

// Says which of an image's differences a reader has applied to its copy.
struct ImageMark {
  uint64_t sequence = 0;  // 0: none
  Timestamp newest;       // of the versions among them
  template <class V>
  void Visit(V& v) {
    v(1, sequence);
    v(2, newest);
  }
};

// For ScanRequest::base. The scan may ignore it and return plain rows, as it does on another node or across ranges.
struct ScanBase {
  const SpanImage& image;
  Span span;  // that of the request, within that of the image
  ImageMark applied = {};
};

// Differences begin with a pair whose key is empty. The keys that follow replace those of the copy. An empty value
// means that there is no such row; otherwise the row's value follows one marker byte.
inline bool HoldsDifferences(const KvBlock& rows) {
  KvBlock::Cursor first = rows.Begin();
  return first.Next() && first.key().empty();
}
// The mark of the copy once these differences are applied. None if the result suits only their reader.
inline std::optional<ImageMark> MarkAfter(const KvBlock& differences) {
  KvBlock::Cursor first = differences.Begin();
  ImageMark mark;
  if (!first.Next() || !wire::Decode(first.value(), mark).ok() || mark.sequence == 0) return std::nullopt;
  return mark;
}

// Describes the result of a scan outside any transaction. Nothing can commit below such a read, so it is valid on every
// replica and at any later time, unless its source was damaged. A damaged replica is replaced under a new ID (B58).
struct SpanSnapshot {
  Span span;
  Timestamp ts;
  uint64_t rows = 0;  // at least one
  std::string first_key;
  std::string last_key;
  std::vector<ReplicaId> sources = {};  // those that may have served the scan; it is void once one has left the range
  std::string range_start = {};         // a merge into the left neighbour gives these IDs to other replicas
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, ts);
    v(3, rows);
    v(4, first_key);
    v(5, last_key);
    v(6, sources);
    v(7, range_start);
  }
};

// Neither kind of image takes latches, so the rows mean nothing without the differences.
class ImageSource {
 public:
  struct Limits {
    size_t rows = 0;
    size_t bytes = 0;
  };
  virtual ~ImageSource() = default;
  // Copies a non-empty prefix of `span` into `rows`, for readers at `ts` or later. Supersedes an image that contains
  // the span's start.
  virtual StatusOr<std::unique_ptr<SpanImage>> Capture(const Span& span, Timestamp ts, Limits limits,
                                                       KvBlock& rows) = 0;
  // Finds the keys that have changed since the snapshot, and supersedes the images that overlap it. Null if too many
  // have, or if the store does not hold its rows.
  virtual StatusOr<std::unique_ptr<SpanImage>> Open(const SpanSnapshot& snapshot) = 0;
  // A key with about half of the span's stored bytes on either side. None if a half would have fewer than `bytes_min`.
  virtual std::optional<std::string> FindMiddle(const Span& span, uint64_t bytes_min) = 0;
  // False once the span has been erased, or its replica removed.
  virtual bool HasVersionsIn(const Span& span) = 0;
};

}  // namespace orrery::kv
