#include "orrery/storage/engine/rocksdb_engine.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/base/knobs.h"
#include "orrery/runtime/kernel_wait.h"
#include "orrery/runtime/serial_work.h"
#include "orrery/runtime/sync.h"
#include "orrery/storage/engine/bulk_walks.h"
#include "orrery/storage/engine/size_estimates.h"
#include "rocksdb/cache.h"
#include "rocksdb/convenience.h"
#include "rocksdb/listener.h"
#include "rocksdb/table.h"
#include "rocksdb/write_batch.h"
#include "storage/engine/announced_reads.h"
#include "storage/engine/bulk/bulk_views.h"
#include "storage/engine/bulk/checked_walk.h"
#include "storage/engine/compaction_priority.h"
#include "storage/engine/disk_room.h"
#include "storage/engine/encrypted_files.h"
#include "storage/engine/erased_spans.h"
#include "storage/engine/key_index.h"
#include "storage/engine/load_tables.h"
#include "storage/engine/lock_runs.h"
#include "storage/engine/log_files.h"
#include "storage/engine/log_priority.h"
#include "storage/engine/lsm_counters.h"
#include "storage/engine/lsm_upkeep.h"
#include "storage/engine/memtable.h"
#include "storage/engine/point/prefix_seeker.h"
#include "storage/engine/point/seeker_pool.h"
#include "storage/engine/rocksdb_errors.h"
#include "storage/engine/rocksdb_options.h"
#include "storage/engine/rocksdb_store.h"
#include "storage/engine/staged_files.h"
#include "storage/engine/suffix_properties.h"

namespace orrery::storage {
namespace {

constexpr const char* kReplaceStoreHint =
    "Check the disk. If other nodes hold this node's data, move the store's folder away and start the node with an empty "
    "one: it joins anew and gets its replicas back. Otherwise restore a backup.";

// A compaction that meets damage reads all that comes before it each time.
constexpr int kPauseAfterDamage = 4'000'000;

constexpr size_t kUncounted = size_t{1} << 60;

// Few shards would be contended, and small ones could not hold what all reads share.
int CacheShardBits(uint64_t bytes) { return std::clamp(int(std::bit_width(bytes >> 25)), 4, 8); }

rocksdb::Slice ToSlice(std::string_view s) { return {s.data(), s.size()}; }
std::string_view ToView(const rocksdb::Slice& s) { return {s.data(), s.size()}; }

Status FromRocks(const rocksdb::Status& s, std::string_view what) {
  if (s.ok()) return OkStatus();
  const std::string message = std::string(what) + ": " + s.ToString();
  if (IsOutOfSpace(s)) return Status(Code::kResourceExhausted, "53100", message);
  if (s.IsCorruption()) return Status(Code::kDataLoss, "XX001", message).WithHint(kReplaceStoreHint);
  if (s.IsIOError()) return Status(Code::kUnavailable, "58030", message);
  if (s.IsShutdownInProgress() || s.IsAborted()) return UnavailableError(message);
  return Status(Code::kInternal, message);
}

// What is wrong with the store, if anything: shared with RocksDB's threads through the listener.
class Health {
 public:
  explicit Health(std::function<void(const Status&)> on_fatal) : on_fatal_(std::move(on_fatal)) {}

  bool refuses_writes() const { return failed_.load(std::memory_order_acquire); }
  Status error() const {
    runtime::MutexLock lock(mutex_);
    return error_;
  }
  // Writes stop until the store is reopened. The first error stays.
  void Fail(const Status& error) {
    runtime::MutexLock lock(mutex_);
    if (!error_.ok()) return;
    error_ = error;
    failed_.store(true, std::memory_order_release);
  }
  // Blocks that failed their checks in the background: those above find out whose they are.
  std::atomic<uint64_t> damage_met{0};
  // As Fail, and the node must not go on (B53, B54, B56).
  void FailFatally(const Status& error) {
    Fail(error);
    if (fatal_reported_.exchange(true)) return;
    if (on_fatal_) return on_fatal_(error);
    std::fprintf(stderr, "fatal store error: %s\n", error.ToString().c_str());
    std::abort();
  }

