// BlockWriter turns pairs that arrive in any order into the blocks of INSERT, UPDATE, DELETE, COPY and backfills
// (docs/design/bulk_load.md). Pure, and not thread-safe.
//
// Invariants:
// * The keys of a block ascend strictly. Of several pairs with one key, it has the one that was added last.
// * A block has keys of one index, because all between its first and its last key is latched while it is written.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/kv_block.h"
#include "orrery/kv/api/change_block.h"

namespace orrery::kv {

class BlockWriter {
 public:
  void Add(std::string_view key, std::string_view value);
  void AddChange(std::string_view key, const BlockChange& change);
  void AddAll(const KvBlock& pairs);
  void Clear();

  bool empty() const { return pairs_.empty(); }
  size_t count() const { return pairs_.size(); }
  uint64_t bytes() const { return bytes_.size() + pairs_.size() * sizeof(Pair); }

  struct Repeated {
    std::string_view key;
    std::string_view earlier_value;
  };
  // The first key that was added for a second time.
  std::optional<Repeated> FindRepeated();

  struct Limits {
    size_t pairs_max = SIZE_MAX;
    size_t bytes_max = SIZE_MAX;  // the last pair may exceed it
  };
  // The block that begins at the position `next` in key order, which is advanced. The blocks of an index have equally
  // many pairs, so that the last is not too small to be ingested. Precondition: `next` is below count().
  KvBlock BlockAt(size_t& next, const Limits& limits);

 private:
  struct Pair {
    __uint128_t head;  // the key's first bytes, which decide most comparisons
    size_t offset;     // in bytes_, of the key and then the value
    uint32_t key_bytes;
    uint32_t value_bytes;
  };
  std::string_view KeyOf(const Pair& pair) const { return {bytes_.data() + pair.offset, pair.key_bytes}; }
  std::string_view ValueOf(const Pair& pair) const { return {KeyOf(pair).end(), pair.value_bytes}; }
  bool IsReplaced(size_t position) const;
  void Sort();

  std::string bytes_;
  std::vector<Pair> pairs_;
  bool is_sorted_ = true;
};

}  // namespace orrery::kv
