#include "orrery/storage/engine/cached_engine.h"

#include <algorithm>
#include <array>
#include <bitset>
#include <cstring>
#include <new>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "orrery/base/assert.h"
#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/sync.h"
#include "orrery/storage/load.h"
#include "storage/engine/caches/absent_keys.h"
#include "storage/engine/caches/cache_check.h"
#include "storage/engine/caches/scan_cache.h"
#include "storage/engine/key_groups.h"
#include "storage/engine/key_intervals.h"
#include "storage/engine/mvcc_ops.h"
#include "storage/engine/rocksdb_options.h"

namespace orrery::storage {

using runtime::MutexLock;

namespace {

constexpr int kShardBits = 8;
constexpr size_t kShards = size_t{1} << kShardBits;
size_t ShardNumber(uint64_t hash) { return hash >> (64 - kShardBits); }
// Of an entry beside its own memory: its places in table and ring, and the allocator's header.
constexpr size_t kPlaceBytes = 40;
// Of a shard's entries, so many are looked at for deleted ones with each interval that is deleted, and with each key
// that is taken in.
constexpr size_t kSweptByInterval = 32;
constexpr size_t kSweptByKey = 8;

// A user key and what is known of it, in one piece of memory: header, then prefix, suffix and value.
struct Entry {
  uint64_t hash = 0;
  uint32_t slot = 0;          // in the shard's ring
  uint32_t prefix_bytes = 0;
  uint32_t key_bytes = 0;     // of the newest version's key; 0: the key has no version
  uint32_t value_bytes = 0;
  uint32_t capacity = 0;      // bytes behind the header
  bool recent = false;        // used since the clock's hand passed

  char* data() { return reinterpret_cast<char*>(this + 1); }
  const char* data() const { return reinterpret_cast<const char*>(this + 1); }
  std::string_view prefix() const { return {data(), prefix_bytes}; }
  std::string_view key() const { return {data(), key_bytes}; }
  std::string_view value() const { return {data() + key_bytes, value_bytes}; }
  size_t memory() const;

