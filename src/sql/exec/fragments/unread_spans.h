// UnreadSpans is what a scan has yet to read. It makes sure that each key is read once. Not thread-safe.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/kv/api/keys.h"

namespace orrery::sql::columnar {

class UnreadSpans {
 public:
  // They must be disjoint.
  explicit UnreadSpans(const std::vector<kv::Span>& spans) {
    for (const kv::Span& span : spans) ends_[span.start] = span.end;
  }

  bool empty() const { return ends_.empty(); }
  kv::Span First() const { return {ends_.begin()->first, ends_.begin()->second}; }
  // The first `count` of them, ascending.
  std::vector<kv::Span> List(size_t count = SIZE_MAX) const {
    std::vector<kv::Span> out;
    for (auto at = ends_.begin(); at != ends_.end() && out.size() < count; ++at) out.push_back({at->first, at->second});
    return out;
  }

  Status Remove(const kv::Span& span) {
    auto at = ends_.upper_bound(span.start);
    if (at == ends_.begin() || (--at)->second < span.end)
      return InternalError("a fragment returned rows that were not assigned to it");
    if (span.end < at->second) ends_[span.end] = at->second;
    at->second = span.start;
    if (at->first == at->second) ends_.erase(at);
    return OkStatus();
  }

 private:
  std::map<std::string, std::string> ends_;  // by start
};

}  // namespace orrery::sql::columnar
