// EntryRun: entries of one index in any order, given out by ascending key. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/kv_block.h"

namespace orrery::sql {

class EntryRun {
 public:
  // `prefix`: what all keys begin with.
  explicit EntryRun(std::string prefix) : prefix_(std::move(prefix)) {}

  void Append(std::string_view key, std::string_view value);
  bool empty() const { return count_ == 0; }
  size_t count() const { return count_; }
  size_t bytes() const { return chunk_bytes_ + count_ * sizeof(Item); }  // of memory, once it is sorted
  struct Found {
    std::string key;
    std::string value;
  };
  // No Append follows. The first entry whose key is there twice, if there is one.
  std::optional<Found> Sort();
  void Clear();

  // Of sorted runs of one index: adds the next entries, about so many bytes, as long as there are any. Ends at a key
  // that two of the runs have, and says so.
  static std::optional<Found> Merge(std::span<EntryRun* const> runs, size_t bytes, KvBlock& out);

 private:
  struct Chunk {
    std::unique_ptr<char[]> bytes;
    const char* end = nullptr;  // of its entries: two varints, the rest of the key, the value
  };
  struct Item {
    uint64_t head;   // the first bytes behind what all keys have in common, which order most of them
    const char* at;  // in a chunk
  };
  struct Heads {
    uint64_t least = UINT64_MAX;
    uint64_t greatest = 0;
    bool ascending = true;  // strictly: the entries came in order, each key once
  };
  template <class F>
  void ForEach(F&& f) const;
  Heads LookAtHeads() const;
  void Distribute(const Heads& heads);
  std::string_view common() const { return {first_, common_bytes_}; }
  bool is_at_end() const { return next_ == count_; }
  Found FoundAt(const char* at) const;
  void Give(KvBlock& out);

  std::string prefix_;
  std::vector<Chunk> chunks_;
  size_t chunk_bytes_ = 0;  // of all
  char* free_ = nullptr;    // in the last one
  size_t free_bytes_ = 0;
  size_t count_ = 0;
  const char* first_ = nullptr;    // the first key that came
  size_t common_bytes_ = 0;        // of it, that all begin with
  std::unique_ptr<Item[]> items_;  // once they are sorted
  size_t next_ = 0;
  std::string key_;  // of the entry that was given out last
};

}  // namespace orrery::sql