 private:
  const std::function<void(const Status&)> on_fatal_;
  std::atomic<bool> failed_{false};
  std::atomic<bool> fatal_reported_{false};
  mutable runtime::Mutex mutex_{"store_health"};
  Status error_ ABSL_GUARDED_BY(mutex_);
};

class StoreListener final : public rocksdb::EventListener {
 public:
  StoreListener(std::shared_ptr<Health> health, std::shared_ptr<SeekerPool> seekers)
      : health_(std::move(health)), seekers_(std::move(seekers)) {}
  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo&) override { seekers_->Clear(); }
  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override { LetOthersGoFirst(); }
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override { seekers_->Clear(); }
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    // A compaction that finds no room for its new files has changed nothing, and is tried again by and by. (Its entry in
    // the manifest would be another reason.)
    if (IsOutOfSpace(*error) && reason == rocksdb::BackgroundErrorReason::kCompaction) {
      *error = rocksdb::Status::OK();
      return;
    }
    // Nor has one that cannot read a block: it is tried again until the damaged replicas are replaced (B58). To stop
    // the node would not help: it would meet the block again.
    if (error->IsCorruption() && reason == rocksdb::BackgroundErrorReason::kCompaction) {
      ++health_->damage_met;
      rocksdb::Env::Default()->SleepForMicroseconds(kPauseAfterDamage);  // holds no mutex; RocksDB itself waits a second
      *error = rocksdb::Status::OK();
      return;
    }
    const Status status = FromRocks(*error, "store");
    if (IsOutOfSpace(*error)) {
      health_->Fail(status);
    } else {
      health_->FailFatally(status);
    }
  }
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status, bool* auto_recovery) override {
    *auto_recovery = false;  // B54
  }

 private:
  const std::shared_ptr<Health> health_;
  const std::shared_ptr<SeekerPool> seekers_;
};

class RocksIterator final : public Iterator {
 public:
  RocksIterator(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const rocksdb::Snapshot* snapshot,
                IteratorOptions options, std::optional<SuffixBounds> suffixes = std::nullopt)
      : options_(std::move(options)), suffixes_(std::move(suffixes)), lower_(options_.lower), upper_(options_.upper) {
    rocksdb::ReadOptions read;
    read.snapshot = snapshot;
    read.total_order_seek = true;
    read.fill_cache = !options_.once;
    read.auto_readahead_size = false;  // the option is meant for iterators that only move forward
    if (!options_.lower.empty()) read.iterate_lower_bound = &lower_;
    if (!options_.upper.empty()) read.iterate_upper_bound = &upper_;
    if (suffixes_) read.table_filter = [this](const auto& table) { return MayConcern(table, *suffixes_); };
    iterator_.reset(db.NewIterator(read, family));
  }
  void Seek(std::string_view target) override { iterator_->Seek(ToSlice(target)); }
  void SeekForPrev(std::string_view target) override {
    if (!options_.upper.empty() && target >= options_.upper) return SeekToLast();
    iterator_->SeekForPrev(ToSlice(target));
  }
  void SeekToFirst() override { iterator_->SeekToFirst(); }
  void SeekToLast() override { iterator_->SeekToLast(); }
  void Next() override { iterator_->Next(); }
  void Prev() override { iterator_->Prev(); }
  bool Valid() const override { return iterator_->Valid(); }
  std::string_view key() const override { return ToView(iterator_->key()); }
  std::string_view value() const override { return ToView(iterator_->value()); }
  Status status() const override { return FromRocks(iterator_->status(), "reading the store"); }

 private:
  const IteratorOptions options_;
  const std::optional<SuffixBounds> suffixes_;
  const rocksdb::Slice lower_;  // point into options_; RocksDB keeps pointers to these
  const rocksdb::Slice upper_;
  std::unique_ptr<rocksdb::Iterator> iterator_;
};

class NoEntries final : public Iterator {
 public:
  void Seek(std::string_view) override {}
  void SeekForPrev(std::string_view) override {}
  void SeekToFirst() override {}
  void SeekToLast() override {}
  void Next() override {}
  void Prev() override {}
  bool Valid() const override { return false; }
  std::string_view key() const override { return {}; }
  std::string_view value() const override { return {}; }
  Status status() const override { return OkStatus(); }
};

class RocksDbEngineImpl;

class RocksSnapshot final : public EngineSnapshot {
 public:
  explicit RocksSnapshot(const RocksDbEngineImpl& engine);
  ~RocksSnapshot() override;
  StatusOr<bool> GetInto(ColumnFamily cf, std::string_view key, std::string& value) const override;
  std::unique_ptr<Iterator> NewIterator(ColumnFamily cf, IteratorOptions options) const override;
  StatusOr<bool> SeekInPrefix(ColumnFamily cf, std::string_view target, size_t prefix_bytes,
                              std::string& key, std::string& value) const override;

 private:
  const RocksDbEngineImpl& engine_;
  const rocksdb::Snapshot* snapshot_;
};

class RocksDbEngineImpl : public RocksDbEngine, public SuffixWalks, public SizeEstimates, public BulkWalks {
 public:
  RocksDbEngineImpl(rocksdb::Env& env, std::string path, const StoreOptions& options)
      : path_(std::move(path)),
        disk_(env.GetFileSystem()),
        env_(rocksdb::NewCompositeEnv(MakeEncryptedFileSystem(MakeLogFileSystem(disk_), options.keys))),
        log_priority_(std::make_shared<LogPriority>(*env_, options.cpus)),
        health_(std::make_shared<Health>(options.on_fatal)) {}
  ~RocksDbEngineImpl() override { (void)Close(); }

