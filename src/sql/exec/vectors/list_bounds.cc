#include "sql/exec/vectors/list_bounds.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <optional>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/runtime/activity.h"
#include "orrery/sql/catalog/centroid_reference.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/exec/checkpoint.h"
#include "sql/exec/fragments/engine_parts.h"
#include "sql/exec/fragments/fragment_stream.h"
#include "sql/exec/fragments/fragment_wire.h"
#include "sql/exec/vectors/residual_code.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kListPageBytes = uint64_t{1} << 20U;

struct BoundsRequest {
  kv::BatchHeader header;
  BoundsTarget target;
  std::vector<UnreadList> lists;
  template <class V>
  void Visit(V& v) {
    v(1, header);
    v(2, target);
    v(3, lists);
  }
};
using BoundsCall = columnar::OtherRequest<columnar::kBoundsField, BoundsRequest>;

struct BoundsResponse {
  std::optional<kv::KvError> error;
  BoundedEntries result = {};
  template <class V>
  void Visit(V& v) {
    v(1, error);
    v(2, result);
  }
};

uint64_t ListPageBytes(const ExecState& state) {
  constexpr uint64_t kSeededPageBytes = 1024;
  const bool is_small = SeededLimit(state.env.workspace, SeededChoice::kFirstPage, kListPageBytes) < kListPageBytes;
  return is_small ? kSeededPageBytes : kListPageBytes;
}

// The code is the last column of the value, and follows its length. It is replaced by an empty one.
void AppendWithoutCode(const KvBlock::Cursor& entry, std::string_view code, std::string& buffer, KvBlock& out) {
  buffer.clear();
  wire::AppendVarint(buffer, code.size());
  buffer.assign(entry.value().substr(0, entry.value().size() - code.size() - buffer.size())).push_back('\0');
  out.Append(entry.key(), code.empty() ? entry.value() : buffer);
}

Status BoundEntries(const BoundsTarget& target, const IndexedVector& vector, const UnreadList& list,
                    const KvBlock& entries, BoundedEntries& out) {
  std::optional<ResidualBounds> residuals;
  if (!list.centroid.empty()) {
    if (list.centroid.size() != vector.values().size_bytes()) return DataLossError("malformed centroid of a search");
    std::vector<float> centroid(vector.values().size());
    std::memcpy(centroid.data(), list.centroid.data(), list.centroid.size());
    residuals.emplace(target.metric, vector.values(), centroid, ResidualBounds::Deviations{target.deviations});
  }
  const TupleReader codes({{.id = kVectorCodeColumn, .type = oid::kBytea, .slot = 0}});
  std::string buffer;
  for (auto entry = entries.Begin(); entry.Next();) {
    Datum stored;
    RETURN_IF_ERROR(codes.Read(entry.value(), {&stored, 1}));
    const std::string_view code = stored.is_null() ? "" : stored.as_bytes();
    double bound = HUGE_VAL;
    if (!code.empty() && !target.vector.empty())
      bound = residuals ? residuals->LowerBound(code) : vector.LowerBound(code);
    if (bound > target.horizon) continue;
    AppendWithoutCode(entry, code, buffer, out.entries);
    out.bounds.push_back(bound);
  }
  out.entries_read += entries.count();
  out.bytes_read += entries.bytes();
  return OkStatus();
}

StatusOr<BoundedEntries> BoundPages(const BoundsTarget& target, const std::vector<UnreadList>& lists,
                                    const std::vector<kv::Response>& responses) {
  const IndexedVector vector(target.metric, Datum::Borrowed(target.vector));
  BoundedEntries out;
  for (size_t i = 0; i < lists.size(); ++i) {
    const auto* const page = i < responses.size() ? std::get_if<kv::ScanResponse>(&responses[i]) : nullptr;
    if (page == nullptr) return DataLossError("malformed scan result");
    out.ends.push_back(page->resume ? page->resume->start : lists[i].span.end);
    if (!page->rows.empty()) RETURN_IF_ERROR(BoundEntries(target, vector, lists[i], page->rows, out));
  }
  return out;
}

StatusOr<BoundedEntries> CallForBounds(const runtime::Context& context, NodeId to, const BoundsCall& call) {
  const runtime::ScopedSpan span(context, "vector lists", [&] { return "node " + ToString(to); });
  const runtime::ScopedWait waiting(context, runtime::WaitEvent::kRemote);
  ASSIGN_OR_RETURN(const std::string bytes,
                   context.runtime().transport().Call(context.WithTimeout(columnar::kFragmentTimeout), to,
                                                      runtime::Method::kFragment, wire::Encode(call)));
  BoundsResponse response;
  RETURN_IF_ERROR(wire::Decode(bytes, response));
  if (response.error) return kv::ToStatus(*response.error);
  if (response.result.ends.size() != call.request.lists.size() ||
      response.result.bounds.size() != response.result.entries.count())
    return DataLossError("malformed bounds of a search");
  return std::move(response.result);
}

void AppendUnreadRest(std::vector<UnreadList> lists, const std::vector<std::string>& ends,
                      std::vector<UnreadList>& out) {
  for (size_t i = 0; i < lists.size(); ++i) {
    lists[i].span.start = ends[i];
    if (lists[i].span.start < lists[i].span.end) out.push_back(std::move(lists[i]));
  }
}

bool UsesLeaseholders(const ExecState& state) {
  const SessionInfo* const session = state.env.eval.format.session;
  return state.env.workspace->engine->options().version.IsActive(kCentroidRows) &&
         !SeedChooses(state.env.workspace->settings.seed, SeededChoice::kGatewayBounds) &&
         (session == nullptr || session->Setting("orrery.columnar") != "off");
}

}  // namespace

