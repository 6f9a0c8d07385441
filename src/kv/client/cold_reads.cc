#include "kv/client/cold_reads.h"

#include <algorithm>

#include "kv/client/export.h"
#include "orrery/kv/api/cold_keys.h"

namespace orrery::kv {
namespace {

bool IsColdRequest(const Request& request) {
  const auto is_cold = []<class R>(const R& r) {
    if constexpr (std::is_same_v<R, ScanRequest>) {
      return !ColdAnchorOf(r.span.start).empty();
    } else if constexpr (requires { r.rows; }) {
      bool found = false;
      for (auto row = r.rows.Begin(); !found && row.Next();) found = IsColdKey(row.key());
      return found;
    } else if constexpr (requires { IsColdKey(r.key); }) {
      return IsColdKey(r.key);
    } else {
      return false;
    }
  };
  return std::visit(is_cold, request);
}

Status ColdIsReadOnly() {
  return Status(Code::kFailedPrecondition, "55000", "rows in cold storage cannot be written or locked for update")
      .WithHint("Bring the table or partition back with orrery.move_to_local().");
}

class ColdBatch {
 public:
  ColdBatch(const runtime::Context& context, ColdRows& cold, Txn& txn, Batch& batch)
      : context_(context),
        cold_(cold),
        txn_(txn),
        batch_(batch),
        rest_{batch.wait, batch.lock_timeout, batch.max_keys, batch.max_bytes, batch.own_writes_up_to} {}

  Status Run() {
    batch_.responses.assign(batch_.requests.size(), GetResponse());
    for (size_t i = 0; i < batch_.requests.size(); ++i) {
      const Request& request = batch_.requests[i];
      const bool is_limited = IsLimited(request);
      if (is_limited && is_exhausted_) {
        if (const auto* scan = std::get_if<ScanRequest>(&request)) batch_.responses[i] = ScanResponse{{}, scan->span};
        continue;
      }
      if (IsColdRequest(request)) {
        RETURN_IF_ERROR(Answer(request, batch_.responses[i]));
      } else {
        rest_.requests.push_back(request);
        positions_.push_back(i);
      }
      if (!is_limited) continue;
      RETURN_IF_ERROR(SendRest());
      Count(batch_.responses[i]);
    }
    return SendRest();
  }

 private:
  bool IsLimited(const Request& request) const {
    if (std::holds_alternative<ScanRequest>(request)) return batch_.max_keys != 0 || batch_.max_bytes != 0;
    return batch_.wait == WaitPolicy::kSkip && batch_.max_keys != 0 && std::holds_alternative<GetRequest>(request) &&
           !ReadsOnly(request);
  }

  void Count(const Response& response) {
    const auto use = [&](uint64_t& left, uint64_t amount) {
      if (left > amount) left -= amount;
      else is_exhausted_ |= left != 0;
    };
    const auto* const scan = std::get_if<ScanResponse>(&response);
    if (scan == nullptr) return use(rest_.max_keys, std::get<GetResponse>(response).value ? 1 : 0);
    use(rest_.max_keys, scan->rows.count());
    use(rest_.max_bytes, scan->rows.bytes());
    is_exhausted_ |= scan->resume.has_value();
  }

  Status SendRest() {
    if (positions_.empty()) return OkStatus();
    RETURN_IF_ERROR(txn_.Run(context_, rest_));
    for (size_t i = 0; i < positions_.size(); ++i) batch_.responses[positions_[i]] = std::move(rest_.responses[i]);
    rest_.requests.clear();
    positions_.clear();
    return OkStatus();
  }