  // `key` begins with the prefix, or is empty. Precondition: it fits.
  void Set(std::string_view prefix, std::string_view key, std::string_view value) {
    prefix_bytes = uint32_t(prefix.size());
    key_bytes = uint32_t(key.size());
    value_bytes = uint32_t(value.size());
    const std::string_view name = key.empty() ? prefix : key;
    std::memcpy(data(), name.data(), name.size());
    if (!value.empty()) std::memcpy(data() + name.size(), value.data(), value.size());
  }
};

size_t MemoryFor(size_t bytes) { return sizeof(Entry) + bytes + kPlaceBytes; }
size_t Entry::memory() const { return MemoryFor(capacity); }

struct Probe {
  std::string_view prefix;
  uint64_t hash;
};
// An entry in the table, which looks at the entry itself only if the hash is the right one: it lies elsewhere in memory.
struct Place {
  Entry* entry;
  uint64_t hash;
};
struct HashAlone {
  uint64_t hash;
};
struct PlaceHash {
  using is_transparent = void;
  template <class Named>
  size_t operator()(const Named& named) const { return named.hash; }
};
struct PlaceEq {
  using is_transparent = void;
  bool operator()(const Place& a, const Place& b) const { return a.entry == b.entry; }
  bool operator()(const Place& a, const Probe& b) const { return a.hash == b.hash && a.entry->prefix() == b.prefix; }
  bool operator()(const Place& a, const HashAlone& b) const { return a.hash == b.hash; }
};

Probe ProbeOf(std::string_view prefix) { return {prefix, Hash64(prefix)}; }

// The user key of a version's key; empty for a key that no seek can find.
std::string_view PrefixOf(std::string_view key) { return key.substr(0, TerminatedBytes(key)); }

}  // namespace

// Where the entries of one write find room in a full shard.
struct Room {
  std::string_view kin;  // how the keys of the rows begin that are not to make room: a load's own. Empty: all may
  bool none = false;     // nothing but these was found
};

// How the keys of a load's table begin, as far as one can tell from the first and the last row of a block: what they share, but
// for the last bytes, which tell this block from others.
std::string_view KinOf(std::string_view first, std::string_view last) {
  constexpr size_t kOwnBytes = 2;
  const size_t shared = size_t(std::mismatch(first.begin(), first.end(), last.begin(), last.end()).first - first.begin());
  return first.substr(0, shared > kOwnBytes ? shared - kOwnBytes : 0);
}

// User keys from `first` to `last`.
struct KeySpan {
  std::string_view first;
  std::string_view last;
};

// Entries with a clock's hand over them. A write may take as long as a sync, and only of its own keys nobody can say meanwhile
// what the engine below would answer: `written` names them. `epoch` keeps answers from below out that may be older than a
// write: they are taken in only if no write of the key was under way, and none of the shard ended, since the engine was asked.
//
// Entries of deleted intervals go by and by: a look at all of a million would hold the log up for 50 ms. Until then
// they stand among the ring's first `unswept`, and are not found.
struct alignas(64) CachedEngine::Shard {
  mutable runtime::Mutex mutex{"cached_engine"};
  absl::flat_hash_set<Place, PlaceHash, PlaceEq> table ABSL_GUARDED_BY(mutex);
  std::vector<Entry*> ring ABSL_GUARDED_BY(mutex);
  size_t hand ABSL_GUARDED_BY(mutex) = 0;
  uint64_t bytes ABSL_GUARDED_BY(mutex) = 0;
  uint64_t bytes_max = 0;  // set once
  size_t unswept ABSL_GUARDED_BY(mutex) = 0;
  uint64_t epoch ABSL_GUARDED_BY(mutex) = 0;
  uint32_t writers ABSL_GUARDED_BY(mutex) = 0;
  uint32_t interval_writers ABSL_GUARDED_BY(mutex) = 0;  // of them, those that delete intervals: of any key
  absl::InlinedVector<uint64_t, 2> written ABSL_GUARDED_BY(mutex);  // hashes of all writers' keys
  std::vector<KeySpan> written_spans ABSL_GUARDED_BY(mutex);  // in the place of `written`, of loads that nobody asked for
  KeyGroups* groups = nullptr;  // set once
  KeyIntervals deleted ABSL_GUARDED_BY(mutex);
  size_t deleted_max = 0;  // set once
  uint64_t hits ABSL_GUARDED_BY(mutex) = 0;
  uint64_t misses ABSL_GUARDED_BY(mutex) = 0;
  uint64_t broken_promises ABSL_GUARDED_BY(mutex) = 0;

  Entry* Find(const Probe& probe) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    const auto it = table.find(probe);
    if (it == table.end()) return nullptr;
    if (it->entry->slot >= unswept || !IsDeleted(*it->entry)) return it->entry;
    Erase(it->entry);
    return nullptr;
  }

