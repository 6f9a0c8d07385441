// LruMap is an ordered map of limited size that evicts the least recently used entries. Not thread-safe.
#pragma once

#include <cstdint>
#include <iterator>
#include <list>
#include <map>
#include <string>
#include <utility>

namespace orrery::sql::columnar {

template <class Value>
class LruMap {
 public:
  struct Entry {
    Value value;
    uint64_t bytes = 0;
    std::list<std::string>::iterator use;
  };
  using Entries = std::map<std::string, Entry, std::less<>>;
  using Position = typename Entries::const_iterator;

  explicit LruMap(uint64_t bytes_max) : bytes_max_(bytes_max) {}
  const Entries& entries() const { return entries_; }
  uint64_t bytes() const { return bytes_; }

  const Value& Use(Position at) {
    uses_.splice(uses_.end(), uses_, at->second.use);
    return at->second.value;
  }
  Position Erase(Position at) {
    bytes_ -= at->second.bytes;
    uses_.erase(at->second.use);
    return entries_.erase(at);
  }
  void Put(const std::string& key, Value value, uint64_t bytes) {
    constexpr uint64_t kNodeBytes = 256;
    bytes += kNodeBytes + 2 * key.size();
    if (const auto old = entries_.find(key); old != entries_.end()) Erase(old);
    if (bytes > bytes_max_) return;
    while (bytes_ + bytes > bytes_max_) Erase(entries_.find(uses_.front()));
    entries_[key] = {std::move(value), bytes, uses_.insert(uses_.end(), key)};
    bytes_ += bytes;
  }

 private:
  const uint64_t bytes_max_;
  uint64_t bytes_ = 0;
  Entries entries_;
  std::list<std::string> uses_;  // the oldest first
};

}  // namespace orrery::sql::columnar
