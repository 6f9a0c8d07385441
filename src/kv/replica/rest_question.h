// What stores ask each other of quiet ranges, many at once (kv/store/rest_survey.h; docs/formats/raft_log.md).
#pragma once

#include <cstdint>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/timestamp.h"

namespace orrery::kv {

// T26: no entry of the range's log after `index` writes at or below `ts`, except to resolve an intent.
struct ClosedRange {
  RangeId range;
  RaftIndex index;
  Timestamp ts;
  template <class V>
  void Visit(V& v) {
    v(1, range);
    v(2, index);
    v(3, ts);
  }
};

struct Closing {
  ClosedRange closed;
  RaftTerm quiet_term;  // not zero: it holds only if a majority confirms that it is quiet in this term
};

struct RestQuestion {
  struct Member {
    RangeId range;
    ReplicaId replica;  // whose answer is wanted
    RaftTerm term;      // in which the asking store leads
    template <class V>
    void Visit(V& v) {
      v(1, range);
      v(2, replica);
      v(3, term);
    }
  };
  uint64_t survey = 0;
  Timestamp to;  // whoever gets the vote of a member at rest from now on writes above this
  std::vector<Member> members;
  template <class V>
  void Visit(V& v) {
    v(1, survey);
    v(2, to);
    v(3, members);
  }
};

struct RestAnswer {
  uint64_t survey = 0;
  std::vector<RangeId> awake;  // or in another term. All others are at rest.
  template <class V>
  void Visit(V& v) {
    v(1, survey);
    v(2, awake);
  }
};

}  // namespace orrery::kv
