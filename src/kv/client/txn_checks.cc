// How a TxnCoordinator checks foreign keys against global tables without leaving its region (T48, local_checks.h).
#include <algorithm>
#include <span>
#include <utility>

#include "kv/client/txn_coordinator.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {
namespace {

constexpr size_t kCheckedAtOnceMax = 1000;

// Returns the responses if all of the keys have a value under a standing lease, and no lock that would hold up a
// foreign key check, nor a version above `unchanged_since` if that is set. Otherwise it returns nothing.
std::vector<Response> FindUnderLease(const runtime::Context& context, DistSender& sender, BatchRequest read,
                                     std::span<const std::string_view> keys, Timestamp unchanged_since = {}) {
  read.header.read_from = ReadFrom::kStandingLease;
  for (const std::string_view key : keys)
    read.requests.emplace_back(GetRequest{.key = std::string(key), .durability = LockDurability::kConfirmed});
  for (const std::string_view key : keys.first(unchanged_since.IsZero() ? 0 : keys.size()))
    read.requests.emplace_back(RefreshRequest{.span = {std::string(key), ""}, .from = unchanged_since});
  BatchResponse response = sender.Route(context, read, DistSender::Pieces::kMany);
  if (response.error) IgnoreError(ToStatus(*response.error), "the leaseholder is asked instead");
  response.responses.resize(keys.size());
  const auto has_value = [](const Response& one) {
    const auto* const found = std::get_if<GetResponse>(&one);
    return found != nullptr && found->value.has_value();
  };
  if (response.error || !std::ranges::all_of(response.responses, has_value)) return {};
  return std::move(response.responses);
}

}  // namespace

Status TxnCoordinator::RunChecks(const runtime::Context& context, Batch& batch) {
  const GlobalSpans& global = env_.sender.global_spans();
  if (!global.any() || request_.header.writes_global_tables || view_sequence_ != 0 ||
      checks_.size() >= Knob("client.local_checks_max"))
    return RunConfirmed(context, batch);
  std::vector<std::string_view> keys;
  std::vector<bool> is_local;
  Batch rest;
  rest.wait = batch.wait;
  rest.lock_timeout = batch.lock_timeout;
  for (const Request& request : batch.requests) {
    const auto* const get = std::get_if<GetRequest>(&request);
    is_local.push_back(get != nullptr && get->durability == LockDurability::kConfirmed &&
                       get->lock == LockStrength::kKeyShared && global.Contains(get->key));
    if (is_local.back()) keys.emplace_back(get->key);
    else rest.requests.push_back(request);
  }
  std::vector<Response> found;
  if (!keys.empty()) found = FindUnderLease(context, env_.sender, {.header = {.txn = txn()}}, keys);
  if (found.empty()) return RunConfirmed(context, batch);
  ORRERY_PROBE(context.runtime(), "client: a foreign key is checked under a standing lease");
  checks_.set_lock_timeout(batch.lock_timeout);
  ++last_sequence_;
  for (const std::string_view key : keys) checks_.Add(key, last_sequence_);
  if (!rest.requests.empty()) RETURN_IF_ERROR(RunConfirmed(context, rest));
  auto next_found = found.begin();
  auto next_other = rest.responses.begin();
  for (const bool local : is_local) batch.responses.push_back(std::move(local ? *next_found++ : *next_other++));
  return OkStatus();
}

// Whatever cannot be confirmed under a lease is locked at the leaseholder, which also finds a row that is gone.
Status TxnCoordinator::KeepChecks(const runtime::Context& context, Checks how) {
  if (checks_.empty() || env_.Planted(PlantedBug::kTrustsLocalChecks)) return OkStatus();
  const std::vector<std::string_view> keys = checks_.Unprotected();
  const auto part_at = [&](size_t first) {
    return std::span(keys).subspan(first, std::min(kCheckedAtOnceMax, keys.size() - first));
  };
  // A row that has changed may have been deleted and inserted again, so the commit must not lie below the change.
  Timestamp& write_ts = txn().meta.write_ts;
  const auto confirm = [&] {
    const Timestamp begun = env_.clock.Now();
    for (size_t first = 0; first < keys.size(); first += kCheckedAtOnceMax) {
      if (FindUnderLease(context, env_.sender, {.header = {.now = begun}}, part_at(first), write_ts).empty())
        return false;
    }
    checks_.NoteConfirmed(begun);
    return true;
  };
  if (how == Checks::kConfirm && !keys.empty()) {
    if (confirm()) return OkStatus();
    if (isolation_ != IsolationLevel::kSerializable) {  // which would need a refresh to move
      write_ts.Forward(env_.clock.Now());
      if (confirm()) return OkStatus();
    }
  }
  for (size_t first = 0; first < keys.size(); first += kCheckedAtOnceMax) {
    ORRERY_PROBE(context.runtime(), "client: a local check is replaced by a lock");
    Batch locks;
    locks.lock_timeout = checks_.lock_timeout();
    for (const std::string_view key : part_at(first)) {
      locks.Get(key, LockStrength::kKeyShared, LockDurability::kReplicated);
      std::get<GetRequest>(locks.requests.back()).mode = GetMode::kMustExist;
    }
    const Status locked = Send(context, locks);
    if (GetError<ConditionFailedError>(locked) != nullptr) {
      // Each level gets the error that PostgreSQL gives to a deferred check. READ COMMITTED clients expect no 40001.
      const bool is_violation = isolation_ == IsolationLevel::kReadCommitted;
      return RetryError(is_violation ? RetryReason::kReferenceGone : RetryReason::kWriteTooOld, txn().meta,
                        txn().meta.write_ts.Next(), "A referenced row of a global table has been deleted.");
    }
    RETURN_IF_ERROR(locked);
  }
  checks_.NoteLocked(last_sequence_);
  return OkStatus();
}

}  // namespace orrery::kv
