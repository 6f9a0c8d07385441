// SessionFunctions implements VolatileSource, through which SQL functions with side effects, such as nextval(),
// set_config() and pg_cancel_backend(), act on a session. It belongs to one session; the objects passed to the
// constructor must outlive it. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/transaction_ids.h"
#include "sql/session/seeded_random.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionAudit;
class SessionInfoSource;
class SessionLocks;
class SessionNotifications;
class SessionSequences;
struct SessionState;
class SettingCommands;

class SessionFunctions final : public VolatileSource, public TransactionIds {
 public:
  SessionFunctions(SessionState& state, CurrentTransaction& transaction, SessionInfoSource& info,
                   SessionSequences& sequences, SessionLocks& locks, SessionNotifications& notifications,
                   SessionAudit& audit, SettingCommands& setting_commands)
      : state_(state),
        transaction_(transaction),
        info_(info),
        sequences_(sequences),
        locks_(locks),
        notifications_(notifications),
        audit_(audit),
        setting_commands_(setting_commands) {}

  StatusOr<uint64_t> AssignTransactionId() override;
  uint64_t assigned_transaction_id() const override;
  bool TransactionHasWritten() const override;
  StatusOr<TransactionOutcome> FindOutcome(uint64_t id) override;
  StatusOr<TransactionSnapshot> CurrentSnapshot() override;

  TimestampUs WallNow() override;
  uint64_t NextRandom() override;
  uint64_t NextSecret() override;
  uint64_t NextSeeded() override;
  void SeedRandom(double seed) override;
  int64_t NextRowId() override;
  Status Sleep(Duration duration) override;
  SequenceSource* sequences() override;
  AdvisoryLocks* advisory_locks() override;
  std::vector<std::string> ListeningChannels() override;
  Status SendNotification(std::string_view channel, std::string_view payload) override;
  StatusOr<bool> CancelOther(int32_t pid) override;
  StatusOr<bool> TerminateOther(int32_t pid, Duration timeout) override;
  StatusOr<std::string> ChangeSetting(std::string_view name, std::string_view value, SettingReach reach) override;
  StatusOr<std::string> Administer(std::string_view command, std::string_view arguments) override;

 private:
  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionInfoSource& info_;
  SessionSequences& sequences_;
  SessionLocks& locks_;
  SessionNotifications& notifications_;
  SessionAudit& audit_;
  SettingCommands& setting_commands_;
  std::optional<SeededRandom> seeded_;
  TransactionSnapshot snapshot_;
  Timestamp snapshot_at_;
  std::pair<TimestampUs, TimestampUs> snapshot_statement_;
  std::string lsn_;                                    // pg_current_wal_lsn()
  std::pair<TimestampUs, TimestampUs> lsn_statement_;  // the start of its statement and transaction
};

}  // namespace orrery::sql
