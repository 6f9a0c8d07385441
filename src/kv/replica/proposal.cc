#include "kv/replica/proposal.h"

#include <algorithm>

#include "orrery/base/knobs.h"
#include "orrery/kv/api/change_block.h"
#include "orrery/kv/api/index_of_key.h"
#include "orrery/kv/api/seen_rows.h"

namespace orrery::kv {
namespace {

// A read at this timestamp passes every write latch but one without a timestamp: a split's, over the whole
// range. Requests on records take it, so that none runs while records change sides.
constexpr Timestamp kIsolatedFromSplitsOnly{0, 1};

// Latch keys of transaction records are this and the transaction's id: below all user keys, which begin with at least 0x02.
constexpr std::string_view kRecordLatches = "\x01";

enum class KeyLatches : uint8_t { kEach, kOne };

class SpecBuilder {
 public:
  SpecBuilder(AdmissionSpec& spec, RequestStorage& storage, const BatchRequest& batch, Timestamp ts,
              const RangeDescriptor& descriptor, EndTxnLatches end_latches, Timestamp writes_from, PlantedBug planted)
      : spec_(spec),
        storage_(storage),
        header_(batch.header),
        descriptor_(descriptor),
        end_latches_(end_latches),
        resolution_(planted == PlantedBug::kReadsPassResolution ? WriteUse::kAny : WriteUse::kResolve),
        key_latches_(batch.requests.size() >= Knob("locks.keys_of_one_latch_min") ? KeyLatches::kOne
                                                                                  : KeyLatches::kEach) {
    if (key_latches_ == KeyLatches::kEach) spec_.latches.reserve(batch.requests.size() + 1);
    spec_.locks.reserve(batch.requests.size());
    spec_.wait = header_.wait;
    if (const auto& txn = header_.txn) {
      spec_.txn = storage_.txn ? &*storage_.txn : &txn->meta;
      spec_.read_ts = read_ts_ = txn->read_ts;
      write_ts_ = std::max(txn->meta.write_ts, writes_from);
      min_ts_ = txn->meta.min_ts;
    } else {
      spec_.read_ts = read_ts_ = ts;
      write_ts_ = ts;
    }
  }

  void Add(const GetRequest& r) {
    AddRead(storage_.Keep(r.key), r.lock);
    if (r.must_exist == kLockIfAbsent && spec_.txn) spec_.locks.back().inserts = true;
  }
  void Add(const ScanRequest& r) { AddRead(storage_.Keep(r.span), r.lock); }
  void Add(const ExportRequest& r) { AddRead(storage_.Keep(r.span), LockStrength::kNone); }
  void Add(const PutRequest& r) { AddWrite(storage_.Keep(r.key), IntentOf(r)); }
  void Add(const ConditionalPutRequest& r) {
    AddWrite(storage_.Keep(r.key), IntentOf(r));
    spec_.locks.back().inserts = spec_.txn && !r.expected && r.deletes == 0;
  }
  void Add(const DeleteRequest& r) { AddWrite(storage_.Keep(r.key)); }
  void Add(const InsertManyRequest& r) {
    spec_.locks.reserve(spec_.locks.size() + r.rows.count());
    for (auto row = r.rows.Begin(); row.Next();) {
      const LockStrength intent = r.is_changes ? DecodeBlockChange(row.value()).intent() : LockStrength::kIntent;
      spec_.locks.push_back({storage_.Keep(row.key()), intent});
    }
    Latch(storage_.Keep(r.span), Access::kWrite, write_ts_);
  }
  void Add(const ClearRangeRequest& r) { Latch(storage_.Keep(r.span), Access::kWrite, {}); }
  void Add(const EndTxnRequest& r) {
    if (!spec_.txn) return;
    const bool resolves = end_latches_ == EndTxnLatches::kOwn && r.outcome != TxnStatus::kStaging;
    if (!resolves) return AddRecord(*spec_.txn, Isolated::kByOthers);
    AddRecord(*spec_.txn);
    AddResolved(r.lock_spans, min_ts_);
    if (r.split || r.merge) Latch(WholeRange(), Access::kWrite, {});
  }
  void Add(const HeartbeatTxnRequest&) {
    if (spec_.txn) AddRecord(*spec_.txn);
  }
  void Add(const PushTxnRequest& r) { AddRecord(r.pushee); }
  void Add(const RecoverTxnRequest& r) {
    AddRecord(r.txn);
    AddResolved(r.locks, r.txn.min_ts);
  }
  void Add(const QueryIntentRequest& r) { Latch(storage_.Keep(r.key), Access::kRead, read_ts_); }
  void Add(const ResolveIntentRequest& r) { Latch(storage_.Keep(r.span), Access::kWrite, r.txn.min_ts, resolution_); }
  void Add(const RefreshRequest& r) { Latch(storage_.Keep(r.span), Access::kRead, read_ts_); }
  void Add(const GcRequest& r) {
    for (const auto& key : r.keys) Latch(storage_.Keep(key.key), Access::kWrite, {});
  }
  // These are never evaluated. There is no catch-all, so a new request does not compile without its latches.
  void Add(const AdminSplitRequest&) {}
  void Add(const AdminTransferLeaseRequest&) {}
  void Add(const AdminChangeReplicasRequest&) {}
  void Add(const RecallLoanRequest&) {}

  void Finish() {
    for (const Written& written : written_) {
      const std::string_view end = storage_.Copy(written.last, std::string_view("\0", 1));
      Latch(SpanRef(written.first, end), Access::kWrite, write_ts_);
    }
  }

