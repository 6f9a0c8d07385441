#include "orrery/kv/client/kv_client.h"

#include <algorithm>

#include "kv/client/cold_reads.h"
#include "kv/client/export.h"
#include "kv/client/locks/claims_survey.h"
#include "kv/client/past_txn.h"
#include "kv/client/routing.h"
#include "kv/client/txn_coordinator.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/counter.h"
#include "orrery/kv/client/retry_txn.h"

namespace orrery::kv {
namespace {

class KvClientImpl : public KvClient, public Database {
 public:
  KvClientImpl(KvClientOptions options, KvClientDeps deps)
      : options_(options),
        clock_(deps.clock),
        version_(deps.version),
        random_(deps.runtime.random().Fork("kv client")),
        own_remote_(deps.remote ? nullptr : NewTransportNodeSender(deps.clock)),
        sender_(options.routing, deps.clock, deps.remote ? *deps.remote : *own_remote_, deps.first_range,
                std::move(deps.silence), deps.version, std::move(deps.quorum_silence)),
        background_(options, sender_, deps.runtime, deps.clock),
        peers_(deps.peers),
        clocks_(deps, options.routing, sender_) {
    sender_.OnLoanDue([this](BatchRequest read) { background_.Borrow(std::move(read)); });
  }

  void SetLocal(Sender& local) override { sender_.SetLocal(local); }
  void Start(const runtime::Context& context) override { background_.Start(context); }
  void Stop() override { background_.Stop(); }
  Database& database() override { return *this; }
  DistSender& sender() override { return sender_; }
  std::optional<Timestamp> OldestSnapshotAfter(Timestamp ts) const override { return snapshots_.OldestAfter(ts); }

  ClaimsByNode CollectClaims(const runtime::Context& context, const ClaimsRequest& request) override {
    ClaimsByNode claims = peers_ ? SurveyClaims(context, peers_, request) : ClaimsByNode();
    claims[options_.routing.node] = background_.ReportClaims(request);
    return claims;
  }

  StatusOr<std::string> Serve(const runtime::Context& context, runtime::Method method,
                              std::string_view bytes) override {
    if (method == runtime::Method::kClockSurvey) return clocks_.Serve(bytes);
    ClaimsRequest request;
    RETURN_IF_ERROR(wire::Decode(bytes, request));
    // A lease may start further ahead of a slow clock than T2 allows, by up to its read promise.
    const Duration excess = clock_.AheadBy(request.lease_start) - clock_.max_offset() + 1ms;
    if (excess > Duration(0) && excess < clock_.max_offset())
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, excess));
    RETURN_IF_ERROR(clock_.Update({request.lease_start.wall_ns + 1, 0}));
    return wire::Encode(background_.ReportClaims(request));
  }

  std::unique_ptr<Txn> Begin(const TxnOptions& options) override {
    if (!options.read_at.IsZero()) return NewPastTxn(sender_, clock_, options_.cold.get(), snapshots_, options);
    return std::make_unique<TxnCoordinator>(
        CoordinatorEnv{options_, sender_, clock_, *random_, background_, version_, clocks_, bool(peers_)}, options);
  }

  StatusOr<std::unique_ptr<Txn>> FindPrepared(const runtime::Context& context, std::string_view state) override {
    return TxnCoordinator::FindPrepared(
        context, CoordinatorEnv{options_, sender_, clock_, *random_, background_, version_, clocks_, bool(peers_)},
        state);
  }

  Status Read(const runtime::Context& context, Batch& batch, Timestamp* read_ts) override {
    batch.responses.clear();
    if (batch.requests.empty()) return OkStatus();
    if (!std::all_of(batch.requests.begin(), batch.requests.end(), ReadsOnly)) {
      return InvalidArgumentError("Database::Read takes Gets and Scans without locks");
    }
    if (options_.cold && HasColdRequests(batch)) return ReadManyRanges(context, batch, read_ts);
    BatchRequest request;
    request.requests.swap(batch.requests);
    request.header.wait = batch.wait;
    request.header.lock_timeout_ns = uint64_t(batch.lock_timeout.count());
    request.header.max_keys = batch.max_keys;
    request.header.max_bytes = batch.max_bytes;
    BatchResponse response = sender_.Route(context, request, DistSender::Pieces::kOne);
    request.requests.swap(batch.requests);
    if (!response.error) {
      batch.responses = std::move(response.responses);
      if (read_ts) *read_ts = response.ts;
      return OkStatus();
    }
    const Status error = ToStatus(*response.error);
    if (!GetError<RangeKeyMismatchError>(error)) return error;
    return ReadManyRanges(context, batch, read_ts);
  }

  Status RunTxn(const runtime::Context& context, std::string_view name,
                const std::function<Status(Txn&)>& body) override {
    return RunUntilCommitted(context, *Begin({.isolation = IsolationLevel::kSerializable, .name = name}), body);
  }

