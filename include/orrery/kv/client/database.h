// Database and Txn: how SQL (and everything else above KV) reads and writes. A Txn is the handle of one
// transaction's coordinator: it picks timestamps, tracks what was read and locked, heartbeats, refreshes,
// commits. Errors a caller branches on: kv::GetError<TxnRetryError / ConditionFailedError / LockConflictError>.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/kv_block.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/export.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {

class BlockPipeline;

// Returns the timestamp that a commit must lie below, which is the current end of a lease.
using CommitLimit = std::function<Timestamp()>;

// Whether others may be about to write a key that is inserted.
enum class InsertedKey : uint8_t {
  kAnyones,  // a transaction that buffers such a write looks and locks first
  kFresh,    // made for this row, known to nobody: the condition is checked with the commit alone, where its failure
             // is a TxnRetryError
};

// Operations sent together; results stand at the same positions. Re-usable after Clear(). Not thread-safe.
class Batch {
 public:
  void Get(std::string_view key, LockStrength lock = LockStrength::kNone,
           LockDurability durability = LockDurability::kUnreplicated);
  void Scan(Span span, Direction direction = Direction::kForward, LockStrength lock = LockStrength::kNone,
            LockDurability durability = LockDurability::kUnreplicated);
  void Put(std::string_view key, std::string_view value, KeyColumns key_columns = KeyColumns::kMayChange);
  // ConditionFailedError if the key has a value.
  void Insert(std::string_view key, std::string_view value, InsertedKey whose = InsertedKey::kAnyones);
  // All of the rows, which are sorted by key, each key once: as Insert of each, but isolated as one span.
  void InsertMany(KvBlock rows);
  void ConditionalPut(std::string_view key, std::string_view value, std::optional<std::string> expected,
                      KeyColumns key_columns = KeyColumns::kMayChange);
  void Delete(std::string_view key);
  // Deletes a row that the same batch inserts under `new_key`: statements that wait for it follow it there (T34).
  void DeleteMoved(std::string_view key, std::string_view new_key);
  // Of an index, say, whose key nobody writes without the lock of the row that it belongs to, which the transaction holds:
  // the entry needs no lock and no look of its own.
  void PutEntry(std::string_view key, std::string_view value);
  void DeleteEntry(std::string_view key);
  void Clear();

  WaitPolicy wait = WaitPolicy::kBlock;
  Duration lock_timeout{0};  // of the wait for any one lock; zero: none
  uint64_t max_keys = 0;   // limits over all scans of the batch; 0: none
  uint64_t max_bytes = 0;
  // Of plain reads: the last of the transaction's own writes that they see (Txn::OwnWritesSoFar). 0: all.
  uint32_t own_writes_up_to = 0;

  std::vector<Request> requests;
  std::vector<Response> responses;  // filled in by Run, one a request
};

struct TxnOptions {
  IsolationLevel isolation = IsolationLevel::kReadCommitted;
  std::string_view name;        // for logs and views
  int32_t priority = 0;         // higher wins deadlocks and pushes; 0 is normal
  uint32_t owner = 0;           // what others are told who has to wait for it: a backend pid
  // AS OF SYSTEM TIME: all that it reads is as of then, and it writes and locks nothing. Zero: the present.
  Timestamp read_at = {};
  ReadFrom read_from = ReadFrom::kLeaseholder;  // with read_at
  bool refreshes = false;  // REPEATABLE READ: a conflict moves the snapshot if nothing that was read has changed
  bool is_regional = false;  // T49: MakeCertain does not wait for other regions
};

// Who may want to go back to a savepoint.
enum class SavepointUse : uint8_t {
  kStatement,  // a statement that then runs again: its locks stay
  kClient,     // SAVEPOINT: what was locked since is given back, and errors since are forgotten
};

// What a cursor sees that runs between other statements of its transaction: the time it was opened, and the
// transaction's own writes up to then. Its owner keeps it between the cursor's turns and looks at nothing in it.
struct ReadView {
  uint32_t sequence = 0;
  bool has_read = false;
  Timestamp read_ts;  // these of READ COMMITTED only: a later snapshot of the other levels holds all that was read
  Timestamp uncertainty_limit;
  Timestamp started;
  std::vector<ObservedClock> observed;
  // Of OpenLatestView.
  bool is_latest = false;
  IsolationLevel isolation = IsolationLevel::kReadCommitted;
  Timestamp refreshed_to;
};

// A key that a Get has locked, replicated, after that savepoint: for Txn::GiveBack.
struct TakenLock {
  std::string key;
  uint32_t after = 0;
};

