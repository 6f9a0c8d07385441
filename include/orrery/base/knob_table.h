// The thresholds, cache sizes and timers of kv and storage that tests move (knobs.h). A row has the value that
// production uses, and a low and a high extreme. For the threshold of an optimisation, one extreme applies it to nearly
// everything and the other switches it off.
//
// Invariant: no result depends on any of these values, and the nodes of a cluster need not agree on them. Times that
// the nodes must agree on, such as those of leases and clocks, are therefore not here.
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
    {"client.buffered_new_keys_max", 512, 0, 4096},
    {"client.unreplicated_locks_max", 131'072, 4, 200'000},
    {"client.buffered_batch_keys_max", 512, 4, 4096},
    // A transaction with more rows sends them as intents.
    {"client.buffered_keys_max", 1024, 16, 4096},
    {"client.buffered_bytes_max", 1 << 20, 4 << 10, 4 << 20},
    {"client.local_checks_max", 100'000, 2, 1'000'000},
    // More writes are sent as intents before the commit.
    {"client.staged_writes_max", 256, 2, 4096},
    // A one-phase commit that reads have pushed so often writes intents, which make later reads wait.
    {"client.outrun_commits_max", 4, 1, 16},
    {"client.caches_lent_rows", 1, 0, 1},
    {"client.unindexed_writes_max", 32, 1, 1024},

    // Redis writes of different keys that share a transaction (cache/shared_writes.h).
    {"redis.shared_writes_max", 256, 0, 512},

    // ---- Latches, locks and evaluation.
    {"locks.fence_lifetime", 10s, 1s, 1min},
    {"locks.read_prefix_lengths_max", 8, 0, 64},
    // After this, the pusher receives the state of the record and pushes again.
    {"locks.push_wait_max", 500ms, 20ms, 2s},
    {"locks.handover_bytes_max", 1 << 20, 1000, 8 << 20},
    // Fewer intents of a pushed transaction are moved, which spares other readers the conflict.
    {"locks.passed_intents_min", 8, 1, kNever},
    {"locks.widened_resolution_keys_min", 8, 2, kNever},
    {"eval.reads_without_latches", 1, 0, 1},
    {"eval.prefetched_rows_min", 3, 1, kNever},
    // After so many reads from the disk, the remaining keys of a batch are read concurrently.
    {"eval.serial_disk_waits_max", 2, 0, kNever},
    {"eval.scan_series_min", 32, 2, kNever},
    {"eval.sorted_reader_keys_min", 128, 2, kNever},
    // Locking reads wait for an export's latch, so it is limited to some milliseconds.
    {"eval.exported_versions_max", 50'000, 100, kNever},
    // An export returns all versions of a key in one response, which must fit into a message.
    {"eval.exported_key_bytes_max", 32 << 20, 1024, kNever},
    {"eval.block_run_min", 16, 1, kNever},
    // Further locks are resolved in the background, so that the client does not wait.
    {"eval.resolved_by_end_max", 4000, 2, 100'000},
    // Each command costs a sync, but a large one holds up the Raft loop.
    {"eval.resolved_by_command_max", 8000, 16, 100'000},

    // ---- Replication and background work.
    // Each ingestion creates files.
    {"raft.ingested_changes_min", 1024, 4, kNever},
    {"raft.delays_spare_appends", 1, 0, 1},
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
    // With 0, the results of the caches are compared with the stored data, and a difference fails an assertion.
    {"engine.trusts_caches", 1, 0, 1},
    {"engine.caches_versions", 1, 0, 1},
    {"engine.indexes_locks", 1, 0, 1},
    {"engine.writes_own_tables", 1, 0, 1},
    {"engine.caches_scans", 1, 0, 1},
    {"engine.caches_gaps", 1, 0, 1},
    // With 1, a load into keys that the version cache has never held is marked as one span.
    {"engine.marks_loads_by_span", 1, 0, 1},
    {"engine.walks_files", 1, 0, 1},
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

    // ---- Timers and retry counts of the gateway. A limit whose expiry is a client's error is only raised.
    {"client.cleanup_timeout", 10s, 2s, 40s},
    // A block of a load has tens of thousands of locks.
    {"client.cleanup_timeout_per_span", 2s, 100ms, 8s},
    {"client.claims_timeout", 4s, 4s, 6s},
    {"client.claims_poll", 20ms, 5ms, 80ms},
    // A call may be stuck on a broken link while another would succeed. The limit grows with each attempt.
    {"client.claims_attempt_timeout", 500ms, 100ms, 500ms},
    // This is far less than a new node needs to obtain a lease.
    {"client.single_node_check_interval", 10ms, 0ms, 10ms},
    {"client.end_protection_timeout", 5s, 1s, 20s},
    {"client.transaction_attempts_max", 100, 100, 400},
    {"client.load_attempts_max", 100, 100, 400},
    // A read waits as long for a leaseholder.
    {"client.range_check_timeout", 60s, 60s, 4min},
    // A node that transfers its lease still responds to earlier requests.
    {"client.call_reviews_max", 2, 1, 8},
    // Under load, a large write takes longer than a lease transfer, and its repetition would be slower still.
    {"client.live_call_reviews_max", 24, 8, 40},
    {"client.live_node_silence_max", 1s, 600ms, 2s},
    {"client.unrepeatable_call_silence_max", 2500ms, 1500ms, 3s},
    {"client.clock_wait_poll", 20ms, 5ms, 100ms},
    // This allows for several elections. A range without a majority fails sooner.
    {"client.outcome_timeout", 15s, 15s, 30s},
    // A busy node may take long to write a block, and the whole load depends on its outcome.
    {"client.load_outcome_timeout", 60s, 60s, 2min},
    // Of the pause after which a SERIALIZABLE writer of a global table tries again.
    {"client.pause_doublings_max", 4, 2, 6},
    {"client.commit_attempts_max", 16, 16, 64},
    {"client.outcome_attempts_max", 4, 4, 8},
    {"client.prepare_checks_max", 8, 8, 32},
    {"client.prepare_attempts_max", 16, 16, 64},

    // ---- Timers and retry counts of replicas.
    {"replica.digest_poll", 50ms, 10ms, 500ms},
    // For this long, each Raft message carries the digest, so that the leader need not request it.
    {"replica.digest_lifetime", 30s, 10s, 1min},
    // The read timestamp bound is written this far ahead, so it needs at most one sync in this time.
    {"replica.read_bound_ahead", 1s, 100ms, 1s},
    // A batch is evaluated again only after something has changed.
    {"replica.evaluations_max", 1000, 1000, 4000},
    // This is far less than a transaction needs to be abandoned (T22).
    {"replica.young_transaction_age", 100ms, 0ms, 500ms},
    // A waiting push checks this often whether its own transaction is in a deadlock or has ended.
    {"replica.deadlock_poll", 50ms, 50ms, 200ms},
    // This is shorter than the polls that confirm a deadlock, so that no cycle consists of waits that have ended.
    {"replica.lock_holder_poll", 20ms, 10ms, 20ms},
    // After its lock timeout, a request may take this long to learn that the holder has finished.
    {"replica.last_holder_query_timeout", 1s, 1s, 2s},

    // ---- Timers and retry counts of stores.
    // The only voter of a strict range waits this long for the node to read the placement rules.
    {"store.residency_wait", 20s, 2s, 1min},
    {"store.range_change_attempts_max", 40, 40, 100},
    {"store.range_change_pause", 100ms, 100ms, 400ms},
    {"store.catch_up_timeout", 120s, 30s, 4min},
    // In addition to the reading, this covers commands in flight and replicas that have other ranges to read first.
    {"store.digest_timeout", 20s, 10s, 40s},
    {"store.audit_polls_per_interval", 100, 20, 400},
    {"store.audit_poll_max", 60s, 5s, 2min},
    {"store.eager_closing_after_read", 60s, 10s, 4min},
    {"store.eager_closing_after_request", 5s, 5s, 1min},
    {"store.first_stale_read_wait", 600ms, 600ms, 1s},
    {"store.servable_time_refresh", 20ms, 1ms, 80ms},
    {"store.closing_survey_timeout", 600ms, 200ms, 1s},
    {"store.column_census_life", 10min, 0ms, 10min},
    {"store.file_check_pause_min", 10s, 1s, 20s},
    {"store.file_check_pause_max", 1h, 20s, 2h},
    {"store.collection_timeout", 30s, 5s, 1min},
    {"store.merge_poll", 5ms, 1ms, 50ms},
    {"store.thaw_timeout", 10s, 2s, 20s},
    // This suffices for the election of another leader.
    {"store.unheard_leader_pause", 1500ms, 1500ms, 3s},
    // A replica that no leader has contacted for this long checks whether it still belongs to its range.
    {"store.membership_check_silence", 5s, 2s, 8s},
    {"store.handover_change_timeout", 5s, 2s, 10s},
    {"store.handover_change_poll", 10ms, 2ms, 50ms},
    // Counts that accumulated for longer, while no allocator ran, would look like a burst.
    {"store.load_report_age_max", 10s, 5s, 1min},
    {"store.memory_check_interval", 100ms, 50ms, 1s},
    // One client can add 100 MiB a second, and the allocator retains the peak.
    {"store.memory_check_interval_in_growth", 10ms, 2ms, 50ms},
    {"store.sibling_lookup_timeout", 5s, 500ms, 10s},
    // A transfer that has not continued for this long is also discarded.
    {"store.snapshot_chunk_timeout", 10s, 4s, 15s},
    {"store.snapshot_retry_pause", 20ms, 5ms, 500ms},
    // A follower that has been silent for this long may be dead.
    {"store.spare_follower_silence", 20ms, 1ms, 100ms},
    // An evaluation is repeated at a later timestamp only if one of its keys has been read meanwhile.
    {"store.joint_commit_attempts_max", 4, 1, 16},
    // A quiesced range wakes up if no majority has responded by then.
    {"store.quiesced_response_timeout", 100ms, 20ms, 400ms},
    {"store.backlog_lifetime", 2s, 500ms, 4s},
    {"engine.eviction_candidates_max", 4, 2, 64},
    {"engine.witness_interval", 100ms, 20ms, 100ms},
    {"engine.witness_idle_interval", 1s, 200ms, 1s},
    // This allows for a flush, and a compaction for each level.
    {"engine.reclaim_rounds_max", 8, 8, 16},

    // ---- Timers and retry counts of placement and membership.
    {"placement.pause_after_move", 2s, 500ms, 4s},
    {"placement.pause_after_failure", 10s, 1s, 15s},
    // A node that did not take a replica is avoided for this long.
    {"placement.failed_target_pause", 30s, 3s, 40s},
    // Nothing is copied in these rounds, because nodes and their clients tend to arrive together.
    {"placement.rounds_after_join", 8, 1, 12},
    {"placement.rounds_between_surveys_max", 60, 4, 120},
    {"placement.requested_move_attempts_max", 5, 5, 20},
    {"placement.load_paused_after", 3s, 1s, 10s},
    {"placement.load_forgotten_after", 20s, 10s, 1min},
    {"placement.report_timeout", 2s, 500ms, 4s},
    {"placement.step_timeout", 180s, 1min, 6min},
    // The pause grows with each step.
    {"placement.step_pause", 10ms, 10ms, 50ms},
    {"cluster.sql_node_forgotten_after", 30s, 30s, 1min},
    {"cluster.version_check_interval", 5s, 1s, 5s},
};

}  // namespace orrery::knobs
