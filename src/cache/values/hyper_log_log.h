// HyperLogLog estimates the number of distinct elements, with a standard error of 0.81%. Its hash function and its
// encodings are those of Redis, so that GET and SET can move a value between the two. A plain value.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"

namespace orrery::cache {

class HyperLogLog {
 public:
  // Adds the elements of an encoded one. Refuses other strings.
  Status Merge(std::string_view encoded);
  // Returns whether the state has changed.
  bool Add(std::string_view element);
  int64_t Estimate() const;
  std::string Encode() const;

 private:
  static constexpr int kIndexBits = 14;
  static constexpr int kRankBits = 64 - kIndexBits;
  static constexpr size_t kRegisters = size_t{1} << kIndexBits;
  static constexpr size_t kDenseBytes = kRegisters * 6 / 8;

  bool Raise(size_t index, uint32_t rank);
  bool MergeSparse(std::string_view runs);
  std::optional<std::string> EncodeSparse() const;

  std::array<uint8_t, kRegisters> ranks_{};  // each below 64
};

}  // namespace orrery::cache
