// TransactionReplay hides serialization failures (orrery.replay_transactions). It logs the requests of a transaction
// with a digest of each result. After a conflict it rolls back, runs the logged requests again, and repeats the failed
// one if all digests are equal. It belongs to one session, whose parts must outlive it. Not thread-safe.
//
// Invariant (T43): a transaction continues only if its latest run gave every result that the client has seen.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sql/session/portals/portal.h"
#include "sql/session/session_sequences.h"

namespace orrery::sql {

class PortalSet;
class TransactionController;

// One protocol message.
struct ReplayedRequest {
  enum class Kind : uint8_t {
    kQuery,
    kSetUp,    // Parse, Bind and Close, which may precede the transaction
    kExecute,  // also Sync; these cannot be the first of a log
  };
  Kind kind = Kind::kQuery;
  size_t bytes = 0;                      // that `run` owns
  std::optional<std::string> statement;  // the prepared statement that it replaces or removes
  std::function<StatusOr<Progress>(const runtime::Context&, ResultSink&)> run;
};

class TransactionReplay {
 public:
  TransactionReplay(SessionState& state, CurrentTransaction& transaction, SessionSequences& sequences,
                    PortalSet& portal_set, TransactionController& controller)
      : state_(state),
        transaction_(transaction),
        sequences_(sequences),
        portal_set_(portal_set),
        controller_(controller) {}

  // Whether the next request must go through Run.
  bool IsWanted() const;
  StatusOr<Progress> Run(ReplayedRequest request, ResultSink& sink);

 private:
  struct Entry {
    ReplayedRequest request;
    std::optional<TimestampUs> time = {};
    std::string digest = {};
  };
  using Statements = std::map<std::string, std::optional<Prepared>>;

  void Begin(const ReplayedRequest& first);
  void End();
  StatusOr<Progress> RunEntry(Entry& entry, ResultSink& sink, std::string& digest);
  StatusOr<Progress> Replay(Entry& failed, ResultSink& sink, uint64_t mark, const Status& conflict);
  Status RunLog();
  void Save(const std::string& name, Statements& saved);
  void Restore(const Statements& saved);

  SessionState& state_;
  CurrentTransaction& transaction_;
  SessionSequences& sequences_;
  PortalSet& portal_set_;
  TransactionController& controller_;

  std::vector<Entry> log_;
  uint64_t charged_bytes_ = 0;
  // What a rollback does not restore, as it was before the first request.
  Statements statements_;
  SessionSequences::LastValues last_values_;
  MonoTime deadline_ = MonoTime::Infinite();  // of transaction_timeout, which a replay does not extend
};

}  // namespace orrery::sql
