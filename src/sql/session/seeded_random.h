// SeededRandom yields the numbers of random() after setseed(). It is the generator xoroshiro128** of Blackman and
// Vigna, initialized by splitmix64, so a seed gives the same numbers as in PostgreSQL 15. Not thread-safe.
#pragma once

#include <array>
#include <bit>
#include <cstdint>

namespace orrery::sql {

class SeededRandom {
 public:
  // `seed` is between -1 and 1.
  explicit SeededRandom(double seed) {
    auto counter = uint64_t(int64_t(seed * (0x1p52 - 1)));
    for (uint64_t& word : state_) {
      word = counter += 0x9E3779B97F4A7C15;
      word = (word ^ word >> 30U) * 0xBF58476D1CE4E5B9;
      word = (word ^ word >> 27U) * 0x94D049BB133111EB;
      word ^= word >> 31U;
    }
  }

  uint64_t Next() {
    const uint64_t first = state_[0], mixed = first ^ state_[1];
    state_ = {std::rotl(first, 24) ^ mixed ^ mixed << 16U, std::rotl(mixed, 37)};
    return std::rotl(first * 5, 7) * 9;
  }

 private:
  std::array<uint64_t, 2> state_{};
};

}  // namespace orrery::sql
