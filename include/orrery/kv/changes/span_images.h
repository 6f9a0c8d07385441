// The store's side of kv/api/span_image.h.
#pragma once

#include <memory>
#include <optional>

#include "orrery/kv/api/descriptor.h"
#include "orrery/kv/api/span_image.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {

// Null if the engine cannot track writes. The engine must outlive the source and its images, which together use at most
// `bytes_max` to track changes.
std::unique_ptr<ImageSource> NewImageSource(storage::Engine& engine, size_t bytes_max);

struct ImageRead {
  const storage::Reader& reader;
  Timestamp ts;
  storage::MvccReadOptions options;
  const RangeDescriptor& range;
  Timestamp gc_threshold;
};
// Evaluates a scan against an image of such a source, under the scan's latches. Errors are those of MvccScan. None if
// the image cannot serve this reader.
StatusOr<std::optional<KvBlock>> ReadDifferences(const ScanBase& base, const ImageRead& read);

}  // namespace orrery::kv
