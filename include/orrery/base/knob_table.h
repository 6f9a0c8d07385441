// The thresholds, cache sizes and timers of kv and storage that tests move (knobs.h). A row has the value that
// production uses, and a low and a high extreme. For the threshold of an optimisation, one extreme applies it to nearly
// everything and the other switches it off.
//
// Invariant: no result depends on any of these values, and the nodes of a cluster need not agree on them.
#pragma once

#include <cstdint>
#include <string_view>

#include "orrery/base/time.h"

namespace orrery::knobs {

struct Row {
  constexpr Row(std::string_view key, int64_t value, int64_t least, int64_t most)
      : name(key), usual(value), low(least), high(most) {}
  constexpr Row(std::string_view key, Duration value, Duration least, Duration most)
      : Row(key, value.count(), least.count(), most.count()) {}

  std::string_view name;
  int64_t usual;
  int64_t low;
  int64_t high;
};

inline constexpr int64_t kNever = 1 << 30;

inline constexpr Row kTable[] = {
    // ---- Transactions on the gateway.
    {"client.cleanups_per_round", 64, 1, 1024},
    // After this, other transactions recover the commit.
    {"client.staged_record_timeout", 1s, 50ms, 4s},
    {"client.rollback_wait", 500ms, 1ms, 2s},
    // So many changes take much longer than a consensus round.
    {"client.divided_changes_min", 4096, 2, kNever},
    {"client.tasks_of_batch_max", 64, 2, 1024},
    {"client.joined_lock_keys_min", 1024, 2, kNever},
    {"client.reported_spans_max", 64, 2, 1024},
    {"client.buffered_new_keys_max", 32, 0, 512},
    {"client.buffered_batch_keys_max", 512, 4, 4096},
    // More writes are sent as intents before the commit.
    {"client.staged_writes_max", 256, 2, 4096},
    {"client.unindexed_writes_max", 32, 1, 1024},

    // ---- Latches, locks and evaluation.
    {"locks.gap_check_keys_min", 1024, 1, kNever},
    {"locks.fence_lifetime", 10s, 1s, 1min},
    {"locks.read_prefix_lengths_max", 8, 0, 64},
    // One latch for each index saves a load thousands of entries, but blocks the keys in between.
    {"locks.keys_of_one_latch_min", 1024, 2, kNever},
    // After this, the pusher receives the state of the record and pushes again.
    {"locks.push_wait_max", 500ms, 400ms, 2s},
    {"locks.handover_bytes_max", 1 << 20, 1000, 8 << 20},
    // Fewer intents of a pushed transaction are moved, which spares other readers the conflict.
    {"locks.passed_intents_min", 8, 1, kNever},
    {"locks.widened_resolution_keys_min", 8, 2, kNever},
    // Fewer keys are looked up singly, with the help of filters and the version cache.
    {"eval.written_together_min", 256, 2, kNever},
    {"eval.scan_series_min", 32, 2, kNever},
    {"eval.sorted_reader_keys_min", 128, 2, kNever},
    // Locking reads wait for an export's latch, so it is limited to some milliseconds.
    {"eval.exported_versions_max", 50'000, 100, kNever},
    {"eval.block_run_min", 16, 1, kNever},
    // Further locks are resolved in the background, so that the client does not wait.
    {"eval.resolved_by_end_max", 4000, 2, 100'000},
    // Each command costs a sync, but a large one holds up the Raft loop.
    {"eval.resolved_by_command_max", 8000, 16, 100'000},

    // ---- Replication and background work.
    // A larger commit would gain little, and its client may next plan by the statistics in its effects.
    {"raft.acknowledged_early_bytes_max", 64 << 10, 0, kNever},
    // Each ingestion creates files.
    {"raft.ingested_changes_min", 1024, 4, kNever},
    {"raft.log_cache_bytes_max", 4 << 20, 0, 64 << 20},
    // The rows of a load are adjacent, and cheap to scan instead.
    {"store.recent_write_operations_max", 2000, 4, kNever},
    {"store.image_difference_bytes_max", 4 << 20, 100, 64 << 20},
    // Concurrent splits do not queue for the counter. IDs that are left at a stop are never used.
    {"store.range_ids_allocated", 16, 1, 1000},
    // Counting so many adds little to the creation of an index on an empty table.
    {"store.always_counted_versions", 1000, 0, kNever},
    {"store.ranges_closed_together", 500, 1, kNever},
    {"store.collected_keys_per_request", 512, 8, 4096},
    {"backup.remembered_keys_max", 1'700'000, 500, kNever},
    // After this, the store resolves the locks that a coordinator has left.
    {"store.cleanup_age", 10s, 100ms, 20s},

    // ---- MVCC. An iterator takes a limited number of steps (0.15 µs each) before it seeks (3 µs).
    {"mvcc.deleted_walk_steps_max", 8, 1, 1000},
    {"mvcc.export_steps_max", 8, 1, 1000},
    {"mvcc.insert_steps_max", 8, 0, 1000},
    {"mvcc.live_row_steps_max", 8, 1, 1000},
    {"mvcc.resolved_together_min", 1024, 2, kNever},
    {"mvcc.scan_steps_max", 8, 1, 1000},
    {"mvcc.deleted_run_min", 32, 2, kNever},
    // Larger scans are seldom repeated, and would evict those that are.
    {"mvcc.cached_by_scan_max", 1024, 4, 100'000},
    // The head of a queue advances by one key for each scan, which would otherwise miss the cache each time.
    {"mvcc.cached_ahead_of_scan", 64, 0, 1000},
    // A larger page belongs to a report or to bulk work.
    {"mvcc.cached_page_rows_max", 8192, 0, kNever},
    {"mvcc.series_steps_max", 16, 0, 1000},
    {"mvcc.unshared_scans_max", 16, 0, kNever},
    {"mvcc.sorted_reader_steps_max", 8, 0, 1000},
    {"mvcc.write_steps_max", 8, 1, 1000},
    {"mvcc.dense_keys_min", 256, 2, kNever},
    {"mvcc.bulk_walk_keys_min", 2048, 2, kNever},

    // ---- The engine and its caches.
    {"engine.bulk_seek_steps_max", 1024, 1, kNever},
    {"engine.tracked_erasures_max", 256, 2, 4096},
    // Beyond this, a shard of the version cache sweeps all its entries. The shards vary it up to twice as many.
    {"engine.deleted_intervals_max", 64, 1, 1024},
    // So many cost each scan a few milliseconds.
    {"engine.compacted_tombstones_min", 8192, 512, kNever},
    // A follower applies some hundred operations at a time.
    {"engine.decoded_operations_max", 1024, 0, kNever},
    {"engine.unindexed_overlay_max", 16, 0, 256},
    {"engine.pooled_iterators_max", 64, 0, 1024},
};

}  // namespace orrery::knobs