  bool IsDeleted(const Entry& entry) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    return deleted.Contains(entry.key_bytes != 0 ? entry.key() : entry.prefix());  // IngestStaged may have filled it
  }

  // Each entry is a place of its own in memory, and is asked for ahead.
  void Sweep(size_t count) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    for (; count > 0 && unswept > 0; --count) {
      Entry* const entry = ring[--unswept];
      if (unswept >= kSweptByKey) __builtin_prefetch(ring[unswept - kSweptByKey]);
      if (IsDeleted(*entry)) Erase(entry);
    }
    if (unswept == 0) deleted.Clear();
  }

  void Prefetch() const {
    for (size_t at = 0; at < sizeof(Shard); at += alignof(Shard)) {
      __builtin_prefetch(reinterpret_cast<const char*>(this) + at);
    }
  }

  // Asks memory for what the end of a write looks at, which comes while the engine below writes.
  void ExpectWrite(uint64_t hash, size_t op_bytes) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    table.prefetch(HashAlone{hash});
    if (bytes + MemoryFor(op_bytes) <= bytes_max || hand >= ring.size()) return;
    __builtin_prefetch(ring[hand]);  // who makes room, and who takes its slot
    __builtin_prefetch(ring.back());
  }

  // The step after a prefetch of the table.
  void ExpectEntry(uint64_t hash) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    constexpr size_t kLineBytes = 64;
    constexpr size_t kNearBytes = 4 * kLineBytes;  // most rows are shorter
    const auto place = table.find(HashAlone{hash});
    if (place == table.end()) return;
    const char* const entry = reinterpret_cast<const char*>(place->entry);
    for (size_t at = 0; at < kNearBytes; at += kLineBytes) __builtin_prefetch(entry + at);
  }

  bool IsBeingWritten(const Probe& probe) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    if (writers == 0) return false;
    const auto holds = [&](const KeySpan& span) { return span.first <= probe.prefix && probe.prefix <= span.last; };
    return interval_writers > 0 || std::find(written.begin(), written.end(), probe.hash) != written.end() ||
           std::any_of(written_spans.begin(), written_spans.end(), holds);
  }

  void Erase(Entry* entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    table.erase(table.find(Probe{entry->prefix(), entry->hash}));
    ring[entry->slot] = ring.back();
    ring[entry->slot]->slot = entry->slot;
    ring.pop_back();
    unswept = std::min(unswept, ring.size());
    bytes -= entry->memory();
    ::operator delete(entry);
  }

  // Keeps the newest version of the probe's key, in the place of what was known of it: `entry`, or nothing.
  void Set(const Probe& probe, Entry* entry, std::string_view key, std::string_view value)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    // Who finds no version mostly writes one next, and that of an index's entry then fits in the same place.
    constexpr size_t kShortVersionBytes = 24;
    const size_t needed = key.empty() ? probe.prefix.size() + kShortVersionBytes : key.size() + value.size();
    // A deletion of a small row leaves it in place too.
    constexpr size_t kSpareBytesMax = 128;
    if (entry != nullptr && entry->capacity >= needed && entry->capacity - needed <= std::max(needed, kSpareBytesMax)) {
      return entry->Set(probe.prefix, key, value);
    }
    const bool recent = entry != nullptr && entry->recent;
    if (entry != nullptr) Erase(entry);
    if (MemoryFor(needed) > bytes_max / 8) return;
    Sweep(kSweptByKey);
    entry = new (::operator new(sizeof(Entry) + needed)) Entry;
    entry->hash = probe.hash;
    entry->capacity = uint32_t(needed);
    entry->recent = recent;
    entry->Set(probe.prefix, key, value);
    groups->Note(probe.prefix);
    entry->slot = uint32_t(ring.size());
    ring.push_back(entry);
    table.insert({entry, entry->hash});
    bytes += entry->memory();
    while (bytes > bytes_max) EvictOne();
  }

  void EvictOne() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    while (true) {
      if (hand >= ring.size()) hand = 0;
      Entry* const entry = ring[hand++];  // the hand goes on: what takes this one's place has its whole round
      if (!entry->recent) return Erase(entry);
      entry->recent = false;
    }
  }

  // Makes room for a written key, at the cost of what nobody has read lately; false if nothing like that is near.
  bool EvictUnread(Room& room) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    int kin = 0;
    for (int i = 0; i < Knob<int>("engine.eviction_candidates_max") && !ring.empty() && !room.none; ++i) {
      if (hand >= ring.size()) hand = 0;
      Entry* const entry = ring[hand++];
      if (entry->recent) continue;
      if (room.kin.empty() || !entry->prefix().starts_with(room.kin)) {
        Erase(entry);
        return true;
      }
      ++kin;
    }
    room.none = room.none || kin == Knob<int>("engine.eviction_candidates_max");
    return false;
  }

  // What another write under way has put, an entry does not show yet: then all of them go.
  void EraseInterval(std::string_view begin, std::string_view end) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    if (writers > 1) return Clear();
    if (deleted.size() >= deleted_max) Sweep(unswept);
    deleted.Add(begin, end);
    unswept = ring.size();
    Sweep(kSweptByInterval);
  }

  void Clear() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    for (Entry* entry : ring) ::operator delete(entry);
    ring.clear();
    table.clear();
    unswept = 0;
    bytes = 0;
  }

  // What one operation of a written batch makes of an entry, while no other write of the shard is under way.
  // `promised`: what it puts is the newest version.
  void Apply(const MvccOp& op, const Probe& probe, bool promised, Room& room) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    Entry* entry = Find(probe);
    if (entry == nullptr) {
      if (!promised || op.kind != WriteBatch::OpKind::kPut) return;
      Sweep(kSweptByKey);  // or deleted rows that were read would keep their room
      while (bytes + MemoryFor(op.key.size() + op.value.size()) > bytes_max) {
        if (!EvictUnread(room)) return;
      }
      return Set(probe, nullptr, op.key, op.value);
    }
    const bool is_newest = entry->key_bytes == 0 || op.key <= entry->key();  // newer versions sort first
    if (op.kind == WriteBatch::OpKind::kPut) {
      if (is_newest) Set(probe, entry, op.key, op.value);
      else if (promised) ++broken_promises;
    } else if (entry->key_bytes != 0 && op.key == entry->key()) {
      Erase(entry);  // which version is the newest now, the engine knows
    }
  }

  // A write of this key is over. Two writes of one shard at once: which of them came first only the engine knows, so both keys
  // are forgotten, unless the write has promised that no other changes its keys.
  void EndWriteOf(const MvccOp& op, const Probe& probe, bool is_written, bool promised, Room& room)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    if (is_written && (promised || writers == 1)) return Apply(op, probe, promised, room);
    if (Entry* const entry = Find(probe)) Erase(entry);
  }

  void EndWriter() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    ORRERY_ASSERT(writers > 0, "a write ends once");
    if (--writers == 0) written.clear();
    ++epoch;
  }
};

