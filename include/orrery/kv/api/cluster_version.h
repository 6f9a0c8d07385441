// ClusterVersion: what every node of the cluster understands. A number, written in range 1 (kClusterVersion of keys.h),
// which goes up by itself once no node runs an older release, and never down. What older releases cannot read or would
// skip waits for it: new fields of commands, new locks, new requests. docs/design/replica.md, "Releases side by side".
//
// Thread-safe; IsActive is one relaxed load.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "orrery/kv/api/descriptor.h"

namespace orrery::kv {

// Each has the number of the version that brings it.
enum class Feature : uint32_t {
  kKeyLocks = 2,         // FOR KEY SHARE, FOR NO KEY UPDATE, and writes that keep the key (storage/mvcc/txn_meta.h)
  kIncarnations = 3,     // every node's raft messages say of which start of its store they are (A11)
  kAudits = 3,           // replicas compare their data (Command::audit)
  kSchemaObjects = 4,    // tables have indexes and foreign keys, and there are sequences (sql/catalog/schema_objects.h)
  kAccess = 5,           // roles other than the first, owners and privileges (sql/catalog/access.h)
  kExports = 6,          // ExportRequest
  kNames = 6,            // databases, schemas, views and types that users make; comments (sql/catalog/access.h)
  kNotifications = 6,    // NOTIFY
  kParallelCommits = 7,  // STAGING records, QueryIntent, RecoverTxn
  kJointEntries = 8,     // transactions over ranges of several voters commit in one phase (Command::siblings)
  kPreparedTransactions = 9,  // records that need no heartbeat (kv/api/prepared.h)
  kBuiltInRights = 9,         // GRANT on functions, built-in types and languages (sql/catalog/access.h)
  kDeferrableKeys = 9,        // PRIMARY KEY … DEFERRABLE (IndexDescriptor::is_deferrable)
  kTableTuning = 10,    // what ALTER TABLE sets beside a definition (statistics targets, storage, REPLICA IDENTITY)
  kDefinitionIds = 11,  // stored definitions refer to columns and attributes by id (docs/design/definitions.md)
  kViewDefaults = 11,   // defaults of the columns of views
  kDepartures = 12,     // versions record which rows have left their key (storage/mvcc/departure.h)
  kObjectIds = 13,      // definitions identify collations, row types and extensions (sql/types/stored_objects.h)
  kRoutines = 14,       // functions, procedures, triggers and row types (sql/catalog/routines.h)
  kTransactionOutcomes = 15,  // records for pg_xact_status() (sql/session/transaction/outcome_log.h)
  kFragments = 16,            // nodes run parts of each other's queries (Method::kFragment)
  kRangeMerges = 17,          // merges, mergeable boundaries and RangeCommand (kv/api/range_control.h)
  kHashSharding = 17,         // keys and indexes WITH (buckets = n) (sql/catalog/buckets.h)
  kOnlineChanges = 18,        // table lock modes, two versions of a descriptor, and backfills (schema_changes.md)
  kValuesApart = 18,          // large values under keys of their own (TableDescriptor::values_apart)
  kZones = 19,                // placement rules, closed timestamps and node roles
  kPartitions = 19,           // partitioned tables, and the types and indexes that were added with them
  kMonitoring = 19,           // nodes exchange statistics and traces
  kLargeObjects = 19,         // lo_create() and the like
  kChangeFeeds = 19,          // docs/design/change_feeds.md
  kReplicationSlots = 19,     // docs/design/logical_replication.md
  kColdStorage = 19,          // kv/api/cold_keys.h
  kBodyIds = 20,              // standard SQL bodies are bound by id (sql/catalog/stored_statements.h)
  kRedisStreams = 20,         // streams, and orrery.redis(), which needs all writers of elements to lock their key
  kLockRecovery = 21,         // new leaseholders recover locks from gateways, and commits can be withdrawn (T40, T41)
  kCertainSnapshots = 21,     // nodes report their clocks to readers (T42)
  kFeedPartBytes = 21,        // change feeds keep their parts within a chosen size
  kCompositeKeys = 22,        // keys on composite types, and the definitions added with them (sql/types/version_22.h)
  kStagedFiles = 22,          // a received snapshot waits in files, which its installation ingests
  kDatabaseCatalogs = 23,     // each database has its own catalog records (sql/catalog/catalog_set.h)
  kRowVersions = 24,          // every write of a row stores its xmin (sql/catalog/row_versions.h)
  kSnapshots = 24,            // transaction IDs are announced (T44), and the type pg_snapshot exists
  kRules = 24,                // TableDescriptor::rules
  kChangeJournals = 24,       // sql/exec/change_journal.h
  kStandby = 24,              // ClusterDescriptor::is_standby
  kSpanWork = 25,             // nodes run parts of large jobs and queries for each other
  kOrderedCounters = 26,      // sequences have a holder, and transaction IDs come from a counter
  kStandingLeases = 26,       // global tables (docs/design/regions.md)
};
// Of clusters that say nothing: no record, no field.
inline constexpr uint32_t kFirstClusterVersion = 1;
// What this release understands: everything up to here.
inline constexpr uint32_t kNewestClusterVersion = 26;

// The newest version that the node understands.
constexpr uint32_t UnderstoodBy(const NodeDescriptor& node) { return std::max(node.understands, kFirstClusterVersion); }

class ClusterVersion {
 public:
  // `understood`: of this node; a test may play an older release.
  explicit ClusterVersion(uint32_t understood = kNewestClusterVersion) : understood_(understood) {}
  bool IsActive(Feature feature) const { return active() >= uint32_t(feature); }
  uint32_t active() const { return active_.load(std::memory_order_relaxed); }
  uint32_t understood() const { return understood_; }
  // To `version` if that is higher. Precondition: the store remembers it, and version <= understood().
  void Raise(uint32_t version) {
    uint32_t before = active();
    while (before < version && !active_.compare_exchange_weak(before, version, std::memory_order_relaxed)) {
    }
  }

 private:
  const uint32_t understood_;
  std::atomic<uint32_t> active_{kFirstClusterVersion};
};

}  // namespace orrery::kv
