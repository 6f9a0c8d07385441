#include "kv/client/write_buffer.h"

#include <algorithm>

#include "orrery/base/assert.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {

constexpr size_t kKeysMostly = 4;  // of a transaction that writes

WriteBuffer::WriteBuffer()
    : limits_{.keys_max = Knob("client.buffered_keys_max"), .bytes_max = Knob("client.buffered_bytes_max")} {}

void WriteBuffer::Clear() {
  entries_.clear();
  bytes_ = 0;
  unsent_ = 0;
  index_entries_ = 0;
  lost_.clear();
  confirmed_.clear();
  moves_.clear();
  positions_.clear();
  puts_.clear();
  retired_.clear();
}

void WriteBuffer::Grow() {
  limits_ = {.keys_max = 16384, .bytes_max = size_t{4} << 20};
  is_reused_ = true;
  Reindex();
}

void WriteBuffer::Add(Entry entry) {
  entries_.push_back(std::move(entry));
  if (positions_.empty() && entries_.size() <= Knob("client.unindexed_writes_max")) return;
  for (size_t i = positions_.size(); i < entries_.size(); ++i)
    positions_.emplace_hint(positions_.end(), entries_[i].key, i);
}

// Recomputes all that follows from the entries.
void WriteBuffer::Reindex() {
  positions_.clear();
  puts_.clear();
  bytes_ = unsent_ = index_entries_ = 0;
  for (Entry& entry : std::exchange(entries_, {})) {
    bytes_ += entry.key.size() + (entry.held ? entry.held->size() : 0);
    unsent_ += entry.unsent() ? 1 : 0;
    index_entries_ += entry.of_index ? 1 : 0;
    for (const Value& value : entry.values) {
      bytes_ += value.bytes ? value.bytes->size() : 0;
      puts_.emplace_back(value.sequence, entries_.size());
    }
    Add(std::move(entry));
  }
  std::ranges::sort(puts_);
}

void WriteBuffer::Retire(const std::vector<uint32_t>& savepoints) {
  const auto has_savepoint = [&](uint32_t from, uint32_t before) {
    const auto next = std::ranges::lower_bound(savepoints, from);
    return next != savepoints.end() && *next < before;
  };
  Retired& latest = retired_.emplace_back();
  latest.entries.swap(entries_);
  latest.moves.swap(moves_);
  if (!puts_.empty()) latest.first_sequence = puts_[0].first;
  for (const Entry& entry : latest.entries) latest.sent_sequence = std::max(latest.sent_sequence, entry.sent_sequence);
  std::erase_if(retired_, [&](const Retired& old) { return !has_savepoint(old.first_sequence, old.sent_sequence); });
  std::erase_if(confirmed_, [&](const Confirmed& c) {
    return c.sent_sequence != 0 && !has_savepoint(c.sequence, c.sent_sequence);
  });
  Reindex();
}

// Takes time in proportion to what is undone. A key that was locked since is forgotten, because the value under its
// lock may be one that is rolled back.
void WriteBuffer::RollBackLatest(uint32_t savepoint) {
  for (; !retired_.empty() && retired_.back().sent_sequence > savepoint; retired_.pop_back()) {
    entries_ = std::move(retired_.back().entries);
    moves_ = std::move(retired_.back().moves);
    std::erase_if(entries_, [&](const Entry& entry) { return entry.sent_sequence <= savepoint; });
    for (Entry& entry : entries_) {
      entry.sent_sequence = 0;
      if (entry.intent_since > savepoint) entry.intent_since = 0;
    }
    Reindex();
  }
  for (; !puts_.empty() && puts_.back().first > savepoint; puts_.pop_back()) {
    auto& values = entries_[puts_.back().second].values;
    if (values.back().bytes) bytes_ -= values.back().bytes->size();
    values.pop_back();
    if (values.empty()) --unsent_;
  }
  for (; !entries_.empty(); entries_.pop_back()) {
    const Entry& entry = entries_.back();
    if (!entry.values.empty() || (!entry.of_index && entry.held_since <= savepoint)) break;
    bytes_ -= entry.key.size() + (entry.held ? entry.held->size() : 0);
    index_entries_ -= entry.of_index ? 1 : 0;
    positions_.erase(entry.key);
  }
}

std::vector<const WriteBuffer::Entry*> WriteBuffer::UnsentIn(const Span& span) const {
  std::vector<const Entry*> out;
  for (auto at = positions_.lower_bound(span.start); at != positions_.end() && at->first < span.end; ++at) {
    if (entries_[at->second].unsent()) out.push_back(&entries_[at->second]);
  }
  if (!positions_.empty()) return out;
  for (const Entry& entry : entries_) {
    if (entry.unsent() && entry.key >= span.start && entry.key < span.end) out.push_back(&entry);
  }
  return out;
}

void WriteBuffer::NoteConfirmed(std::string_view key, uint32_t sequence) {
  const auto is_same = [&](const Confirmed& c) { return c.sent_sequence == 0 && c.key == key; };
  if (std::none_of(confirmed_.begin(), confirmed_.end(), is_same)) confirmed_.push_back({std::string(key), sequence});
}

