// BucketMerge reads one span in each bucket of a hash-sharded index, and returns the entries in the order of the index.
// It buffers about one page in total. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "sql/exec/operator.h"

namespace orrery::sql {

class BucketMerge {
 public:
  BucketMerge(const PhysicalScan& scan, const std::vector<kv::Span>& spans);

  // Up to `entries` entries; none at the end.
  StatusOr<KvBlock> NextPage(ExecState& state, uint64_t entries);
  uint64_t buffered_bytes() const;

 private:
  struct Bucket {
    std::optional<kv::Span> rest;
    KvBlock rows;
    KvBlock::Cursor cursor{{}};
    uint64_t page_entries = 0;
  };
  // Moves to the bucket's next entry. False at its end.
  StatusOr<bool> Advance(ExecState& state, Bucket& bucket, uint64_t entries) const;

  const PhysicalScan& scan_;
  std::deque<Bucket> buckets_;
  std::vector<Bucket*> heap_;      // those whose cursor is at an entry that was not returned yet
  std::vector<Bucket*> consumed_;  // those that must advance first
};

}  // namespace orrery::sql