  Status Open(const StoreOptions& options) {
    rocksdb::DBOptions db_options = MakeDbOptions(*env_, options);
    short_walks_ = options.short_walks;
    memtables_ = db_options.write_buffer_manager;
    small_files_max_ = std::min<size_t>(size_t(options.open_files_max) / 4, 512);
    db_options.rate_limiter = log_priority_;
    db_options.statistics = NewLsmCounters();
    disk_room_.emplace(*env_, path_, options, db_options);
    db_options.listeners.push_back(std::make_shared<StoreListener>(health_, seekers_));
    db_options.listeners.push_back(bulk_);
    const auto cache = cache_ =
        rocksdb::NewLRUCache(options.block_cache_bytes, CacheShardBits(options.block_cache_bytes));
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    families.emplace_back(rocksdb::kDefaultColumnFamilyName,
                          MakeColumnFamilyOptions(ColumnFamily::kState, cache, options));
    for (size_t i = 0; i < kColumnFamilyCount; ++i) {
      families.emplace_back(kColumnFamilyNames[i],
                            MakeColumnFamilyOptions(ColumnFamily(i), cache, options));
    }
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    rocksdb::DB* db = nullptr;
    rocksdb::Status opened = TrimLogs(*disk_, path_, options.keys.get());
    if (opened.ok()) opened = rocksdb::DB::Open(db_options, path_, families, &handles, &db);
    if (!opened.ok()) return OpenError(opened, options);
    db_.reset(db);
    default_family_.reset(handles[0]);
    for (size_t i = 0; i < kColumnFamilyCount; ++i) families_[i].reset(handles[i + 1]);
    RETURN_IF_ERROR(ClearLoads());
    RETURN_IF_ERROR(LoadKeys(ColumnFamily::kLock));
    return LoadKeys(ColumnFamily::kState);
  }

  StatusOr<bool> GetInto(ColumnFamily cf, std::string_view key, std::string& value) const override {
    if (const KeyIndex* index = IndexOf(cf); index != nullptr && !index->MayHold(key)) return false;
    return GetAt(nullptr, cf, key, value);
  }
  std::unique_ptr<Iterator> NewIterator(ColumnFamily cf, IteratorOptions options) const override {
    // Every scan asks for locks; where there are none, it need not step over those that were.
    if (cf == ColumnFamily::kLock && !locks_.Narrow(options.lower, options.upper)) return std::make_unique<NoEntries>();
    return IteratorAt(nullptr, cf, std::move(options));
  }
  StatusOr<bool> SeekInPrefix(ColumnFamily cf, std::string_view target, size_t prefix_bytes,
                              std::string& key, std::string& value) const override {
    if (cf == ColumnFamily::kLock && !locks_.MayHold(target.substr(0, prefix_bytes))) return false;
    SeekerPool::Seeker seeker = seekers_->Take(cf, *cache_);
    if (seeker.iterator != nullptr && !seeker.iterator->Refresh()) seeker.iterator.reset();
    if (seeker.iterator == nullptr)
      seeker.iterator = std::make_unique<PrefixSeeker>(*db_, cf, Family(cf), nullptr, seeker.fills_cache);
    auto found = SeekWith(*seeker.iterator, target, prefix_bytes, key, value);
    if (found.ok()) seekers_->Return(cf, std::move(seeker));
    return found;
  }
  std::unique_ptr<EngineSnapshot> NewSnapshot() const override {
    return std::make_unique<RocksSnapshot>(*this);
  }

  Status Write(const WriteBatch& batch, SyncMode sync) override {
    if (health_->refuses_writes()) return health_->error();
    const uint64_t start_ns = sync == SyncMode::kSync ? env_->NowNanos() : 0;
    const rocksdb::Status written = WriteIndexed(batch, sync);
    if (sync == SyncMode::kSync) NoteSync(start_ns);
    LookAtRuns();
    return AfterWrite(written, "writing to the store");
  }

