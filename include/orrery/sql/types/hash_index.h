// HashIndex: numbers 0, 1, 2 …, found again by the hash each was added with, in that order. Hashes may collide: who
// looks up compares what the numbers stand for. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace orrery::sql {

// Of a million entries hardly any is in the processor's caches: a look-up touches one line of memory, and Prefetch asks
// for it ahead.
class HashIndex {
 public:
  static constexpr int32_t kNone = -1;

  void Clear() {
    places_ = std::vector<Place>();
    next_.clear();
    used_ = 0;
  }
  size_t size() const { return next_.size(); }
  // The next number.
  void Add(uint64_t hash) {
    if (used_ >= places_.size() / 4 * 3) Grow();
    const auto number = int32_t(next_.size());
    next_.push_back(kNone);
    Place& place = places_[Find(hash)];
    if (place.first == kNone) {
      place = {hash, number, number};
      ++used_;
      return;
    }
    next_[size_t(place.last)] = number;
    place.last = number;
  }
  int32_t First(uint64_t hash) const { return places_.empty() ? kNone : places_[Find(hash)].first; }
  int32_t Next(int32_t number) const { return next_[size_t(number)]; }
  void Prefetch(uint64_t hash) const {
    if (!places_.empty()) __builtin_prefetch(&places_[Begin(hash)]);
  }

  // Of an entry, for memory accounting.
  static constexpr uint64_t kEntryBytes = 36;

 private:
  struct Place {
    uint64_t hash = 0;
    int32_t first = kNone;  // kNone: the place is free
    int32_t last = kNone;
  };
  static constexpr size_t kPlacesMin = 16;

  size_t Begin(uint64_t hash) const { return size_t(hash * 0x9E3779B97F4A7C15 >> 32) & (places_.size() - 1); }
  // Where the hash is, or may go. Some place is always free.
  size_t Find(uint64_t hash) const {
    size_t at = Begin(hash);
    while (places_[at].first != kNone && places_[at].hash != hash) at = (at + 1) & (places_.size() - 1);
    return at;
  }
  void Grow() {
    std::vector<Place> old(places_.empty() ? kPlacesMin : places_.size() * 2);
    old.swap(places_);
    for (const Place& place : old)
      if (place.first != kNone) places_[Find(place.hash)] = place;
  }

  std::vector<Place> places_;  // a power of two, at most three quarters in use
  std::vector<int32_t> next_;
  size_t used_ = 0;
};

}  // namespace orrery::sql
