// Session::Scope: one request of the client from its first to its last effect. Arms cancellation and
// statement_timeout, sets the clocks of now(), and does what an error means for the transaction.
#pragma once

#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/session.h"
#include "sql/session/settings/settings.h"
#include "sql/session/teams/request_guard.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/request_types.h"

namespace orrery::sql {

class Session::Scope {
 public:
  explicit Scope(Session& session, ResultSink* client = nullptr) : session_(session) {
    session.state_.client = client;
    const Settings::Hot& hot = session.state_.settings.hot();
    if (session.locks_.AreLost()) IgnoreError(session.locks_.EndForLostLocks(), "the session has been told to end");
    session.request_context_ = &session.state_.slot->Start();
    session.state_.team.StartRequest(*session.request_context_);
    // Within a transaction, a pause would keep its locks for longer.
    if (session.transaction_.state() == SessionTransaction::State::kNone || session.copy_.is_receiving())
      IgnoreError(session.state_.team.Pause(*session.request_context_), "the statement sees the cancellation");
    session.StartTimeouts();
    session.state_.eval.statement_time = session.state_.replay.statement_time.value_or(session.state_.WallNow());
    if (session.transaction_.state() == SessionTransaction::State::kNone) {
      session.state_.eval.format = hot.format;
      session.state_.eval.format.session = &session.info_;
      session.state_.eval.format.transaction_time = session.state_.eval.statement_time;
    }
    if (SessionActivity& activity = session.state_.slot->activity(); activity.snapshot_time() == 0) {
      activity.SetSnapshotTime(session.state_.eval.statement_time);
      if (session.transaction_.txn) session.transaction_.txn->BeginStatement();  // its versions were not protected
    }
  }
  ~Scope() {
    if (session_.transaction_.state() == SessionTransaction::State::kNone && !session_.transaction_.txn)
      session_.state_.slot->activity().SetSnapshotTime(0);
    session_.state_.query_text = {};
    session_.state_.client = nullptr;
    session_.state_.team.FinishRequest(*session_.request_context_);
    if (!session_.copy_.is_receiving()) session_.state_.team.FinishStatement();
    session_.state_.slot->Finish();
  }
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;

  // The error as the client gets it, once the transaction has failed for it.
  Status Finish(Status status) {
    if (status.ok()) return status;
    Status translated = session_.TranslateError(std::move(status));
    session_.Fail();
    return translated;
  }
  StatusOr<Progress> Finish(StatusOr<Progress> progress) {
    if (progress.ok()) return progress;
    return Finish(progress.status());
  }

 private:
  Session& session_;
  RequestTypes types_{session_.transaction_};
  RequestGuard guard_{session_.state_};
};

}  // namespace orrery::sql
