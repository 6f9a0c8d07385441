// pg_advisory_lock() and its kin: PostgreSQL documentation, section 9.27.10.
#include "orrery/sql/types/advisory_locks.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

namespace {

using Until = AdvisoryLocks::Until;
using IfTaken = AdvisoryLocks::IfTaken;

StatusOr<AdvisoryLocks*> LocksOf(const EvalContext& context) {
  AdvisoryLocks* const locks = context.volatile_source ? context.volatile_source->advisory_locks() : nullptr;
  if (locks == nullptr) return UnsupportedError("advisory locks outside of a session");
  return locks;
}

AdvisoryKey KeyOf(Args a) {
  const auto first = uint64_t(a[0].as_int());
  if (a.size() > 1) return {uint32_t(first), uint32_t(a[1].as_int()), AdvisoryKey::kTwoIntegers};
  return {uint32_t(first >> 32), uint32_t(first), AdvisoryKey::kBigint};
}

template <AdvisoryMode kMode, Until kUntil, IfTaken kIfTaken>
Status Lock(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(AdvisoryLocks* const locks, LocksOf(c));
  ASSIGN_OR_RETURN(const bool locked, locks->Lock(KeyOf(a), kMode, kUntil, kIfTaken));
  *out = kIfTaken == IfTaken::kWait ? Datum::Bytes("") : Datum::Bool(locked);
  return OkStatus();
}

template <AdvisoryMode kMode>
Status Unlock(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(AdvisoryLocks* const locks, LocksOf(c));
  ASSIGN_OR_RETURN(const bool unlocked, locks->Unlock(KeyOf(a), kMode));
  *out = Datum::Bool(unlocked);
  return OkStatus();
}

// The functions of one mode, each for a bigint and for two integers.
template <AdvisoryMode kMode>
void RegisterMode(EvaluatorTable& table, const std::string& mode) {
  for (const char* const keys : {"_int8", "_int4"}) {
    const std::string tail = mode + keys;
    table.Add("pg_advisory_lock" + tail, &Lock<kMode, Until::kUnlocked, IfTaken::kWait>);
    table.Add("pg_try_advisory_lock" + tail, &Lock<kMode, Until::kUnlocked, IfTaken::kGiveUp>);
    table.Add("pg_advisory_xact_lock" + tail, &Lock<kMode, Until::kTransactionEnd, IfTaken::kWait>);
    table.Add("pg_try_advisory_xact_lock" + tail, &Lock<kMode, Until::kTransactionEnd, IfTaken::kGiveUp>);
    table.Add("pg_advisory_unlock" + tail, &Unlock<kMode>);
  }
}

}  // namespace

void RegisterAdvisoryFunctions(EvaluatorTable& table) {
  RegisterMode<AdvisoryMode::kExclusive>(table, "");
  RegisterMode<AdvisoryMode::kShared>(table, "_shared");
  table.Add("pg_advisory_unlock_all", [](EvalContext& c, Args, Datum* out) -> Status {
    ASSIGN_OR_RETURN(AdvisoryLocks* const locks, LocksOf(c));
    RETURN_IF_ERROR(locks->UnlockAll());
    return SetText("", out);
  });
}

}  // namespace orrery::sql
