#include "orrery/checker/judge.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "checker/examination.h"

namespace orrery::checker {
namespace {

bool HasWriteStep(const Operation& operation) {
  constexpr Verb kWrites[] = {Verb::kAppend,    Verb::kWrite, Verb::kCompareAndSet, Verb::kAdd,
                              Verb::kIncrement, Verb::kClaim, Verb::kReference,     Verb::kStamp};
  return std::ranges::find_first_of(operation.steps, kWrites, {}, &Step::verb) != operation.steps.end();
}

void CheckIsolatedNodes(Examination& examination) {
  for (const FaultRecord& fault : examination.history().faults) {
    if (fault.isolated_node == 0) continue;
    for (const Operation* operation : examination.operations()) {
      if (operation->invoked <= fault.start || operation->completed >= fault.end) continue;
      if (operation->node != fault.isolated_node || !operation->ok() || !HasWriteStep(*operation)) continue;
      examination.Report("minority write", absl::StrCat("node ", operation->node, " committed while it was isolated"),
                         {{operation}});
    }
  }
}

void CheckNoRetries(Examination& examination, RetryPromise& promise) {
  constexpr std::string_view kClusterErrors[] = {"40001", "40003", "57P03", "58"};
  for (const Operation* operation : examination.operations()) {
    const auto may_affect = [&](const FaultRecord& fault) {
      return operation->completed >= fault.start && operation->invoked <= std::max(fault.end, fault.recovered) &&
             std::ranges::count(fault.bystanders, operation->node) == 0;
    };
    if (std::ranges::any_of(examination.history().faults, may_affect)) continue;
    ++promise.transactions;
    if (std::ranges::none_of(kClusterErrors, [&](auto state) { return operation->error.starts_with(state); })) continue;
    ++promise.errors;
    examination.Report("error in the majority", operation->error, {{operation}});
  }
}

void CheckOperations(Examination& examination, WorkloadJudgement& result) {
  uint64_t writes = 0;
  uint64_t committed_writes = 0;
  bool is_audited = false;
  for (const Operation* operation : examination.operations()) {
    if (!operation->violation.empty()) examination.Report("invariant", operation->violation, {{operation}});
    if (IsUnexpectedError(operation->error)) examination.Report("unexpected error", operation->error, {{operation}});
    if (operation->name == kAudit) {
      is_audited = is_audited || operation->ok();
      continue;
    }
    ++(operation->ok() ? result.committed : operation->outcome == Outcome::kFailed ? result.failed : result.unknown);
    if (!HasWriteStep(*operation)) continue;
    ++writes;
    committed_writes += operation->ok();
  }
  if (result.committed < kCommittedMin || result.committed < (result.failed + result.unknown) / 20) {
    examination.Doubt(absl::StrCat("only ", result.committed, " transactions committed"));
  }
  if (committed_writes * 50 < writes) examination.Doubt(absl::StrCat("only ", committed_writes, " writes committed"));
  if (!is_audited) examination.Doubt("the final state was not read");
}

WorkloadJudgement JudgeWorkload(const History& history, uint32_t workload, RetryPromise& promise) {
  WorkloadJudgement result;
  if (!history.workloads[workload].not_run.empty()) return result;
  Examination examination(history, workload, result);
  CheckOperations(examination, result);
  if (history.lists_all_faults && history.workloads[workload].isolation == Isolation::kReadCommitted)
    CheckNoRetries(examination, promise);
  for (const auto check :
       {CheckLists, CheckRegisters, CheckSets, CheckLongForks, CheckCounters, CheckSequences, CheckMutualExclusion,
        CheckKeys, CheckBalances, CheckReportedOutcomes, CheckStaleReads, CheckIsolatedNodes}) {
    check(examination);
  }
  result.verdict = !result.anomalies.empty() ? Verdict::kFailed
                   : result.doubt.empty()    ? Verdict::kPassed
                                             : Verdict::kInconclusive;
  return result;
}

}  // namespace

bool IsUnexpectedError(std::string_view error) {
  constexpr std::string_view kPrefixes[] = {"08P01", "0A", "2", "3", "42", "P0", "XX000", "XX002"};
  return std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return error.starts_with(prefix); });
}

std::string_view NameOf(Verdict verdict) {
  constexpr std::string_view kNames[] = {"not run", "passed", "inconclusive", "failed"};
  return kNames[size_t(verdict)];
}

Judgement Judge(const History& history) {
  Judgement judgement{.verdict = Verdict::kPassed};
  const auto object = [&](Verdict verdict, std::string reason) {
    judgement.verdict = std::max(judgement.verdict, verdict);
    judgement.reasons.push_back(std::move(reason));
  };
  for (const std::string& failure : history.failures) object(Verdict::kFailed, failure);
  if (!history.incomplete.empty()) object(Verdict::kInconclusive, history.incomplete);
  bool any_ran = false;
  for (uint32_t i = 0; i < history.workloads.size(); ++i) {
    const WorkloadJudgement& result = judgement.workloads.emplace_back(JudgeWorkload(history, i, judgement.no_retries));
    const std::string name = history.workloads[i].name + " at " + NameOf(history.workloads[i].isolation) + ": ";
    if (result.verdict == Verdict::kFailed) object(result.verdict, name + result.anomalies[0].kind);
    if (result.verdict == Verdict::kInconclusive && history.incomplete.empty()) {
      object(result.verdict, name + result.doubt);
    }
    any_ran = any_ran || result.verdict != Verdict::kNotRun;
  }
  if (!any_ran) object(Verdict::kInconclusive, "no workload could run");
  std::map<std::string, bool> took_effect;
  for (const FaultRecord& fault : history.faults) {
    if (fault.not_run.empty()) took_effect[fault.name] |= !fault.evidence.empty();
  }
  for (const auto& [name, did] : took_effect) {
    if (!did) object(Verdict::kInconclusive, "the fault " + name + " never took effect");
  }
  if (took_effect.empty() && !history.faults.empty()) object(Verdict::kInconclusive, "no fault could run");
  return judgement;
}

std::string Introduce(const History& history, size_t operation) {
  constexpr const char* kOutcomes[] = {"committed", "aborted", "outcome unknown"};
  const Operation& o = history.operations[operation];
  return absl::StrFormat("T%d (client %d, node %d, %.3f to %.3f s, %s)", operation, o.process, o.node,
                         double(o.invoked) / 1e9, double(o.completed) / 1e9, kOutcomes[size_t(o.outcome)]);
}

std::string Explain(const History& history, const Anomaly& anomaly) {
  std::string text = anomaly.summary;
  for (const Witness& witness : anomaly.witnesses) {
    absl::StrAppend(&text, "\n    ", Introduce(history, witness.operation), ": ", absl::StrJoin(witness.steps, ", "));
  }
  for (const Witness& witness : anomaly.witnesses) {
    if (!witness.dependency.empty()) absl::StrAppend(&text, "\n    ", witness.dependency, ": ", witness.reason);
  }
  return text;
}

}  // namespace orrery::checker
