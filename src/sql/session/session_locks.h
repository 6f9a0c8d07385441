// SessionLocks: a session's advisory locks. A lock is a KV lock on a key without a value; all of a session's are one
// transaction's, which ends when the last is given back. PostgreSQL's counting is done here. Not thread-safe.
//
// Why not the transaction that statements run in: locks outlast it, and do not exclude their own session.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/types/advisory_locks.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionNames;
struct SessionState;

class SessionLocks final : public AdvisoryLocks {
  using Place = std::pair<std::string, AdvisoryMode>;
  using Balance = std::map<Place, int64_t>;

 public:
  SessionLocks(SessionState& state, CurrentTransaction& transaction, SessionNames& names)
      : state_(state), transaction_(transaction), names_(names) {}

  StatusOr<bool> Lock(const AdvisoryKey& key, AdvisoryMode mode, Until until, IfTaken if_taken) override;
  StatusOr<bool> Unlock(const AdvisoryKey& key, AdvisoryMode mode) override;
  Status UnlockAll() override;
  bool HoldsAny() const override { return txn_ != nullptr; }
  // T35: lets the session's transaction commit only while these locks are held. Ends the session if they are lost.
  Status Fence(kv::Txn& committing);

  // Those that end with the transaction: how many there are, as a savepoint; what was locked since a savepoint goes.
  size_t savepoint() const { return of_transaction_.size(); }
  void RollBackTo(size_t savepoint);
  // PREPARE TRANSACTION: they stay after the session, until whoever has noted the state ends them. 0A000 if the session
  // has some of its own.
  Status Prepare(const kv::Txn::NotePrepared& note);
  // The session is over.
  void Close();
  // Whether others may have them: nobody could reach this node for longer than the cluster waits.
  bool AreLost();
  // Ends the session because its locks were lost, and returns the reason.
  Status EndForLostLocks();

  // A statement that runs; what it has locked and unlocked is taken back when it runs again. Statements nest, and each
  // loop that calls OnRerun needs its own.
  class Statement {
   public:
    explicit Statement(SessionLocks& locks);
    ~Statement();
    Statement(const Statement&) = delete;
    Statement& operator=(const Statement&) = delete;

   private:
    SessionLocks& locks_;
    const size_t outer_savepoint_;
    Balance outer_balance_;
  };
  void OnRerun(const Status& cause);

 private:
  struct Counts {
    uint32_t shared = 0;
    uint32_t exclusive = 0;
    uint32_t& Of(AdvisoryMode mode) { return mode == AdvisoryMode::kShared ? shared : exclusive; }
  };
  enum class Strength : uint8_t { kNone, kShared, kExclusive };
  struct Held {
    Counts session;
    Counts transaction;
    Strength taken = Strength::kNone;  // in KV
    uint32_t after = 0;                // savepoints before it was taken, and before it was taken exclusively
    uint32_t after_shared = 0;
    Strength wanted() const;
  };

  std::string KeyOf(const AdvisoryKey& key) const;
  // False: another session has it.
  StatusOr<bool> Take(const std::string& key, AdvisoryMode mode, IfTaken if_taken);
  Status TryTake(const runtime::Context& context, const std::string& key, AdvisoryMode mode, IfTaken if_taken);
  Status MakeClean();
  Status Settle();
  void Drop();
  void Decrease(const std::string& key, uint32_t& count, uint32_t by);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionNames& names_;
  std::unique_ptr<kv::Txn> txn_;       // null while there are no locks
  std::optional<uint32_t> unclean_;    // a savepoint of it that has to be rolled back to
  std::map<std::string, Held> held_;   // by key
  std::set<std::string> unsettled_;    // of `held_`: KV has more than is wanted
  bool may_be_given_back_ = false;     // of those: nobody knows
  std::vector<Place> of_transaction_;  // in order
  // Of the statement that runs: how often it has locked, less how often it has unlocked, until the session unlocks.
  Balance balance_;
  Balance unlocked_before_;  // by a run that did not count
  Balance locked_again_;     // of those, since the last rerun, and not unlocked
  size_t statement_savepoint_ = 0;
  int statement_depth_ = 0;
};

}  // namespace orrery::sql
