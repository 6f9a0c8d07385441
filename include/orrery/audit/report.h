// The result of `dbctl verify` (docs/formats/admin_messages.md). Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/backup/manifest.h"

namespace orrery::audit {

struct Finding {
  std::string subject;  // a table, or "cluster"
  std::string text;
  template <class V>
  void Visit(V& v) {
    v(1, subject);
    v(2, text);
  }
};

// What a restore to this time must contain.
struct State {
  Timestamp at;
  std::string backup;  // the ID of the one that has this timestamp, if any
  std::vector<backup::TableTotals> tables;
  template <class V>
  void Visit(V& v) {
    v(1, at);
    v(2, backup);
    v(3, tables);
  }
};

struct Report {
  std::string cluster_id;
  std::vector<State> receipt;      // at the audit's start, and then at the newest backup
  std::vector<Finding> faults;     // the data is wrong
  std::vector<Finding> obstacles;  // a check could not be made
  std::vector<Finding> notices;    // there was nothing to compare
  uint64_t ranges = 0;
  template <class V>
  void Visit(V& v) {
    v(1, cluster_id);
    v(2, receipt);
    v(3, faults);
    v(4, obstacles);
    v(5, notices);
    v(6, ranges);
  }
};

}  // namespace orrery::audit
