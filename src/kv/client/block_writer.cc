#include "orrery/kv/client/block_writer.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "boost/sort/pdqsort/pdqsort.hpp"
#include "orrery/base/assert.h"
#include "orrery/kv/api/index_of_key.h"

namespace orrery::kv {

void BlockWriter::Add(std::string_view key, std::string_view value) {
  std::array<uint64_t, 2> words = {};
  key.copy(reinterpret_cast<char*>(words.data()), sizeof words);
  const __uint128_t head = __uint128_t{__builtin_bswap64(words[0])} << 64 | __builtin_bswap64(words[1]);
  pairs_.push_back({head, bytes_.size(), uint32_t(key.size()), uint32_t(value.size())});
  bytes_.append(key).append(value);
  is_sorted_ = false;
}

void BlockWriter::AddChange(std::string_view key, const BlockChange& change) {
  Add(key, {});
  const size_t before = bytes_.size();
  EncodeBlockChange(change, bytes_);
  pairs_.back().value_bytes = uint32_t(bytes_.size() - before);
}

void BlockWriter::AddAll(const KvBlock& pairs) {
  bytes_.reserve(bytes_.size() + pairs.bytes());
  for (auto pair = pairs.Begin(); pair.Next();) Add(pair.key(), pair.value());
}

void BlockWriter::Clear() {
  pairs_.clear();
  bytes_.clear();
}

void BlockWriter::Sort() {
  const auto is_before = [&](const Pair& a, const Pair& b) {
    if (a.head != b.head) return a.head < b.head;
    return std::pair(KeyOf(a), a.offset) < std::pair(KeyOf(b), b.offset);
  };
  if (!std::exchange(is_sorted_, true) && !std::ranges::is_sorted(pairs_, is_before))
    boost::sort::pdqsort_branchless(pairs_.data(), pairs_.data() + pairs_.size(), is_before);
}

bool BlockWriter::IsReplaced(size_t position) const {
  return position + 1 < pairs_.size() && pairs_[position + 1].head == pairs_[position].head &&
         KeyOf(pairs_[position + 1]) == KeyOf(pairs_[position]);
}

std::optional<BlockWriter::Repeated> BlockWriter::FindRepeated() {
  Sort();
  std::optional<size_t> first;
  for (size_t i = 0; i < pairs_.size(); ++i) {
    if (IsReplaced(i) && (!first || pairs_[i + 1].offset < pairs_[*first + 1].offset)) first = i;
  }
  if (!first) return std::nullopt;
  return Repeated{KeyOf(pairs_[*first]), ValueOf(pairs_[*first])};
}

KvBlock BlockWriter::BlockAt(size_t& next, const Limits& limits) {
  ORRERY_ASSERT(next < pairs_.size(), "a block begins with a pair");
  constexpr size_t kAhead = 16;
  Sort();
  const auto rest = std::span(pairs_).subspan(next);
  const std::string_view index = IndexOfKey(KeyOf(rest[0]));
  const auto is_of_index = [&](const Pair& pair) { return KeyOf(pair).starts_with(index); };
  const auto left = size_t(std::ranges::partition_point(rest, is_of_index) - rest.begin());
  const size_t share = 1 + (left - 1) / (1 + (left - 1) / limits.pairs_max);
  KvBlock block;
  const size_t end = next + left;
  for (; next < end && block.count() < share && block.bytes() < limits.bytes_max; ++next) {
    if (next + kAhead < end) __builtin_prefetch(KeyOf(pairs_[next + kAhead]).data());
    if (!IsReplaced(next)) block.Append(KeyOf(pairs_[next]), ValueOf(pairs_[next]));
  }
  ORRERY_ASSERT(!block.empty(), "a block has a pair");
  return block;
}

}  // namespace orrery::kv
