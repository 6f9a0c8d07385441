#include "sql/session/transaction/transaction_replay.h"

#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/session/no_answer.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/result_digest.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {
namespace {

constexpr int kReplaysMax = 20;  // for one request

// A 40001 that a routine has raised is none.
bool IsConflict(const Status& status) {
  return kv::GetError<kv::TxnRetryError>(status) != nullptr && status.sqlstate() == "40001";
}

bool IsInterruption(const Status& status) {
  return !status.ok() && (status.sqlstate().starts_with("57") || status.sqlstate() == "25P04");
}

}  // namespace

bool TransactionReplay::IsWanted() const {
  return !log_.empty() || (state_.settings.hot().replays_transactions && !state_.client_retries &&
                           transaction_.state() == SessionTransaction::State::kNone);
}

void TransactionReplay::Begin(const ReplayedRequest& first) {
  const auto& portals = portal_set_.portals();  // a rollback does not restore the position of a held cursor
  state_.replay.is_possible = first.kind != ReplayedRequest::Kind::kExecute && portals.size() == portals.count("");
  last_values_ = sequences_.last_values();
}

void TransactionReplay::End() {
  log_ = std::vector<Entry>();
  statements_.clear();
  state_.replay = {};
  IgnoreError(state_.memory.Resize(charged_bytes_, 0), "releasing memory cannot fail");
}

StatusOr<Progress> TransactionReplay::Run(ReplayedRequest request, ResultSink& sink) {
  ReplayState& replay = state_.replay;
  if (log_.empty()) Begin(request);
  replay.Charge(2 * sizeof(Entry) + request.bytes);
  if (!replay.is_possible || !state_.settings.hot().replays_transactions ||
      !state_.memory.Resize(charged_bytes_, replay.bytes).ok()) {
    End();
    return request.run(state_.context, sink);
  }
  if (request.statement) Save(*request.statement, statements_);
  deadline_ = transaction_.deadline;
  const uint64_t mark = sink.Mark();
  Entry entry{std::move(request)};
  StatusOr<Progress> result = RunEntry(entry, sink, entry.digest);
  if (IsConflict(result.status())) result = Replay(entry, sink, mark, Status(result.status()));

  const bool is_open = transaction_.state() != SessionTransaction::State::kNone;
  const bool may_conflict =
      transaction_.isolation != kv::IsolationLevel::kReadCommitted || transaction_.statements_run == 0;
  const bool goes_on = is_open ? may_conflict : result.ok() && entry.request.kind == ReplayedRequest::Kind::kSetUp;
  // A replay would not be interrupted at the same place.
  const bool is_repeatable = !IsConflict(result.status()) && !IsInterruption(result.status());
  if (goes_on && is_repeatable && replay.is_possible) log_.push_back(std::move(entry));
  else End();
  return result;
}

StatusOr<Progress> TransactionReplay::RunEntry(Entry& entry, ResultSink& sink, std::string& digest) {
  ResultDigest seen(sink);
  seen.Add(int64_t(transaction_.status()));  // a message that is not logged may have failed the transaction
  if (!entry.time) entry.time = state_.WallNow();
  state_.replay.statement_time = entry.time;
  StatusOr<Progress> result = entry.request.run(state_.context, seen);
  state_.replay.statement_time.reset();
  seen.Add(result.status());
  seen.Add(result.ok() ? int64_t(*result) : -1);
  digest = seen.Finish();
  return result;
}

StatusOr<Progress> TransactionReplay::Replay(Entry& failed, ResultSink& sink, uint64_t mark, const Status& conflict) {
  ReplayState& replay = state_.replay;
  const bool was_in_block = transaction_.in_block();
  const SessionSequences::LastValues last_values = sequences_.last_values();
  Statements statements;
  for (const auto& [name, before] : statements_) Save(name, statements);
  Status logged;
  for (int attempt = 1; attempt <= kReplaysMax && replay.is_possible && sink.Rewind(mark); ++attempt) {
    replay.attempt = attempt;
    logged = RunLog();
    if (IsConflict(logged)) continue;
    if (!logged.ok()) break;
    StatusOr<Progress> result = RunEntry(failed, sink, failed.digest);
    if (IsConflict(result.status())) continue;
    state_.shared.metrics.Replayed(ReplayOutcome::kContinued);
    return result;
  }
  if (logged.ok()) return conflict;  // the session is as that error leaves it

  // The client must not continue from a savepoint of a run whose results it has not seen.
  state_.shared.metrics.Replayed(ReplayOutcome::kFailed);
  controller_.Rollback();
  Restore(statements);
  sequences_.set_last_values(last_values);
  if (was_in_block) {
    transaction_.BeginTransaction(SessionTransaction::State::kBlock);
    controller_.Abort();
    transaction_.replay_failure = conflict;
  }
  return IsInterruption(logged) ? logged : conflict;
}

Status TransactionReplay::RunLog() {
  ReplayState& replay = state_.replay;
  if (transaction_.state() != SessionTransaction::State::kNone) controller_.Rollback();
  Restore(statements_);
  sequences_.set_last_values(last_values_);
  for (auto& [source, drawn] : replay.drawn) drawn.used = 0;
  const bool is_checked = state_.shared.limits.planted != kv::PlantedBug::kReplaysUnchecked;
  NoAnswer discarded;
  for (Entry& entry : log_) {
    std::string digest;
    replay.is_replaying = true;
    Status status = RunEntry(entry, discarded, digest).status();
    replay.is_replaying = false;
    if (IsConflict(status) || IsInterruption(status)) return status;
    if (!replay.is_possible || (digest != entry.digest && is_checked)) return AbortedError("the results differ");
    if (transaction_.state() != SessionTransaction::State::kNone) transaction_.deadline = deadline_;
  }
  return OkStatus();
}

void TransactionReplay::Save(const std::string& name, Statements& saved) {
  const auto [place, is_new] = saved.try_emplace(name);
  const auto found = portal_set_.statements().find(name);
  if (is_new && found != portal_set_.statements().end()) place->second = found->second;
}

void TransactionReplay::Restore(const Statements& saved) {
  for (const auto& [name, prepared] : saved) {
    if (prepared) portal_set_.statements().insert_or_assign(name, *prepared);
    else portal_set_.statements().erase(name);
  }
}

}  // namespace orrery::sql
