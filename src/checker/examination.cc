#include "checker/examination.h"

#include <algorithm>
#include <utility>

#include "orrery/base/time.h"

namespace orrery::checker {

Examination::Examination(const History& history, uint32_t workload, WorkloadJudgement& result)
    : history_(history), expected_(history.workloads[workload].expected), result_(result) {
  for (const Operation& operation : history.operations) {
    if (operation.workload == workload) operations_.push_back(&operation);
  }
  for (const FaultRecord& fault : history.faults) {
    if (fault.breaks_clock_bound) clock_faults_.push_back(&fault);
  }
}

std::map<int64_t, std::vector<Access>> Examination::ByKey(std::initializer_list<Verb> verbs) const {
  std::map<int64_t, std::vector<Access>> accesses;
  for (const Operation* operation : operations_) {
    for (const Step& step : operation->steps) {
      if (std::ranges::find(verbs, step.verb) != verbs.end()) accesses[step.key].push_back({operation, &step});
    }
  }
  return accesses;
}

bool Examination::MustBeFresh(const Operation& read) const {
  constexpr Duration kSettlingTime = 5s;
  return read.name == kAudit || std::ranges::none_of(clock_faults_, [&](const FaultRecord* fault) {
           return read.completed >= fault->start && read.invoked <= fault->end + kSettlingTime.count();
         });
}

std::string Examination::Name(const Access& access) const { return "T" + std::to_string(IndexOf(*access.operation)); }

Witness Examination::WitnessOf(const Access& access) const {
  constexpr size_t kStepsShownMax = 8;
  Witness witness{.operation = IndexOf(*access.operation)};
  for (const Step& step : access.operation->steps) {
    if (access.operation->steps.size() <= kStepsShownMax || &step == access.step) {
      witness.steps.push_back(Describe(step));
    }
  }
  if (witness.steps.empty()) witness.steps.push_back(access.operation->name);
  return witness;
}

bool Examination::Wants(std::string_view kind) const {
  constexpr int kExamplesMax = 3;
  return std::ranges::count(result_.anomalies, kind, &Anomaly::kind) < kExamplesMax;
}

void Examination::Report(Anomaly anomaly) {
  if (Wants(anomaly.kind)) result_.anomalies.push_back(std::move(anomaly));
}

void Examination::Report(std::string_view kind, std::string summary, const std::vector<Access>& witnesses) {
  if (!Wants(kind)) return;
  Anomaly anomaly{.kind = std::string(kind), .summary = std::move(summary)};
  for (const Access& access : witnesses) anomaly.witnesses.push_back(WitnessOf(access));
  Report(std::move(anomaly));
}

void Examination::Doubt(std::string why) {
  if (result_.doubt.empty()) result_.doubt = std::move(why);
}

Frontier::Frontier(std::vector<Entry> entries) {
  std::ranges::stable_sort(entries, {}, [](const Entry& entry) { return entry.access.operation->completed; });
  for (const Entry& entry : entries) {
    if (records_.empty() || entry.rank > records_.back().rank) records_.push_back(entry);
  }
}

const Frontier::Entry* Frontier::Before(int64_t time) const {
  const auto after = std::ranges::partition_point(
      records_, [&](const Entry& entry) { return entry.access.operation->completed < time; });
  return after == records_.begin() ? nullptr : &*(after - 1);
}

}  // namespace orrery::checker
