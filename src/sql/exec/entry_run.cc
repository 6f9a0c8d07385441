#include "sql/exec/entry_run.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "boost/sort/pdqsort/pdqsort.hpp"
#include "orrery/base/headed_key.h"
#include "orrery/base/wire.h"

namespace orrery::sql {
namespace {

constexpr size_t kChunkBytes = size_t{1} << 20;

char* PutSize(char* out, size_t size) {
  while (size >= 0x80) {
    *out++ = char(size | 0x80);
    size >>= 7;
  }
  *out++ = char(size);
  return out;
}

size_t TakeSize(const char*& in) {
  size_t size = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = uint8_t(*in++);
    size |= size_t(byte & 0x7F) << shift;
    if (byte < 0x80) return size;
  }
}

struct Entry {
  std::string_view key;
  std::string_view value;
};
Entry EntryAt(const char* at) {
  const size_t key_bytes = TakeSize(at);
  const size_t value_bytes = TakeSize(at);
  return {{at, key_bytes}, {at + key_bytes, value_bytes}};
}

}  // namespace

void EntryRun::Append(std::string_view key, std::string_view value) {
  key.remove_prefix(prefix_.size());
  constexpr size_t kSizesMax = 20;  // two varints
  const size_t bytes = key.size() + value.size() + kSizesMax;
  if (bytes > free_bytes_) {
    const size_t chunk = std::max(bytes, kChunkBytes);
    chunks_.push_back({.bytes = std::make_unique_for_overwrite<char[]>(chunk)});
    chunk_bytes_ += chunk;
    free_ = chunks_.back().bytes.get();
    free_bytes_ = chunk;
  }
  char* out = PutSize(PutSize(free_, key.size()), value.size());
  if (count_++ == 0) {
    first_ = out;
    common_bytes_ = key.size();
  } else {
    const size_t end = std::min(common_bytes_, key.size());
    common_bytes_ = 0;
    while (common_bytes_ < end && key[common_bytes_] == first_[common_bytes_]) ++common_bytes_;
  }
  std::memcpy(out, key.data(), key.size());
  out += key.size();
  if (!value.empty()) std::memcpy(out, value.data(), value.size());
  out += value.size();
  free_bytes_ -= size_t(out - free_);
  free_ = out;
  chunks_.back().end = out;
}

// Calls f(head, where the entry is) for each, as they came.
template <class F>
void EntryRun::ForEach(F&& f) const {
  for (const Chunk& chunk : chunks_) {
    for (const char* at = chunk.bytes.get(); at != chunk.end;) {
      const Entry entry = EntryAt(at);
      f(HeadOf(entry.key.substr(common_bytes_)), at);
      at = entry.value.data() + entry.value.size();
    }
  }
}

EntryRun::Heads EntryRun::LookAtHeads() const {
  Heads heads;
  uint64_t last = 0;
  ForEach([&](uint64_t head, const char* at) {
    heads.ascending = heads.ascending && (head > last || at == chunks_[0].bytes.get());
    last = head;
    heads.least = std::min(heads.least, head);
    heads.greatest = std::max(heads.greatest, head);
  });
  return heads;
}

// Sorts by the heads' first bits in one step, so that what remains is pieces that fit into a processor's cache. More
// and shorter ones cost more to fill than they save: each lies on a page of its own.
void EntryRun::Distribute(const Heads& heads) {
  constexpr int kPiecesBits = 13;
  const int bits = std::bit_width(heads.greatest - heads.least);
  const int shift = std::max(0, bits - std::min(kPiecesBits, int(std::bit_width(count_))));
  const auto piece = [&](uint64_t head) { return size_t((head - heads.least) >> shift); };
  std::vector<size_t> ends(piece(heads.greatest) + 1);
  ForEach([&](uint64_t head, const char*) { ++ends[piece(head)]; });
  size_t begin = 0;
  for (size_t& end : ends) begin += std::exchange(end, begin);  // it becomes the end as the piece is filled
  ForEach([&](uint64_t head, const char* at) { items_[ends[piece(head)]++] = {head, at}; });
  begin = 0;
  for (const size_t end : ends) {
    boost::sort::pdqsort_branchless(&items_[begin], &items_[end], [](const Item& a, const Item& b) {
      return a.head != b.head ? a.head < b.head : EntryAt(a.at).key < EntryAt(b.at).key;
    });
    begin = end;
  }
}

std::optional<EntryRun::Found> EntryRun::Sort() {
  next_ = 0;
  if (empty()) return std::nullopt;
  items_ = std::make_unique_for_overwrite<Item[]>(count_);
  const Heads heads = LookAtHeads();
  if (heads.ascending) {
    Item* item = items_.get();
    ForEach([&](uint64_t head, const char* at) { *item++ = {head, at}; });
    return std::nullopt;
  }
  Distribute(heads);
  const std::span<const Item> items(items_.get(), count_);
  const auto again = std::adjacent_find(items.begin(), items.end(), [](const Item& a, const Item& b) {
    return a.head == b.head && EntryAt(a.at).key == EntryAt(b.at).key;
  });
  if (again == items.end()) return std::nullopt;
  return FoundAt(again->at);
}

EntryRun::Found EntryRun::FoundAt(const char* at) const {
  const Entry entry = EntryAt(at);
  return {prefix_ + std::string(entry.key), std::string(entry.value)};
}

// Entries lie in the order in which they came, so the next ones are asked for before they are needed.
void EntryRun::Give(KvBlock& out) {
  constexpr size_t kAhead = 16;
  if (next_ + kAhead < count_) __builtin_prefetch(items_[next_ + kAhead].at);
  const Entry entry = EntryAt(items_[next_++].at);
  if (key_.size() < prefix_.size()) key_ = prefix_;
  key_.resize(prefix_.size());
  key_.append(entry.key);
  out.Append(key_, entry.value);
}

std::optional<EntryRun::Found> EntryRun::Merge(std::span<EntryRun* const> runs, size_t bytes, KvBlock& out) {
  std::vector<EntryRun*> left;  // that have entries to give
  for (EntryRun* run : runs) {
    if (!run->is_at_end()) left.push_back(run);
  }
  if (!left.empty() && left[0]->chunks_.size() > 1) out.Reserve(bytes + bytes / 16);
  // Heads of different runs say something if the same bytes come before them.
  const bool by_head =
      std::all_of(left.begin(), left.end(), [&](const EntryRun* run) { return run->common() == left[0]->common(); });
  const auto order = [&](const EntryRun& a, const EntryRun& b) {
    const Item& of_a = a.items_[a.next_];
    const Item& of_b = b.items_[b.next_];
    if (by_head && of_a.head != of_b.head) return of_a.head < of_b.head ? -1 : 1;
    return EntryAt(of_a.at).key.compare(EntryAt(of_b.at).key);
  };
  while (out.bytes() < bytes && !left.empty()) {
    size_t least = 0;
    for (size_t i = 1; i < left.size(); ++i) {
      const int way = order(*left[i], *left[least]);
      if (way == 0) return left[least]->FoundAt(left[least]->items_[left[least]->next_].at);
      if (way < 0) least = i;
    }
    left[least]->Give(out);
    if (left[least]->is_at_end()) left.erase(left.begin() + ptrdiff_t(least));
  }
  return std::nullopt;
}

void EntryRun::Clear() {
  chunks_.clear();
  chunk_bytes_ = 0;
  free_ = nullptr;
  free_bytes_ = 0;
  count_ = 0;
  first_ = nullptr;
  common_bytes_ = 0;
  items_.reset();
  next_ = 0;
}

}  // namespace orrery::sql
