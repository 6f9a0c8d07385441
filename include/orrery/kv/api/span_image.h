// A SpanImage stands for a copy of a span's rows from the local store. It lets a scan return only what differs from the
// copy. Such a scan is isolated like any other, so the copy plus the differences is exact at its snapshot.
// Thread-safe. See docs/design/distributed_queries.md.
#pragma once

#include <cstddef>
#include <memory>

#include "orrery/base/kv_block.h"
#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/api/keys.h"

namespace orrery::kv {

class SpanImage {
 public:
  virtual ~SpanImage() = default;
  virtual const Span& span() const = 0;
  // False once a new copy is cheaper than reading the differences.
  virtual bool IsUseful() const = 0;
  virtual size_t bytes_max() const = 0;  // of memory for tracking changes
};

// For ScanRequest::base. The scan may ignore it and return plain rows, as it does on another node or across ranges.
struct ScanBase {
  const SpanImage& image;
  Span span;  // that of the request, within that of the image
};

// Differences begin with a pair whose key is empty. The keys that follow replace those of the copy. An empty value
// means that there is no such row; otherwise the row's value follows one marker byte.
inline bool HoldsDifferences(const KvBlock& rows) {
  KvBlock::Cursor first = rows.Begin();
  return first.Next() && first.key().empty();
}

class ImageSource {
 public:
  struct Limits {
    size_t rows = 0;
    size_t bytes = 0;
  };
  virtual ~ImageSource() = default;
  // Copies a non-empty prefix of `span` into `rows`, for readers at `ts` or later. Takes no latches, so the rows mean
  // nothing without the differences. Supersedes an image that contains the span's start.
  virtual StatusOr<std::unique_ptr<SpanImage>> Capture(const Span& span, Timestamp ts, Limits limits,
                                                       KvBlock& rows) = 0;
};

}  // namespace orrery::kv
