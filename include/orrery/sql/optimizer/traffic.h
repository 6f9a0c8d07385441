// Traffic: what a run of a plan has read from the ranges and written to them, for EXPLAIN (BUFFERS, WAL).
#pragma once

#include <cstdint>

namespace orrery::sql {

struct Traffic {
  uint64_t bytes_read = 0;     // of keys and values that came
  uint64_t writes = 0;         // keys that were written or deleted
  uint64_t bytes_written = 0;  // of them and their values
  uint64_t rows_read = 0;      // rows and index entries, including those read ahead
  uint64_t rows_removed = 0;   // by one node's own filter; not part of sums and differences

  Traffic& operator+=(const Traffic& other) {
    bytes_read += other.bytes_read;
    writes += other.writes;
    bytes_written += other.bytes_written;
    rows_read += other.rows_read;
    return *this;
  }
  // Precondition: `earlier` is an earlier state of this.
  Traffic Since(const Traffic& earlier) const {
    return {bytes_read - earlier.bytes_read, writes - earlier.writes, bytes_written - earlier.bytes_written,
            rows_read - earlier.rows_read};
  }
};

}  // namespace orrery::sql
