// What a reader of committed changes asks each store once for an interval (docs/design/changes.md). Plain data.
#pragma once

#include <vector>

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

struct ResolveChangesRequest {
  Timestamp from;
  Timestamp to;                  // in the past by more than the maximum clock offset
  std::vector<Span> spans = {};  // sorted and disjoint; empty: all keys
  uint64_t bytes_max = 0;        // of versions, about; 0: only unchanged spans are reported
  uint8_t wants_former = 0;      // each key's versions end with its state at `from`, under that timestamp
  template <class V>
  void Visit(V& v) {
    v(1, from);
    v(2, to);
    v(3, spans);
    v(4, bytes_max);
    v(5, wants_former);
  }
};

struct ChangedSpan {
  Span span;
  KvBlock versions;  // all of the interval, as in ExportResponse
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, versions);
  }
};

// W34: nothing else will ever be committed in these spans in the interval. A store may omit any span.
struct ResolvedChanges {
  std::vector<Span> unchanged;
  std::vector<ChangedSpan> changed;
  template <class V>
  void Visit(V& v) {
    v(1, unchanged);
    v(2, changed);
  }
};

}  // namespace orrery::kv
