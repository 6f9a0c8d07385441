// DistSender's batches that concern several ranges: cutting, sending, putting together.
#include <algorithm>
#include <utility>

#include "absl/container/btree_map.h"
#include "kv/client/dist_sender_internal.h"
#include "kv/client/routing.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/api/get_limit.h"

namespace orrery::kv {
namespace {

void MergeTxn(std::optional<Transaction>& into, const std::optional<Transaction>& from) {
  if (!from) return;
  if (!into) {
    into = from;
    return;
  }
  into->meta.write_ts.Forward(from->meta.write_ts);
  into->read_ts.Forward(from->read_ts);
  AddObserved(*into, *from);
}

// An answer that comes in pages: pairs, and what a limit left of the span.
struct Page {
  KvBlock* pairs = nullptr;  // null: another kind of answer
  std::optional<Span>* resume = nullptr;
};
Page PageIn(Response& response) {
  if (auto* scan = std::get_if<ScanResponse>(&response)) return {&scan->rows, &scan->resume};
  if (auto* exported = std::get_if<ExportResponse>(&response)) return {&exported->versions, &exported->resume};
  return {};
}

// The span of a request that is answered so; else null.
const Span* PagedSpanOf(const Request& request) {
  if (const auto* scan = std::get_if<ScanRequest>(&request)) return &scan->span;
  if (const auto* exported = std::get_if<ExportRequest>(&request)) return &exported->span;
  return nullptr;
}

// Adds the answer about a part of a request's span to what is there.
void MergeResponse(Response& into, Response&& part) {
  if (const Page page = PageIn(part); page.pairs) {
    if (const Page all = PageIn(into); all.pairs) {
      all.pairs->AppendBlock(*page.pairs);
      *all.resume = std::move(*page.resume);
      return;
    }
  } else if (auto* resolve = std::get_if<ResolveIntentResponse>(&part)) {
    if (auto* all = std::get_if<ResolveIntentResponse>(&into)) {
      all->resolved_count += resolve->resolved_count;
      return;
    }
  }
  into = std::move(part);
}

// What the answers of several ranges are added to.
Response NothingYetOf(const Request& request) {
  if (std::holds_alternative<ScanRequest>(request)) return ScanResponse();
  if (std::holds_alternative<ExportRequest>(request)) return ExportResponse();
  return EmptyResponse();
}

bool IsReverse(const Request& request) {
  const auto* scan = std::get_if<ScanRequest>(&request);
  return scan && scan->direction == Direction::kReverse;
}

// Where the next page begins, which is no longer said by the answer then.
std::optional<Span> TakeResume(Response& response) {
  if (const Page page = PageIn(response); page.pairs) return std::exchange(*page.resume, std::nullopt);
  if (auto* resolve = std::get_if<ResolveIntentResponse>(&response)) return std::exchange(resolve->resume, std::nullopt);
  return std::nullopt;
}

// SKIP LOCKED: such locks count as the rows of scans do, and behind the limit nothing is locked.
bool IsCountedLock(const Request& request, const BatchHeader& header) {
  const auto* get = std::get_if<GetRequest>(&request);
  return get && get->lock != LockStrength::kNone && header.wait == WaitPolicy::kSkip && header.max_keys > 0;
}

// Whether the batch waits for locks on rows of one table. Statements that take these in key order cannot deadlock with
// each other, and applications rely on that wherever the table is split. `index` is the prefix of the keys so far.
bool LocksInKeyOrder(const BatchRequest& batch, std::string_view& index) {
  const auto index_of = [&](const Request& request) {
    const std::string_view key = KeySpanOf(request, batch.header).start;
    std::string_view rest = key.substr(std::min(key.size(), kTableDataStart.size()));
    uint64_t id = 0;
    const bool is_row = ordered::ReadUint(rest, id) && ordered::ReadUint(rest, id);
    return key.substr(0, is_row ? key.size() - rest.size() : 0);
  };
  for (const Request& request : batch.requests) {
    if (std::holds_alternative<HeartbeatTxnRequest>(request)) continue;  // creates the transaction record
    if (!ReadsRows(request) || !LocksRows(request) || LockOf(request) == LockStrength::kKeyShared) return false;
    if (index.empty()) index = index_of(request);
    if (index.empty() || index != index_of(request)) return false;
  }
  return batch.header.wait == WaitPolicy::kBlock;
}

// Takes the part of `uncut` that its first range holds, or its last one. A page must not cost time for the other ranges.
StatusOr<Request> TakeNextPart(const runtime::Context& context, DistSender& sender, const Request& request,
                               std::optional<Span>& uncut) {
  Span rest = *std::exchange(uncut, std::nullopt);
  if (rest.end <= rest.start) return request;  // it has no pages, or one key
  const bool reverse = IsReverse(request);
  std::string key = rest.start;
  if (reverse) {  // a key shortly before the end
    key = rest.end.substr(0, rest.end.size() - 1);
    if (rest.end.back() != '\0') key.append(1, char(rest.end.back() - 1)).append(8, '\xFF');
    key = std::max(key, rest.start);
  }
  ASSIGN_OR_RETURN(const RangeLocation location, sender.Locate(context, key));
  Span part = rest;
  if (reverse) rest.end = part.start = std::max(rest.start, location.descriptor->start);
  else rest.start = part.end = std::min(rest.end, location.descriptor->end);
  if (rest.start < rest.end) uncut = std::move(rest);
  return WithSpan(request, std::move(part));
}

}  // namespace

Status DistSender::SplitByRange(const runtime::Context& context, const BatchRequest& request,
                                std::vector<Piece>& pieces) {
  absl::btree_multimap<RangeId, size_t> by_range;
  const auto piece_for = [&](RangeLocation location, std::string_view key) -> Piece& {
    for (auto [known, end] = by_range.equal_range(location.descriptor->range); known != end; ++known) {
      // A range may be located with different bounds, before and after a merge or split: these are different pieces.
      if (pieces[known->second].location.descriptor->ContainsKey(key)) return pieces[known->second];
    }
    by_range.emplace(location.descriptor->range, pieces.size());
    Piece& piece = pieces.emplace_back();
    piece.location = std::move(location);
    piece.batch.header = request.header;
    piece.batch.header.can_forward_read = 0;  // all ranges must be read at one timestamp
    return piece;
  };
  for (size_t i = 0; i < request.requests.size(); ++i) {
    const KeySpan span = KeySpanOf(request.requests[i], request.header);
    std::string at(span.start);
    do {
      ASSIGN_OR_RETURN(RangeLocation location, Locate(context, at));
      Piece& piece = piece_for(std::move(location), at);
      const std::string& end = piece.location.descriptor->end;
      piece.from.push_back(i);
      if (span.is_point()) {
        piece.batch.requests.push_back(request.requests[i]);
        break;
      }
      Span part{at, std::min(std::string(span.end), end)};
      piece.batch.requests.push_back(WithSpan(request.requests[i], std::move(part)));
      at = end;
    } while (at < span.end);
  }
  // Descriptors may overlap, but those of one span's parts have ascending ends.
  std::sort(pieces.begin(), pieces.end(),
            [](const Piece& a, const Piece& b) { return a.location.descriptor->end < b.location.descriptor->end; });
  return OkStatus();
}

Status DistSender::SendPieces(const runtime::Context& context, std::vector<Piece>& pieces, Effort& effort) {
  const auto send = [this](const runtime::Context& c, Piece& piece, bool maybe_executed) {
    Effort own;
    own.maybe_executed = maybe_executed;
    piece.response = RouteWithEffort(c, piece.batch, Pieces::kMany, own);
  };
  const bool quick = std::all_of(pieces.begin(), pieces.end(), [&](const Piece& piece) {
    return piece.location.leaseholder == options_.node && local_ && !HasWrites(piece.batch);
  });
  std::string_view index;
  const auto is_ordered = [&](const Piece& piece) { return LocksInKeyOrder(piece.batch, index); };
  if (quick || pieces.size() == 1 || std::ranges::all_of(pieces, is_ordered)) {
    for (Piece& piece : pieces) {
      send(context, piece, effort.maybe_executed);
      if (piece.response.error) break;
    }
    return OkStatus();
  }
  // Each range's consensus round takes its time: side by side. The caller's task takes the first.
  std::atomic<size_t> next{Knob("client.tasks_of_batch_max")};
  runtime::TaskGroup group(context, "kv batch");
  for (size_t first = 1; first < std::min(Knob("client.tasks_of_batch_max"), pieces.size()); ++first) {
    group.Spawn({.name = "kv piece"}, [&, first](const runtime::Context& c) -> Status {
      for (size_t i = first; i < pieces.size(); i = next++) send(c, pieces[i], effort.maybe_executed);
      return OkStatus();
    });
  }
  send(context, pieces[0], effort.maybe_executed);
  return group.Join();
}

BatchResponse DistSender::RouteInPieces(const runtime::Context& context, const BatchRequest& request, Effort& effort) {
  const bool is_paged = request.header.max_keys != 0 || (request.header.max_bytes != 0 && !LimitsGets(request));
  if (is_paged) return RouteWithLimits(context, request, effort);
  std::vector<Piece> pieces;
  if (Status s = SplitByRange(context, request, pieces); !s.ok()) return ErrorResponse(effort.Verdict(s));
  if (Status s = SendPieces(context, pieces, effort); !s.ok()) return ErrorResponse(effort.Verdict(s));

  BatchResponse out;
  out.responses.assign(request.requests.size(), EmptyResponse{});
  for (Piece& piece : pieces) {
    MergeTxn(out.txn, piece.response.txn);
    out.ts.Forward(piece.response.ts);
    out.now.Forward(piece.response.now);
    if (!piece.response.error) continue;
    KvError error = std::move(*piece.response.error);
    if (error.request_index && *error.request_index < piece.from.size()) {
      error.request_index = uint32_t(piece.from[*error.request_index]);
    }
    out.error = out.error ? WorseOf(*out.error, error) : error;
  }
  if (out.error) {
    out.responses.clear();
    return out;
  }
  const auto take = [&](Piece& piece, bool reverse) {
    for (size_t j = 0; j < piece.from.size() && j < piece.response.responses.size(); ++j) {
      if (IsReverse(request.requests[piece.from[j]]) != reverse) continue;
      MergeResponse(out.responses[piece.from[j]], std::move(piece.response.responses[j]));
    }
  };
  for (Piece& piece : pieces) take(piece, false);
  for (auto it = pieces.rbegin(); it != pieces.rend(); ++it) take(*it, true);
  return out;
}

// One request after the other, one range after the other, in the scan's direction, until the limit is used up.
BatchResponse DistSender::RouteWithLimits(const runtime::Context& context, const BatchRequest& request,
                                          Effort& effort) {
  BatchResponse out;
  uint64_t keys_left = request.header.max_keys;
  uint64_t bytes_left = request.header.max_bytes;
  bool exhausted = false;
  for (const Request& r : request.requests) {
    const Span* const span = PagedSpanOf(r);
    const bool is_counted_lock = IsCountedLock(r, request.header);
    if (is_counted_lock && exhausted) {
      out.responses.emplace_back(GetResponse{});
      continue;
    }
    Response whole = NothingYetOf(r);
    std::vector<Piece> pieces;  // the next one last
    std::optional<Span> uncut = span ? *span : Span();
    for (; uncut || !pieces.empty(); pieces.pop_back()) {
      if (pieces.empty()) {
        const StatusOr<Request> next = TakeNextPart(context, *this, r, uncut);
        const Status cut = next.ok() ? SplitByRange(context, {request.header, {*next}}, pieces) : next.status();
        if (!cut.ok()) return ErrorResponse(effort.Verdict(cut));
        if (!IsReverse(r)) std::ranges::reverse(pieces);
      }
      Piece& piece = pieces.back();
      if (exhausted && span) {  // nothing, or nothing more, of this scan
        std::optional<Span>& resume = *PageIn(whole).resume;
        const Span& part = *PagedSpanOf(piece.batch.requests[0]);
        if (!resume) resume = IsReverse(r) ? Span{span->start, part.end} : Span{part.start, span->end};
        break;
      }
      piece.batch.header.max_keys = keys_left;
      piece.batch.header.max_bytes = bytes_left;
      Effort own;
      BatchResponse response = RouteWithEffort(context, piece.batch, Pieces::kMany, own);
      MergeTxn(out.txn, response.txn);
      out.ts.Forward(response.ts);
      if (response.error || response.responses.empty()) {
        out.error = response.error ? std::move(response.error) : FromStatus(DataLossError("an answer is missing"));
        return out;
      }
      if (!span) {
        const auto* get = std::get_if<GetResponse>(&response.responses[0]);
        if (is_counted_lock && get && get->value) exhausted = --keys_left == 0;
        MergeResponse(whole, std::move(response.responses[0]));
        continue;
      }
      const Page part = PageIn(response.responses[0]);
      if (!part.pairs || response.responses[0].index() != whole.index()) {
        return ErrorResponse(DataLossError("malformed answer to a scan"));
      }
      if (keys_left > 0) keys_left -= std::min(keys_left, part.pairs->count());
      if (bytes_left > 0) bytes_left -= std::min<uint64_t>(bytes_left, part.pairs->bytes());
      exhausted = (request.header.max_keys > 0 && keys_left == 0) || (request.header.max_bytes > 0 && bytes_left == 0);
      auto resume = std::move(*part.resume);
      MergeResponse(whole, std::move(response.responses[0]));
      if (!resume) continue;
      *PageIn(whole).resume = IsReverse(r) ? Span{span->start, resume->end} : Span{resume->start, span->end};
      exhausted = true;
      break;
    }
    out.responses.push_back(std::move(whole));
  }
  return out;
}

// A batch without limits is answered in full, though each answer of a server has its limit.
void DistSender::FinishPages(const runtime::Context& context, const BatchRequest& request, BatchResponse& response) {
  if (response.error || request.header.max_keys != 0 || request.header.max_bytes != 0) return;
  for (size_t i = 0; i < response.responses.size() && i < request.requests.size(); ++i) {
    for (auto rest = TakeResume(response.responses[i]); rest;) {
      BatchRequest more{request.header, {WithSpan(request.requests[i], *rest)}};
      more.header.can_forward_read = 0;
      if (!more.header.txn) more.header.ts = response.ts;  // one timestamp for the whole scan
      if (more.header.txn && response.txn) more.header.txn = response.txn;
      more.header.max_keys = 0;
      more.header.max_bytes = 0;
      Effort effort;
      BatchResponse next = RoutePage(context, more, Pieces::kMany, effort);
      if (next.error || next.responses.empty()) {
        response.error = next.error ? std::move(next.error) : FromStatus(DataLossError("an answer is missing"));
        return;
      }
      MergeTxn(response.txn, next.txn);
      rest = TakeResume(next.responses[0]);
      MergeResponse(response.responses[i], std::move(next.responses[0]));
    }
  }
}

}  // namespace orrery::kv
