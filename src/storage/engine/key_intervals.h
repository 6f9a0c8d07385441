// KeyIntervals: a set of keys that is made of intervals [begin, end). Not thread-safe.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace orrery::storage {

class KeyIntervals {
 public:
  // Those that it meets or touches become one with it.
  void Add(std::string_view begin, std::string_view end) {
    if (end <= begin) return;
    const auto first = std::ranges::partition_point(sorted_, [&](const Interval& each) { return each.end < begin; });
    const auto last = std::ranges::partition_point(sorted_, [&](const Interval& each) { return each.begin <= end; });
    if (first != last) {
      begin = std::min<std::string_view>(begin, first->begin);
      end = std::max<std::string_view>(end, std::prev(last)->end);
    }
    Interval united{std::string(begin), std::string(end)};
    sorted_.insert(sorted_.erase(first, last), std::move(united));
  }
  bool Contains(std::string_view key) const {
    const auto it = std::ranges::partition_point(sorted_, [&](const Interval& each) { return each.end <= key; });
    return it != sorted_.end() && it->begin <= key;
  }
  size_t size() const { return sorted_.size(); }
  void Clear() { sorted_.clear(); }

 private:
  struct Interval {
    std::string begin;
    std::string end;
  };
  std::vector<Interval> sorted_;
};

}  // namespace orrery::storage
