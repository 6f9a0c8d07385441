#include "storage/engine/memtable.h"

#include <cstdint>
#include <new>
#include <string_view>

#include "orrery/base/assert.h"
#include "storage/engine/rocksdb_options.h"
#include "storage/engine/sorted_on_demand.h"

namespace orrery::storage {
namespace {

using rocksdb::Allocator;
using rocksdb::Arena;
using rocksdb::KeyHandle;
using rocksdb::MemTableRep;
using rocksdb::Slice;

std::string_view ToView(const Slice& slice) { return {slice.data(), slice.size()}; }

// Each search asks for the list anew: an iterator that RocksDB has refreshed must find later entries, too.
class ListIterator : public MemTableRep::Iterator {
 public:
  explicit ListIterator(SortedOnDemand& list) : list_(list) {}
  bool Valid() const override { return at_ != nullptr; }
  const char* key() const override { return at_; }
  void Next() override {
    at_ = SortedList::Next(at_);
    if (at_ != nullptr) SortedList::Prefetch(SortedList::Next(at_));  // neighbours in the list are none in memory
  }
  void Prev() override { at_ = list_.Sorted().LastBefore(SortedList::KeyOf(at_)); }
  void Seek(const Slice& internal_key, const char* packed) override {
    at_ = list_.Sorted().FirstAtOrAfter(Target(internal_key, packed));
  }
  void SeekForPrev(const Slice& internal_key, const char* packed) override {
    const SortedList::Key target = Target(internal_key, packed);
    const SortedList& list = list_.Sorted();
    at_ = list.FirstAtOrAfter(target);
    if (at_ == nullptr || target < SortedList::KeyOf(at_)) at_ = list.LastBefore(target);
  }
  void SeekToFirst() override { at_ = list_.Sorted().First(); }
  void SeekToLast() override { at_ = list_.Sorted().Last(); }

 protected:
  void Invalidate() { at_ = nullptr; }

 private:
  static SortedList::Key Target(const Slice& internal_key, const char* packed) {
    return packed != nullptr ? SortedList::KeyOf(packed) : SortedList::KeyOfInternal(ToView(internal_key));
  }

  SortedOnDemand& list_;
  SortedList::Entry at_ = nullptr;
};

// Ends with the prefix that it has found. RocksDB compares prefixes only after it has skipped all entries under a range
// tombstone, so each seek would otherwise visit the resolved locks of a whole large transaction.
class PrefixIterator final : public ListIterator {
 public:
  using ListIterator::ListIterator;
  void Next() override {
    const std::string_view previous = SortedList::KeyOf(key()).user;
    ListIterator::Next();
    if (Valid() && !SortedList::KeyOf(key()).user.starts_with(previous.substr(0, TerminatedBytes(previous)))) {
      Invalidate();
    }
  }
};

// Some of what a memtable needs, RocksDB's public headers only name: Arena, Allocator, LookupKey. What they have to give is had
// through MemTableRep's own functions.
class ReadOnlyList : public MemTableRep {
 public:
  ReadOnlyList(Allocator* allocator, SortedOnDemand& list) : MemTableRep(allocator), list_(list) {}

  void Insert(KeyHandle) override { ORRERY_ASSERT(false, "a memtable's reader inserts nothing"); }
  bool Contains(const char* packed) const override {
    const SortedList::Key key = SortedList::KeyOf(packed);
    const SortedList::Entry found = list_.Sorted().FirstAtOrAfter(key);
    return found != nullptr && !(key < SortedList::KeyOf(found));
  }
  // Beyond the allocator's. RocksDB counts on it that neither grows behind the last entry.
  size_t ApproximateMemoryUsage() override { return list_.TreeBytes(); }
  uint64_t ApproximateNumEntries(const Slice& start, const Slice& end) override {
    const SortedList::Key last = SortedList::KeyOfInternal(ToView(end));
    uint64_t count = 0;
    SortedList::Entry at = list_.Sorted().FirstAtOrAfter(SortedList::KeyOfInternal(ToView(start)));
    for (; at != nullptr && count < kEntriesCountedMax && SortedList::KeyOf(at) < last; at = SortedList::Next(at)) {
      ++count;
    }
    return count;
  }
  void Get(const rocksdb::LookupKey& key, void* arguments, bool (*visit)(void*, const char*)) override;
  Iterator* GetIterator(Arena* arena) override { return NewIterator<ListIterator>(arena); }
  Iterator* GetDynamicPrefixIterator(Arena* arena) override { return NewIterator<PrefixIterator>(arena); }

 protected:
  // An iterator in an arena is destroyed, not deleted. An Arena is an Allocator.
  template <class Type>
  Iterator* NewIterator(Arena* arena) {
    if (arena == nullptr) return new Type(list_);
    return new (ReadOnlyList(reinterpret_cast<Allocator*>(arena), list_).AllocateAligned(sizeof(Type))) Type(list_);
  }
  char* AllocateAligned(size_t bytes) {
    constexpr size_t kAlign = alignof(SortedList::Link);
    static_assert(alignof(ListIterator) <= kAlign);
    char* memory = nullptr;
    MemTableRep::Allocate(bytes + kAlign - 1, &memory);
    return memory + (kAlign - reinterpret_cast<uintptr_t>(memory) % kAlign) % kAlign;
  }

  SortedOnDemand& list_;
};

// MemTableRep::Get, which knows what a LookupKey is, seeks with the iterator it is given here and does not delete it.
class LookupInList final : public ReadOnlyList {
 public:
  explicit LookupInList(SortedOnDemand& list) : ReadOnlyList(nullptr, list), iterator_(list) {}
  Iterator* GetDynamicPrefixIterator(Arena*) override { return &iterator_; }

 private:
  ListIterator iterator_;
};

void ReadOnlyList::Get(const rocksdb::LookupKey& key, void* arguments, bool (*visit)(void*, const char*)) {
  LookupInList(list_).MemTableRep::Get(key, arguments, visit);
}

struct ListHolder {
  SortedOnDemand list;
};

class Memtable final : private ListHolder, public ReadOnlyList {
 public:
  explicit Memtable(Allocator* allocator) : ReadOnlyList(allocator, ListHolder::list) {}

  KeyHandle Allocate(const size_t bytes, char** packed) override {
    *packed = AllocateAligned(sizeof(SortedList::Link) + bytes) + sizeof(SortedList::Link);
    // An arena gives its memory out downwards, and none of it has been touched lately.
    for (size_t below = kLineBytes; below <= kNextEntryBytes; below += kLineBytes) {
      __builtin_prefetch(reinterpret_cast<const void*>(reinterpret_cast<uintptr_t>(*packed) - below), 1);
    }
    return *packed;
  }
  void Insert(KeyHandle entry) override { list.Add(static_cast<SortedList::Entry>(entry)); }

 private:
  static constexpr size_t kLineBytes = 64;
  static constexpr size_t kNextEntryBytes = 6 * kLineBytes;
};

class MemtableFactory final : public rocksdb::MemTableRepFactory {
 public:
  const char* Name() const override { return "OrreryMemtable"; }
  MemTableRep* CreateMemTableRep(const MemTableRep::KeyComparator&, Allocator* allocator, const rocksdb::SliceTransform*,
                                 rocksdb::Logger*) override {
    return new Memtable(allocator);
  }
};

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> MakeMemtableFactory() { return std::make_shared<MemtableFactory>(); }

}  // namespace orrery::storage
