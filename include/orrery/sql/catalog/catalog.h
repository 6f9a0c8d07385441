// Catalog: a node's view of schemas and tables. Descriptors live in system tables and are changed by
// ordinary KV transactions; each node caches those it uses under a lease (T28, T29), so that resolving a
// name on the hot path is a hash look-up without KV. docs/design/sql.md tells the protocol.
//
// A session makes one CatalogTxn a SQL transaction and calls, in this order: Resolve/Use/RunDdl… any
// number of times; then PrepareCommit, the KV commit, and OnCommitted — or OnRolledBack.
// Thread safety: Catalog is thread-safe; a CatalogTxn belongs to one task at a time.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/parser/table_lock_mode.h"
#include "orrery/sql/types/sequence_source.h"

namespace orrery::kv {
class Database;
class Txn;
struct LockReport;
}  // namespace orrery::kv

namespace orrery::kv {
enum class PlantedBug : uint8_t;
}  // namespace orrery::kv

namespace orrery::sql {

// A lease on one version of one table, held by this node. Opaque; kept by plans.
class TableLease;
class ChangeBasis;  // change_basis.h
class LockOwner;    // table_locks.h
class OnlineDdl;    // online_ddl.h

// The leases on all descendants of a table, which a transaction can pin in one step.
struct LeaseGroup {
  std::vector<std::shared_ptr<TableLease>> leases;
  TablePtr last_loaded;                       // the table with the latest `rows_since`
  std::atomic<uint64_t> open_at{UINT64_MAX};  // the Catalog::generation() at which all could be pinned
  std::atomic<uint64_t> statistics_valid_at{0};  // a StatisticsBook::version() that has none newer than the plan's
};

// A version of a table that a plan was made for.
struct TableUse {
  TablePtr table;
  std::shared_ptr<TableLease> lease;  // null: a virtual table, or one this transaction itself changed
  bool is_named = false;              // by a constant alone, nextval('s'): the plan does not read it
  bool may_be_hidden = false;         // by a relation of that name made later, in a schema earlier on the search path
  TableLockMode mode = TableLockMode::kAccessShare;  // at most kRowExclusive
  std::shared_ptr<LeaseGroup> group = nullptr;       // of this use and those that follow it
  size_t group_size() const { return group ? group->leases.size() : 1; }
};

// What a session has made for itself alone: its schema pg_temp. Its CatalogTxns keep this up to date.
struct TemporarySchema {
  DescriptorId id;   // zero: there has been nothing yet
  std::string name;  // "pg_temp_1048577"
  DescriptorId database = kDatabaseId;
  std::set<std::string, std::less<>> relations;  // committed ones
  // Tables with work to do after the transaction: ON COMMIT.
  std::set<DescriptorId> to_empty;
  std::set<DescriptorId> to_drop;
  bool needs_settling() const { return !to_empty.empty() || !to_drop.empty(); }
};

// What the binder and the virtual tables see.
class CatalogReader {
 public:
  virtual ~CatalogReader() = default;
  // The table of that name, in the schema, or along the search path where `schema` is empty. A null
  // table if there is none. Pins the version until the transaction ends. May wait for KV (first use).
  virtual StatusOr<TableUse> FindTable(const runtime::Context& context, std::string_view schema,
                                       std::string_view name) = 0;
  // FindTable and FindTableById lock in ACCESS SHARE mode. These take ROW SHARE and ROW EXCLUSIVE as well.
  virtual StatusOr<TableUse> OpenTable(const runtime::Context& context, std::string_view schema, std::string_view name,
                                       TableLockMode) {
    return FindTable(context, schema, name);
  }
  virtual StatusOr<TableUse> OpenTableById(const runtime::Context& context, DescriptorId id, TableLockMode) {
    return FindTableById(context, id);
  }
  // The same for a schema change, which locks the table as DdlLocking says. Without a transaction: FindTable.
  virtual StatusOr<TableUse> FindTableForChange(const runtime::Context& context, std::string_view schema,
                                                std::string_view name) {
    return FindTable(context, schema, name);
  }
  // The index of that name, found in the same way; zero if there is none.
  virtual StatusOr<DescriptorId> FindIndex(const runtime::Context&, std::string_view /*schema*/,
                                           std::string_view /*name*/) {
    return DescriptorId();
  }
  // By id: an ordinary table, wherever it is.
  virtual StatusOr<TableUse> FindTableById(const runtime::Context& context, DescriptorId id) = 0;
  // Every ordinary table, by id, as of this transaction; no leases.
  virtual StatusOr<std::vector<TablePtr>> ListTables(const runtime::Context& context) = 0;
  virtual std::vector<TablePtr> VirtualTables() const = 0;
  // The schema's id; zero if there is none.
  virtual DescriptorId FindSchema(std::string_view name) const = 0;
  // Whose schemas and relations these are.
  virtual DescriptorId database() const { return kDatabaseId; }
  virtual const TemporarySchema* temporary() const { return nullptr; }
  // Comments on objects and their parts: pg_description. By class, object and part.
  struct Comment {
    uint32_t class_oid = 0;  // of the catalog that has the object: pg_class
    DescriptorId object;
    uint32_t part = 0;       // a column's number; 0: the whole
    std::string text;
  };
  virtual StatusOr<std::vector<Comment>> ListComments(const runtime::Context&) { return std::vector<Comment>(); }
  // What needs what, beside what descriptors say of themselves (indexes, foreign keys, sequences): pg_depend.
  struct Dependency {
    DescriptorId needed;
    DescriptorId dependent;         // a view, a table with a column of a type
    std::vector<uint32_t> columns;  // ids, of the needed one; empty: the whole
  };
  virtual StatusOr<std::vector<Dependency>> ListDependencies(const runtime::Context&) {
    return std::vector<Dependency>();
  }
  // Schemas names are looked for in, pg_catalog included where it is implied.
  virtual std::vector<std::string> SearchPath() const = 0;
  // Roles and the objects of the current database, with the transaction's own changes.
  virtual StatusOr<AccessPtr> FindAccess(const runtime::Context&) { return InitialAccess(); }
  // The same with the objects of all databases, which is slow after a change in any of them.
  virtual StatusOr<AccessPtr> FindAccessOfAll(const runtime::Context& context) { return FindAccess(context); }
  // What SELECT … FROM a sequence shows.
  virtual StatusOr<SequenceState> ReadSequence(const runtime::Context& context, const Table& sequence);
};

struct RestoreCommand;  // restore.h
struct RestoreResult;

// How schema changes and LockTable lock the tables that they touch.
struct DdlLocking {
  TableLockMode mode = TableLockMode::kAccessExclusive;  // at least kShareUpdateExclusive
  bool waits_for_jobs = true;  // false for the steps of a job, and for changes that cannot disturb one
  bool is_trial = false;       // the change will be rolled back immediately, so it need not wait for users
  bool maintains = false;      // the privilege MAINTAIN suffices instead of ownership
};

class CatalogTxn : public CatalogReader {
 public:
  // The transaction that reads and changes go through once there are changes. Call when the SQL
  // transaction opens its Txn; before that, only leased or virtual tables are found without changes.
  virtual void SetTxn(kv::Txn* txn) = 0;
  virtual void SetSearchPath(const std::vector<std::string>& schemas) = 0;
  // Whose schemas names are looked for in: the session's. And what was last known of names, so that a statement means one
  // thing by each; without it the transaction looks by itself.
  virtual void SetDatabase(DescriptorId) {}
  virtual void SetAccess(const AccessPtr&) {}
  // Null: nothing temporary can be made. It must outlive this.
  virtual void SetTemporary(TemporarySchema*) {}
  // Who acts, after SET ROLE: the owner of what is made, and the one whose privileges count for schema changes.
  virtual void SetRole(RoleId) {}
  // What AccessDescriptor keeps of them. The caller has looked at the text, and at who may.
  virtual Status SetAuthenticationRules(const runtime::Context&, std::string_view /*rules*/) {
    return UnsupportedError("rules of authentication");
  }
  // CREATE and ALTER EXTENSION: `change` makes of them what they are from now on. `new_id`: for one that is made.
  using ChangeExtensions = std::function<Status(std::vector<ExtensionDescriptor>& extensions, uint32_t new_id)>;
  virtual Status SetExtensions(const runtime::Context&, const ChangeExtensions&) { return UnsupportedError("extensions"); }
  // These return the previous value.
  virtual DdlLocking ExchangeLocking(DdlLocking locking) { return locking; }
  virtual ChangeBasis* ExchangeBasis(ChangeBasis*) { return nullptr; }
  // Call before the first lookup. The owner must outlive this.
  virtual void SetLockOwner(LockOwner*) {}
  // Null while older nodes are running, and for a view of the past.
  virtual OnlineDdl* online() { return nullptr; }
  // LOCK TABLE in the mode of DdlLocking. Null: there is none. 42501 without one of the
  // privileges. Precondition: SetTxn.
  virtual StatusOr<TablePtr> LockTable(const runtime::Context&, std::string_view /*schema*/, std::string_view /*name*/,
                                       Privileges /*any*/) {
    return UnsupportedError("LOCK TABLE");
  }
  // The same for a relation that a view reads, with the privileges of `role`. Null unless it is a table or a view.
  virtual StatusOr<TablePtr> LockTableById(const runtime::Context&, DescriptorId, RoleId /*role*/, Privileges /*any*/) {
    return UnsupportedError("LOCK TABLE");
  }
  // PREPARE TRANSACTION: the tables that it has used stay as they are until it ends, whatever becomes of this node. After
  // that the commit has no deadline. Precondition: SetTxn.
  virtual Status HoldTablesForGood(const runtime::Context&) { return UnsupportedError("PREPARE TRANSACTION"); }
  // Its schema changes, for whoever ends the transaction: empty if there are none. 0A000 if others than of relations are
  // among them.
  virtual StatusOr<std::string> DescribeChanges() const { return std::string(); }
  // The transaction is prepared, and goes on without this object.
  virtual void LeaveChanges() {}
  // In a new object: OnCommitted and OnRolledBack do what they would have done in the one that has described them.
  virtual Status TakeChanges(std::string_view /*described*/) { return UnsupportedError("PREPARE TRANSACTION"); }
  // How long to wait for transactions that use or change a table: then 55P03. Zero: as long as it takes.
  virtual void SetLockTimeout(Duration timeout) = 0;
  // For tests: whether a catalog query may apply the transaction's changes to the relations that it has read before.
  virtual void SetReusesRelations(bool) {}
  // Re-use of a cached plan: true if every version is still the current one, and then pins them.
  virtual bool Use(const std::vector<TableUse>& uses) = 0;
  // The sequence's next number, and its last one from now on. Neither is part of the transaction nor waits for its end,
  // unless it has changed the sequence itself. 42P01 if there is none of that id, 42809 if it is a table.
  // NextValues returns between one and `count` values, and ReturnValues undoes the draw of those that were not used.
  virtual StatusOr<SequenceRun> NextValues(const runtime::Context& context, DescriptorId sequence, uint64_t count) = 0;
  virtual void ReturnValues(const runtime::Context&, const SequenceRun& /*unused*/) {}
  virtual Status SetSequence(const runtime::Context& context, DescriptorId sequence, const SequenceState& state) = 0;
  // Executes a schema change. Precondition: SetTxn.
  virtual Status RunDdl(const runtime::Context& context, const DdlCommand& command, DdlResult& result) = 0;
  // Makes objects as a backup has them; their rows are the caller's to load before the commit. Precondition: SetTxn.
  virtual Status Restore(const runtime::Context&, const RestoreCommand&, RestoreResult&) {
    return UnsupportedError("restoring objects of a backup");
  }
  virtual bool has_changes() const = 0;
  // T28: what LimitCommit must be told before the commit; Max if no lease was used.
  virtual Timestamp CommitDeadline() const = 0;
  // After the KV commit: makes changes visible on this node, gives each new table its own range, and lets
  // replaced data be cleared in the background.
  virtual void OnCommitted(const runtime::Context& context) = 0;
  // After a rollback, or a commit that failed. ROLLBACK TO a savepoint needs RollBackChanges.
  enum class End : uint8_t {
    kRolledBack,  // certainly: what only this transaction could see is cleared in the background
    kUnknown,     // it may have been committed after all (T18)
  };
  virtual void OnRolledBack(End end = End::kUnknown) = 0;
  // Whether the table's storage was made, empty, by this transaction's schema changes after its first
  // `change_count` ones (CREATE TABLE, TRUNCATE): nobody else can address its rows before the commit.
  virtual bool IsNewStorage(const Table& table, size_t change_count) const = 0;
  // Rows were written to a new storage beside the transaction, which has begun a statement since: snapshots
  // older than that are refused the table (40001), as they would see a part of the rows.
  virtual Status NoteRowsBeside(const runtime::Context& context, const Table& table) = 0;
  // Number of schema changes so far, and going back to such a number (savepoints).
  virtual size_t change_count() const = 0;
  // The relations that later changes have created (no `before`), altered or dropped (no `after`), in order.
  struct RelationChange {
    TablePtr before, after;
  };
  virtual std::vector<RelationChange> ChangesSince(size_t /*change_count*/) const { return {}; }
  // Lookups return these earlier versions of changed tables, whose new versions have no rows yet. Returns those that it
  // replaces.
  virtual std::vector<TablePtr> ShowEarlier(std::vector<TablePtr> tables) { return tables; }
  // Null unless the transaction has changed roles, schemas or types.
  virtual AccessPtr OwnAccess() const { return nullptr; }
  virtual void RollBackChanges(size_t change_count) = 0;
};

struct CatalogOptions {
  NodeId node;
  Duration lease_duration = 60s;      // without renewal, and so the wait for a dead node's leases
  const kv::ClusterVersion* version = nullptr;  // null: all nodes understand all that this one does
  kv::PlantedBug planted = {};
  Dialect default_dialect = Dialect::k15;  // of the databases that this node creates
};

class Catalog {
 public:
  virtual ~Catalog() = default;
  // Creates the system records of a new cluster (schemas); harmless if they exist. Starts serving release
  // requests of other nodes and the background task.
  virtual Status Start(const runtime::Context& context) = 0;
  virtual void Stop() = 0;
  virtual std::unique_ptr<CatalogTxn> BeginTxn() = 0;
  // Roles and what they may, for whoever comes in: never older than the last change whose commit was acknowledged. May
  // wait for KV. The union of all databases has to be built again after a change in any of them.
  virtual StatusOr<AccessPtr> FindAccessIn(const runtime::Context&, DescriptorId /*database*/) {
    return InitialAccess();
  }
  StatusOr<AccessPtr> FindAccess(const runtime::Context& context) { return FindAccessIn(context, kAllDatabases); }
  // Whether that, got from FindAccess and kept since, is still what it would give: no wait, no mutex, one comparison.
  // False may also mean that nobody knows.
  virtual bool IsCurrent(const Access&) { return true; }
  // ClusterDescriptor::is_standby, as of the latest FindAccess on this node.
  virtual bool is_standby() const { return false; }
  // What ON COMMIT wants done after a commit; DISCARD TEMP; and the end of the session, which waits for nothing.
  virtual Status SettleTemporary(const runtime::Context&, TemporarySchema&) { return OkStatus(); }
  virtual Status DropTemporary(const runtime::Context&, TemporarySchema&) { return OkStatus(); }
  virtual void EndTemporary(const TemporarySchema&) {}
  // Changes whenever a table version known on this node ends: while it stands still, cached plans need no
  // closer look than Use().
  virtual uint64_t generation() const = 0;
  // The table locks that only this node knows: those in weak modes, and all waits (table_locks.h).
  virtual std::vector<kv::LockReport> ListTableLocks() const = 0;
};

// `db` and the runtime of `context` must outlive the catalog.
std::unique_ptr<Catalog> NewCatalog(const runtime::Context& context, kv::Database& db, CatalogOptions options);

}  // namespace orrery::sql
