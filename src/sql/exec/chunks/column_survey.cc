#include "sql/exec/chunks/column_survey.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/sql/exec/cached_columns.h"
#include "sql/exec/fragments/engine_parts.h"
#include "sql/exec/fragments/fragment_wire.h"

namespace orrery::sql {
namespace columnar {
namespace {

struct SurveyRequest {
  std::string program;  // of a fragment without steps
  std::vector<kv::Span> spans = {};
  bool orders_files = false;
  template <class V>
  void Visit(V& v) {
    v(1, program);
    v(2, spans);
    v(3, orders_files);
  }
};
using SurveyCall = OtherRequest<kSurveyField, SurveyRequest>;

struct SurveyResponse {
  uint64_t rows = 0;
  template <class V>
  void Visit(V& v) {
    v(1, rows);
  }
};

bool IsReadable(const Chunk& chunk) {
  using State = kv::SpanImage::State;
  const State state = chunk.image ? chunk.image->state() : State::kEnded;
  return chunk.file ? state != State::kObsolete : state == State::kCurrent;
}

uint64_t CountInSpan(ColumnCache& cache, const Fragment& fragment, const kv::Span& span) {
  constexpr size_t kListedMax = 256;
  uint64_t rows = 0;
  for (std::string key = span.start; key < span.end;) {
    const std::vector<ChunkPtr> chunks = cache.List(key, kListedMax);
    if (chunks.empty()) break;
    for (const ChunkPtr& chunk : chunks) {
      if (chunk->span.start >= span.end) return rows;
      if (IsReadable(*chunk) && chunk->HasColumnsOf(fragment)) rows += chunk->size;
    }
    key = chunks.back()->span.end;
  }
  return rows;
}

uint64_t SurveyHere(const runtime::Context& context, QueryEngine& engine, const Fragment& fragment,
                    const SurveyRequest& request) {
  QueryEngine::Parts& parts = engine.parts();
  parts.files.AwaitLoaded(context);
  uint64_t rows = 0;
  for (const kv::Span& span : request.spans) {
    rows += CountInSpan(parts.columns, fragment, span);
    if (!request.orders_files || !engine.options().images) continue;
    parts.files.Order({.span = span,
                       .ts = engine.options().database.Now().Prev(),
                       .table = fragment.table,
                       .index = fragment.index,
                       .ordinals = fragment.ordinals,
                       .limits = {kChunkRows, kChunkBytes},
                       .fills_gaps = true});
  }
  return rows;
}

// Adjacent ranges of one node become one span.
StatusOr<std::map<NodeId, std::vector<kv::Span>>> SpansByNode(const runtime::Context& context,
                                                              const QueryEngineOptions& node, const kv::Span& all) {
  std::map<NodeId, std::vector<kv::Span>> out;
  for (std::string key = all.start; key < all.end;) {
    ASSIGN_OR_RETURN(const kv::RangeLocation location, node.sender.Locate(context, key));
    const kv::RangeDescriptor& range = *location.descriptor;
    const NodeId other = location.leaseholder ? location.leaseholder : range.replicas[0].node;
    std::vector<kv::Span>& spans = out[range.FindNode(node.node) != nullptr ? node.node : other];
    if (spans.empty() || spans.back().end != key) spans.push_back({key, key});
    key = spans.back().end = std::min(all.end, range.end);
  }
  return out;
}

StatusOr<uint64_t> SurveyCluster(const runtime::Context& context, QueryEngine& engine, const ScannedColumns& columns,
                                 ColumnSurvey::Missing missing) {
  const QueryEngineOptions& node = engine.options();
  const runtime::Context limited = context.WithTimeout(250ms);  // the statement can run without the result
  const Fragment fragment{.table = columns.table,
                          .index = columns.index,
                          .ordinals = columns.ordinals,
                          .output = ColumnMask(columns.ordinals.size(), true)};
  const std::string& prefix = columns.table->indexes[columns.index].key_prefix;
  ASSIGN_OR_RETURN(const auto by_node, SpansByNode(limited, node, {prefix, ordered::PrefixEnd(prefix)}));
  uint64_t rows = 0;
  for (const auto& [to, spans] : by_node) {
    SurveyRequest request{{}, spans, missing == ColumnSurvey::Missing::kOrderFiles};
    if (to == node.node) {
      rows += SurveyHere(context, engine, fragment, request);
      continue;
    }
    request.program = EncodeFragment(fragment, node, Remainder::kOmitted).bytes;
    if (request.program.empty()) continue;  // no leaseholder can run such a scan, so none caches it
    ASSIGN_OR_RETURN(const std::string bytes, node.runtime.transport().Call(limited, to, runtime::Method::kFragment,
                                                                            wire::Encode(SurveyCall{request})));
    SurveyResponse response;
    RETURN_IF_ERROR(wire::Decode(bytes, response));
    rows += response.rows;
  }
  return rows;
}

}  // namespace

std::optional<uint64_t> ColumnSurvey::Run(const runtime::Context& context, QueryEngine& engine,
                                          const ScannedColumns& columns, Missing missing) {
  std::string key = char(missing) + columns.table->indexes[columns.index].key_prefix;
  for (const uint32_t ordinal : columns.ordinals) wire::AppendVarint(key, columns.table->columns()[ordinal].id);
  runtime::Clock& clock = engine.options().runtime.clock();
  {
    const runtime::MutexLock lock(mutex_);
    const auto at = results_.entries().find(key);
    if (at != results_.entries().end() && clock.MonoNow() - at->second.value.time < 1s) return results_.Use(at).rows;
  }
  const StatusOr<uint64_t> counted = SurveyCluster(context, engine, columns, missing);
  const Result result{clock.MonoNow(), counted.ok() ? std::optional(*counted) : std::nullopt};
  const runtime::MutexLock lock(mutex_);
  results_.Put(key, result, sizeof result);
  return result.rows;
}

bool ColumnSurvey::IsRequest(std::string_view bytes) { return SurveyCall::Matches(bytes); }

StatusOr<std::string> ColumnSurvey::Serve(const runtime::Context& context, QueryEngine& engine,
                                          std::string_view bytes) {
  SurveyCall call;
  RETURN_IF_ERROR(wire::Decode(bytes, call));
  ASSIGN_OR_RETURN(const Fragment fragment, DecodeProgram(call.request.program, engine.options()));
  return wire::Encode(SurveyResponse{SurveyHere(context, engine, fragment, call.request)});
}

}  // namespace columnar

std::optional<uint64_t> CountCachedRows(const runtime::Context& context, QueryEngine& engine,
                                        const ScannedColumns& columns) {
  return engine.parts().survey.Run(context, engine, columns, columnar::ColumnSurvey::Missing::kIgnore);
}

void OrderColumnFiles(const runtime::Context& context, QueryEngine& engine, const ScannedColumns& columns) {
  engine.parts().survey.Run(context, engine, columns, columnar::ColumnSurvey::Missing::kOrderFiles);
}

}  // namespace orrery::sql
