#include "cache/values/hyper_log_log.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cache/commands.h"

namespace orrery::cache {

namespace {

// The header is the magic, the encoding (1: sparse), three unused bytes and a cached count.
constexpr std::string_view kSketchMagic = "HYLL";
constexpr size_t kSketchHeaderBytes = 16;

uint64_t LittleEndian(std::string_view bytes) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes.size(); ++i) value |= uint64_t(uint8_t(bytes[i])) << 8 * i;
  return value;
}

// MurmurHash64A.
uint64_t HashElement(std::string_view bytes) {
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  constexpr uint64_t kSeed = 0xadc83b19;
  const auto fold = [](uint64_t value) { return value ^ value >> 47; };
  uint64_t hash = kSeed ^ bytes.size() * kFactor;
  for (; bytes.size() >= 8; bytes.remove_prefix(8))
    hash = (hash ^ fold(LittleEndian(bytes.substr(0, 8)) * kFactor) * kFactor) * kFactor;
  if (!bytes.empty()) hash = (hash ^ LittleEndian(bytes)) * kFactor;
  return fold(fold(hash) * kFactor);
}

}  // namespace

bool HyperLogLog::Raise(size_t index, uint32_t rank) {
  if (rank <= ranks_[index]) return false;
  ranks_[index] = uint8_t(rank);
  return true;
}

bool HyperLogLog::Add(std::string_view element) {
  const uint64_t hash = HashElement(element);
  return Raise(hash % kRegisters, uint32_t(1 + std::min(std::countr_zero(hash >> kIndexBits), kRankBits)));
}

// A run is 00nnnnnn or 01nnnnnn nnnnnnnn for n + 1 zeros, or 1rrrrrnn for n + 1 registers of rank r + 1.
bool HyperLogLog::MergeSparse(std::string_view runs) {
  size_t index = 0;
  for (size_t i = 0; i < runs.size(); ++i) {
    const uint32_t code = uint8_t(runs[i]);
    size_t extra = code % (code < 0x80 ? 64 : 4);
    if (code >> 6 == 1) {
      if (++i == runs.size()) return false;
      extra = extra << 8 | uint8_t(runs[i]);
    }
    if (index + extra >= kRegisters) return false;
    for (size_t n = 0; code >= 0x80 && n <= extra; ++n) Raise(index + n, code / 4 % 32 + 1);
    index += extra + 1;
  }
  return index == kRegisters;
}

Status HyperLogLog::Merge(std::string_view encoded) {
  const bool has_header = encoded.size() >= kSketchHeaderBytes && encoded.starts_with(kSketchMagic);
  if (has_header && encoded[kSketchMagic.size()] == 1)
    return MergeSparse(encoded.substr(kSketchHeaderBytes)) ? OkStatus()
                                                           : Refusal("INVALIDOBJ Corrupted HLL object detected");
  if (!has_header || encoded[kSketchMagic.size()] != 0 || encoded.size() != kSketchHeaderBytes + kDenseBytes)
    return Refusal("WRONGTYPE Key is not a valid HyperLogLog string value.");
  for (size_t index = 0; index < kRegisters; index += 4) {  // four registers fill three bytes
    const uint64_t bits = LittleEndian(encoded.substr(kSketchHeaderBytes + index / 4 * 3, 3));
    for (size_t n = 0; n < 4; ++n) Raise(index + n, (bits >> 6 * n) % 64);
  }
  return OkStatus();
}

std::optional<std::string> HyperLogLog::EncodeSparse() const {
  constexpr size_t kSparseBytesMax = 3000;
  std::string runs;
  for (size_t index = 0; index < kRegisters;) {
    const size_t rank = ranks_[index];
    if (rank > 32 || runs.size() > kSparseBytesMax) return std::nullopt;
    size_t extra = 0;
    while (++index < kRegisters && ranks_[index] == rank && (rank == 0 || extra < 3)) ++extra;
    if (extra >= 64) runs += char(0x40 | extra >> 8);
    runs += char(rank == 0 ? extra : 0x80 | (rank - 1) << 2 | extra);
  }
  return runs;
}

std::string HyperLogLog::Encode() const {
  std::string out(kSketchMagic);
  out.resize(kSketchHeaderBytes);
  out.back() = char(0x80);  // no count is cached
  if (const auto runs = EncodeSparse()) {
    out[kSketchMagic.size()] = 1;
    return out + *runs;
  }
  for (size_t index = 0; index < kRegisters; index += 4) {
    const int bits = ranks_[index] | ranks_[index + 1] << 6 | ranks_[index + 2] << 12 | ranks_[index + 3] << 18;
    out += {char(bits), char(bits >> 8), char(bits >> 16)};
  }
  return out;
}

// The improved estimator of O. Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017). Its term
// for saturated registers matters only near 2^64 elements, and is left out.
int64_t HyperLogLog::Estimate() const {
  std::array<int, 64> counts{};
  for (const uint8_t rank : ranks_) ++counts[rank];
  if (counts[0] == kRegisters) return 0;
  double sum = counts[0];
  double empty_share = sum / kRegisters;
  for (int k = 1; k < 64; ++k) {
    empty_share *= empty_share;
    sum += std::ldexp(empty_share * kRegisters, k - 1) + std::ldexp(counts[size_t(k)], -k);
  }
  return std::llround(std::min(double(kRegisters * kRegisters) / (2 * std::log(2.0) * sum), 0x1p62));
}

}  // namespace orrery::cache