 private:
  void Latch(SpanRef span, Access access, Timestamp ts, WriteUse use = WriteUse::kAny) {
    spec_.latches.push_back({span, access, ts, use});
  }
  void AddRead(SpanRef span, LockStrength strength) {
    const bool locks = strength != LockStrength::kNone && spec_.txn != nullptr;
    if (locks) {
      Latch(span, Access::kWrite, {}, WriteUse::kLock);
    } else {
      Latch(span, Access::kRead, read_ts_);
    }
    if (header_.wait == WaitPolicy::kReadCommitted && !spec_.txn) return;
    spec_.locks.push_back({span, locks ? strength : LockStrength::kNone});
  }
  void AddWrite(SpanRef key, LockStrength intent = LockStrength::kIntent) {
    spec_.locks.push_back({key, intent});
    if (key_latches_ == KeyLatches::kEach) return Latch(key, Access::kWrite, write_ts_);
    const std::string_view index = IndexOfKey(key.start);
    auto at = std::find_if(written_.begin(), written_.end(), [&](const Written& w) { return w.index == index; });
    if (at == written_.end()) at = written_.insert(at, {index, key.start, key.start});
    at->first = std::min(at->first, key.start);
    at->last = std::max(at->last, key.start);
  }
  // Against splits. kByOthers: the batch has latches on keys of this range, each of which is in a split's way as well.
  enum class Isolated : uint8_t { kByItself, kByOthers };
  void AddRecord(const TxnMeta& txn, Isolated isolated = Isolated::kByItself) {
    Latch(SpanRef(storage_.Copy(kRecordLatches, txn.id)), Access::kWrite, {});
    if (isolated == Isolated::kByOthers && (spec_.latches.size() > 1 || !written_.empty())) return;
    Latch(storage_.Keep(txn.anchor_key), Access::kRead, kIsolatedFromSplitsOnly);
  }
  // `min_ts` only holds the closed timestamp back. It is no lower bound of the intents.
  void AddResolved(const std::vector<Span>& spans, Timestamp min_ts) {
    for (const Span& span : spans) {
      if (const auto here = eval::Clip(span, descriptor_))
        Latch(storage_.Keep(*here), Access::kWrite, min_ts, resolution_);
    }
  }
  SpanRef WholeRange() {
    const std::string_view start = storage_.Copy(descriptor_.start);
    return SpanRef(start, storage_.Copy(descriptor_.end));
  }

  AdmissionSpec& spec_;
  RequestStorage& storage_;
  const BatchHeader& header_;
  const RangeDescriptor& descriptor_;
  const EndTxnLatches end_latches_;
  const WriteUse resolution_;
  const KeyLatches key_latches_;
  struct Written {
    std::string_view index;
    std::string_view first;
    std::string_view last;
  };
  std::vector<Written> written_;  // under KeyLatches::kOne; a table has few indexes
  Timestamp write_ts_;
  Timestamp min_ts_;
  // Reads wait for writes up to here. One that is above, in the uncertainty interval, and has a latch yet, was
  // acknowledged after the reader began, if at all: the reader has passed the AnswerGate (T32).
  Timestamp read_ts_;
};

AdmissionSpec SpecOf(RequestStorage& storage, const BatchRequest& batch, Timestamp ts,
                     const RangeDescriptor& descriptor, EndTxnLatches end_latches, Timestamp writes_from,
                     PlantedBug planted) {
  AdmissionSpec spec;
  SpecBuilder builder(spec, storage, batch, ts, descriptor, end_latches, writes_from, planted);
  for (const auto& request : batch.requests) {
    std::visit([&](const auto& r) { builder.Add(r); }, request);
  }
  builder.Finish();
  return spec;
}

}  // namespace

RequestStorage::RequestStorage(const BatchRequest& batch)
    : copies(std::any_of(batch.requests.begin(), batch.requests.end(), IsWrite)) {
  if (copies && batch.header.txn) txn = batch.header.txn->meta;
}

std::string_view RequestStorage::Keep(std::string_view bytes) {
  return copies ? Copy(bytes) : bytes;
}

std::string_view RequestStorage::Copy(std::string_view bytes, std::string_view more) {
  const size_t total = bytes.size() + more.size();
  if (total > block_left) {
    // Most batches fit into the first block; many keys share later ones.
    const size_t size = std::max<size_t>(total, blocks.empty() ? 256 : 16 * 1024);
    blocks.push_back(std::make_unique_for_overwrite<char[]>(size));
    block_at = blocks.back().get();
    block_left = size;
  }
  const std::string_view copy(block_at, total);
  block_at = std::copy(more.begin(), more.end(), std::copy(bytes.begin(), bytes.end(), block_at));
  block_left -= total;
  return copy;
}

PendingRequest::PendingRequest(const BatchRequest& batch, Timestamp ts, const RangeDescriptor& descriptor,
                               EndTxnLatches end_latches, Timestamp writes_from, PlantedBug planted)
    : RequestStorage(batch),
      Admission(SpecOf(*this, batch, ts, descriptor, end_latches, writes_from, planted)),
      lock_timeout(int64_t(std::min<uint64_t>(batch.header.lock_timeout_ns, INT64_MAX))),
      to_look_at(WantsSeenRow(batch) ? &batch : nullptr) {}

std::shared_ptr<PendingRequest> NewPendingRequest(const BatchRequest& batch, Timestamp ts,
                                                  const RangeDescriptor& descriptor, EndTxnLatches end_latches,
                                                  Timestamp writes_from, PlantedBug planted) {
  return std::make_shared<PendingRequest>(batch, ts, descriptor, end_latches, writes_from, planted);
}

}  // namespace orrery::kv