// The shards that a write touches, each once.
class CachedEngine::ShardSet {
 public:
  explicit ShardSet(const MvccOps& ops) {
    ops.ForEach([&](const MvccOp& op) {
      if (op.kind == WriteBatch::OpKind::kDeleteRange) {
        has_intervals_ = true;
        for (size_t i = 0; i < kShards; ++i) Add(i);
      } else if (!op.prefix.empty()) {
        Add(ShardNumber(op.hash()));
      }
    });
  }
  const auto& list() const { return list_; }
  bool has_intervals() const { return has_intervals_; }  // deletes some, whose keys may be in any shard

 private:
  void Add(size_t shard) {
    if (has_[shard]) return;
    has_.set(shard);
    list_.push_back(uint8_t(shard));
  }
  static_assert(kShards <= 256, "a shard's number fits into a byte");

  bool has_intervals_ = false;
  std::bitset<kShards> has_;
  absl::InlinedVector<uint8_t, 16> list_;
};

// A load's versions by shard: thousands of keys are hashed once, and a shard is locked, and its memory near, once a step.
class CachedEngine::LoadByShard {
 public:
  explicit LoadByShard(const MvccOps& ops) {
    puts_.reserve(ops.batch().op_count());
    ops.ForEach([&](const MvccOp& op) {
      if (op.prefix.empty()) return;
      puts_.push_back({op.hash(), op.key.data(), uint32_t(op.prefix.size()), uint32_t(op.key.size()),
                       uint32_t(op.value.data() - op.key.data()), uint32_t(op.value.size())});
      ++begin_[ShardNumber(puts_.back().hash) + 1];
    });
    for (size_t i = 0; i < kShards; ++i) begin_[i + 1] += begin_[i];
    order_.resize(puts_.size());
    std::array<size_t, kShards + 1> next = begin_;
    for (uint32_t i = 0; i < puts_.size(); ++i) order_[next[ShardNumber(puts_[i].hash)]++] = i;
  }
  // Calls f(shard number, its operations in their order) for each shard that has some.
  template <class F>
  void ForEach(F&& f) const {
    std::vector<MvccOp> ops;
    for (size_t i = 0; i < kShards; ++i) {
      ops.clear();
      for (size_t at = begin_[i]; at < begin_[i + 1]; ++at) {
        const Put& put = puts_[order_[at]];
        ops.push_back({WriteBatch::OpKind::kPut,
                       {put.key, put.key_bytes},
                       {put.key + put.value_offset, put.value_bytes},
                       {put.key, put.prefix_bytes},
                       put.hash});
      }
      if (!ops.empty()) f(i, std::span<const MvccOp>(ops));
    }
  }

