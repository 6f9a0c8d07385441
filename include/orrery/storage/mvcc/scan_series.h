// ScanSeries: the many short forward scans of one batch, such as those of a lookup join. Opening an iterator costs more
// than such a scan, so those that miss the scan cache share one. Any order of spans is correct, and an ascending one is
// fast.
//
// The caller's latches must cover all spans for the lifetime of the series, because the shared iterator sees the
// versions as of its first use. For the same reason, the scans that use it do not fill the scan cache. Not thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "orrery/storage/mvcc.h"

namespace orrery::storage {

class ScanSeries {
 public:
  // No span ends after the user key `end`. The reader must outlive the series.
  ScanSeries(const Reader& reader, std::string_view end);

  // As MvccScan.
  StatusOr<MvccScanResult> Scan(std::string_view start, std::string_view end, Timestamp ts,
                                const MvccScanOptions& options);
  // An iterator over the versions within the bounds, which is valid until the next call. Null for the first calls, so
  // that a series that is repeated eventually finds all its spans in the cache.
  std::unique_ptr<Iterator> Share(IteratorOptions bounds);

 private:
  const Reader& reader_;
  const std::string upper_;
  size_t unshared_ = 0;
  std::unique_ptr<Iterator> versions_;
  std::string passed_;  // `versions_` has passed no entry at or above this key
};

}  // namespace orrery::storage
