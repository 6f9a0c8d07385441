// Schema `orrery`: views of the cluster as a whole. Their rows come from the server, which gives the Catalog a function
// for each; without it the view is empty.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/kv/api/range_admin.h"
#include "orrery/sql/catalog/authentication_rules.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

// One row of orrery.events.
struct EventRow {
  TimestampUs time = 0;
  uint64_t node = 0;
  std::string severity;
  std::string event;
  std::string cause;     // empty: NULL
  std::string evidence;  // a JSON object
};

// One row of orrery.jobs.
struct JobRow {
  uint64_t job = 0;
  uint64_t node = 0;  // that works on it
  std::string kind;   // create, restore, verify, delete, rehearse
  std::string url;
  std::string schedule;  // empty: NULL
  std::string state;     // running, done, failed, cancelled
  std::string phase;
  uint64_t bytes_done = 0;
  uint64_t bytes_total = 0;  // 0: NULL
  TimestampUs started = 0;
  TimestampUs finished = 0;  // 0: NULL
  std::string error;         // empty: NULL
  std::string description;   // the statement of a schema change; empty: NULL
  uint64_t rows_done = 0;
};

// One row of orrery.backup_schedules.
struct BackupScheduleRow {
  std::string name;
  std::string url;
  int64_t every_us = 0;
  int64_t keep_us = 0;
  int64_t full_every_us = 0;
  TimestampUs next_run = 0;
  TimestampUs newest_backup = 0;  // 0: NULL
  uint64_t runs = 0;
  uint64_t failed_runs = 0;
  std::string last_error;  // empty: NULL
};

// One row of orrery.rehearsals.
struct RehearsalRow {
  std::string name;
  std::string url;
  std::string database;
  int64_t every_us = 0;
  TimestampUs next_run = 0;
  TimestampUs last_success = 0;  // when it ended; 0: NULL, and so are the next two
  TimestampUs restored = 0;      // the moment that it brought back
  int64_t duration_us = 0;
  uint64_t runs = 0;
  uint64_t failed_runs = 0;
  std::string last_error;  // empty: NULL
};

// One row of orrery.cache: a node's rows in memory, and the Redis clients that read them.
struct CacheRow {
  uint64_t node = 0;
  uint64_t clients = 0;
  uint64_t hits = 0;  // keys that these read and that were there
  uint64_t misses = 0;
  uint64_t rows = 0;  // that are in memory, their newest versions
  uint64_t bytes = 0;
  uint64_t lent_bytes = 0;  // of rows that other nodes hold
  uint64_t reads_lent = 0;  // of ranges that others lead, answered here
  uint64_t reads_asked = 0;
};

// One row of orrery.cache_keys.
struct CachedKeyRow {
  uint64_t node = 0;
  std::string key;
  uint64_t hits = 0;
  std::optional<int64_t> age_us;  // since the row was written
  std::optional<uint64_t> bytes;
};

struct ServerViews {
  std::function<std::vector<EventRow>(const runtime::Context&)> events = {};  // by time; may wait for other nodes
  std::function<std::vector<JobRow>(const runtime::Context&)> jobs = {};      // by number; likewise
  std::function<StatusOr<std::vector<BackupScheduleRow>>(const runtime::Context&)> backup_schedules = {};  // by name
  std::function<StatusOr<std::vector<RehearsalRow>>(const runtime::Context&)> rehearsals = {};             // likewise
  std::function<std::vector<CacheRow>(const runtime::Context&)> cache = {};           // by node; likewise
  std::function<std::vector<CachedKeyRow>(const runtime::Context&)> cache_keys = {};  // of each node the hottest first
  kv::RangeAdmin ranges = {};
  // Called after each commit of a schema change; `has_placement` if it touched a placement rule.
  std::function<void(bool has_placement)> on_schema_change = {};
  // What pg_hba_file_rules shows until somebody sets rules.
  BuiltInRules built_in_rules = {};
  // Views that the server defines entirely.
  std::vector<TablePtr> monitoring = {};
};

// NewCatalog with these views.
std::unique_ptr<Catalog> NewCatalog(const runtime::Context& context, kv::Database& db, CatalogOptions options,
                                    const ServerViews& views);
std::vector<TablePtr> BuildVirtualTables(const ServerViews& views);

}  // namespace orrery::sql
