#include "sql/types/functions/transaction_id_functions.h"

#include <cstdint>

#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/transaction_ids.h"

namespace orrery::sql {
namespace {

template <Oid Type>
Status CurrentTransactionId(EvalContext& context, Args, Datum* out) {
  TransactionIds* const ids = TransactionIdsOf(context);
  ASSIGN_OR_RETURN(const uint64_t id, ids != nullptr ? ids->AssignTransactionId() : ApproximateTransactionId(context));
  *out = Datum::Int(Type == oid::kXid8 ? FromUnsigned(id) : int64_t(id));
  return OkStatus();
}

// In PostgreSQL, the first write assigns an ID.
template <Oid Type>
Status TransactionIdIfAssigned(EvalContext& context, Args args, Datum* out) {
  const TransactionIds* const ids = TransactionIdsOf(context);
  *out = Datum();
  if (ids == nullptr || (ids->assigned_transaction_id() == 0 && !ids->TransactionHasWritten())) return OkStatus();
  return CurrentTransactionId<Type>(context, args, out);
}

template <Oid Type>
Status StatusOfTransaction(EvalContext& context, Args args, Datum* out) {
  TransactionIds* const ids = TransactionIdsOf(context);
  if (ids == nullptr) return UnsupportedError("pg_xact_status outside of a session");
  const uint64_t id = Type == oid::kXid8 ? ToUnsigned(args[0].as_int()) : uint64_t(args[0].as_int());
  ASSIGN_OR_RETURN(const TransactionOutcome outcome, ids->FindOutcome(id));
  switch (outcome) {
    case TransactionOutcome::kForgotten: *out = Datum(); break;
    case TransactionOutcome::kInProgress: *out = Datum::Bytes("in progress"); break;
    case TransactionOutcome::kCommitted: *out = Datum::Bytes("committed"); break;
    case TransactionOutcome::kAborted: *out = Datum::Bytes("aborted"); break;
  }
  return OkStatus();
}

// Nothing needs freezing, so the catalogs show 0 as the oldest unfrozen ID, and its age is 0.
Status AgeOfTransaction(EvalContext& context, Args args, Datum* out) {
  constexpr uint32_t kFirstNormal = 3;
  const auto id = uint32_t(args[0].as_int());
  const auto age = int32_t(uint32_t(ApproximateTransactionId(context)) - id);
  *out = Datum::Int(id == 0 ? 0 : id < kFirstNormal ? INT32_MAX : age);
  return OkStatus();
}

}  // namespace

TransactionIds* TransactionIdsOf(const EvalContext& context) {
  return dynamic_cast<TransactionIds*>(context.volatile_source);
}

uint64_t ApproximateTransactionId(const EvalContext& context) {
  constexpr uint64_t kRecordedFlag = 1 << 14;  // docs/formats/catalog.md
  const TransactionIds* const ids = TransactionIdsOf(context);
  if (ids != nullptr && ids->assigned_transaction_id() != 0) return ids->assigned_transaction_id();
  return (uint64_t(context.format.transaction_time) << 12 | 0xfff) & ~kRecordedFlag;
}

void RegisterTransactionIdFunctions(EvaluatorTable& table) {
  table.Add("txid_current", &CurrentTransactionId<oid::kInt8>);
  table.Add("pg_current_xact_id", &CurrentTransactionId<oid::kXid8>);
  table.Add("txid_current_if_assigned", &TransactionIdIfAssigned<oid::kInt8>);
  table.Add("pg_current_xact_id_if_assigned", &TransactionIdIfAssigned<oid::kXid8>);
  table.Add("txid_status", &StatusOfTransaction<oid::kInt8>);
  table.Add("pg_xact_status", &StatusOfTransaction<oid::kXid8>);
  table.Add("xid_age", &AgeOfTransaction);
  table.Add("mxid_age", &AgeOfTransaction);
}

}  // namespace orrery::sql