  // The batch, with its keys in the indexes before and out of them behind it.
  rocksdb::Status WriteIndexed(const WriteBatch& batch, SyncMode sync) {
    const KeyIndex::WriteScope locks_scope(locks_);
    const KeyIndex::WriteScope records_scope(records_);
    const LockRuns runs(batch, locks_.limits());
    for (const LockRuns::Run& run : runs.all()) locks_.AddRun(run.first, run.last, run.count);
    rocksdb::WriteBatch rocks(batch.expanded_bytes() + 64);
    std::vector<std::pair<std::string_view, std::string_view>> erased;
    std::vector<std::string_view> deleted;
    bool deletes_range = false;
    bool deletes_indexed = false;
    size_t position = 0;
    batch.ForEach([&](const WriteBatch::Op& op) {
      auto* const family = Family(op.cf);
      const bool in_run = runs.Contain(position++, op);
      switch (op.kind) {
        case WriteBatch::OpKind::kPut:
          rocks.Put(family, ToSlice(op.key), ToSlice(op.value));
          if (KeyIndex* index = IndexOf(op.cf); index != nullptr && !in_run) index->Add(op.key);
          break;
        case WriteBatch::OpKind::kDelete:
          rocks.Delete(family, ToSlice(op.key));
          if (op.cf == ColumnFamily::kMvcc && ++deleted_versions_ % TombstoneRuns::kDeletionsPerSample == 0)
            deleted.push_back(op.key);
          deletes_indexed = deletes_indexed || IndexOf(op.cf) != nullptr;
          break;
        case WriteBatch::OpKind::kDeleteRange:
          if (op.cf == ColumnFamily::kMvcc) PartFromEntries(op.key, op.value);
          if (op.cf == ColumnFamily::kMvcc) erased.emplace_back(op.key, op.value);
          rocks.DeleteRange(family, ToSlice(op.key), ToSlice(op.value));
          deletes_range = true;
          deletes_indexed = deletes_indexed || IndexOf(op.cf) != nullptr;
          break;
      }
    });
    for (const auto& [begin, end] : erased) bulk_->BeginErasure(begin, end);
    log_priority_->BeginWrite();
    const rocksdb::Status written = Put(rocks, sync);
    log_priority_->EndWrite();
    for (size_t i = 0; i < erased.size(); ++i) bulk_->EndErasure(*db_);
    if (deletes_range) seekers_->Clear();
    for (const auto& [begin, end] : erased) erased_.Add(begin, end);
    for (const std::string_view key : deleted) tombstones_.AddSample(key);
    if (deletes_indexed && written.ok()) NoteKeys(batch, runs);
    return written;
  }

  StatusOr<std::unique_ptr<PreparedLoad>> PrepareLoad(const WriteBatch& rows) override {
    if (health_->refuses_writes()) return health_->error();
    ORRERY_ASSERT(!rows.empty(), "a load has rows");                   // in their order: the writer refuses others
    const bool has_space = CheckSpace().level == SpaceLevel::kEnough;  // a flush without it ends the store
    if (has_space) log_priority_->NoteLoad(Backlog());
    auto files = std::make_unique<LoadFiles>(*env_);
    const runtime::KernelWait wait;
    rocksdb::Status status = env_->CreateDirIfMissing(LoadPath());
    const auto table_of = [&](ColumnFamily cf, const LoadExtent& extent) {
      const uint64_t number = next_load_++;
      return LoadTable{cf, Family(cf), number, LoadPath() + "/" + std::to_string(number) + ".sst", extent};
    };
    const LoadExtents extents = ExtentsOf(rows);
    const LoadTables tables{table_of(ColumnFamily::kMvcc, extents.versions),
                            table_of(ColumnFamily::kLock, extents.locks), locks_.limits().run_max, has_space};
    if (status.ok()) status = WriteLoadTables(*db_, rows, tables, *files);
    // A disk without room for it is no reason to stop: nothing has happened to the store yet.
    if (IsOutOfSpace(status)) return FromRocks(status, "writing a load's file");
    RETURN_IF_ERROR(AfterWrite(status, "writing a load's file"));
    return std::unique_ptr<PreparedLoad>(std::move(files));
  }

  Status Ingest(const WriteBatch& rows, std::unique_ptr<PreparedLoad> prepared) override {
    if (health_->refuses_writes()) return health_->error();
    if (!prepared) {
      auto made = PrepareLoad(rows);
      if (!made.ok()) {
        health_->Fail(made.status());
        return made.status();
      }
      prepared = std::move(*made);
    }
    std::vector<rocksdb::IngestExternalFileArg> args;
    auto& files = static_cast<LoadFiles&>(*prepared);
    for (const LoadFiles::File& file : files.files()) {
      rocksdb::IngestExternalFileArg& arg = args.emplace_back();
      arg.column_family = Family(file.cf);
      arg.external_files = {file.path};
      arg.options.move_files = true;
      arg.options.write_global_seqno = false;  // a file is never written again
    }
    const KeyIndex::WriteScope locks_scope(locks_);
    NoteLocks(rows, files.lock_runs());
    const runtime::KernelWait wait;
    const LogPriority::Ingestion ingestion(*log_priority_);
    const rocksdb::Status status = db_->IngestExternalFiles(args);
    seekers_->Clear();
    return AfterWrite(status, "taking a load's files in");
  }

  std::unique_ptr<StagedVersions> Stage(uint64_t id) override {
    has_staged_ = true;
    return staged().Create(id);
  }
  void DropStaged(std::optional<uint64_t> id) override { staged().Drop(id); }
  Status IngestStaged(uint64_t id, const IteratorOptions&) override {
    if (health_->refuses_writes()) return health_->error();
    const LogPriority::Ingestion ingestion(*log_priority_);
    const rocksdb::Status status = staged().Ingest(id);
    seekers_->Clear();
    // A file of the previous incarnation is still lost at the next start, so the caller must give up the store (B58).
    const bool is_lost = !has_staged_ && (status.IsCorruption() || IsFileLost(status));
    if (is_lost) return FromRocks(rocksdb::Status::Corruption(status.getState()), "ingesting a staged file");
    return AfterWrite(status, "ingesting a staged file");
  }

