// The changes of ranges that take effect with the commit of a transaction (EndTxnRequest). Plain data.
#pragma once

#include "orrery/kv/api/descriptor.h"

namespace orrery::kv {

// What else happens when a transaction commits, applied with the commit itself (R2).
struct SplitTrigger {
  RangeDescriptor left;
  RangeDescriptor right;
  bool mergeable = false;  // no user asked for this boundary; from Feature::kRangeMerges on
  template <class V>
  void Visit(V& v) {
    v(1, left);
    v(2, right);
    v(3, mergeable);
  }
};
struct MergeTrigger {
  RangeDescriptor merged;
  RangeGeneration left_generation;  // before the merge
  RangeId right;
  uint64_t freeze = 0;  // identifies the attempt that froze `right`
  template <class V>
  void Visit(V& v) {
    v(1, merged);
    v(2, left_generation);
    v(3, right);
    v(4, freeze);
  }
};
struct ChangeReplicasTrigger {
  RangeDescriptor descriptor;
  template <class V>
  void Visit(V& v) {
    v(1, descriptor);
  }
};

}  // namespace orrery::kv