void WriteBuffer::NoteLocksLost() {
  for (const Entry& entry : entries_) {
    if (entry.is_unwritten()) lost_.emplace(entry.key, entry.held_since);
  }
}

void WriteBuffer::NoteSent(const std::vector<Request>& requests) {
  if (lost_.empty()) return;
  for (const Request& request : requests) {
    if (ReadsRows(request)) continue;
    const Span written = SpanOf(request, {});
    lost_.erase(lost_.lower_bound(written.start),
                written.is_point() ? lost_.upper_bound(written.start) : lost_.lower_bound(written.end));
  }
}

// What is written itself is confirmed by its own condition.
void WriteBuffer::AppendConfirmed(std::vector<Request>& out) const {
  for (const Confirmed& confirmed : confirmed_) {
    if (confirmed.sent_sequence != 0 || Unsent(confirmed.key)) continue;
    out.emplace_back(GetRequest{.key = confirmed.key, .lock = LockStrength::kKeyShared, .mode = GetMode::kMustExist});
  }
}

const WriteBuffer::Entry* WriteBuffer::Find(std::string_view key) const {
  if (!positions_.empty()) {
    const auto found = positions_.find(key);
    return found == positions_.end() ? nullptr : &entries_[found->second];
  }
  const auto it = std::find_if(entries_.begin(), entries_.end(), [&](const Entry& e) { return e.key == key; });
  return it == entries_.end() ? nullptr : &*it;
}

void WriteBuffer::NoteHeld(std::string_view key, const std::optional<std::string>& value, uint32_t sequence,
                           LockStrength lock, Timestamp read_at, Timestamp locked_at) {
  if (auto* known = const_cast<Entry*>(Find(key))) {
    known->lock = storage::Combined(known->lock, lock);
    return;
  }
  const size_t bytes = key.size() + (value ? value->size() : 0);
  if (!HasRoom(1, bytes)) return;
  if (entries_.empty()) entries_.reserve(kKeysMostly);
  bytes_ += bytes;
  Add({.key = std::string(key),
       .held = value,
       .read_at = read_at,
       .locked_at = locked_at,
       .lock = lock,
       .values = {},
       .held_since = sequence});
}

void WriteBuffer::Put(std::string_view key, std::optional<std::string_view> value, uint32_t sequence) {
  auto* entry = const_cast<Entry*>(Find(key));
  ORRERY_ASSERT(entry != nullptr, "WriteBuffer: only held keys are buffered");
  if (!lost_.empty()) lost_.erase(entry->key);
  if (!entry->unsent()) ++unsent_;
  entry->sent_sequence = 0;
  entry->values.push_back({sequence, std::nullopt});
  if (is_reused_) puts_.emplace_back(sequence, size_t(entry - entries_.data()));
  if (!value) return;
  entry->values.back().bytes.emplace(*value);
  bytes_ += value->size();
}

void WriteBuffer::NoteMove(uint32_t sequence, storage::Departure departure) {
  departure.sequence = sequence;
  moves_.push_back(std::move(departure));
}

// Only the last value is sent, so the deletions before it have to be named.
std::vector<storage::Departure> WriteBuffer::DeparturesOf(const Entry& entry) const {
  std::vector<storage::Departure> departures;
  if (entry.of_index) return departures;
  for (const Value& value : entry.values) {
    if (value.bytes) continue;
    const auto move = std::ranges::lower_bound(moves_, value.sequence, {}, &storage::Departure::sequence);
    if (move != moves_.end() && move->sequence == value.sequence) {
      departures.push_back({.step = move->step, .to = move->to});
    } else if (&value != &entry.values.back()) {
      departures.push_back({.step = value.sequence, .to = {}});
    }
  }
  return departures;
}

void WriteBuffer::PutEntry(std::string_view key, std::optional<std::string_view> value, uint32_t sequence) {
  if (Find(key) == nullptr) {
    if (entries_.empty()) entries_.reserve(kKeysMostly);
    bytes_ += key.size();
    Add({.key = std::string(key), .held = std::nullopt, .values = {}, .held_since = sequence - 1, .of_index = true});
    ++index_entries_;
  }
  Put(key, value, sequence);
}

const std::optional<std::string>* WriteBuffer::Unsent(std::string_view key) const {
  if (unsent_ == 0) return nullptr;
  const Entry* entry = Find(key);
  return entry && entry->unsent() ? &entry->values.back().bytes : nullptr;
}

std::optional<std::string> WriteBuffer::Seen(std::string_view key) const {
  const Entry* entry = Find(key);
  ORRERY_ASSERT(entry != nullptr, "WriteBuffer: only held keys are looked at");
  if (entry->values.empty()) return entry->held;
  return entry->values.back().bytes;
}

bool WriteBuffer::OverlapsUnsent(const Span& span) const {
  if (unsent_ == 0) return false;
  return span.is_point() ? Unsent(span.start) != nullptr : !UnsentIn(span).empty();
}

