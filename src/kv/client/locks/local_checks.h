// LocalChecks lists the rows of global tables that a transaction's foreign key checks have found under a standing
// lease, without locking them (docs/design/regions.md).
//
// Invariant (T48): when the transaction commits, each of these rows is locked or written by it, or was read again
// under a standing lease less than kStandingMargin before the commit timestamp, and had no version above that.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

class LocalChecks {
 public:
  bool empty() const { return checks_.empty(); }
  size_t size() const { return checks_.size(); }
  void Clear() { *this = {}; }

  void Add(std::string_view key, uint32_t sequence);
  // These requests have succeeded. A row that the transaction has written cannot be deleted by another one, and if it
  // has deleted the row itself, it has dealt with its own references.
  void NoteWritten(const std::vector<Request>& requests, uint32_t sequence) {
    if (!empty()) NoteWrittenRows(requests, sequence);
  }
  void RollBackTo(uint32_t savepoint);

  // The rows that nothing protects yet, in key order.
  std::vector<std::string_view> Unprotected() const;
  // All of them were read under a standing lease at or after `ts`.
  void NoteConfirmed(Timestamp ts);
  // All of them are locked.
  void NoteLocked(uint32_t sequence);

  // That of the latest check, for the locks that may replace them.
  Duration lock_timeout() const { return lock_timeout_; }
  void set_lock_timeout(Duration timeout) { lock_timeout_ = timeout; }

  // The commit timestamp must be below this.
  Timestamp confirmed_until() const { return confirmed_until_; }

 private:
  struct Check {
    uint32_t sequence = 0;
    uint32_t protected_since = 0;  // the sequence number of a lock or write; 0: there is none
  };
  void NoteWrittenRows(const std::vector<Request>& requests, uint32_t sequence);

  std::map<std::string, Check, std::less<>> checks_;
  uint32_t last_sequence_ = 0;  // the highest in checks_, so that most rollbacks need not visit them
  Duration lock_timeout_{0};
  Timestamp confirmed_until_ = Timestamp::Max();
};

}  // namespace orrery::kv
