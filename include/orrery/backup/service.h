// Service: what a node does about backups: makes, restores and checks them as jobs, runs schedules and the archive.
// One a node; the cluster's schedules and archive are run by one node at a time. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "orrery/backup/planted_bug.h"
#include "orrery/backup/repository.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/resolved_interval.h"
#include "orrery/observability/log.h"
#include "orrery/observability/metrics.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/catalog.h"

namespace orrery::jobs {
class SpanWorkers;
}  // namespace orrery::jobs

namespace orrery::backup {

struct CreateOptions {
  Place place;
  bool incremental = false;  // since the newest backup there of the same extent; a full one if there is none
  std::string database;      // all of it, or that of a table; empty: the whole cluster
  std::string schema;
  std::string table;
  bool resume = false;  // goes on with one that a lost node has begun, if there is any: it is as of then
  // As in Manifest; not encoded. A schedule's incremental backup follows only one of the same schedule.
  std::string schedule = {};
  bool starts_archive = false;
  template <class V>
  void Visit(V& v) {
    v(1, place);
    v(2, incremental);
    v(3, database);
    v(4, schema);
    v(5, table);
    v(6, resume);
  }
};

struct RestoreOptions {
  Place place;
  Timestamp to;          // zero: the newest moment there is
  std::string database;  // of one table, sequence or view, which comes back beside what is there
  std::string schema;
  std::string table;
  std::string to_schema;
  std::string to_name;
  bool dry_run = false;     // reads and checks, and changes nothing
  bool verify = true;       // compares counts and checksums, and indexes with tables, before anybody sees the result
  std::string to_database;  // a new one, in which `database` comes back: without a table
  template <class V>
  void Visit(V& v) {
    v(1, place);
    v(2, to);
    v(3, database);
    v(4, schema);
    v(5, table);
    v(6, to_schema);
    v(7, to_name);
    v(8, dry_run);
    // False is not encoded, so only the opposite of `verify` can differ from its default. Field 9 is always set,
    // because these bytes also identify an interrupted restore.
    bool unused = true, skips_checks = !verify;
    v(9, unused);
    v(10, to_database);
    v(11, skips_checks);
    if (skips_checks && verify) verify = false;
  }
};

struct Progress {
  std::string phase;  // "reading", "loading table public.orders"
  uint64_t bytes_done = 0;
  uint64_t bytes_total = 0;  // zero: not known
  template <class V>
  void Visit(V& v) {
    v(1, phase);
    v(2, bytes_done);
    v(3, bytes_total);
  }
};
// Called often, and concurrently by the tasks that work. It may wait, which pauses them.
using Observer = std::function<void(const Progress&)>;

// What came back, or would.
struct RestoreReport {
  std::vector<std::string> manifests;  // ids, in the order they were read
  Timestamp to;
  std::vector<TableTotals> tables;
  std::vector<std::string> notices;
  int64_t duration_ns = 0;
  template <class V>
  void Visit(V& v) {
    v(1, manifests);
    v(2, to);
    v(3, tables);
    v(4, notices);
    v(5, duration_ns);
  }
};

struct ServiceDeps {
  runtime::Runtime& runtime;
  kv::Database& database;
  sql::Catalog& catalog;
  observability::Logger& log;
  std::string cluster_id;
  NodeId node;
  Duration clock_offset_max = std::chrono::milliseconds(500);  // between any two nodes: as the clocks are told
  // Who makes a backup and has said nothing for so long is taken for lost.
  Duration lost_after = std::chrono::seconds(30);
  Duration noted_every = std::chrono::seconds(10);  // between the checkpoints of a piece
  PlantedBug planted = PlantedBug::kNone;
  kv::SurveyChanges survey = nullptr;  // null: each range is asked
  // Whether the node is going down: then another one goes on with what is not finished. None: it never does.
  std::function<bool()> is_stopping = nullptr;
  // Whether indexes and foreign keys of a restored table, which is not committed yet, hold for its rows: that takes the
  // layers above. None: only the numbers of entries are compared. `may_be_stale`: an older release computed them.
  std::function<Status(const runtime::Context&, sql::CatalogTxn&, const sql::TablePtr&, bool may_be_stale)>
      check_table = nullptr;
  jobs::SpanWorkers* workers = nullptr;  // null: this node does all the work
};

// Lets this node run pieces of other nodes' backups and restores. `database` must outlive `workers`.
void AddSpanHandlers(jobs::SpanWorkers& workers, kv::Database& database);

// Each does all of its work before it returns, in the calling task, and leaves nothing behind when it fails. Only a
// restore that was interrupted, as the store was away or the node goes down, keeps for some hours what it has loaded:
// whoever asks for the same goes on there.
StatusOr<Manifest> CreateBackup(const runtime::Context& context, const ServiceDeps& deps, const CreateOptions& options,
                                const Observer& observer);
StatusOr<RestoreReport> Restore(const runtime::Context& context, const ServiceDeps& deps, const RestoreOptions& options,
                                const Observer& observer);
// Of restores that nobody has gone on with.
Status DiscardAbandonedRestores(const runtime::Context& context, const ServiceDeps& deps);
// Reads every object of a backup and of what it rests on, or (without an id) of the place: all backups and the archive.
// The error names the first that is damaged or missing.
Status VerifyBackup(const runtime::Context& context, Repository& repository, std::string_view id,
                    const Observer& observer);

}  // namespace orrery::backup
