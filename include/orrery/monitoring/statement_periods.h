// What a node's statements did in five minutes. Plain data, which is stored and sent (docs/formats/monitoring.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/sql/session/statement_records.h"

namespace orrery::monitoring {

struct PeriodStatement {
  sql::StatementKey key;  // query 0: all that did not fit
  std::string text;
  uint64_t calls = 0;
  uint64_t errors = 0;
  uint64_t retries = 0;
  double total_ms = 0;
  double max_ms = 0;  // may be too low unless it is above the threshold for slow statements
  double lock_wait_ms = 0;
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, text);
    v(3, calls);
    v(4, errors);
    v(5, retries);
    v(6, total_ms);
    v(7, max_ms);
    v(8, lock_wait_ms);
  }
};

// A statement that was seen waiting for another session's lock.
struct PeriodLockWait {
  sql::StatementKey key;
  sql::TimestampUs started = 0;
  int32_t pid = 0;
  double waited_ms = 0;  // since the statement began
  std::string lock;      // the start of its key
  int32_t blocker = 0;
  uint32_t blocker_role = 0;
  std::string blocker_application;
  std::string blocker_address;
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, started);
    v(3, pid);
    v(4, waited_ms);
    v(5, lock);
    v(6, blocker);
    v(7, blocker_role);
    v(8, blocker_application);
    v(9, blocker_address);
  }
};

struct StatementPeriod {
  int64_t start = 0;  // Unix seconds
  std::vector<PeriodStatement> statements;
  std::vector<PeriodLockWait> waits;
  template <class V>
  void Visit(V& v) {
    v(1, start);
    v(2, statements);
    v(3, waits);
  }
};

}  // namespace orrery::monitoring