 private:
  // Half the size of an MvccOp.
  struct Put {
    uint64_t hash;
    const char* key;
    uint32_t prefix_bytes;
    uint32_t key_bytes;
    uint32_t value_offset;
    uint32_t value_bytes;
  };
  std::vector<Put> puts_;
  std::vector<uint32_t> order_;  // of `puts_`, by shard
  std::array<size_t, kShards + 1> begin_{};
};

CachedEngine::CachedEngine(Engine& base, uint64_t bytes_max, uint64_t scan_bytes_max)
    : base_(base),
      shards_(new Shard[kShards]),
      scans_(std::make_unique<ScanCache>(Knob<bool>("engine.caches_scans") ? scan_bytes_max : 0)),
      absent_(std::make_unique<AbsentKeys>()),
      deleted_(std::make_unique<DeletedRuns>()),
      groups_(std::make_unique<KeyGroups>()) {
  if (!Knob<bool>("engine.trusts_caches")) check_ = std::make_unique<CacheCheck>(base);
  for (size_t i = 0; i < kShards; ++i) {
    shards_[i].bytes_max = Knob<bool>("engine.caches_versions") ? bytes_max / kShards : 0;
    shards_[i].groups = groups_.get();
    shards_[i].deleted_max = Knob("engine.deleted_intervals_max") + i % Knob("engine.deleted_intervals_max");
  }
}

CachedEngine::~CachedEngine() {
  for (size_t i = 0; i < kShards; ++i) {
    MutexLock lock(shards_[i].mutex);
    shards_[i].Clear();
  }
}

CachedEngine::Shard& CachedEngine::ShardOf(uint64_t hash) const { return shards_[ShardNumber(hash)]; }

StatusOr<bool> CachedEngine::SeekInPrefix(ColumnFamily cf, std::string_view target, size_t prefix_bytes,
                                          std::string& key, std::string& value) const {
  if (cf != ColumnFamily::kMvcc) return base_.SeekInPrefix(cf, target, prefix_bytes, key, value);
  if (!check_) return SeekVersion(target, prefix_bytes, key, value);
  const std::string sought(target);  // `target` may point into `key`
  const uint64_t ticket = check_->BeginRead();
  ASSIGN_OR_RETURN(const bool found, SeekVersion(target, prefix_bytes, key, value));
  check_->EndSeek(ticket, sought, prefix_bytes, found ? std::optional(CacheCheck::Version{key, value}) : std::nullopt);
  return found;
}

StatusOr<bool> CachedEngine::SeekVersion(std::string_view target, size_t prefix_bytes, std::string& key,
                                         std::string& value) const {
  const ColumnFamily cf = ColumnFamily::kMvcc;
  const std::string_view prefix = target.substr(0, prefix_bytes);
  ORRERY_ASSERT(TerminatedBytes(prefix) == prefix_bytes, "a version is sought by its whole user key");
  const Probe probe = ProbeOf(prefix);
  Shard& shard = ShardOf(probe.hash);
  uint64_t epoch = 0;
  bool may_learn = false;
  {
    MutexLock lock(shard.mutex);
    shard.table.prefetch(probe);  // a search would fetch the table's two parts one after the other
    const bool uncertain = shard.IsBeingWritten(probe);
    Entry* const entry = uncertain ? nullptr : shard.Find(probe);
    if (entry != nullptr) {
      entry->recent = true;
      if (entry->key_bytes == 0 || target <= entry->key()) {
        ++shard.hits;
        if (entry->key_bytes == 0) return false;
        key.assign(entry->key());
        value.assign(entry->value());
        return true;
      }
    }
    ++shard.misses;
    epoch = shard.epoch;
    may_learn = !uncertain && entry == nullptr;
  }
  if (absent_->Knows(prefix)) return false;
  if (!may_learn) return base_.SeekInPrefix(cf, target, prefix_bytes, key, value);
  ASSIGN_OR_RETURN(const bool found, base_.SeekInPrefix(cf, prefix, prefix_bytes, key, value));
  {
    MutexLock lock(shard.mutex);
    if (shard.epoch == epoch && !shard.IsBeingWritten(probe)) {
      const std::string_view none;
      shard.Set(probe, shard.Find(probe), found ? std::string_view(key) : none, found ? std::string_view(value) : none);
    }
  }
  if (!found && Knob<bool>("engine.caches_gaps")) LearnGap(prefix);
  if (!found || target <= key) return found;
  return base_.SeekInPrefix(cf, target, prefix_bytes, key, value);  // an older version
}

