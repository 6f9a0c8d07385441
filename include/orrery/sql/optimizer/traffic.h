// Traffic: what a run of a plan has read from the ranges and written to them, for EXPLAIN (BUFFERS, WAL).
#pragma once

#include <cstdint>
#include <map>

namespace orrery::sql {

// What the fragments of one scan did on one node.
struct FragmentWork {
  uint64_t rows_read = 0;
  uint64_t bytes_read = 0;  // of these rows as keys and values
  uint64_t rows_sent = 0;   // to the gateway
  uint64_t bytes_sent = 0;  // over the network
  uint64_t chunk_hits = 0;  // in the column cache
  uint64_t chunk_misses = 0;
  uint64_t chunks_skipped = 0;  // by their minimum and maximum
  uint64_t file_reads = 0;      // chunks whose columns came from a column file
  uint64_t file_bytes = 0;
  uint64_t buckets = 0;  // of a shuffle, whose rows count as read
  template <class V>
  void Visit(V& v) {
    v(1, rows_read);
    v(2, bytes_read);
    v(3, rows_sent);
    v(4, bytes_sent);
    v(5, chunk_hits);
    v(6, chunk_misses);
    v(7, chunks_skipped);
    v(8, file_reads);
    v(9, file_bytes);
    v(10, buckets);
  }
  void Add(const FragmentWork& other) {
    rows_read += other.rows_read;
    bytes_read += other.bytes_read;
    rows_sent += other.rows_sent;
    bytes_sent += other.bytes_sent;
    chunk_hits += other.chunk_hits;
    chunk_misses += other.chunk_misses;
    chunks_skipped += other.chunks_skipped;
    file_reads += other.file_reads;
    file_bytes += other.file_bytes;
    buckets += other.buckets;
  }
};

struct Traffic {
  uint64_t bytes_read = 0;     // of keys and values that came
  uint64_t writes = 0;         // keys that were written or deleted
  uint64_t bytes_written = 0;  // of them and their values
  uint64_t rows_read = 0;      // rows and index entries, including those read ahead
  uint64_t rows_removed = 0;   // by one node's own filter; not part of sums and differences
  // Likewise of one node alone.
  uint64_t bytes_spilled = 0;
  uint64_t ranges = 0;
  uint64_t workers = 0;                             // the most tasks that worked together on the gateway
  std::map<uint64_t, FragmentWork> fragments = {};  // by node ID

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