  double Backlog() const override {
    // Memtables exceed their budget while they wait to be flushed.
    const double filled = double(memtables_->memory_usage()) / double(memtables_->buffer_size());
    double backlog = std::max(0.0, 4 * (filled - 1));
    for (const auto& family : families_) backlog = std::max(backlog, CompactionBacklog(*db_, family.get()));
    return backlog;
  }

  bool CompactSome() override {
    if (CheckSpace().level != SpaceLevel::kEnough || health_->refuses_writes() || Backlog() > 1) return false;
    const bool has_compacted = tombstones_.CompactNext(*db_, Family(ColumnFamily::kMvcc));
    if (!MergeSmallFiles(*db_, Family(ColumnFamily::kMvcc), small_files_max_)) return has_compacted;
    seekers_->Clear();
    return true;
  }

  DiskSpace CheckSpace() const override { return disk_room_->Check(); }

  void ReclaimErased() override {
    if (health_->refuses_writes()) return;
    if (CheckSpace().level != SpaceLevel::kEnough) {
      seekers_->Clear();
      erased_.DeleteWholeFiles(*db_, Family(ColumnFamily::kMvcc));
      if (!disk_room_->CanFlush()) return;  // a flush that finds no room ends the store
      // Recent rows are still in the write-ahead log, which only a flush of all families frees.
      if (erased_.TakeNews() && !Flush().ok()) return;
    }
    erased_.Reclaim(*db_, Family(ColumnFamily::kMvcc), *disk_room_);
  }
  uint64_t DamageMet() const override { return health_->damage_met; }
  void DropErased(ColumnFamily cf, std::string_view lower, std::string_view upper) override {
    const rocksdb::Slice begin = ToSlice(lower);
    const rocksdb::Slice end = ToSlice(upper);
    (void)rocksdb::DeleteFilesInRange(db_.get(), Family(cf), &begin, &end, /*include_end=*/false)
        .ok();  // compactions do it, too
    seekers_->Clear();
  }

  Status SyncAll() override {
    if (health_->refuses_writes()) return health_->error();
    const runtime::KernelWait wait;
    const uint64_t start_ns = env_->NowNanos();
    log_priority_->BeginWrite();
    const rocksdb::Status synced = db_->SyncWAL();
    log_priority_->EndWrite();
    NoteSync(start_ns);
    return AfterWrite(synced, "syncing the store");
  }

  Status Flush() override {
    if (health_->refuses_writes()) return health_->error();
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    for (const auto& family : families_) handles.push_back(family.get());
    return AfterWrite(db_->Flush(rocksdb::FlushOptions(), handles), "flushing the store");
  }

  uint64_t LastSequence() const override { return db_->GetLatestSequenceNumber(); }

  Status Close() override {
    if (!db_) return OkStatus();
    (void)SyncAll();
    health_->Fail(FailedPreconditionError("store is closed"));
    seekers_->Clear();
    default_family_.reset();
    for (auto& family : families_) family.reset();
    const rocksdb::Status closed = db_->Close();
    db_.reset();
    return FromRocks(closed, "closing the store");
  }

  std::unique_ptr<Iterator> NewIteratorOver(IteratorOptions options, const SuffixBounds& suffixes) const override {
    return CheckedWalkAt(nullptr, {.bounds = std::move(options), .suffixes = suffixes});
  }

  std::unique_ptr<Iterator> NewBulkIterator(IteratorOptions options) const override {
    WalkEvidence evidence{.bounds = std::move(options)};
    if (!Knob<bool>("engine.walks_files")) return CheckedWalkAt(nullptr, std::move(evidence));
    const auto general = [&](const rocksdb::Snapshot* at) { return VersionsAt(at, evidence); };
    BulkViews::Walk walk = bulk_->NewWalk(*db_, Family(ColumnFamily::kMvcc), evidence.bounds, general);
    return Checked(std::move(walk), nullptr, std::move(evidence));
  }

  uint64_t EstimateBytes(std::string_view lower, std::string_view upper) const override {
    const rocksdb::Range range(ToSlice(lower), ToSlice(upper));
    uint64_t bytes = 0;
    return db_->GetApproximateSizes(Family(ColumnFamily::kMvcc), &range, 1, &bytes).ok() ? bytes : 0;
  }

  rocksdb::DB& db() override { return *db_; }
  uint64_t syncs() const override { return syncs_; }
  uint64_t sync_ns() const override { return sync_ns_; }

  StatusOr<bool> GetAt(const rocksdb::Snapshot* snapshot, ColumnFamily cf, std::string_view key,
                       std::string& value) const {
    rocksdb::ReadOptions read;
    read.snapshot = snapshot;
    rocksdb::PinnableSlice pinned(&value);
    const rocksdb::Status s = db_->Get(read, Family(cf), ToSlice(key), &pinned);
    if (s.IsNotFound()) return false;
    if (!s.ok()) return ReadError(s);
    if (pinned.IsPinned()) value.assign(pinned.data(), pinned.size());
    return true;
  }

