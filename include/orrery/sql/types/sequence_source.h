// SequenceSource: what nextval() and its kin ask of the session. One task at a time.
#pragma once

#include <cstdint>
#include <optional>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

// A sequence as SELECT shows it.
struct SequenceState {
  int64_t last_value = 0;
  int64_t log_cnt = 0;     // how many numbers follow before the next write
  bool is_called = false;  // false: `last_value` itself comes next
};

// Consecutive values that were drawn from a sequence together.
struct SequenceRun {
  int64_t first = 0;
  int64_t increment = 0;
  uint64_t count = 0;
  uint64_t storage = 0;  // of the counter
  uint64_t ticket = 0;   // identifies the draw if the run ends with its last value; otherwise 0

  // Removes and returns the first values, at most `wanted`.
  SequenceRun Cut(uint64_t wanted) {
    SequenceRun front = *this;
    if (wanted < count) {
      front.count = wanted;
      front.ticket = 0;
    }
    count -= front.count;
    first = int64_t(uint64_t(first) + front.count * uint64_t(increment));  // may wrap behind the last value
    return front;
  }
  template <class V>
  void Visit(V& v) {
    v(1, first);
    v(2, increment);
    v(3, count);
    v(4, storage);
    v(5, ticket);
  }
};

class SequenceSource {
 public:
  virtual ~SequenceSource() = default;
  virtual StatusOr<int64_t> Next(Oid sequence) = 0;  // nextval()
  // The same for an identity column, whose sequence nobody needs a privilege on.
  virtual StatusOr<int64_t> NextOfIdentity(Oid sequence) { return Next(sequence); }
  virtual StatusOr<int64_t> Current(Oid sequence) = 0;  // currval(): 55000 before the session's first Next
  virtual StatusOr<int64_t> Last() = 0;                 // lastval(): of whichever sequence it asked last
  // pg_sequence_last_value(): nullopt before the sequence's first number.
  virtual StatusOr<std::optional<int64_t>> Given(Oid sequence) = 0;
  virtual Status Set(Oid sequence, int64_t value, bool is_called) = 0;  // setval()
  // Announces `count` more calls of Next, which then share one request. Until EndExpected, which returns the unused
  // values, the caller must do nothing that waits for another session or that reads or sets the sequence.
  virtual void Expect(Oid sequence, uint64_t count) = 0;
  virtual void EndExpected() = 0;
};

}  // namespace orrery::sql
