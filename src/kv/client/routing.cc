#include "kv/client/routing.h"

#include <algorithm>

namespace orrery::kv {
namespace {

int Rank(const KvError& error) {
  if (const auto* other = std::get_if<OtherError>(&error.detail)) {
    return Code(other->code) == Code::kAmbiguous ? 6 : 5;
  }
  if (const auto* retry = std::get_if<TxnRetryError>(&error.detail)) return retry->aborted() ? 4 : 1;
  if (std::holds_alternative<ConditionFailedError>(error.detail)) return 3;
  if (std::holds_alternative<LockConflictError>(error.detail)) return 2;
  return 5;
}

}  // namespace

bool IsRetrySafe(const BatchRequest& request) {
  const bool in_txn = request.header.txn.has_value();
  // A staged write may have been committed and resolved by others before it arrives for the second time (B37).
  if (in_txn && request.header.txn->status == TxnStatus::kStaging && HasWrites(request)) return false;
  return std::all_of(request.requests.begin(), request.requests.end(), [&](const Request& r) {
    const auto* end = std::get_if<EndTxnRequest>(&r);
    const Idempotent idempotent =
        end && end->outcome == TxnStatus::kAborted ? Idempotent::kYes : TraitsOf(r).idempotent;
    return idempotent == Idempotent::kYes || (idempotent == Idempotent::kInTransaction && in_txn);
  });
}

Request WithSpan(const Request& request, Span span) {
  const auto cut = [&]<class Command>(const Command& whole) -> Request {
    if constexpr (requires { whole.rows; }) {
      Command part;
      for (auto row = whole.rows.Begin(); row.Next();) {
        if (span.Contains(row.key())) part.rows.Append(row.key(), row.value());
      }
      if constexpr (requires { whole.snapshot; }) part.snapshot = whole.snapshot;
      part.span = std::move(span);
      return part;
    } else {
      Command part = whole;
      if constexpr (requires { whole.span; }) part.span = std::move(span);
      return part;
    }
  };
  return std::visit(cut, request);
}

const KvError& WorseOf(const KvError& a, const KvError& b) {
  if (Rank(a) != Rank(b)) return Rank(a) > Rank(b) ? a : b;
  // Requests that ran in order would have stopped at the first failed condition.
  if (std::holds_alternative<ConditionFailedError>(a.detail) && std::holds_alternative<ConditionFailedError>(b.detail))
    return a.request_index && b.request_index && *b.request_index < *a.request_index ? b : a;
  const auto* ra = std::get_if<TxnRetryError>(&a.detail);
  const auto* rb = std::get_if<TxnRetryError>(&b.detail);
  return ra && rb && rb->retry_ts > ra->retry_ts ? b : a;
}

BatchResponse ErrorResponse(const Status& status) {
  BatchResponse response;
  response.error = FromStatus(status);
  return response;
}

void ReplaceKeyLocks(BatchRequest& batch) {
  const auto replace = [](LockStrength& lock) {
    if (lock == LockStrength::kKeyShared) lock = LockStrength::kShared;
    if (lock == LockStrength::kNoKeyExclusive) lock = LockStrength::kExclusive;
  };
  for (Request& request : batch.requests) {
    if (auto* get = std::get_if<GetRequest>(&request)) replace(get->lock);
    if (auto* scan = std::get_if<ScanRequest>(&request)) replace(scan->lock);
    if (auto* put = std::get_if<PutRequest>(&request)) put->key_columns = KeyColumns::kMayChange;
    if (auto* cput = std::get_if<ConditionalPutRequest>(&request)) cput->key_columns = KeyColumns::kMayChange;
  }
}

}  // namespace orrery::kv