Status ListBounds::Read(ExecState& state, const BoundsTarget& target, std::vector<UnreadList> lists, Take take) {
  while (!lists.empty()) {
    RETURN_IF_ERROR(Checkpoint(*state.context));
    std::ranges::sort(lists, {}, [](const UnreadList& list) -> const std::string& { return list.span.start; });
    ASSIGN_OR_RETURN(Calls calls, AssignToLeaseholders(state, lists));
    if (!calls.empty()) RETURN_IF_ERROR(RunCalls(state, target, calls));
    if (!lists.empty()) {
      kv::Batch batch;
      batch.max_bytes = ListPageBytes(state);
      for (const UnreadList& list : lists) batch.Scan(list.span);
      RETURN_IF_ERROR(state.RunKv(batch, &table_));
      ASSIGN_OR_RETURN(BoundedEntries own, BoundPages(target, lists, batch.responses));
      AppendUnreadRest(std::exchange(lists, {}), own.ends, lists);
      RETURN_IF_ERROR(take(std::move(own)));
    }
    for (auto& [node, call] : calls) {
      if (!call.result.ok()) {
        has_failed_[node] = true;
        lists.insert(lists.end(), call.lists.begin(), call.lists.end());
        continue;
      }
      if (state.env.traffic != nullptr)
        *state.env.traffic += {.bytes_read = call.result->bytes_read, .rows_read = call.result->entries_read};
      AppendUnreadRest(std::move(call.lists), call.result->ends, lists);
      RETURN_IF_ERROR(take(std::move(*call.result)));
    }
  }
  return OkStatus();
}

// A node reads through its own DistSender, so a range cache that is out of date costs only speed.
StatusOr<ListBounds::Calls> ListBounds::AssignToLeaseholders(ExecState& state, std::vector<UnreadList>& lists) {
  Calls calls;
  if (!columnar::CanRunFragments(state) || !kv::ColdAnchorOf(lists[0].span.start).empty()) return calls;
  const QueryEngineOptions& node = state.env.workspace->engine->options();
  std::vector<kv::Span> first_reads;
  std::optional<bool> is_allowed;
  for (UnreadList& list : std::exchange(lists, {})) {
    const auto location = node.sender.cache().Find(list.span.start);
    const NodeId to = location && location->leaseholder ? location->leaseholder : node.node;
    if (to != node.node && !is_allowed) is_allowed = UsesLeaseholders(state);
    const bool is_remote = to != node.node && is_allowed == true;
    if (is_remote && has_failed_.emplace(to, false).second) first_reads.push_back(list.span);
    (is_remote && !has_failed_[to] ? calls[to].lists : lists).push_back(std::move(list));
  }
  // As for a fragment, a first read observes the leaseholder's clock.
  if (!first_reads.empty()) RETURN_IF_ERROR(columnar::FindLeaseholders(first_reads, SIZE_MAX, table_, state).status());
  return calls;
}

Status ListBounds::RunCalls(ExecState& state, const BoundsTarget& target, Calls& calls) {
  const auto perform = [&](kv::BatchHeader header) -> StatusOr<std::vector<kv::Span>> {
    header.lock_timeout_ns = uint64_t(state.env.lock_timeout.count());
    header.max_bytes = ListPageBytes(state);
    const auto run = [&](const runtime::Context& context, Calls::value_type& call) {
      // A stale read is meant for the nearest replica.
      call.second.result = header.read_from != kv::ReadFrom::kLeaseholder
                               ? UnsupportedError("a stale read at the leaseholder")
                               : CallForBounds(context, call.first, {{header, target, call.second.lists}});
      return OkStatus();
    };
    runtime::TaskGroup group(*state.context, "vector lists");
    for (auto at = std::next(calls.begin()); at != calls.end(); ++at)
      group.Spawn({.name = "vector lists"}, [&, at](const runtime::Context& context) { return run(context, *at); });
    const Status first = run(*state.context, *calls.begin());
    RETURN_IF_ERROR(group.Join());
    RETURN_IF_ERROR(first);
    RETURN_IF_ERROR(state.context->Check());
    std::vector<kv::Span> covered;
    for (const auto& [node, call] : calls) {
      if (columnar::IsErrorOfTransaction(call.result.status())) return call.result.status();
      for (size_t i = 0; call.result.ok() && i < call.lists.size(); ++i) {
        const kv::Span read{call.lists[i].span.start, call.result->ends[i]};
        if (read.start < read.end) covered.push_back(read);
      }
    }
    return covered;
  };
  const kv::Span all{index_.key_prefix, ordered::PrefixEnd(index_.key_prefix)};
  return ToSqlError(state.env.txn->Delegate(*state.context, {all, columnar::OwnWritesUpTo(state), perform}), &table_);
}

bool ListBounds::IsRequest(std::string_view bytes) { return BoundsCall::Matches(bytes); }

StatusOr<std::string> ListBounds::Serve(const runtime::Context& context, QueryEngine& engine, std::string_view bytes) {
  BoundsCall call;
  RETURN_IF_ERROR(wire::Decode(bytes, call));
  const auto& [header, target, lists] = call.request;
  if (lists.empty() || header.max_bytes == 0) return DataLossError("malformed search");
  kv::BatchRequest request{header, {}};
  for (const UnreadList& list : lists) request.requests.emplace_back(kv::ScanRequest{.span = list.span});
  engine.parts().fragments_served.Add();
  kv::BatchResponse response = engine.options().sender.Route(context, request, kv::DistSender::Pieces::kMany);
  if (response.error) return wire::Encode(BoundsResponse{*response.error});
  ASSIGN_OR_RETURN(BoundedEntries result, BoundPages(target, lists, response.responses));
  return wire::Encode(BoundsResponse{std::nullopt, std::move(result)});
}

}  // namespace orrery::sql
