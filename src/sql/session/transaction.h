// SessionTransaction: where a session stands between BEGIN and COMMIT, and what it holds open. The state
// machine of PostgreSQL's transaction blocks; the effects on KV and catalog are the session's. Not thread-safe.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/exec/key_moves.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/retained_memory.h"
#include "sql/session/runner/deferred_keys.h"
#include "sql/session/session_notifications.h"
#include "sql/session/settings/settings.h"
#include "sql/session/settings/staleness.h"
#include "sql/session/transaction/outcome_log.h"

namespace orrery::sql {

struct SessionSavepoint {
  std::string name;
  uint32_t kv = 0;
  size_t catalog_changes = 0;
  std::shared_ptr<const Settings::Savepoint> settings;
  uint64_t number = 0;  // of the session's savepoints, from 1
  bool read_only = false;
  DeferredKeys::Savepoint deferred = {};
  size_t advisory_locks = 0;
  SessionNotifications::Savepoint notifications = {};
  size_t key_moves = 0;
  RetainedMemory::Charge charge = {};
};

struct OpenLargeObject {
  Oid object = 0;  // 0: the descriptor is free
  bool writes = false;
  int64_t position = 0;
  uint64_t savepoint_count = 0;  // when it was opened
};

class SessionTransaction {
 public:
  enum class State : uint8_t {
    kNone,      // no transaction
    kImplicit,  // several statements that commit together without BEGIN
    kBlock,     // after BEGIN
    kFailed,    // a block with an error in it: only its end is accepted (25P02)
  };

  State state() const { return state_; }
  TransactionStatus status() const {
    switch (state_) {
      case State::kBlock: return TransactionStatus::kInBlock;
      case State::kFailed: return TransactionStatus::kFailed;
      default: return TransactionStatus::kIdle;
    }
  }
  bool in_block() const { return state_ == State::kBlock || state_ == State::kFailed; }

  struct Modes {
    kv::IsolationLevel isolation = kv::IsolationLevel::kReadCommitted;
    bool read_only = false;
    bool deferrable = false;
  };
  Modes modes() const { return {isolation, read_only, deferrable}; }
  void Begin(const Modes& modes, TimestampUs now, State state) {
    state_ = state;
    isolation = modes.isolation;
    isolation_name = IsolationName(isolation);
    read_only = modes.read_only;
    deferrable = modes.deferrable;
    start_time = now;
    ReadPresent();
    statements_run = leading_locks = 0;
  }
  // BEGIN within several statements makes a block of them.
  void BecomeBlock() { state_ = State::kBlock; }
  void BecomeFailed() { state_ = State::kFailed; }
  void Recover() { state_ = State::kBlock; }  // ROLLBACK TO
  void Clear() {
    state_ = State::kNone;
    savepoints.clear();
    ++serial;
    replaced_functions.clear();
    written_storages.clear();
    row_changes.clear();
    deferred = {};
    large_objects.clear();
    key_moves.reset();
    has_exported_snapshot = false;
    commit_tried = false;
    replay_failure = {};
    deadline = MonoTime::Infinite();
    ReadPresent();
    txn.reset();
    catalog.reset();
    id.reset();
  }
  // What is known of a transaction that ends without a successful commit.
  CatalogTxn::End rollback_end() const {
    return commit_tried ? CatalogTxn::End::kUnknown : CatalogTxn::End::kRolledBack;
  }
  // Whether it needs old versions between its statements, apart from its portals. As in PostgreSQL, one that has only
  // read under READ COMMITTED does not.
  bool KeepsSnapshot() const { return has_exported_snapshot || (txn && !txn->MayReadOutside()); }
  // The latest savepoint of that name; −1 if there is none.
  int FindSavepoint(std::string_view name) const {
    for (size_t i = savepoints.size(); i-- > 0;) {
      if (savepoints[i].name == name) return int(i);
    }
    return -1;
  }

  kv::IsolationLevel isolation = kv::IsolationLevel::kReadCommitted;
  std::string_view isolation_name = "read committed";  // as SHOW prints it: READ UNCOMMITTED keeps its name
  bool read_only = false;
  bool deferrable = false;  // shown, and no more: every SERIALIZABLE READ ONLY transaction is safe at once here
  TimestampUs start_time = 0;
  Timestamp read_at;               // AS OF SYSTEM TIME; zero: the present
  bool has_explicit_time = false;  // a transaction mode has set read_at
  Staleness staleness;             // the settings that it obeys
  Timestamp last_known;            // not zero: the node has no majority, and this stands for the present
  bool is_cut_off() const { return !last_known.IsZero(); }
  MonoTime deadline = MonoTime::Infinite();  // transaction_timeout
  uint64_t statements_run = 0;
  // The LOCK TABLE statements that precede all others. As in PostgreSQL, they do not fix the snapshot.
  uint64_t leading_locks = 0;
  // Of the whole session, because a portal may be bound before its transaction begins.
  uint64_t savepoint_count = 0;
  uint64_t serial = 0;                                                     // increases whenever a transaction ends
  std::vector<std::shared_ptr<const FunctionCatalog>> replaced_functions;  // which its plans may still use
  std::vector<SessionSavepoint> savepoints;
  // Storages whose rows the transaction itself has written, noted once it has changed a schema.
  std::vector<DescriptorId> written_storages;
  std::vector<std::pair<DescriptorId, RowChanges>> row_changes;  // for pg_stat_xact_all_tables
  DeferredKeys deferred;
  std::vector<OpenLargeObject> large_objects;  // by descriptor
  std::unique_ptr<KeyMoves> key_moves;  // null until a cursor is declared
  bool has_exported_snapshot = false;
  bool commit_tried = false;
  Status replay_failure;      // the conflict that a replay could not hide; the savepoints are gone
  bool is_first_run = false;  // of a statement that would run again after a retry error
  bool leaves_locks = false;  // ExecEnv::leaves_locks, of its present run
  std::unique_ptr<CatalogTxn> catalog;  // null until a name is looked up
  std::unique_ptr<kv::Txn> txn;         // null until KV is needed
  std::unique_ptr<AssignedId> id;       // null until pg_current_xact_id() is called

 private:
  void ReadPresent() {
    read_at = last_known = {};
    has_explicit_time = false;
    staleness = {};
  }

  State state_ = State::kNone;
};

}  // namespace orrery::sql