// Plain reads that other tasks and nodes perform for a transaction.
struct DelegatedRead {
  Span span;                      // contains all of them
  uint32_t own_writes_up_to = 0;  // as in Batch
  // Sends scans with this header, waits for all of them, and returns the spans that they covered. After a TxnRetryError
  // it may be called again with a later snapshot, and must then discard the results of the failed call.
  std::function<StatusOr<std::vector<Span>>(const BatchHeader&)> read;
};

// Not thread-safe: one task at a time. Destroying an open Txn rolls it back in the background.
class Txn {
 public:
  virtual ~Txn() = default;

  // Runs the operations. After an error other than TxnRetryError, ConditionFailedError or LockConflictError
  // the transaction can only be rolled back, as a whole or to a client's savepoint.
  virtual Status Run(const runtime::Context& context, Batch& batch) = 0;
  // Null if the next changes must be sent as single requests.
  virtual BlockPipeline* pipeline() { return nullptr; }
  // Isolates the reads as if Run had performed them. Errors are those of Run.
  virtual Status Delegate(const runtime::Context&, const DelegatedRead&) { return UnsupportedError("delegated reads"); }
  // As Run, and commits with it: one consensus round when all of it is one range's (1PC). On an error the
  // transaction is not committed, unless the code is Ambiguous (T18).
  virtual Status RunAndCommit(const runtime::Context& context, Batch& batch) = 0;
  virtual Status Commit(const runtime::Context& context) = 0;
  virtual Status Rollback(const runtime::Context& context) = 0;  // idempotent
  // PREPARE TRANSACTION: all that it has written and locked stands on disks, and only Database::FindPrepared ends it.
  // `note` keeps what that needs (a PreparedState's bytes), somewhere else, before the transaction is prepared; what it
  // has kept may be found to be of none. Precondition: something is locked, kReplicated. After an error the transaction is
  // not prepared, unless the code is Ambiguous; it can only be rolled back.
  using NotePrepared = std::function<Status(std::string_view state)>;
  virtual Status Prepare(const runtime::Context&, const NotePrepared& /*note*/) {
    return UnsupportedError("PREPARE TRANSACTION");
  }

  // READ COMMITTED: a new read timestamp for the next statement (T24). No effect on other levels.
  virtual void BeginStatement() = 0;
  // T42. Moves a snapshot that has read nothing to a time at which no read can fail for clock uncertainty, at the cost
  // of a round trip to all nodes. Under READ COMMITTED, later statements share the guarantee until ExpireCertainty,
  // which must be called whenever the client may have learnt of other commits.
  virtual Status MakeCertain(const runtime::Context&) { return OkStatus(); }
  virtual void ExpireCertainty() {}
  virtual bool MayBecomeCertain() const { return false; }  // whether MakeCertain would do anything
  // Ensures that the snapshot shows all that is committed in the span by now, moving it if nothing that was read has
  // changed. Returns false if that is impossible. Without a span, it concerns all keys. Not for READ COMMITTED.
  virtual StatusOr<bool> CatchUp(const runtime::Context&, const std::optional<Span>&) { return false; }
  // Forgets what was read and takes a new, uncertain snapshot; locks remain. Precondition: the client has seen no data.
  virtual void RenewSnapshot() {}
  // After TxnRetryError: makes the transaction ready to run its body again (new epoch or new id, later
  // timestamp). All earlier reads and writes are void. Precondition: nothing of it was shown to a client.
  virtual Status Restart(const runtime::Context& context, const Status& retry_error) = 0;
  // After TxnRetryError of a statement under READ COMMITTED, once its savepoint has been rolled back: moves
  // the read timestamp up so that the statement can run again. Fails if the transaction was aborted, or if the
  // statement has already run again because of a lost lock (T33).
  virtual Status RestartStatement(const runtime::Context& context, const Status& retry_error) = 0;

  // Savepoints by sequence number (T30). Rolling back hides later writes. `use` is the same in both calls; a client's
  // may be rolled back to while the transaction has failed, or is a deadlock's victim.
  virtual uint32_t CreateSavepoint(SavepointUse use) = 0;
  virtual Status RollbackTo(const runtime::Context& context, uint32_t savepoint, SavepointUse use) = 0;

  // Gives locks back while the transaction goes on. Nothing was written under them. After an error it has to be repeated
  // before the keys are locked again: the first try may still be on its way.
  virtual Status GiveBack(const runtime::Context& context, const std::vector<TakenLock>& locks) = 0;

  // T35: returns a timestamp some seconds ahead, before which no other transaction can get this one's replicated locks.
  // TxnRetryError if they are lost, or cannot be confirmed.
  virtual StatusOr<Timestamp> ConfirmLocks(const runtime::Context&) { return Timestamp::Max(); }

