#include "orrery/kv/concurrency/point_reads.h"

#include <utility>

namespace orrery::kv {

void PointReads::Grow() {
  Sets before = std::exchange(sets_, Sets(std::max<size_t>(sets_.size() * 2, 1)));
  for (size_t i = 0; i < before.size(); ++i) {
    for (const size_t half : {i, i + before.size()}) sets_[half].forgotten = before[i].forgotten;
    for (size_t place = 0; place < kPlaces; ++place) {
      if (before[i].reads[place].ts.IsZero()) continue;
      Set& set = sets_[IndexOf(before[i].hashes[place])];
      set.hashes[place] = before[i].hashes[place];
      set.reads[place] = before[i].reads[place];
    }
  }
}

void PointReads::Add(uint64_t hash, const ReadMark& read) {
  latest_.Add(read);
  if (sets_.empty()) Grow();
  while (true) {
    Set& set = sets_[IndexOf(hash)];
    const auto known = std::find(set.hashes.begin(), set.hashes.end(), hash);
    if (known != set.hashes.end()) return set.reads[size_t(known - set.hashes.begin())].Add(read);
    const auto oldest = std::min_element(set.reads.begin(), set.reads.end(),
                                         [](const ReadMark& a, const ReadMark& b) { return a.ts < b.ts; });
    // In a large table, some set is full long before the table is.
    const bool is_crowded = count_ >= sets_.size() * kPlaces / 8 || sets_.size() < kSmallSets;
    if (oldest->ts.IsZero()) ++count_;
    if (!oldest->ts.IsZero() && is_crowded && sets_.size() * 2 <= sets_max_) {
      Grow();
      continue;
    }
    set.forgotten.Forward(std::min(oldest->ts, read.ts));
    if (read.ts < oldest->ts) return;
    set.hashes[size_t(oldest - set.reads.begin())] = hash;
    *oldest = read;
    return;
  }
}

Timestamp PointReads::ForgetUpTo(Timestamp ts) {
  size_t later = 0;
  for (size_t i = 0; latest_.ts > ts && i < sets_.size(); ++i)
    later += size_t(std::ranges::count_if(sets_[i].reads, [ts](const ReadMark& read) { return read.ts > ts; }));
  Timestamp forgotten;
  if (later > count_ / 4) return forgotten;
  count_ = 0;
  for (const Set& set : std::exchange(sets_, {})) {
    forgotten.Forward(set.forgotten);
    for (size_t place = 0; place < kPlaces; ++place) {
      if (set.reads[place].ts > ts) Add(set.hashes[place], set.reads[place]);
      else forgotten.Forward(set.reads[place].ts);
    }
  }
  return forgotten;
}

ReadMark PointReads::Get(uint64_t hash) const {
  if (sets_.empty()) return {};
  const Set& set = sets_[IndexOf(hash)];
  ReadMark out{set.forgotten, {}};
  const auto known = std::find(set.hashes.begin(), set.hashes.end(), hash);
  if (known != set.hashes.end()) out.Add(set.reads[size_t(known - set.hashes.begin())]);
  return out;
}

void PointReads::Expect(uint64_t hash) const {
  constexpr size_t kLineBytes = 64;
  if (sets_.empty()) return;
  const char* const set = reinterpret_cast<const char*>(&sets_[IndexOf(hash)]);
  for (size_t at = 0; at < sizeof(Set); at += kLineBytes) __builtin_prefetch(set + at, 1);
}

}  // namespace orrery::kv
