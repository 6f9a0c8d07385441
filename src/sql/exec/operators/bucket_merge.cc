#include "sql/exec/operators/bucket_merge.h"

#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/buckets.h"
#include "sql/exec/checkpoint.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kMergedPageBytesMax = uint64_t{2} << 20;
constexpr uint64_t kBucketEntriesMax = 4096;

}  // namespace

BucketMerge::BucketMerge(const PhysicalScan& scan, const std::vector<kv::Span>& spans) : scan_(scan) {
  for (const kv::Span& span : spans) consumed_.push_back(&buckets_.emplace_back(Bucket{span}));
}

uint64_t BucketMerge::buffered_bytes() const {
  uint64_t bytes = 0;
  for (const Bucket& bucket : buckets_) bytes += bucket.rows.bytes();
  return bytes;
}

StatusOr<bool> BucketMerge::Advance(ExecState& state, Bucket& bucket, uint64_t entries) const {
  while (!bucket.cursor.Next()) {
    if (bucket.cursor.malformed()) return DataLossError("malformed scan result");
    if (!bucket.rest) return false;
    RETURN_IF_ERROR(Checkpoint(*state.context));
    const uint64_t share = std::min(entries, 2 * entries / buckets_.size() + 4);
    bucket.page_entries = std::min(std::max(share, bucket.page_entries * 4), kBucketEntriesMax);
    kv::Batch batch;
    batch.max_keys = bucket.page_entries;
    batch.max_bytes = kMergedPageBytesMax / buckets_.size();
    batch.Scan(bucket.rest.value_or(kv::Span()), scan_.reverse ? kv::Direction::kReverse : kv::Direction::kForward);
    RETURN_IF_ERROR(state.RunKv(batch, scan_.table.get()));
    auto& page = std::get<kv::ScanResponse>(batch.responses[0]);
    bucket.rest = std::move(page.resume);
    bucket.rows = std::move(page.rows);
    bucket.cursor = bucket.rows.Begin();
  }
  return true;
}

StatusOr<KvBlock> BucketMerge::NextPage(ExecState& state, uint64_t entries) {
  const size_t offset = ColumnsOffset(scan_.table->indexes[scan_.index]);
  const auto is_later = [&](const Bucket* a, const Bucket* b) {
    if (scan_.reverse) std::swap(a, b);
    return a->cursor.key().substr(offset) > b->cursor.key().substr(offset);
  };
  KvBlock page;
  while (page.count() < entries && page.bytes() < kMergedPageBytesMax) {
    for (; !consumed_.empty(); consumed_.pop_back()) {
      ASSIGN_OR_RETURN(const bool has_entry, Advance(state, *consumed_.back(), entries));
      if (!has_entry) continue;
      heap_.push_back(consumed_.back());
      std::ranges::push_heap(heap_, is_later);
    }
    if (heap_.empty()) break;
    std::ranges::pop_heap(heap_, is_later);
    page.Append(heap_.back()->cursor.key(), heap_.back()->cursor.value());
    consumed_.push_back(heap_.back());
    heap_.pop_back();
  }
  return page;
}

}  // namespace orrery::sql