void WriteBuffer::Overlay(const ScanRequest& request, ScanResponse& response) const {
  const bool forward = request.direction == Direction::kForward;
  Span covered = request.span;
  if (response.resume) (forward ? covered.end : covered.start) = forward ? response.resume->start : response.resume->end;
  std::vector<const Entry*> own = UnsentIn(covered);
  if (own.empty()) return;
  const auto before = [forward](std::string_view a, std::string_view b) { return forward ? a < b : b < a; };
  std::sort(own.begin(), own.end(), [&](const Entry* a, const Entry* b) { return before(a->key, b->key); });
  KvBlock merged;
  auto next = own.begin();
  const auto append_own = [&] {
    const std::optional<std::string>& value = (*next)->values.back().bytes;
    if (value) merged.Append((*next)->key, *value);
    ++next;
  };
  for (auto row = response.rows.Begin(); row.Next();) {
    while (next != own.end() && before((*next)->key, row.key())) append_own();
    if (next != own.end() && (*next)->key == row.key()) {
      append_own();
    } else {
      merged.Append(row.key(), row.value());
    }
  }
  while (next != own.end()) append_own();
  response.rows = std::move(merged);
}

void WriteBuffer::AppendRequests(std::vector<Request>& out) const {
  std::vector<const Entry*> sorted;
  sorted.reserve(unsent_);
  for (const Entry& entry : entries_) {
    if (entry.unsent()) sorted.push_back(&entry);
  }
  std::sort(sorted.begin(), sorted.end(), [](const Entry* a, const Entry* b) { return a->key < b->key; });
  out.reserve(out.size() + sorted.size() + 1);  // the caller's EndTxn
  for (const Entry* entry : sorted) {
    const std::optional<std::string>& value = entry->values.back().bytes;
    // Under the lesser lock only writes that keep the key were buffered.
    const KeyColumns columns =
        entry->lock == LockStrength::kNoKeyExclusive ? KeyColumns::kKept : KeyColumns::kMayChange;
    if (entry->intent_since == 0 && !entry->of_index) {
      out.emplace_back(ConditionalPutRequest{.key = entry->key,
                                             .value = value.value_or(""),
                                             .expected = entry->held,
                                             .deletes = uint8_t(value ? 0 : 1),
                                             .key_columns = columns,
                                             .locked_at = entry->locked_at,
                                             .departures = DeparturesOf(*entry)});
    } else if (value) {
      out.emplace_back(PutRequest{.key = entry->key,
                                  .value = *value,
                                  .key_columns = columns,
                                  .is_entry = entry->of_index,
                                  .departures = DeparturesOf(*entry)});
    } else {
      out.emplace_back(
          DeleteRequest{.key = entry->key, .is_entry = entry->of_index, .departures = DeparturesOf(*entry)});
    }
  }
  AppendConfirmed(out);
}

void WriteBuffer::MarkSent(uint32_t last_sequence) {
  for (Entry& entry : entries_) {
    if (!entry.unsent()) continue;
    entry.sent_sequence = last_sequence;
    if (entry.intent_since == 0) entry.intent_since = last_sequence;
  }
  for (Confirmed& confirmed : confirmed_) {
    if (confirmed.sent_sequence == 0) confirmed.sent_sequence = last_sequence;
  }
  unsent_ = 0;
}

void WriteBuffer::RollbackTo(uint32_t savepoint) {
  if (is_reused_) RollBackLatest(savepoint);
  while (!moves_.empty() && moves_.back().sequence > savepoint) moves_.pop_back();
  std::erase_if(confirmed_, [&](const Confirmed& confirmed) { return confirmed.sequence > savepoint; });
  for (Confirmed& confirmed : confirmed_) {
    if (confirmed.sent_sequence > savepoint) confirmed.sent_sequence = 0;
  }
  if (is_reused_) return;
  for (Entry& entry : entries_) {
    while (!entry.values.empty() && entry.values.back().sequence > savepoint) {
      if (entry.values.back().bytes) bytes_ -= entry.values.back().bytes->size();
      entry.values.pop_back();
    }
    if (entry.sent_sequence > savepoint) entry.sent_sequence = 0;
  }
  positions_.clear();  // Add computes them again
  // Without a write of its own nothing says that it is ours to write.
  std::erase_if(entries_, [&](const Entry& entry) {
    if (!entry.of_index || !entry.values.empty()) return false;
    bytes_ -= entry.key.size();
    --index_entries_;
    return true;
  });
  unsent_ = size_t(std::count_if(entries_.begin(), entries_.end(), [](const Entry& e) { return e.unsent(); }));
}

void WriteBuffer::ForgetHeldSince(uint32_t savepoint) {
  std::erase_if(lost_, [&](const auto& lock) { return lock.second > savepoint; });
  if (is_reused_) return;  // RollBackLatest has done it
  positions_.clear();
  std::erase_if(entries_, [&](const Entry& entry) {
    if (entry.held_since <= savepoint) return false;
    bytes_ -= entry.key.size() + (entry.held ? entry.held->size() : 0);
    index_entries_ -= entry.of_index ? 1 : 0;
    return true;
  });
  for (Entry& entry : entries_) {
    if (entry.intent_since > savepoint) entry.intent_since = 0;
  }
}

}  // namespace orrery::kv
