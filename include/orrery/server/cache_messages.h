// What a node tells of its cache, for `orrery.cache` and `orrery.cache_keys` (docs/formats/admin_messages.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/runtime/transport.h"

namespace orrery::server {

struct CachedKeyReport {
  std::string name;  // as Redis clients write it
  uint64_t hits = 0;
  int64_t written_ns = 0;  // wall clock; 0: the node has no replica of the row, or there is no such row
  uint64_t bytes = 0;      // of the row; as that
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, hits);
    v(3, written_ns);
    v(4, bytes);
  }
};

struct CacheReport {
  NodeId node;
  uint64_t clients = 0;
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t rows = 0;
  uint64_t bytes = 0;
  uint64_t lent_bytes = 0;
  uint64_t reads_lent = 0;
  uint64_t reads_asked = 0;
  std::vector<CachedKeyReport> keys;  // the hottest first
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, clients);
    v(3, hits);
    v(4, misses);
    v(5, rows);
    v(6, bytes);
    v(7, lent_bytes);
    v(8, reads_lent);
    v(9, reads_asked);
    v(10, keys);
  }
};

}  // namespace orrery::server
