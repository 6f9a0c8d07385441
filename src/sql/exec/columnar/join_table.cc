#include "sql/exec/columnar/join_table.h"

#include <algorithm>
#include <bit>

namespace orrery::sql::columnar {

Selection KeyFilter::Select(std::span<const uint64_t> hashes) const {
  Selection rows(hashes.size());
  size_t count = 0;
  for (size_t i = 0; i < hashes.size(); ++i) {
    rows[count] = uint32_t(i);
    count += (~words[hashes[i] & (words.size() - 1)] & BitsOf(hashes[i])) == 0 ? 1 : 0;
  }
  rows.resize(count);
  return rows;
}

JoinTable::JoinTable(ColumnBatch rows, std::vector<uint32_t> keys, std::vector<Oid> types)
    : rows_(std::move(rows)), keys_(std::move(keys)), types_(std::move(types)), numbers_(types_) {
  const Vector& first_key = *rows_.Values(keys_[0]);
  if (first_key.form == Form::kInt) bounds_ = BoundsOf(first_key);
  const uint64_t range = uint64_t(bounds_.second) - uint64_t(bounds_.first);
  is_dense_ = keys_.size() == 1 &&
              range < (1 << 18) + uint64_t{6} * size() + std::min<uint64_t>(3 << 19, uint64_t{32} * size());
  first_.resize(is_dense_ ? range + 1 : size());
  present_.resize(first_.size() / 64 + 1);
  if (is_dense_) {
    for (uint32_t row = size(); row-- > 0;)
      if (!first_key.IsNull(row)) Link(size_t(first_key.words[row] - bounds_.first), row);
    return;
  }
  numbers_.Reserve(size());
  for (uint32_t end = size(); end > 0;) {
    const uint32_t begin = end - std::min<uint32_t>(end, kBatchRows);
    const std::vector<VectorPtr> values = rows_.Slice(begin, end).Values(keys_);
    const Selection numbers = numbers_.FindOrAdd(values, end - begin);
    while (end > begin) {
      const size_t i = --end - begin;
      if (std::ranges::none_of(values, [i](const VectorPtr& key) { return key->IsNull(i); })) Link(numbers[i], end);
    }
  }
  filter_ = MakeFilter();
}

// Rows are linked from the last to the first, so that matches come in the order of the input.
void JoinTable::Link(size_t number, uint32_t row) {
  if ((present_[number / 64] >> number % 64 & 1) != 0) {
    if (next_.empty()) next_.assign(size(), kNoRow);
    next_[row] = first_[number];
  }
  present_[number / 64] |= uint64_t{1} << number % 64;
  first_[number] = row;
}

KeyFilter JoinTable::MakeFilter() const {
  KeyFilter filter{std::vector<uint64_t>(std::min<size_t>(1 << 19, std::bit_ceil(size() / 4 + 64)))};
  for (size_t begin = 0; begin < size(); begin += kBatchRows) {
    ColumnBatch batch = rows_.Slice(begin, std::min<size_t>(size(), begin + kBatchRows));
    for (const uint64_t hash : HashKeys(types_, batch.Values(keys_), batch.size))
      filter.words[hash & (filter.words.size() - 1)] |= KeyFilter::BitsOf(hash);
  }
  return filter;
}

JoinTable::Matches JoinTable::Find(std::span<const VectorPtr> keys, size_t size) const {
  Matches out{Selection(size), Selection(size)};
  size_t count = 0;
  const uint64_t absent = first_.size();
  const auto add = [&](size_t row, uint64_t number) {
    number = std::min(number, absent);
    out.left[count] = uint32_t(row);
    out.right[count] = uint32_t(number);
    count += present_[number / 64] >> number % 64 & 1;
  };
  if (is_dense_) {
    const Vector& key = *keys[0];
    for (size_t i = 0; i < size; ++i) add(i, key.IsNull(i) ? absent : uint64_t(key.words[i]) - uint64_t(bounds_.first));
  } else {
    constexpr size_t kDistance = 16;
    const Buffer<uint64_t> hashes = HashKeys(types_, keys, size);
    const Selection rows = filter_.Select(hashes);
    for (size_t i = 0; i < rows.size(); ++i) {
      if (i + kDistance < rows.size()) numbers_.Prefetch(hashes[rows[i + kDistance]]);
      add(rows[i], numbers_.Find(keys, rows[i], hashes[rows[i]]));
    }
  }
  out.left.resize(count);
  out.right.resize(count);
  for (uint32_t& number : out.right) number = first_[number];
  return out;
}

uint64_t JoinTable::bytes() const {
  uint64_t bytes = numbers_.bytes() + 8 * (filter_.words.size() + present_.size()) + 4 * (first_.size() + next_.size());
  for (const Column& column : rows_.columns) bytes += column.values ? column.values->bytes() : 0;
  return bytes;
}

}  // namespace orrery::sql::columnar
