// KeyTable numbers distinct keys in the order of their first appearance. NULLs equal each other. Const methods are
// thread-safe.
#pragma once

#include <span>
#include <utility>
#include <vector>

#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/oid.h"
#include "sql/exec/columnar/vector.h"

namespace orrery::sql::columnar {

inline constexpr uint32_t kNoRow = UINT32_MAX;

// The same on every node and for every form.
Buffer<uint64_t> HashKeys(std::span<const Comparator> types, std::span<const VectorPtr> keys, size_t size);
bool AreNotDistinct(Comparator type, const Vector& a, size_t i, const Vector& b, size_t j);

class KeyTable {
 public:
  explicit KeyTable(std::vector<Comparator> types) : types_(std::move(types)), keys_(types_.size()) {}

  // The number of each row's key.
  Selection FindOrAdd(std::span<const VectorPtr> keys, size_t size);
  uint32_t Find(std::span<const VectorPtr> keys, size_t row, uint64_t hash) const {
    return slots_[Probe(keys, row, hash)].number;
  }
  void Prefetch(uint64_t hash) const { __builtin_prefetch(&slots_[hash & (slots_.size() - 1)]); }
  void Reserve(size_t keys);

  size_t size() const { return size_; }
  uint64_t bytes() const;
  // Empties the table.
  std::vector<Vector> TakeKeys();

 private:
  struct Slot {
    uint32_t hash = 0;
    uint32_t number = kNoRow;
  };
  Selection FindOrAddEach(std::span<const VectorPtr> keys, size_t size);
  size_t Probe(std::span<const VectorPtr> keys, size_t row, uint64_t hash) const {
    for (size_t at = hash;; ++at) {
      at &= slots_.size() - 1;
      const Slot slot = slots_[at];
      if (slot.number == kNoRow || (slot.hash == uint32_t(hash) && HasKey(slot.number, keys, row))) return at;
    }
  }
  bool HasKey(size_t number, std::span<const VectorPtr> keys, size_t row) const;

  std::vector<Comparator> types_;
  std::vector<Vector> keys_;
  std::vector<Slot> slots_ = std::vector<Slot>(1);  // a power of two, at most half in use
  size_t size_ = 0;
};

}  // namespace orrery::sql::columnar
