// SortedList: a linked list of entries in the order of their keys, and a B+ tree that finds places in it. Entries are
// packed as RocksDB's memtables have them: length of the internal key (varint32), user key, trailer (sequence number
// and type, 8 bytes, little-endian), value. Whoever inserts owns the memory; an entry's link stands right before it.
//
// Thread safety: one thread at a time inserts, any number read meanwhile, and none ever waits for another.
// Invariants: an entry never goes, moves or changes, and no node goes. The list alone says what is there: of the tree a
// reader takes an entry that it has seen to be before its key, and walks on from there.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <functional>
#include <string_view>

namespace orrery::storage {

class SortedList {
 public:
  using Entry = const char*;  // its packed bytes
  using Link = std::atomic<Entry>;
  // Memory for the tree, which begins at a multiple of alignof(Link) and lasts as long as the list.
  using Allocate = std::function<void*(size_t bytes)>;

  // By user key, bytewise, then by trailer, descending: the newest version of a key comes first.
  struct Key {
    std::string_view user;
    uint64_t trailer = 0;

    bool operator<(const Key& other) const {
      const int order = std::memcmp(user.data(), other.user.data(), std::min(user.size(), other.user.size()));
      if (order != 0) return order < 0;
      if (user.size() != other.user.size()) return user.size() < other.user.size();
      return trailer > other.trailer;
    }
  };
  static Key KeyOf(Entry entry);
  // `internal`: user key and trailer.
  static Key KeyOfInternal(std::string_view internal);

  // Nothing is allocated before the first insertion.
  explicit SortedList(Allocate allocate) : allocate_(std::move(allocate)) {}
  SortedList(const SortedList&) = delete;
  SortedList& operator=(const SortedList&) = delete;

  // `entry`: behind room for a Link. False: its key is there already.
  bool Insert(Entry entry);

  // Null: there is none.
  Entry First() const { return Next(Front()); }
  Entry Last() const;
  static Entry Next(Entry entry) { return LinkOf(entry).load(std::memory_order_acquire); }
  // Asks memory for the entry's link and the beginning of its key. It may be null.
  static void Prefetch(Entry entry) {
    constexpr size_t kKeyBytes = 48;  // of most, with their length
    if (entry == nullptr) return;
    __builtin_prefetch(entry - sizeof(Link));
    __builtin_prefetch(entry + kKeyBytes);
  }
  Entry FirstAtOrAfter(const Key& key) const { return Around(key).behind; }
  Entry LastBefore(const Key& key) const { return ToPublic(Around(key).before); }

 private:
  struct Node;
  struct Inner;
  struct Neighbours {
    Entry before;
    Entry behind;
  };
  enum class Compare : uint8_t { kExcerptsFirst, kWholeKeys };

  // Before all entries. It has a link, and reads as one with an empty user key.
  Entry Front() const { return front_.packed; }
  static Link& LinkOf(Entry entry) { return *(reinterpret_cast<Link*>(const_cast<char*>(entry)) - 1); }
  Entry ToPublic(Entry entry) const { return entry == Front() ? nullptr : entry; }

  Entry Descend(const Key& key, Compare compare) const;
  Neighbours Around(const Key& key) const;
  Node* NewNode(uint8_t height);  // 0: a leaf
  Node* RootWithRoom();
  void Split(Inner& parent, size_t slot, size_t kept);

  struct {
    Link link{nullptr};
    char packed[1 + sizeof(uint64_t)] = {sizeof(uint64_t)};
  } front_;
  std::atomic<Node*> root_{nullptr};
  const Allocate allocate_;
};

}  // namespace orrery::storage