void CachedEngine::LearnGap(std::string_view prefix) const {
  const uint64_t ticket = absent_->BeginLearning(prefix);
  if (ticket == 0) return;
  AbsentKeys::Gap gap;
  const auto iterator = base_.NewIterator(ColumnFamily::kMvcc, {});
  iterator->Seek(prefix);
  if (iterator->Valid()) gap.behind = PrefixOf(iterator->key());
  Status status = iterator->status();
  if (status.ok()) {
    iterator->SeekForPrev(prefix);
    if (iterator->Valid()) gap.before = PrefixOf(iterator->key());
    status = iterator->status();
  }
  const bool whole = status.ok() && gap.before != "" && gap.behind != "" && (!gap.behind || prefix < *gap.behind);
  absent_->EndLearning(ticket, whole ? std::optional(std::move(gap)) : std::nullopt);
}

Status CachedEngine::Write(const WriteBatch& batch, SyncMode sync) {
  const MvccOps ops(batch);
  const ShardSet shards(ops);
  if (shards.list().empty()) return base_.Write(batch, sync);
  const CacheCheck::Write writing(check_.get());
  BeginWrite(ops, shards);
  const uint64_t began = scans_->BeginWrite();
  const Status status = base_.Write(batch, sync);
  EndWrite(ops, shards, status.ok());
  deleted_->OnWrite(ops);
  watches_.OnWrite(ops);
  scans_->EndWrite(began, ops, status.ok() ? ScanCache::Outcome::kWritten : ScanCache::Outcome::kUnknown);
  return status;
}

// What a load writes, as the shards are told: each key, or one span if nobody can have asked for any of them and they are not
// taken in. That spares an index's entries two looks each, which took a third of the CPU of CREATE INDEX.
class CachedEngine::LoadMarks {
 public:
  LoadMarks(const CachedEngine& engine, const MvccOps& ops, std::string_view first, std::string_view last)
      : engine_(engine), ops_(ops), first_(PrefixOf(first)), last_(PrefixOf(last)), kin_(KinOf(first, last)) {
    const bool promised = ops.batch().has_newest_versions();
    if (promised || !Knob<bool>("engine.marks_loads_by_span") || first_.empty() || last_.empty() ||
        engine.groups_->MayHold(first_, last_)) {
      by_key_.emplace(ops);
      by_key_->ForEach([&](size_t i, std::span<const MvccOp> of_shard) {
        Shard& shard = engine_.shards_[i];
        MutexLock lock(shard.mutex);
        ++shard.writers;
        for (const MvccOp& op : of_shard) shard.written.push_back(op.known_hash);
      });
      return;
    }
    ForEachShard([&](Shard& shard) ABSL_EXCLUSIVE_LOCKS_REQUIRED(shard.mutex) {
      ++shard.writers;
      shard.written_spans.push_back({first_, last_});
    });
  }
  void End(bool written) {
    const bool all_marked = !by_key_;
    const bool is_new = ops_.batch().has_newest_versions();
    // Somebody may have learned one of the keys while the shards were told. Since then nobody can.
    if (all_marked && engine_.groups_->MayHold(first_, last_)) by_key_.emplace(ops_);
    if (by_key_) {
      by_key_->ForEach([&](size_t i, std::span<const MvccOp> of_shard) {
        Shard& shard = engine_.shards_[i];
        MutexLock lock(shard.mutex);
        Room room{kin_};
        for (const MvccOp& op : of_shard) {
          constexpr ptrdiff_t kAhead = 6;
          if (&of_shard.back() - &op >= 2 * kAhead) {
            const MvccOp& ahead = (&op)[2 * kAhead];
            shard.table.prefetch(Probe{ahead.prefix, ahead.known_hash});
            __builtin_prefetch(ahead.prefix.data());
          }
          if (!is_new && &of_shard.back() - &op >= kAhead) shard.ExpectEntry((&op)[kAhead].known_hash);
          shard.EndWriteOf(op, {op.prefix, op.known_hash}, written, is_new, room);
        }
        if (!all_marked) shard.EndWriter();
      });
    }
    if (!all_marked) return;
    ForEachShard([&](Shard& shard) ABSL_EXCLUSIVE_LOCKS_REQUIRED(shard.mutex) {
      // Its views end with the load, other writes of the shard may go on.
      std::erase_if(shard.written_spans, [&](const KeySpan& span) { return span.first.data() == first_.data(); });
      shard.EndWriter();
    });
  }