  StatusOr<uint64_t> AllocateIds(const runtime::Context& context, std::string_view counter,
                                 uint64_t count) override {
    const std::string key = ClusterKey(counter);
    uint64_t first = 0;
    const auto allocate = [&](Txn& txn) -> Status {
      Batch batch;
      batch.Get(key, LockStrength::kExclusive);
      RETURN_IF_ERROR(txn.Run(context, batch));
      const auto* got = std::get_if<GetResponse>(&batch.responses[0]);
      if (!got) return DataLossError("malformed answer to a read");
      ASSIGN_OR_RETURN(const uint64_t last, DecodeCounter(got->value));
      first = last + 1;
      batch.Clear();
      batch.Put(key, EncodeCounter(last + count));
      return txn.Run(context, batch);
    };
    Status status = RunTxn(context, "allocate ids", allocate);
    if (status.code() == Code::kAmbiguous) status = RunTxn(context, "allocate ids", allocate);  // ids may be lost
    RETURN_IF_ERROR(status);
    return first;
  }

  Status Split(const runtime::Context& context, std::string_view key) override {
    if (key < kTableDataStart || key >= kMaxKey) return InvalidArgumentError("ranges are split within table data only");
    if (options_.table_ranges == TableRanges::kShared) return OkStatus();
    return SendAlone(context, AdminSplitRequest{.split_key = std::string(key)});
  }
  Status SplitWhileBusy(const runtime::Context& context, std::string_view key) override {
    if (version_ && !version_->IsActive(Feature::kSpanWork)) return UnavailableError("a node runs an older release");
    return SendAlone(context, AdminSplitRequest{.split_key = std::string(key), .is_mergeable = true});
  }
  Status ClearSpan(const runtime::Context& context, const Span& span) override {
    return SendAlone(context, ClearRangeRequest{.span = span});
  }
  Timestamp Now() override { return clock_.Now(); }
  StatusOr<ExportedPart> Export(const runtime::Context& context, const Span& span,
                                const ExportOptions& options) override {
    if (version_ && !version_->IsActive(Feature::kExports)) {
      return FailedPreconditionError("exports begin when no node runs an older release any more");
    }
    if (options.to >= clock_.Now()) return InvalidArgumentError("an export is of the past");
    if (options_.cold) return ExportWithColdRows(context, *options_.cold, sender_, span, options);
    return ExportPart(context, sender_, span, options);
  }
  StatusOr<std::vector<RangeDescriptor>> ListRanges(const runtime::Context& context, const Span& span) override {
    return sender_.ListRanges(context, span);
  }

 private:
  // One timestamp for several ranges: chosen here, so with uncertainty and all (T11).
  Status ReadManyRanges(const runtime::Context& context, Batch& batch, Timestamp* read_ts) {
    return RunTxn(context, "read", [&](Txn& txn) -> Status {
      RETURN_IF_ERROR(txn.Run(context, batch));
      if (read_ts) *read_ts = txn.read_timestamp();
      return OkStatus();
    });
  }
  Status SendAlone(const runtime::Context& context, Request request) {
    for (int attempt = 0;; ++attempt) {
      BatchRequest batch;
      batch.requests.push_back(request);
      const BatchResponse response = sender_.Route(context, batch, DistSender::Pieces::kMany);
      if (!response.error) return OkStatus();
      Status status = ToStatus(*response.error);
      if (!GetError<TxnRetryError>(status) || attempt >= Knob<int>("client.transaction_attempts_max")) return status;
      RETURN_IF_ERROR(context.Check());
    }
  }

  const KvClientOptions options_;
  HybridClock& clock_;
  const ClusterVersion* const version_;
  const std::unique_ptr<runtime::Random> random_;
  const std::unique_ptr<NodeSender> own_remote_;
  DistSender sender_;
  Background background_;
  const PeerList peers_;
  ClockSurvey clocks_;
  OpenSnapshots snapshots_;
};

}  // namespace

std::unique_ptr<KvClient> KvClient::Create(KvClientOptions options, KvClientDeps deps) {
  return std::make_unique<KvClientImpl>(options, std::move(deps));
}

Status RunUntilCommitted(const runtime::Context& context, Txn& txn, const std::function<Status(Txn&)>& body) {
  for (int attempt = 0;; ++attempt) {
    Status status = body(txn);
    if (status.ok()) status = txn.Commit(context);
    if (status.ok()) return status;
    if (GetError<TxnRetryError>(status) == nullptr || attempt >= Knob<int>("client.transaction_attempts_max")) {
      IgnoreError(txn.Rollback(context), "an abandoned transaction expires");
      return status;
    }
    RETURN_IF_ERROR(context.Check());
    RETURN_IF_ERROR(txn.Restart(context, status));
  }
}

}  // namespace orrery::kv