  std::unique_ptr<Iterator> IteratorAt(const rocksdb::Snapshot* snapshot, ColumnFamily cf,
                                       IteratorOptions options) const {
    if (cf == ColumnFamily::kMvcc && options.once) return CheckedWalkAt(snapshot, {.bounds = std::move(options)});
    auto iterator = std::make_unique<RocksIterator>(*db_, Family(cf), snapshot, std::move(options));
    return cf == ColumnFamily::kMvcc ? WithPlantedEnd(std::move(iterator), snapshot) : std::move(iterator);
  }

  StatusOr<bool> SeekInPrefixAt(const rocksdb::Snapshot* snapshot, ColumnFamily cf, std::string_view target,
                                size_t prefix_bytes, std::string& key, std::string& value) const {
    PrefixSeeker seeker(*db_, cf, Family(cf), snapshot, /*fills_cache=*/true);
    return SeekWith(seeker, target, prefix_bytes, key, value);
  }

  const rocksdb::Snapshot* GetSnapshot() const { return db_->GetSnapshot(); }
  void ReleaseSnapshot(const rocksdb::Snapshot* snapshot) const { db_->ReleaseSnapshot(snapshot); }

 private:
  std::unique_ptr<Iterator> VersionsAt(const rocksdb::Snapshot* at, const WalkEvidence& walk) const {
    return std::make_unique<RocksIterator>(*db_, Family(ColumnFamily::kMvcc), at, walk.bounds, walk.suffixes);
  }
  // Here and below, `given` is the caller's snapshot, or null.
  std::unique_ptr<Iterator> CheckedWalkAt(const rocksdb::Snapshot* given, WalkEvidence evidence) const {
    BulkViews::Walk walk;
    if (given == nullptr) walk.snapshot = std::make_shared<rocksdb::ManagedSnapshot>(db_.get());
    walk.iterator = VersionsAt(given != nullptr ? given : walk.snapshot->snapshot(), evidence);
    return Checked(std::move(walk), given, std::move(evidence));
  }
  std::unique_ptr<Iterator> Checked(BulkViews::Walk walk, const rocksdb::Snapshot* given, WalkEvidence evidence) const {
    const rocksdb::Snapshot* const at = given != nullptr ? given : walk.snapshot->snapshot();
    evidence.walk_again = [this, at, same = evidence, held = walk.snapshot] { return VersionsAt(at, same); };
    evidence.exists = [this, at](std::string_view key) {
      std::string value;
      return GetAt(at, ColumnFamily::kMvcc, key, value);
    };
    evidence.landmarks = bulk_->FileBounds(*db_, Family(ColumnFamily::kMvcc));
    return CheckWalk(WithPlantedEnd(std::move(walk.iterator), given), std::move(evidence));
  }
  std::unique_ptr<Iterator> WithPlantedEnd(std::unique_ptr<Iterator> walk, const rocksdb::Snapshot* given) const {
    const auto needed = given != nullptr ? StoreOptions::ShortWalks::kAll : StoreOptions::ShortWalks::kOfEngine;
    return short_walks_ >= needed ? PlantEarlyEnd(std::move(walk)) : std::move(walk);
  }

  StagedFiles staged() const { return {*db_, Family(ColumnFamily::kMvcc)}; }
  std::string LoadPath() const { return path_ + "/load"; }
  // Of entries that stand in one memtable with the deletion of their range, RocksDB's iterators step over each,
  // whatever their bounds are: a scan backward over a neighbour too. What stands in an older one they pass at once. So
  // many entries stay behind in a memtable of their own, which is flushed without them.
  void PartFromEntries(std::string_view begin, std::string_view end) {
    auto* const family = Family(ColumnFamily::kMvcc);
    uint64_t count = 0;
    uint64_t bytes = 0;
    db_->GetApproximateMemTableStats(family, rocksdb::Range(ToSlice(begin), ToSlice(end)), &count, &bytes);
    if (count < kEntriesCountedMax) return;
    // A flush that finds no room ends the store.
    if (disk_room_ && disk_room_->Check().level != SpaceLevel::kEnough) return;
    rocksdb::FlushOptions options;
    options.wait = false;
    options.allow_write_stall = true;
    (void)db_->Flush(options, family).ok();  // the listener hears of errors; without it scans are slower
  }

