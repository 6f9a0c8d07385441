// Departure: a row has left its key, because it was deleted or its primary key was changed. A version records the
// departures of the transaction that wrote it, so that a statement can follow the row that it read (T34).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"

namespace orrery::storage {

class Reader;

struct Departure {
  // Orders the departures of one transaction over all keys. A row that moved at one step leaves its new key with the
  // first departure there that has a greater step. Never 0.
  uint32_t step = 0;
  std::string to;         // the row's new key; empty if it was deleted
  uint32_t sequence = 0;  // of the write that stored it: it is rolled back with that write (T30)
  template <class V>
  void Visit(V& v) {
    v(1, step);
    v(2, to);
    v(3, sequence);
  }
};

// Identifies one of the rows that have had a key.
struct RowAtKey {
  Timestamp ts;
  uint32_t step = 0;  // at which the transaction that committed at `ts` moved it here; 0: the row visible at `ts`
  template <class V>
  void Visit(V& v) {
    v(1, ts);
    v(2, step);
  }
};

struct RowFate {
  Timestamp ts;  // of the version with which the row left, else of its newest version; zero if it is unchanged
  std::optional<Departure> left;
};
// What committed transactions have done with the row since. Provisional versions do not count.
StatusOr<RowFate> MvccTraceRow(const Reader& reader, std::string_view key, const RowAtKey& row);

}  // namespace orrery::storage