 private:
  template <class F>
  void ForEachShard(F&& f) const {
    for (size_t i = 0; i < kShards; ++i) {
      MutexLock lock(engine_.shards_[i].mutex);
      f(engine_.shards_[i]);
    }
  }

  const CachedEngine& engine_;
  const MvccOps& ops_;
  const std::string_view first_;
  const std::string_view last_;
  const std::string_view kin_;
  std::optional<LoadByShard> by_key_;
};

// The caches forget the interval afterwards: marking it for the whole time would disable them for all other keys.
Status CachedEngine::IngestStaged(uint64_t id, const IteratorOptions& bounds) {
  const CacheCheck::Write writing(check_.get());
  Status status = base_.IngestStaged(id, bounds);
  WriteBatch interval;
  interval.DeleteRange(ColumnFamily::kMvcc, bounds.lower, bounds.upper);
  const MvccOps ops(interval);
  const ShardSet shards(ops);
  BeginWrite(ops, shards);
  absent_->Clear();
  EndWrite(ops, shards, false);
  deleted_->OnLoad(bounds.lower, bounds.upper);
  watches_.OnWrite(ops);
  scans_->EndWrite(scans_->BeginWrite(), ops, ScanCache::Outcome::kUnknown);
  return status;
}

// Of scans, what lies between the first row and the last is forgotten: they would be many insertions into blocks that
// nobody reads while a load goes on.
Status CachedEngine::Ingest(const WriteBatch& rows, std::unique_ptr<PreparedLoad> prepared) {
  const LoadExtent versions = ExtentsOf(rows).versions;
  const std::string_view first = versions.first;
  const std::string_view last = versions.last;
  if (first.empty()) return base_.Ingest(rows, std::move(prepared));
  const CacheCheck::Write writing(check_.get());
  const MvccOps ops(rows);
  absent_->BeginWrite(ops);
  LoadMarks marks(*this, ops, first, last);
  WriteBatch interval;
  const std::string_view prefix = PrefixOf(first);
  interval.DeleteRange(ColumnFamily::kMvcc, prefix.empty() ? first : prefix, std::string(last) + '\0');
  const uint64_t began = scans_->BeginWrite();
  const Status status = base_.Ingest(rows, std::move(prepared));
  marks.End(status.ok());
  watches_.OnWrite(MvccOps(interval));
  absent_->EndWrite();
  deleted_->OnLoad(prefix.empty() ? first : prefix, std::string(last) + '\0');
  scans_->EndWrite(began, MvccOps(interval), ScanCache::Outcome::kUnknown);
  return status;
}

