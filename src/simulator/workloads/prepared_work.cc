#include "simulator/workloads/prepared_work.h"

#include <algorithm>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/errors.h"

namespace orrery::cli {
namespace {

const std::string kPreparedRule = "I11 a prepared transaction stays until it is ended, and commits";
// After that a transaction that was not prepared is over, whatever messages were under way.
constexpr Duration kSettledAfter = 15s;
constexpr int kRoundsMax = 100;  // of EndAll, half a second each

}  // namespace

Status PreparedWork::Prepare(ClientEnv& env, const runtime::Context& context, uint64_t id, kv::Txn& txn) {
  const bool commits = env.rng.Percent(80);
  const Status status = txn.Prepare(context, [&](std::string_view state) {
    left_[id] = {.state = std::string(state), .since_ns = cluster_.Now(), .commits = commits};
    return OkStatus();
  });
  const auto left = left_.find(id);
  if (left == left_.end()) return status;
  if (status.ok() && !env.life->fenced) {
    left->second.is_certain = true;
    cluster_.report().Count("transactions prepared");
  } else if (!env.life->fenced && status.code() != Code::kAmbiguous) {
    left_.erase(left);
  }
  return status;
}

bool PreparedWork::has_left() const {
  return std::ranges::any_of(left_, [](const auto& entry) { return IsFree(entry.second); });
}

void PreparedWork::EndOne(ClientEnv& env) {
  for (auto& [id, left] : left_) {
    if (!IsFree(left)) continue;
    const uint64_t ended = id;
    left.is_busy = true;
    if (End(env, ended, left)) left_.erase(ended);
    else left.is_busy = false;
    return;
  }
}

bool PreparedWork::End(ClientEnv& env, uint64_t id, Left& left) {
  const std::string name = "transaction " + std::to_string(id);
  const runtime::Context context = env.context.WithTimeout(10s);
  const auto found = env.database.FindPrepared(context, left.state);
  if (!found.ok() || env.life->fenced) return false;
  if (!*found) {
    const bool is_settled = cluster_.Now() - left.since_ns > kSettledAfter.count();
    if (!left.is_tried && !left.is_certain && !is_settled) return false;  // it may be prepared yet
    if (!left.is_tried && left.is_certain)
      cluster_.report().Violate(kPreparedRule, name + " was prepared, and is gone");
    on_end_(id, left.is_tried && left.commits, nullptr);
    return true;
  }
  const bool was_tried = std::exchange(left.is_tried, true);
  const Status ended = left.commits ? (*found)->Commit(context) : (*found)->Rollback(context);
  if (env.life->fenced) return false;
  if (ended.ok()) {
    cluster_.report().Count("prepared transactions ended");
    on_end_(id, left.commits, found->get());
    return true;
  }
  // The request of an earlier attempt may have ended it since it was found. The model then checks the outcome.
  const auto* const retry = kv::GetError<kv::TxnRetryError>(ended);
  if (was_tried && retry != nullptr && retry->reason == kv::RetryReason::kAbortedRecordGone) return false;
  const bool is_refused = retry != nullptr || ended.code() == Code::kOutOfRange;
  if (is_refused) cluster_.report().Violate(kPreparedRule, name + " cannot end: " + ended.ToString());
  return is_refused;
}

bool PreparedWork::EndAll(ClientEnv& env) {
  for (int round = 0; round < kRoundsMax && !left_.empty() && !env.context.cancelled(); ++round) {
    EndOne(env);
    if (!left_.empty()) IgnoreError(env.context.runtime().scheduler().SleepFor(env.context, 500ms), "the run is over");
  }
  return left_.empty();
}

}  // namespace orrery::cli
