#include "storage/engine/erased_spans.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "orrery/base/knobs.h"
#include "orrery/runtime/runtime.h"
#include "rocksdb/experimental.h"
#include "storage/engine/rocksdb_errors.h"

namespace orrery::storage {
namespace {

constexpr size_t kErasedSpansMax = 4096;
constexpr uint64_t kErasedBytesMin = uint64_t{2} << 20;

// A Raft snapshot erases a span and fills it again.
bool IsStillErased(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const rocksdb::Range& range) {
  rocksdb::ReadOptions read;
  read.iterate_upper_bound = &range.limit;
  read.total_order_seek = true;
  const std::unique_ptr<rocksdb::Iterator> entries(db.NewIterator(read, family));
  entries->Seek(range.start);
  return !entries->Valid() && entries->status().ok();
}

// RocksDB takes no suggestion for its last level with files, which in a small store is level 0.
void CompactErased(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const rocksdb::Range& range) {
  rocksdb::ColumnFamilyMetaData tree;
  db.GetColumnFamilyMetaData(family, &tree);
  std::vector<std::string> newest;
  for (const rocksdb::SstFileMetaData& file : tree.levels[0].files) newest.push_back(file.name);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // which means the family's
  options.output_file_size_limit = db.GetOptions(family).target_file_size_base;
  const rocksdb::Status status =
      newest.size() == tree.file_count
          ? db.CompactFiles(options, family, newest, tree.levels.back().level)
          : rocksdb::experimental::SuggestCompactRange(&db, family, &range.start, &range.limit);
  status.PermitUncheckedError();  // the next round tries again, and the engine's listener is told of I/O errors
}

}  // namespace

void ErasedSpans::Add(std::string_view begin, std::string_view end) {
  const runtime::MutexLock lock(mutex_);
  if (spans_.size() < kErasedSpansMax) spans_.push_back({std::string(begin), std::string(end)});
  has_news_ = true;
}

// The files are listed before the span is read, so none of them can hold what refills it.
void ErasedSpans::FindDeadFiles(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  std::vector<Span> spans;
  {
    const runtime::MutexLock lock(mutex_);
    spans = spans_;
  }
  if (spans.empty()) return;
  rocksdb::ColumnFamilyMetaData tree;
  db.GetColumnFamilyMetaData(family, &tree);
  for (const rocksdb::SstFileMetaData& file : tree.levels.back().files) {
    const auto begins_in = [&](const Span& span) {
      return span.begin <= file.smallestkey && file.smallestkey < span.end;
    };
    const std::string end = file.largestkey + '\0';
    if (std::ranges::any_of(spans, begins_in) && IsStillErased(db, family, {file.smallestkey, end}))
      dead_files_.push_back(file.name);
  }
  dead_since_ = db.GetLatestSequenceNumber();
}

void ErasedSpans::DeleteWholeFiles(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  if (dead_files_.empty()) FindDeadFiles(db, family);
  uint64_t oldest = 0;  // stays zero if there is no snapshot
  if (dead_files_.empty() || !db.GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &oldest)) return;
  if (oldest != 0 && oldest < dead_since_) return;
  if (!db.SyncWAL().ok()) return;  // a crash must not undo the erasure; the engine's listener is told of errors
  for (const std::string& name : std::exchange(dead_files_, {}))
    db.DeleteFile(name).PermitUncheckedError();  // a compaction has taken the file
}

void ErasedSpans::Reclaim(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  std::vector<Span> spans;
  {
    const runtime::MutexLock lock(mutex_);
    spans.swap(spans_);
  }
  uint64_t compactions = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &compactions);
  bool needs_flush = false;
  std::vector<Span> remaining;
  for (Span& span : spans) {
    const rocksdb::Range range(span.begin, span.end);
    uint64_t bytes = 0;
    if (!db.GetApproximateSizes(family, &range, 1, &bytes).ok() || bytes < kErasedBytesMin) continue;
    if (span.rounds == Knob<int>("engine.reclaim_rounds_max") ||
        (span.rounds == 0 && !IsStillErased(db, family, range)))
      continue;
    if (compactions == 0) {
      if (span.rounds++ == 0) needs_flush = true;
      else CompactErased(db, family, range);
    }
    remaining.push_back(std::move(span));
  }
  rocksdb::FlushOptions flush;
  flush.wait = false;
  flush.allow_write_stall = true;
  if (needs_flush) IgnoreError(db.Flush(flush, family), "the listener is notified");
  const runtime::MutexLock lock(mutex_);
  std::ranges::move(remaining, std::back_inserter(spans_));
}

}  // namespace orrery::storage
