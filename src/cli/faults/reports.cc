#include "cli/faults/reports.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "orrery/base/json_dump.h"

namespace orrery::cli {
namespace {

std::map<checker::Isolation, checker::Verdict> VerdictsByLevel(const checker::History& history,
                                                               const checker::Judgement& judgement) {
  std::map<checker::Isolation, checker::Verdict> levels;
  for (size_t i = 0; i < history.workloads.size(); ++i) {
    checker::Verdict& verdict = levels[history.workloads[i].isolation];
    verdict = std::max(verdict, judgement.workloads[i].verdict);
  }
  return levels;
}

std::string FaultTable(const checker::History& history) {
  struct Row {
    int injected = 0;
    int verified = 0;
    std::string effect;
  };
  std::map<std::string, Row> rows;
  for (const checker::FaultRecord& fault : history.faults) {
    Row& row = rows[fault.name];
    if (row.verified == 0) row.effect = EffectText(fault);
    row.injected += fault.not_run.empty();
    row.verified += !fault.evidence.empty();
  }
  if (rows.empty()) return "";
  std::string text = "\nfault          injected  verified  effect\n";
  for (const auto& [name, row] : rows) {
    absl::StrAppendFormat(&text, "%-13s %9d %9d  %s\n", name, row.injected, row.verified, row.effect);
  }
  return text;
}

}  // namespace

std::string LevelText(const checker::WorkloadRecord& workload) {
  return NameOf(workload.isolation) +
         (workload.expected == workload.isolation ? "" : " as " + NameOf(workload.expected));
}

std::string VerdictText(const checker::WorkloadRecord& workload, const checker::WorkloadJudgement& result) {
  std::set<std::string> kinds;
  for (const checker::Anomaly& anomaly : result.anomalies) kinds.insert(anomaly.kind);
  const std::string reason = kinds.empty() ? workload.not_run + result.doubt : absl::StrJoin(kinds, ", ");
  return std::string(NameOf(result.verdict)) + (reason.empty() ? "" : ": " + reason);
}

std::string EffectText(const checker::FaultRecord& fault) {
  if (!fault.not_run.empty()) return "not run: " + fault.not_run;
  return fault.evidence.empty() ? "no effect observed" : fault.evidence;
}

std::string PromiseText(const checker::RetryPromise& promise) {
  if (promise.transactions == 0) return "";
  return absl::StrFormat("%d of %d READ COMMITTED transactions on nodes in the majority needed a retry.",
                         promise.errors, promise.transactions);
}

std::string TotalsText(const checker::History& history, const checker::Judgement& judgement) {
  checker::WorkloadJudgement total;
  for (const checker::WorkloadJudgement& result : judgement.workloads) {
    total.committed += result.committed;
    total.failed += result.failed;
    total.unknown += result.unknown;
  }
  const auto faults = std::ranges::count_if(history.faults, [](const auto& fault) { return !fault.evidence.empty(); });
  return absl::StrFormat("%d transactions committed, %d aborted, %d unknown; %d %s; seed %d", total.committed,
                         total.failed, total.unknown, faults, faults == 1 ? "fault" : "faults", history.seed);
}

std::string TextReport(const checker::History& history, const checker::Judgement& judgement) {
  int width = 0;
  for (const auto& workload : history.workloads) width = std::max(width, int(LevelText(workload).size()));
  std::string text = absl::StrFormat("workload   %-*s  committed  aborted  unknown  verdict\n", width, "isolation");
  std::string anomalies;
  for (size_t i = 0; i < history.workloads.size(); ++i) {
    const checker::WorkloadRecord& workload = history.workloads[i];
    const checker::WorkloadJudgement& result = judgement.workloads[i];
    absl::StrAppendFormat(&text, "%-10s %-*s %10d %8d %8d  %s\n", workload.name, width, LevelText(workload),
                          result.committed, result.failed, result.unknown, VerdictText(workload, result));
    for (const checker::Anomaly& anomaly : result.anomalies) {
      absl::StrAppendFormat(&anomalies, "\n%s in %s at %s\n  %s\n", anomaly.kind, workload.name, LevelText(workload),
                            Explain(history, anomaly));
    }
  }
  text += FaultTable(history) + anomalies + "\n";
  for (const auto& [level, verdict] : VerdictsByLevel(history, judgement)) {
    absl::StrAppendFormat(&text, "%-16s %s\n", NameOf(level), NameOf(verdict));
  }
  if (judgement.no_retries.transactions > 0) text += "\n" + PromiseText(judgement.no_retries) + "\n";
  absl::StrAppendFormat(&text, "\nVerdict: %s (%s)\n", NameOf(judgement.verdict), TotalsText(history, judgement));
  for (const std::string& reason : judgement.reasons) text += "  " + reason + "\n";
  return text;
}

std::string JsonReport(const checker::History& history, const checker::Judgement& judgement) {
  using Json = nlohmann::ordered_json;
  Json report = {{"verdict", NameOf(judgement.verdict)}, {"reasons", judgement.reasons}, {"seed", history.seed}};
  for (const auto& [level, verdict] : VerdictsByLevel(history, judgement))
    report["levels"][NameOf(level)] = NameOf(verdict);
  for (size_t i = 0; i < history.workloads.size(); ++i) {
    const checker::WorkloadRecord& workload = history.workloads[i];
    const checker::WorkloadJudgement& result = judgement.workloads[i];
    Json anomalies = Json::array();
    for (const checker::Anomaly& anomaly : result.anomalies) {
      Json transactions = Json::array();
      for (const checker::Witness& witness : anomaly.witnesses) transactions.push_back(witness.operation);
      anomalies.push_back(
          {{"kind", anomaly.kind}, {"transactions", transactions}, {"explanation", Explain(history, anomaly)}});
    }
    report["workloads"].push_back({{"name", workload.name},
                                   {"isolation", NameOf(workload.isolation)},
                                   {"expected", NameOf(workload.expected)},
                                   {"verdict", NameOf(result.verdict)},
                                   {"reason", workload.not_run + result.doubt},
                                   {"committed", result.committed},
                                   {"aborted", result.failed},
                                   {"unknown", result.unknown},
                                   {"anomalies", anomalies}});
  }
  report["no_retries"] = {{"transactions", judgement.no_retries.transactions}, {"errors", judgement.no_retries.errors}};
  report["faults"] = Json::array();
  for (const checker::FaultRecord& fault : history.faults) {
    report["faults"].push_back({{"name", fault.name},
                                {"target", fault.target},
                                {"verified", !fault.evidence.empty()},
                                {"effect", EffectText(fault)}});
  }
  return DumpJson(report, 2) + "\n";
}

}  // namespace orrery::cli
