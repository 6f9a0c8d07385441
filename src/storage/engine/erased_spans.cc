#include "storage/engine/erased_spans.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/functional/function_ref.h"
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

rocksdb::Status CompactToLastLevel(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                   const std::vector<std::string>& files, const rocksdb::ColumnFamilyMetaData& tree) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // which means the family's
  options.output_file_size_limit = db.GetOptions(family).target_file_size_base;
  return db.CompactFiles(options, family, files, tree.levels.back().level);
}

// RocksDB takes no suggestion for its last level with files, which in a small store is level 0.
void CompactErased(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const rocksdb::Range& range) {
  rocksdb::ColumnFamilyMetaData tree;
  db.GetColumnFamilyMetaData(family, &tree);
  std::vector<std::string> newest;
  for (const rocksdb::SstFileMetaData& file : tree.levels[0].files) newest.push_back(file.name);
  const rocksdb::Status status = newest.size() == tree.file_count ? CompactToLastLevel(db, family, newest, tree)
                                                                  : rocksdb::experimental::SuggestCompactRange(
                                                                        &db, family, &range.start, &range.limit);
  status.PermitUncheckedError();  // the next round tries again, and the engine's listener is told of I/O errors
}

// On a nearly full disk, RocksDB refuses a compaction whose input does not fit again, even if most of it is erased.
void CompactWithoutRoom(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const DiskRoom& room,
                        absl::FunctionRef<uint64_t()> droppable_bytes) {
  constexpr uint64_t kInputBytesMax = uint64_t{1} << 30;  // the caller waits for it
  rocksdb::ColumnFamilyMetaData tree;
  db.GetColumnFamilyMetaData(family, &tree);
  if (tree.size > kInputBytesMax || tree.size <= room.RoomOfCompactions()) return;
  const uint64_t dropped = droppable_bytes();
  if (dropped == 0) return;
  std::vector<std::string> files;
  for (const rocksdb::LevelMetaData& level : tree.levels)
    for (const rocksdb::SstFileMetaData& file : level.files) files.push_back(file.name);
  room.ExpectDropped(dropped);
  CompactToLastLevel(db, family, files, tree).PermitUncheckedError();  // as in CompactErased
  room.Check();
}

}  // namespace

// What a compaction of all files would drop. It keeps whatever a snapshot can see.
uint64_t ErasedSpans::DroppableBytes(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, std::vector<Span> spans) {
  uint64_t oldest = 0;  // stays zero if there is no snapshot
  if (!db.GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &oldest)) return 0;
  uint64_t unflushed = 0;  // an erasure takes no part until the flush of its first round has ended
  if (!db.GetIntProperty(family, rocksdb::DB::Properties::kNumImmutableMemTable, &unflushed) || unflushed > 0) return 0;
  std::ranges::sort(spans, {}, &Span::begin);
  uint64_t sum = 0;
  std::string counted_to;
  for (const Span& span : spans) {
    const rocksdb::Range range(span.begin, span.end);
    uint64_t bytes = 0;
    if (span.rounds < 2 || span.begin < counted_to || (oldest != 0 && oldest < span.since) ||
        !IsStillErased(db, family, range) || !db.GetApproximateSizes(family, &range, 1, &bytes).ok())
      continue;
    sum += bytes;
    counted_to = span.end;
  }
  return sum;
}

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

void ErasedSpans::Reclaim(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const DiskRoom& room) {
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
    // A span that cannot simply be compacted for lack of room does not use up its rounds.
    const bool is_last = span.rounds == Knob<int>("engine.reclaim_rounds_max");
    if (is_last && bytes <= room.RoomOfCompactions()) continue;
    if ((is_last || span.rounds == 0) && !IsStillErased(db, family, range)) continue;
    if (is_last) --span.rounds;
    if (span.rounds == 0) span.since = db.GetLatestSequenceNumber();
    if (compactions == 0) {
      if (span.rounds++ == 0) needs_flush = true;
      else CompactErased(db, family, range);
    }
    remaining.push_back(std::move(span));
  }
  if (compactions == 0 && !remaining.empty())
    CompactWithoutRoom(db, family, room, [&] { return DroppableBytes(db, family, remaining); });
  rocksdb::FlushOptions flush;
  flush.wait = false;
  flush.allow_write_stall = true;
  if (needs_flush) IgnoreError(db.Flush(flush, family), "the listener is notified");
  const runtime::MutexLock lock(mutex_);
  std::ranges::move(remaining, std::back_inserter(spans_));
}

}  // namespace orrery::storage
