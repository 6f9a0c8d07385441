#include "monitoring/trace_export.h"

#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_cat.h"
#include "orrery/base/hash.h"
#include "orrery/base/json_dump.h"

namespace orrery::monitoring {
namespace {

std::string SpanId(uint64_t number) { return absl::StrCat(absl::Hex(number, absl::kZeroPad16)); }

nlohmann::json SpanAttributes(const std::map<std::string, std::string>& values) {
  auto list = nlohmann::json::array();
  for (const auto& [key, value] : values)
    if (!value.empty()) list.push_back({{"key", key}, {"value", nlohmann::json::object({{"stringValue", value}})}});
  return list;
}

void AddSpansOfRun(const std::string& trace, const sql::StatementRun& run, const std::string& text,
                   nlohmann::json& spans) {
  constexpr int kInternalKind = 1, kServerKind = 2, kErrorCode = 2;
  const int64_t begin = (run.started + sql::kPostgresEpochUnixUs) * 1000;
  const auto add = [&](const std::string& name, int kind, int64_t offset, int64_t duration) -> nlohmann::json& {
    spans.push_back({{"traceId", trace},
                     {"spanId", SpanId(Hash64(trace, spans.size()))},
                     {"name", name},
                     {"kind", kind},
                     {"startTimeUnixNano", std::to_string(begin + offset)},
                     {"endTimeUnixNano", std::to_string(begin + offset + duration)}});
    return spans.back();
  };
  nlohmann::json& root = add("statement", kServerKind, 0, run.duration_ns);
  root["attributes"] = SpanAttributes({{"db.query.text", text},
                                       {"db.response.status_code", run.sqlstate},
                                       {"orrery.queryid", std::to_string(int64_t(run.key.query))}});
  if (!run.sqlstate.empty()) root["status"]["code"] = kErrorCode;
  const auto parent = root["spanId"].get<std::string>();
  for (const runtime::TraceSpan& step : run.spans) {
    nlohmann::json& span = add(step.operation, kInternalKind, step.start_ns, step.duration_ns);
    span["parentSpanId"] = parent;
    span["attributes"] = SpanAttributes(
        {{"orrery.detail", step.detail}, {"orrery.node", step.node == 0 ? "" : std::to_string(step.node)}});
  }
}

}  // namespace

std::string EncodeTraces(const StatusParts& node, const sql::StatementStatistics& statistics,
                         const std::vector<sql::StatementRun>& runs) {
  std::map<sql::StatementKey, std::string> texts;
  for (const sql::StatementRun& run : runs) texts.try_emplace(run.key);
  statistics.ForEach([&](const sql::StatementRecord& record) {
    if (texts.contains(record.key)) texts[record.key] = record.text;
  });
  nlohmann::json request;
  nlohmann::json& source = request["resourceSpans"][0];
  source["resource"]["attributes"] = SpanAttributes({{"service.name", "orrerydb"},
                                                     {"service.namespace", node.cluster_id},
                                                     {"service.instance.id", ToString(node.self.node)}});
  std::set<std::string> traces;
  for (const sql::StatementRun& run : runs) {
    const std::string execution = absl::StrCat(node.cluster_id, " ", run.pid, " ", run.started);
    const std::string trace = SpanId(Hash64(execution, 1)) + SpanId(Hash64(execution, 2));
    if (traces.insert(trace).second) AddSpansOfRun(trace, run, texts[run.key], source["scopeSpans"][0]["spans"]);
  }
  return DumpJson(request);
}

}  // namespace orrery::monitoring
