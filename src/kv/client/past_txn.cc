#include "kv/client/past_txn.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/client/cold_reads.h"
#include "kv/client/routing.h"

namespace orrery::kv {
namespace {

class PastTxn final : public Txn {
 public:
  PastTxn(DistSender& sender, HybridClock& clock, ColdRows* cold, OpenSnapshots& snapshots, const TxnOptions& options)
      : sender_(sender),
        clock_(clock),
        cold_(cold),
        isolation_(options.isolation),
        read_at_(options.read_at),
        read_from_(options.read_from),
        wait_(options.priority < 0 ? WaitPolicy::kReadCommitted : WaitPolicy::kBlock),
        snapshots_(options.owner != 0 ? &snapshots : nullptr) {
    if (snapshots_ != nullptr) snapshots_->Add(read_at_);
  }
  ~PastTxn() override {
    if (snapshots_ != nullptr) snapshots_->Remove(read_at_);
  }

  Status Run(const runtime::Context& context, Batch& batch) override {
    batch.responses.clear();
    if (finished_) return FailedPreconditionError("the transaction is finished");
    if (batch.requests.empty()) return OkStatus();
    if (!std::all_of(batch.requests.begin(), batch.requests.end(), ReadsOnly)) {
      return {Code::kFailedPrecondition, "25006", "a transaction that reads as of the past writes and locks nothing"};
    }
    RETURN_IF_ERROR(CheckPast());
    if (cold_ != nullptr && HasColdRequests(batch)) return RunWithColdRows(context, *cold_, *this, batch);
    BatchRequest request;
    request.header.ts = read_at_;
    request.header.read_from = read_from_;
    request.header.wait = wait_;
    request.header.max_keys = batch.max_keys;
    request.header.max_bytes = batch.max_bytes;
    request.header.lock_timeout_ns = uint64_t(batch.lock_timeout.count());
    request.requests.swap(batch.requests);
    BatchResponse response = sender_.Route(context, request, DistSender::Pieces::kMany);
    request.requests.swap(batch.requests);
    if (response.error) return ToStatus(*response.error);
    batch.responses = std::move(response.responses);
    return OkStatus();
  }
  Status Delegate(const runtime::Context&, const DelegatedRead& reads) override {
    RETURN_IF_ERROR(CheckPast());
    BatchHeader header;
    header.ts = read_at_;
    return reads.read(header).status();
  }
  Status RunAndCommit(const runtime::Context& context, Batch& batch) override {
    RETURN_IF_ERROR(Run(context, batch));
    return Commit(context);
  }
  // T28: what it has read may have been cleared by a schema change that waited no longer.
  Status Commit(const runtime::Context&) override {
    finished_ = true;
    if (clock_.Now() < deadline_) return OkStatus();
    return {Code::kAborted, "40001", "the lease on a table ended while it was read"};
  }
  Status Rollback(const runtime::Context&) override {
    finished_ = true;
    return OkStatus();
  }

  // Its time stands still, and nothing it has read can change.
  void BeginStatement() override {}
  Status Restart(const runtime::Context&, const Status& retry_error) override { return retry_error; }
  Status RestartStatement(const runtime::Context&, const Status& retry_error) override { return retry_error; }
  uint32_t CreateSavepoint(SavepointUse) override { return 1; }
  Status RollbackTo(const runtime::Context&, uint32_t, SavepointUse) override { return OkStatus(); }
  Status GiveBack(const runtime::Context&, const std::vector<TakenLock>&) override { return OkStatus(); }
  StatusOr<ReadView> OpenView(const runtime::Context&) override {
    ReadView view;
    view.read_ts = read_at_;
    return view;
  }
  StatusOr<ReadView> OpenLatestView(const runtime::Context&) override {
    return Status(Code::kFailedPrecondition, "25006", "a transaction that reads as of the past sees no later commits");
  }
  void ExchangeView(ReadView&) override {}
  StatusOr<uint32_t> OwnWritesSoFar(const runtime::Context&) override { return 0; }

  IsolationLevel isolation() const override { return isolation_; }
  Timestamp read_timestamp() const override { return read_at_; }
  Timestamp commit_timestamp() const override { return read_at_; }
  std::string id() const override { return "as of " + read_at_.ToString(); }
  bool has_writes() const override { return false; }
  void LimitCommit(Timestamp deadline) override { deadline_ = std::min(deadline_, deadline); }

 private:
  Status CheckPast() const {
    if (read_at_ > clock_.Now()) {
      return {Code::kInvalidArgument, "22023", "cannot read as of " + read_at_.ToString() + ": it lies in the future"};
    }
    return OkStatus();
  }

  DistSender& sender_;
  HybridClock& clock_;
  ColdRows* const cold_;
  const IsolationLevel isolation_;
  const Timestamp read_at_;
  const ReadFrom read_from_;
  const WaitPolicy wait_;  // with a negative priority it pushes no writer, and may miss unresolved commits
  OpenSnapshots* const snapshots_;
  Timestamp deadline_ = Timestamp::Max();
  bool finished_ = false;
};

}  // namespace

std::unique_ptr<Txn> NewPastTxn(DistSender& sender, HybridClock& clock, ColdRows* cold, OpenSnapshots& snapshots,
                                const TxnOptions& options) {
  return std::make_unique<PastTxn>(sender, clock, cold, snapshots, options);
}

}  // namespace orrery::kv
