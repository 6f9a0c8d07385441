#include "sql/exec/columnar/key_table.h"

#include <bit>

#include "orrery/sql/types/compare.h"

namespace orrery::sql::columnar {
namespace {

uint64_t MixHash(uint64_t hash, uint64_t value) {
  value = (value + hash) * 0x9E3779B97F4A7C15;
  value = (value ^ value >> 32) * 0xD6E8FEB86659FD93;
  return value ^ value >> 32;
}

}  // namespace

Buffer<uint64_t> HashKeys(std::span<const Comparator> types, std::span<const VectorPtr> keys, size_t size) {
  Buffer<uint64_t> hashes(size, 1);
  for (size_t k = 0; k < keys.size(); ++k) {
    const Vector& key = *keys[k];
    if (key.form == Form::kInt && key.tags.empty()) {
      for (size_t i = 0; i < size; ++i) hashes[i] = MixHash(hashes[i], uint64_t(key.words[i]));
      continue;
    }
    const auto hash_of = [&](size_t i) -> uint64_t {
      if (key.IsNull(i)) return INT64_MAX;
      if (key.form == Form::kInt) return uint64_t(key.words[i]);
      return key.has_datums() ? types[k].Hash(key.Stored(i)) : types[k].Hash(key.At(i));
    };
    const auto repeats = key.form == Form::kInt ? std::nullopt : FindRepetitions(keys.subspan(k, 1), size);
    Buffer<uint64_t> known;
    if (repeats)
      for (const uint32_t row : repeats->firsts) known.push_back(hash_of(row));
    for (size_t i = 0; i < size; ++i)
      hashes[i] = MixHash(hashes[i], repeats ? known[repeats->first_of[i]] : hash_of(i));
  }
  return hashes;
}

bool AreNotDistinct(Comparator type, const Vector& a, size_t i, const Vector& b, size_t j) {
  if (a.IsNull(i) || b.IsNull(j)) return a.IsNull(i) == b.IsNull(j);
  if (a.HasWordsLike(b) && a.form != Form::kFloat) return a.words[i] == b.words[j];
  if (!a.has_datums() || !b.has_datums()) return type.Equal(a.At(i), b.At(j));
  if (type.type() == oid::kText || type.type() == oid::kVarchar)
    return a.Stored(i).as_bytes() == b.Stored(j).as_bytes();
  return type.Equal(a.Stored(i), b.Stored(j));
}

bool KeyTable::HasKey(size_t number, std::span<const VectorPtr> keys, size_t row) const {
  for (size_t k = 0; k < keys.size(); ++k) {
    const Vector& a = keys_[k];
    const Vector& b = *keys[k];
    const bool are_plain = a.form == Form::kInt && a.tags.empty() && b.tags.empty();
    if (are_plain ? a.words[number] != b.words[row] : !AreNotDistinct(types_[k], a, number, b, row)) return false;
  }
  return true;
}

Selection KeyTable::FindOrAdd(std::span<const VectorPtr> keys, size_t size) {
  if (keys.empty()) {
    size_ = 1;
    return Selection(size, 0);
  }
  auto repeats = FindRepetitions(keys, size);
  if (!repeats) return FindOrAddEach(keys, size);
  std::vector<VectorPtr> firsts;
  for (const VectorPtr& key : keys) firsts.push_back(Gather(key, 0, repeats->firsts.data(), repeats->firsts.size()));
  const Selection numbers = FindOrAddEach(firsts, repeats->firsts.size());
  for (uint32_t& first : repeats->first_of) first = numbers[first];
  return std::move(repeats->first_of);
}

Selection KeyTable::FindOrAddEach(std::span<const VectorPtr> keys, size_t size) {
  constexpr size_t kDistance = 16;
  Reserve(size_ + size);
  const Buffer<uint64_t> hashes = HashKeys(types_, keys, size);
  Selection numbers(size);
  for (size_t i = 0; i < size; ++i) {
    if (i + kDistance < size) Prefetch(hashes[i + kDistance]);
    Slot& slot = slots_[Probe(keys, i, hashes[i])];
    if (slot.number == kNoRow) {
      slot = {uint32_t(hashes[i]), uint32_t(size_++)};
      for (size_t k = 0; k < keys.size(); ++k) keys_[k].Append(*keys[k], i);
    }
    numbers[i] = slot.number;
  }
  return numbers;
}

void KeyTable::Reserve(size_t keys) {
  constexpr size_t kFewKeys = 1 << 15;  // so small a table grows faster
  if (2 * keys <= slots_.size()) return;
  const size_t count = std::bit_ceil((keys < kFewKeys ? 4 : 2) * keys);
  for (const Slot slot : std::exchange(slots_, std::vector<Slot>(count))) {
    if (slot.number == kNoRow) continue;
    size_t at = slot.hash & (count - 1);
    while (slots_[at].number != kNoRow) at = (at + 1) & (count - 1);
    slots_[at] = slot;
  }
}

uint64_t KeyTable::bytes() const {
  uint64_t bytes = slots_.size() * sizeof(Slot);
  for (const Vector& key : keys_) bytes += key.bytes();
  return bytes;
}

std::vector<Vector> KeyTable::TakeKeys() { return std::exchange(*this, KeyTable(types_)).keys_; }

}  // namespace orrery::sql::columnar
