// The messages that ask a leaseholder to check its range (docs/formats/admin_messages.md). Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/kv/api/keys.h"
#include "orrery/runtime/transport.h"

namespace orrery::kv {

struct RangeCheckRequest {
  enum class Kind : uint8_t {
    kCounts = 0,    // the leaseholder counts its versions, unless `spans` have only a small share of them
    kReplicas = 1,  // all replicas count theirs, and compare digests
  };
  Kind kind = Kind::kCounts;
  RangeId range;
  std::vector<Span> spans;    // in ascending order; the first begins in the range
  int64_t since_wall_ns = 0;  // kReplicas: a comparison that began at this time or later is not repeated
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, range);
    v(3, spans);
    v(4, since_wall_ns);
  }
};

struct RangeCheckResponse {
  std::string end;  // of the range. Empty: nothing was checked, and `leader` may know more
  NodeId leader;
  int64_t proven_wall_ns = 0;  // kReplicas: when all replicas were equal
  std::string fault;           // what is wrong with the data
  std::string obstacle;        // why there is neither a proof nor a fault
  template <class V>
  void Visit(V& v) {
    v(1, end);
    v(2, leader);
    v(3, proven_wall_ns);
    v(4, fault);
    v(5, obstacle);
  }
};

}  // namespace orrery::kv