  Status Answer(const Request& request, Response& response) {
    if (const auto* scan = std::get_if<ScanRequest>(&request)) {
      ASSIGN_OR_RETURN(response, Read({scan->span, scan->direction, rest_.max_keys, rest_.max_bytes}, scan->lock));
      return OkStatus();
    }
    const auto* const get = std::get_if<GetRequest>(&request);
    if (get == nullptr) return ColdIsReadOnly();
    ASSIGN_OR_RETURN(const ScanResponse found, Read({{get->key, get->key + '\0'}}, get->lock));
    if (auto row = found.rows.Begin(); row.Next()) response = GetResponse{std::string(row.value())};
    else if (get->mode == GetMode::kMustExist)
      return ToStatus(KvError{ConditionFailedError{.key = get->key}, std::nullopt});
    return OkStatus();
  }

  // The anchor is read in the transaction, so the rows exist in exactly those snapshots that have it.
  StatusOr<ScanResponse> Read(const ColdScan& scan, LockStrength lock) {
    if (const std::string_view key = ColdAnchorOf(scan.span.start); key != anchor_key_) {
      Batch read;
      read.Get(key);
      RETURN_IF_ERROR(txn_.Run(context_, read));
      anchor_key_ = key;
      anchor_ = std::get<GetResponse>(read.responses[0]).value.value_or("");
    }
    if (anchor_.empty()) return ScanResponse();
    ASSIGN_OR_RETURN(ScanResponse found, cold_.Scan(context_, anchor_, scan));
    const bool is_exclusive = lock == LockStrength::kExclusive || lock == LockStrength::kNoKeyExclusive;
    if (is_exclusive && !found.rows.empty()) return ColdIsReadOnly();
    return found;
  }

  const runtime::Context& context_;
  ColdRows& cold_;
  Txn& txn_;
  Batch& batch_;
  Batch rest_;                     // the other requests, and what remains of the limits
  std::vector<size_t> positions_;  // of those in batch_
  bool is_exhausted_ = false;
  std::string anchor_key_, anchor_;
};

void CutAtFirstAnchor(ExportedPart& part, const Span& span) {
  auto anchor = part.versions.Begin();
  do {
    if (!anchor.Next()) return;
  } while (ColdAnchorOf(anchor.key()).empty());
  KvBlock before;
  for (auto row = part.versions.Begin(); row.Next() && row.key() < anchor.key();) before.Append(row.key(), row.value());
  part = {std::move(before), Span{std::string(anchor.key()), span.end}};
}

}  // namespace

bool HasColdRequests(const Batch& batch) { return std::ranges::any_of(batch.requests, IsColdRequest); }

Status RunWithColdRows(const runtime::Context& context, ColdRows& cold, Txn& txn, Batch& batch) {
  return ColdBatch(context, cold, txn, batch).Run();
}

StatusOr<ExportedPart> ExportWithColdRows(const runtime::Context& context, ColdRows& cold, DistSender& sender,
                                          const Span& span, const ExportOptions& options) {
  const std::string key(ColdAnchorOf(span.start));
  ASSIGN_OR_RETURN(ExportedPart stored,
                   ExportPart(context, sender, key.empty() ? span : Span{key, key + '\0'}, options));
  if (key.empty()) {
    if (span.end > kColdKeysStart) CutAtFirstAnchor(stored, span);
    return stored;
  }
  ExportedPart out;
  std::string next = ordered::PrefixEnd(key);
  if (auto pair = stored.versions.Begin(); pair.Next()) {
    ExportedVersion anchor;
    if (!DecodeExportedVersion(pair.value(), anchor) || !anchor.value)
      return DataLossError("malformed anchor of a cold index");
    ASSIGN_OR_RETURN(const ScanResponse page,
                     cold.Scan(context, *anchor.value, {.span = span, .max_bytes = options.bytes_max}));
    std::string version;
    for (auto row = page.rows.Begin(); row.Next(); version.clear()) {
      AppendExportedVersion(version, {anchor.ts, row.value()});
      out.versions.Append(row.key(), version);
    }
    if (page.resume) next = page.resume->start;
  }
  if (next < span.end) out.resume = Span{next, span.end};
  return out;
}

}  // namespace orrery::kv
