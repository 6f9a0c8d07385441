// The argument and the result of orrery.audit_step(), with which a node checks a table's indexes or foreign keys one
// page at a time (docs/design/verification.md). Plain data.
//
// Invariant: a page and all that it is compared with are read in one snapshot. Pages need not share a snapshot, so an
// audit holds neither a table lock nor history for longer than a step.
#pragma once

#include <cstdint>
#include <string>

#include "orrery/base/ids.h"

namespace orrery::sql {

struct AuditStep {
  // kStaleEntries corrects expression and partial indexes (exec/table_audit.h), and continues after a fault.
  enum class Subject : uint8_t { kIndexes = 0, kForeignKeys = 1, kStaleEntries = 2 };
  DescriptorId table;
  Subject subject = Subject::kIndexes;
  DescriptorId storage;  // the audit starts again if the table gets another
  uint64_t part = 0;     // the ID of the index or foreign key; zero for the rows
  std::string key;       // where the next page begins
  uint64_t rows = 1;     // of that page, at most
  bool is_done = false;
  std::string fault;
  uint64_t bytes = 0;  // of the pages so far
  template <class V>
  void Visit(V& v) {
    v(1, table);
    v(2, subject);
    v(3, storage);
    v(4, part);
    v(5, key);
    v(6, rows);
    v(7, is_done);
    v(8, fault);
    v(9, bytes);
  }
};

}  // namespace orrery::sql