  // The locks of a load become known before they are there.
  void NoteLocks(const WriteBatch& rows, const std::vector<LoadExtent>& runs) {
    const auto is_run = [&](const LoadExtent& run) {
      return run.count >= locks_.limits().run_min && TerminatedBytes(run.first) > 0 && TerminatedBytes(run.last) > 0;
    };
    if (std::ranges::all_of(runs, is_run)) {
      for (const LoadExtent& run : runs) locks_.AddRun(run.first, run.last, run.count);
      return;
    }
    rows.ForEach([&](const WriteBatch::Op& op) {
      if (op.cf == ColumnFamily::kLock) locks_.Add(op.key);
    });
  }
  // What an earlier life has prepared and not taken in.
  Status ClearLoads() {
    std::vector<std::string> files;
    rocksdb::Status status = env_->GetChildren(LoadPath(), &files);
    if (status.IsNotFound()) return OkStatus();
    for (const std::string& file : files) {
      if (status.ok() && file.ends_with(".sst")) status = env_->DeleteFile(LoadPath() + "/" + file);
    }
    return FromRocks(status, "clearing what was left of loads");
  }

  KeyIndex* IndexOf(ColumnFamily cf) {
    return cf == ColumnFamily::kLock ? &locks_ : cf == ColumnFamily::kState ? &records_ : nullptr;
  }
  const KeyIndex* IndexOf(ColumnFamily cf) const { return const_cast<RocksDbEngineImpl*>(this)->IndexOf(cf); }

  Status LoadKeys(ColumnFamily cf) {
    RocksIterator it(*db_, Family(cf), nullptr, {});
    for (it.SeekToFirst(); it.Valid(); it.Next()) IndexOf(cf)->Add(it.key());
    const Status status = it.status();
    if (status.ok() || status.code() != Code::kDataLoss) return status;
    // Whoever needs what cannot be read will find out (B58). Until then there may be an entry of any key.
    IndexOf(cf)->AddRun(std::string_view("\0\1", 2), std::string_view("\xFF\xFF\xFF\0\1", 5), kUncounted);
    ++health_->damage_met;
    return OkStatus();
  }
  // What the batch has left, op by op: the last one of a key counts.
  void NoteKeys(const WriteBatch& batch, const LockRuns& runs) {
    size_t position = 0;
    batch.ForEach([&](const WriteBatch::Op& op) {
      KeyIndex* const index = IndexOf(op.cf);
      if (runs.Contain(position++, op) || index == nullptr) return;
      if (op.kind == WriteBatch::OpKind::kPut) index->Add(op.key);
      if (op.kind == WriteBatch::OpKind::kDelete) index->Remove(op.key);
      if (op.kind == WriteBatch::OpKind::kDeleteRange) index->RemoveRange(op.key, op.value);
    });
  }
  // Which keys are still there of those that were noted as runs.
  void LookAtRuns() {
    for (const ColumnFamily cf : {ColumnFamily::kLock, ColumnFamily::kState}) {
      KeyIndex& index = *IndexOf(cf);
      while (const auto due = index.TakeDue()) {
        std::vector<std::string> entries;
        const auto it = IteratorAt(nullptr, cf, {due->lower, due->upper});
        for (it->SeekToFirst(); it->Valid() && entries.size() < index.limits().few; it->Next()) {
          if (TerminatedBytes(it->key()) > 0) entries.emplace_back(it->key());
        }
        if (!it->status().ok()) entries.resize(index.limits().few);  // unknown: as if all were there
        index.Settle(*due, entries);
      }
    }
  }
  StatusOr<bool> SeekWith(PrefixSeeker& seeker, std::string_view target, size_t prefix_bytes, std::string& key,
                          std::string& value) const {
    if (seeker.Seek(target, prefix_bytes, key, value)) return true;
    if (!seeker.status().ok()) return ReadError(seeker.status());
    return false;
  }

  void NoteSync(uint64_t start_ns) {
    const uint64_t took_ns = env_->NowNanos() - start_ns;
    log_priority_->NoteSync(took_ns);
    sync_ns_ += took_ns;
    ++syncs_;
  }

  rocksdb::Status Put(rocksdb::WriteBatch& batch, SyncMode sync) {
    rocksdb::WriteOptions options;
    options.sync = sync == SyncMode::kSync;
    const runtime::SerialStage::Pass pass(writes_);
    if (!options.sync) return db_->Write(options, &batch);
    const runtime::KernelWait wait;
    return db_->Write(options, &batch);
  }

  using FamilyHandle = std::unique_ptr<rocksdb::ColumnFamilyHandle>;

  rocksdb::ColumnFamilyHandle* Family(ColumnFamily cf) const { return families_[size_t(cf)].get(); }

  Status OpenError(const rocksdb::Status& s, const StoreOptions& options) const {
    const std::string what = "opening store " + path_;
    // RocksDB tries its options on the file CURRENT, and blames them for any error.
    if (s.ToString().starts_with("Invalid argument: Found options incompatible with filesystem: Corruption"))
      return FromRocks(rocksdb::Status::Corruption(s.getState()), what);
    if (s.IsInvalidArgument() && options.open_mode == StoreOptions::OpenMode::kMustExist) {
      return NotFoundError(what + ": " + s.ToString());
    }
    // The rest of the message has the store's path, which may contain any word.
    const std::string_view message = s.getState() != nullptr ? s.getState() : "";
    if (s.IsIOError() && (message.starts_with("While lock file") || message.starts_with("lock hold by") ||
                          message.ends_with("lock is already held."))) {
      return FailedPreconditionError(what + ": in use by another process: " + s.ToString());
    }
    return FromRocks(IsFileLost(s) ? rocksdb::Status::Corruption(s.getState()) : s, what);
  }