NewestEntries::Walked CachedEngine::Walk(std::string_view lower, std::string_view upper, Visitor& visitor) const {
  if (check_) return check_->Walk(*scans_, {std::string(lower), std::string(upper)}, visitor);
  return scans_->Walk(lower, upper, visitor);
}
// First their shards, then where the table has them, then the entries themselves. A shard's table may move as soon as
// its mutex is free.
void CachedEngine::Expect(std::span<const uint64_t> prefix_hashes) const {
  for (const uint64_t hash : prefix_hashes) ShardOf(hash).Prefetch();
  for (const uint64_t hash : prefix_hashes) {
    Shard& shard = ShardOf(hash);
    MutexLock lock(shard.mutex);
    shard.table.prefetch(HashAlone{hash});
  }
  for (const uint64_t hash : prefix_hashes) {
    Shard& shard = ShardOf(hash);
    MutexLock lock(shard.mutex);
    shard.ExpectEntry(hash);
  }
}
uint64_t CachedEngine::BeginLearning(std::string_view lower, std::string_view upper) const {
  return scans_->BeginLearning(lower, upper);
}
void CachedEngine::EndLearning(uint64_t ticket, std::string_view upper, const EntryRun* run) const {
  scans_->EndLearning(ticket, upper, run);
}

void CachedEngine::BeginWrite(const MvccOps& ops, const ShardSet& shards) {
  for (const uint8_t i : shards.list()) shards_[i].Prefetch();
  absent_->BeginWrite(ops);
  for (const uint8_t i : shards.list()) {
    MutexLock lock(shards_[i].mutex);
    ++shards_[i].writers;
    __builtin_prefetch(shards_[i].ring.data() + std::min(shards_[i].hand, shards_[i].ring.size()));
    if (shards.has_intervals()) ++shards_[i].interval_writers;
  }
  if (shards.has_intervals()) return;
  ops.ForEach([&](const MvccOp& op) {
    if (op.prefix.empty()) return;
    const uint64_t hash = op.hash();
    Shard& shard = ShardOf(hash);
    MutexLock lock(shard.mutex);
    shard.written.push_back(hash);
    shard.ExpectWrite(hash, op.key.size() + op.value.size());
  });
  // Each key's place is on its way by now, so the entries are fetched side by side, too.
  ops.ForEach([&](const MvccOp& op) {
    if (op.prefix.empty()) return;
    const uint64_t hash = op.hash();
    const Shard& shard = ShardOf(hash);
    MutexLock lock(shard.mutex);
    shard.ExpectEntry(hash);
  });
}

void CachedEngine::EndWrite(const MvccOps& ops, const ShardSet& shards, bool written) {
  const bool promised = ops.batch().has_newest_versions();
  ops.ForEach([&](const MvccOp& op) {
    if (op.kind == WriteBatch::OpKind::kDeleteRange) return EraseInterval(op.key, op.value);
    if (op.prefix.empty()) return;
    const Probe probe{op.prefix, op.hash()};
    Shard& shard = ShardOf(probe.hash);
    MutexLock lock(shard.mutex);
    Room room;
    shard.EndWriteOf(op, probe, written, promised, room);
  });
  for (const uint8_t i : shards.list()) {
    Shard& shard = shards_[i];
    MutexLock lock(shard.mutex);
    if (shards.has_intervals()) --shard.interval_writers;
    shard.EndWriter();
  }
  absent_->EndWrite();
}

void CachedEngine::EraseInterval(std::string_view begin, std::string_view end) {
  for (size_t i = 0; i < kShards; ++i) {
    MutexLock lock(shards_[i].mutex);
    shards_[i].EraseInterval(begin, end);
  }
}

CachedEngineMetrics CachedEngine::metrics() const {
  CachedEngineMetrics all;
  for (size_t i = 0; i < kShards; ++i) {
    const Shard& shard = shards_[i];
    MutexLock lock(shard.mutex);
    all.hits += shard.hits;
    all.misses += shard.misses;
    all.broken_promises += shard.broken_promises;
    all.entries += shard.ring.size();
    all.bytes += shard.bytes;
  }
  all.absent_answers = absent_->answers();
  all.scan_entries = scans_->entry_count();
  all.scan_bytes = scans_->bytes();
  all.deleted_runs = deleted_->size();
  return all;
}

}  // namespace orrery::storage
