#include "storage/engine/bulk/bulk_views.h"

#include <algorithm>
#include <utility>

#include "orrery/base/knobs.h"
#include "storage/engine/memtable.h"
#include "storage/engine/rocksdb_options.h"

namespace orrery::storage {
namespace {

// Increases whenever the family's set of memtables or files changes. 0 if it is unknown.
uint64_t LayoutNumber(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  uint64_t number = 0;
  return db.GetIntProperty(family, rocksdb::DB::Properties::kCurrentSuperVersionNumber, &number) ? number : 0;
}

FileRuns ListFileRuns(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData tree;
  db.GetColumnFamilyMetaData(family, &tree);
  FileRuns runs;
  for (const rocksdb::LevelMetaData& level : tree.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      if (level.level == 0 || &file == level.files.data()) runs.emplace_back();
      runs.back().push_back(
          {file.db_path + file.name, file.size, file.smallestkey, file.largestkey, file.smallest_seqno});
    }
  }
  return runs;
}

// An iterator hides deletions. They cannot be where the memtables have no more entries than it returns, and ours count
// their entries exactly.
void CopyMemtablePuts(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, BulkView& view) {
  constexpr size_t kPutsMax = kEntriesCountedMax / 2;
  constexpr size_t kPutBytesMax = size_t{1} << 20;
  const std::string upper = view.limit;
  const rocksdb::Slice bound(upper);
  rocksdb::ReadOptions read;
  read.snapshot = view.snapshot->snapshot();
  read.read_tier = rocksdb::kMemtableTier;
  read.total_order_seek = true;
  read.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> puts(db.NewIterator(read, family));
  std::vector<std::string> ends;  // each has as many puts before it as its position says
  for (puts->Seek(view.lower); puts->Valid() && ends.size() < kPutsMax && view.puts.size() < kPutBytesMax; puts->Next())
    AppendBlockPut(view.puts, ends.emplace_back(puts->key().ToStringView()), puts->value().ToStringView());
  if (!puts->Valid() && puts->status().ok()) ends.push_back(upper);
  const auto has_only_puts = [&](const std::string& end) {
    uint64_t count = 0;
    uint64_t bytes = 0;
    db.GetApproximateMemTableStats(family, rocksdb::Range(view.lower, end), &count, &bytes);
    return count == uint64_t(&end - ends.data());
  };
  while (!ends.empty() && !has_only_puts(ends.back())) ends.resize(ends.size() / 2);
  view.limit = ends.empty() ? view.lower : ends.back();
}

}  // namespace

void BulkViews::BeginErasure(std::string_view begin, std::string_view end) {
  Erasure added{std::string(begin), std::string(end)};
  const runtime::MutexLock lock(mutex_);
  ++erasing_;
  if (erasures_.size() >= Knob("engine.tracked_erasures_max")) {
    for (const Erasure& other : std::exchange(erasures_, {}))
      added = {std::min(added.begin, other.begin), std::max(added.end, other.end)};
  }
  erasures_.push_back(std::move(added));
}

void BulkViews::EndErasure(const rocksdb::DB& db) {
  const runtime::MutexLock lock(mutex_);
  if (--erasing_ > 0) return;
  for (Erasure& erasure : erasures_) erasure.sequence = std::min(erasure.sequence, db.GetLatestSequenceNumber());
}

void BulkViews::OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& flush) {
  if (flush.cf_name != kColumnFamilyNames[size_t(ColumnFamily::kMvcc)]) return;
  const runtime::MutexLock lock(mutex_);
  std::erase_if(erasures_, [&](const Erasure& erasure) { return erasure.sequence <= flush.largest_seqno; });
}

// The parts of the view are consistent if the layout is the same before and after they are collected.
BulkViews::Walk BulkViews::NewWalk(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const IteratorOptions& bounds,
                                   const GeneralIterator& general) {
  const uint64_t layout = LayoutNumber(db, family);
  BulkView view{.lower = bounds.lower, .limit = bounds.upper};
  const auto snapshot = std::make_shared<rocksdb::ManagedSnapshot>(&db);
  view.snapshot = snapshot;
  view.general = general(view.snapshot->snapshot());
  {
    const runtime::MutexLock lock(mutex_);
    if (runs_layout_ == layout) view.runs = runs_;
    for (const Erasure& erasure : erasures_)
      if (erasure.end > view.lower) view.limit = std::min(view.limit, erasure.begin);
  }
  if (view.limit <= view.lower) return {snapshot, std::move(view.general)};
  if (!view.runs) view.runs = std::make_shared<const FileRuns>(ListFileRuns(db, family));
  CopyMemtablePuts(db, family, view);
  if (layout == 0 || layout != LayoutNumber(db, family)) return {snapshot, std::move(view.general)};
  {
    const runtime::MutexLock lock(mutex_);
    runs_ = view.runs;
    runs_layout_ = layout;
  }
  return {snapshot, MakeBulkIterator(*db.GetFileSystem(), std::move(view))};
}

std::shared_ptr<const std::vector<std::string>> BulkViews::FileBounds(rocksdb::DB& db,
                                                                      rocksdb::ColumnFamilyHandle* family) {
  const uint64_t layout = LayoutNumber(db, family);
  {
    const runtime::MutexLock lock(mutex_);
    if (bounds_ && bounds_layout_ == layout) return bounds_;
  }
  std::vector<std::string> keys;
  for (const FileRun& run : ListFileRuns(db, family))
    for (const TableFile& file : run) keys.insert(keys.end(), {file.lowest, file.highest});
  std::ranges::sort(keys);
  const runtime::MutexLock lock(mutex_);
  bounds_layout_ = layout;
  return bounds_ = std::make_shared<const std::vector<std::string>>(std::move(keys));
}

}  // namespace orrery::storage
