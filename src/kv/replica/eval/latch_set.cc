#include "kv/replica/eval/latch_set.h"

#include <algorithm>

#include "kv/replica/eval/commands.h"

namespace orrery::kv::eval {
namespace {

// A read at this timestamp passes every write latch except one without a timestamp, such as that of a split.
constexpr Timestamp kIsolatedFromSplitsOnly{0, 1};
// With a transaction's ID, this is the latch key of its record. All user keys begin with at least 0x02.
constexpr std::string_view kRecordLatches = "\x01";

}  // namespace

LatchSet::LatchSet(const BatchRequest& batch, const RangeDescriptor& range, const Options& options,
                   RequestStorage& storage)
    : storage_(storage), range_(range), options_(options) {
  spec_.latches.reserve(batch.requests.size() + 1);
  spec_.locks.reserve(batch.requests.size());
  spec_.wait = batch.header.wait;
  const auto& txn = batch.header.txn;
  if (txn) spec_.txn = storage_.txn ? &*storage_.txn : &txn->meta;
  spec_.read_ts = txn ? txn->read_ts : options.ts;
  write_ts_ = txn ? std::max(txn->meta.write_ts, options.writes_from) : options.ts;
}

AdmissionSpec LatchSet::Of(const BatchRequest& batch, const RangeDescriptor& range, const Options& options,
                           RequestStorage& storage) {
  LatchSet latches(batch, range, options, storage);
  const auto declare = [&]<class Command>(const Command& command) {
    if constexpr (kIsEvaluated<Command>) DeclareLatches(latches, command);
  };
  for (const Request& request : batch.requests) std::visit(declare, request);
  return std::move(latches.spec_);
}

void LatchSet::ReadRows(KeySpan keys, LockStrength lock) {
  const SpanRef span = Keep(keys);
  const bool locks = lock != LockStrength::kNone && spec_.txn != nullptr;
  if (locks) Add(span, Access::kWrite, {}, WriteUse::kLock);
  else Add(span, Access::kRead, spec_.read_ts);
  if (spec_.wait == WaitPolicy::kReadCommitted && spec_.txn == nullptr) return;
  spec_.locks.push_back({span, locks ? lock : LockStrength::kNone});
}

void LatchSet::WriteRow(std::string_view key, LockStrength intent) {
  key = storage_.Keep(key);
  spec_.locks.push_back({key, intent});
  Add(key, Access::kWrite, write_ts_);
}

void LatchSet::WriteBlock(KeySpan span, const KvBlock& rows, LockStrength (*intent_of)(std::string_view value)) {
  spec_.locks.reserve(spec_.locks.size() + rows.count());
  for (auto row = rows.Begin(); row.Next();) spec_.locks.push_back({storage_.Keep(row.key()), intent_of(row.value())});
  Add(Keep(span), Access::kWrite, write_ts_);
}

void LatchSet::ResolveLocks(KeySpan keys, Timestamp min_ts) {
  const bool is_planted = options_.planted == PlantedBug::kReadsPassResolution;
  Add(Keep(keys), Access::kWrite, min_ts, is_planted ? WriteUse::kAny : WriteUse::kResolve);
}

void LatchSet::ResolveLocksHere(const std::vector<Span>& spans, Timestamp min_ts) {
  for (const Span& span : spans) {
    if (const auto here = Clip(span, range_)) ResolveLocks(ViewOf(*here), min_ts);
  }
}

void LatchSet::WriteWholeRange() {
  const std::string_view start = storage_.Copy(range_.start);
  Add(SpanRef(start, storage_.Copy(range_.end)), Access::kWrite, {});
}

void LatchSet::WriteRecord(const TxnMeta& txn, Isolated isolated) {
  Add(SpanRef(storage_.Copy(kRecordLatches, txn.id)), Access::kWrite, {});
  if (isolated == Isolated::kByOthers && spec_.latches.size() > 1) return;
  Add(storage_.Keep(txn.anchor_key), Access::kRead, kIsolatedFromSplitsOnly);
}

}  // namespace orrery::kv::eval
