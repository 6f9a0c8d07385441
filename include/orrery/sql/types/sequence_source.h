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
};

}  // namespace orrery::sql