  // B56: a corrupt or lost file is DataLoss for the caller, and any other I/O error is the end.
  Status ReadError(const rocksdb::Status& s) const {
    const Status status = FromRocks(s, "reading the store");
    if (s.IsIOError()) health_->FailFatally(status);
    return status;
  }

  // RocksDB tells its listener about failed log writes and syncs; this is the second net.
  Status AfterWrite(const rocksdb::Status& s, std::string_view what) {
    if (s.ok()) return OkStatus();
    const Status status = FromRocks(s, what);
    if (IsOutOfSpace(s)) {
      health_->Fail(status);
    } else {
      health_->FailFatally(status);
    }
    return status;
  }

  const std::string path_;
  const std::shared_ptr<rocksdb::FileSystem> disk_;
  const std::unique_ptr<rocksdb::Env> env_;  // of the store's files
  const std::shared_ptr<LogPriority> log_priority_;
  std::shared_ptr<rocksdb::Cache> cache_;
  ErasedSpans erased_;
  TombstoneRuns tombstones_;
  std::atomic<uint64_t> deleted_versions_{0};
  size_t small_files_max_ = 0;
  StoreOptions::ShortWalks short_walks_ = StoreOptions::ShortWalks::kNone;
  std::shared_ptr<rocksdb::WriteBufferManager> memtables_;
  std::optional<DiskRoom> disk_room_;  // since Open
  const std::shared_ptr<Health> health_;
  runtime::SerialStage writes_{"engine writes"};
  const std::shared_ptr<SeekerPool> seekers_ = std::make_shared<SeekerPool>();
  const std::shared_ptr<BulkViews> bulk_ = std::make_shared<BulkViews>();
  std::atomic<uint64_t> next_load_{1};
  std::atomic<bool> has_staged_{false};  // since Open
  KeyIndex locks_;
  KeyIndex records_;  // of kState: transaction records, mostly, which nearly every commit looks for in vain
  std::atomic<uint64_t> syncs_{0}, sync_ns_{0};
  std::unique_ptr<rocksdb::DB> db_;
  FamilyHandle default_family_;
  FamilyHandle families_[kColumnFamilyCount];
};

RocksSnapshot::RocksSnapshot(const RocksDbEngineImpl& engine)
    : engine_(engine), snapshot_(engine.GetSnapshot()) {}
RocksSnapshot::~RocksSnapshot() { engine_.ReleaseSnapshot(snapshot_); }
StatusOr<bool> RocksSnapshot::GetInto(ColumnFamily cf, std::string_view key, std::string& value) const {
  return engine_.GetAt(snapshot_, cf, key, value);
}
std::unique_ptr<Iterator> RocksSnapshot::NewIterator(ColumnFamily cf, IteratorOptions options) const {
  return engine_.IteratorAt(snapshot_, cf, std::move(options));
}
StatusOr<bool> RocksSnapshot::SeekInPrefix(ColumnFamily cf, std::string_view target, size_t prefix_bytes,
                                           std::string& key, std::string& value) const {
  return engine_.SeekInPrefixAt(snapshot_, cf, target, prefix_bytes, key, value);
}

// Files in memory, as a base so that they are there before the engine and go after it.
struct MemoryFiles {
  std::unique_ptr<rocksdb::Env> env{rocksdb::NewMemEnv(rocksdb::Env::Default())};
};

// A store with its own files in memory.
class InMemoryStore final : private MemoryFiles, public RocksDbEngineImpl {
 public:
  explicit InMemoryStore(const StoreOptions& options) : RocksDbEngineImpl(*env, "/store", options) {}
};

}  // namespace

StatusOr<std::unique_ptr<RocksDbEngine>> OpenStoreIn(rocksdb::Env& env, const std::string& path,
                                                     const StoreOptions& options) {
  auto engine = std::make_unique<RocksDbEngineImpl>(env, path, options);
  RETURN_IF_ERROR(engine->Open(options));
  return std::unique_ptr<RocksDbEngine>(std::move(engine));
}

StatusOr<std::unique_ptr<Engine>> OpenStore(const std::string& path, const StoreOptions& options) {
  static rocksdb::Env& env = *rocksdb::NewCompositeEnv(MakeAnnouncingFileSystem()).release();
  ASSIGN_OR_RETURN(auto engine, OpenStoreIn(env, path, options));
  return std::unique_ptr<Engine>(std::move(engine));
}

StatusOr<std::unique_ptr<Engine>> OpenStoreInMemory(const StoreOptions& options) {
  auto engine = std::make_unique<InMemoryStore>(options);
  RETURN_IF_ERROR(engine->Open(options));
  return std::unique_ptr<Engine>(std::move(engine));
}

}  // namespace orrery::storage