  // A view of a statement that begins now (BeginStatement included).
  virtual StatusOr<ReadView> OpenView(const runtime::Context& context) = 0;
  // A view of what is committed by now, at every isolation level, and of the transaction's own writes, which go out
  // first: whoever takes away what others refer to looks for them so. For plain reads, of one turn; after a
  // TxnRetryError a new view may be tried. The transaction commits later than what was read.
  virtual StatusOr<ReadView> OpenLatestView(const runtime::Context& context) = 0;
  // Exchanges the present statement for the view's: called before each turn of the cursor, and again after it.
  virtual void ExchangeView(ReadView& view) = 0;

  // What the transaction has written by now, for Batch::own_writes_up_to: a statement that reads on while it writes
  // sees what was there before. What waits to be sent goes out first.
  virtual StatusOr<uint32_t> OwnWritesSoFar(const runtime::Context& context) = 0;

  // Statements that run during another statement. Between the two calls, BeginStatement does not disturb the snapshot
  // or view of the outer one. Calls nest.
  virtual void SuspendStatement() {}
  virtual void ResumeStatement() {}
  // The latest savepoint with this number, and all later ones, will not be rolled back to. Calling it saves memory.
  virtual void ReleaseSavepoint(uint32_t /*savepoint*/) {}
  // Many small writes may follow without a round trip to the client. The write buffer grows, and is used again after it
  // has been flushed.
  virtual void ExpectManyWrites() {}

  virtual IsolationLevel isolation() const = 0;
  virtual Timestamp read_timestamp() const = 0;
  // Known after a successful commit.
  virtual Timestamp commit_timestamp() const = 0;
  virtual std::string id() const = 0;  // printable
  virtual bool has_writes() const = 0;
  // The first key that it has locked, if any, and that key's range if the range cache has it.
  struct Anchor {
    std::string_view key;
    RangeId range;
  };
  virtual Anchor anchor() const { return {}; }
  // Whether a read outside of it (Database::Read) gives what a statement of it would read: under READ COMMITTED, while
  // it has written and locked nothing.
  virtual bool MayReadOutside() const { return false; }
  // The commit timestamp must be below this.
  virtual void LimitCommit(Timestamp deadline) = 0;
  // T28: the same for the end of a lease that is renewed while a commit waits. Commit and Prepare call `limit`, so it
  // must be valid whenever they run, until the transaction restarts.
  virtual void LimitCommitToLease(const CommitLimit& limit) { LimitCommit(limit()); }
};

class Database {
 public:
  virtual ~Database() = default;
  virtual std::unique_ptr<Txn> Begin(const TxnOptions& options) = 0;
  // Reads outside a transaction, at one timestamp; a single-range batch lets its leaseholder choose it, so it
  // neither restarts nor waits for uncertainty. Gets and Scans without locks only.
  virtual Status Read(const runtime::Context& context, Batch& batch, Timestamp* read_ts = nullptr) = 0;
  // Runs `body` in a SERIALIZABLE transaction until it commits, retrying it on TxnRetryError.
  virtual Status RunTxn(const runtime::Context& context, std::string_view name,
                        const std::function<Status(Txn&)>& body) = 0;
  // A new unique id from a counter of the cluster span (keys.h), starting at 1; `count` of them from the result.
  virtual StatusOr<uint64_t> AllocateIds(const runtime::Context& context, std::string_view counter, uint64_t count) = 0;
  // A table begins at `key`. Makes it the start of a range, unless tables share ranges (TableRanges).
  virtual Status Split(const runtime::Context& context, std::string_view key) = 0;
  // Makes `key` the start of a range, until the allocator finds both sides idle. Only the performance depends on it.
  virtual Status SplitWhileBusy(const runtime::Context&, std::string_view /*key*/) { return OkStatus(); }
  // Erases the data of spans nobody can address any more.
  virtual Status ClearSpan(const runtime::Context& context, const Span& span) = 0;
  virtual Timestamp Now() = 0;  // the node's HLC
  // The prepared transaction, to be committed or rolled back and for nothing else; either may be tried again after an
  // error, with a new one. Null: it has ended, or was never prepared.
  virtual StatusOr<std::unique_ptr<Txn>> FindPrepared(const runtime::Context&, std::string_view /*state*/) {
    return std::unique_ptr<Txn>();
  }
  // The first part of what was committed in the span (ExportRequest), as far as a limit of bytes goes. `to` lies in the past
  // by more than clocks differ.
  virtual StatusOr<ExportedPart> Export(const runtime::Context&, const Span&, const ExportOptions&) {
    return UnsupportedError("exports");
  }
  // The descriptors of the ranges that overlap the span, in key order, from the meta range.
  virtual StatusOr<std::vector<RangeDescriptor>> ListRanges(const runtime::Context& context, const Span& span) = 0;
};

}  // namespace orrery::kv
