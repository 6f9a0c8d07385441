// LatchSet collects what the requests of a batch must isolate and lock, in the AdmissionSpec of that batch. Each
// command adds its part in DeclareLatches.
//
// Invariant: a command latches every key and record that its evaluation reads or writes. Not thread-safe.
#pragma once

#include <string_view>
#include <vector>

#include "kv/replica/request_storage.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/kv/concurrency/concurrency_manager.h"

namespace orrery::kv::eval {

class LatchSet {
 public:
  struct Options {
    Timestamp ts;  // chosen for a batch without a transaction
    EndTxnLatches end_latches = EndTxnLatches::kOwn;
    Timestamp writes_from;  // the batch writes there or later, whatever its transaction says
    PlantedBug planted = PlantedBug::kNone;
  };
  // The views of the result point into `storage` and, if it does not write, into the batch.
  static AdmissionSpec Of(const BatchRequest& batch, const RangeDescriptor& range, const Options& options,
                          RequestStorage& storage);

  const TxnMeta* txn() const { return spec_.txn; }
  bool ends_in_one_phase() const { return options_.end_latches == EndTxnLatches::kAsWritten; }

  // These also wait for the locks of other transactions.
  void ReadRows(KeySpan keys, LockStrength lock);
  void WriteRow(std::string_view key, LockStrength intent);
  void WriteBlock(KeySpan span, const KvBlock& rows, LockStrength (*intent_of)(std::string_view value));
  // The last of these requests only inserts, so it need not wait for a transaction that has only locked its key.
  void MarkInsertion() { spec_.locks.back().inserts = spec_.txn != nullptr; }

  // These pass locks.
  void ReadVersions(KeySpan keys) { Add(Keep(keys), Access::kRead, spec_.read_ts); }
  void EraseVersions(KeySpan keys) { Add(Keep(keys), Access::kWrite, {}); }
  // `min_ts` only holds the closed timestamp back. It is no lower bound of the intents.
  void ResolveLocks(KeySpan keys, Timestamp min_ts);
  void ResolveLocksHere(const std::vector<Span>& spans, Timestamp min_ts);
  void WriteWholeRange();

  // A request on a record must not run during a split. kByOthers: the batch's other latches ensure that, if it has any.
  enum class Isolated : uint8_t { kByItself, kByOthers };
  void WriteRecord(const TxnMeta& txn, Isolated isolated = Isolated::kByItself);

 private:
  LatchSet(const BatchRequest& batch, const RangeDescriptor& range, const Options& options, RequestStorage& storage);
  SpanRef Keep(KeySpan keys) {
    return keys.is_point() ? SpanRef(storage_.Keep(keys.start))
                           : SpanRef(storage_.Keep(keys.start), storage_.Keep(keys.end));
  }
  void Add(SpanRef span, Access access, Timestamp ts, WriteUse use = WriteUse::kAny) {
    spec_.latches.push_back({span, access, ts, use});
  }

  // Reads wait for the writes up to its read_ts. A later write that is uncertain and still has its latch was not
  // acknowledged when the reader began (T32).
  AdmissionSpec spec_;
  RequestStorage& storage_;
  const RangeDescriptor& range_;
  const Options& options_;
  Timestamp write_ts_;
};

}  // namespace orrery::kv::eval
