// Judge runs all checkers over a history (docs/design/fault_suite.md). A pure function.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/checker/history.h"

namespace orrery::checker {

// A transaction that helps to prove an anomaly.
struct Witness {
  size_t operation = 0;  // an index into History::operations, shown as T<index>
  std::vector<std::string> steps;
  // In a cycle: the kind of dependency that leads to the next witness (ww, wr or rw), and its cause.
  std::string dependency;
  std::string reason;
};

struct Anomaly {
  std::string kind;  // such as "G-single" or "lost write"
  std::string summary;
  std::vector<Witness> witnesses;
};

// Ordered by severity, except for kNotRun.
enum class Verdict : uint8_t { kNotRun, kPassed, kInconclusive, kFailed };
std::string_view NameOf(Verdict verdict);

// T40: the READ COMMITTED transactions of nodes in the majority.
struct RetryPromise {
  uint64_t transactions = 0;
  uint64_t errors = 0;  // that PostgreSQL would not have given
};

struct WorkloadJudgement {
  Verdict verdict = Verdict::kNotRun;
  uint64_t committed = 0;
  uint64_t failed = 0;
  uint64_t unknown = 0;
  std::string doubt;               // why it is inconclusive
  std::vector<Anomaly> anomalies;  // the first few of each kind
};

struct Judgement {
  Verdict verdict = Verdict::kInconclusive;
  std::vector<std::string> reasons;          // for any verdict but kPassed
  std::vector<WorkloadJudgement> workloads;  // parallel to History::workloads
  RetryPromise no_retries;
};

// H4: a workload that committed fewer transactions is inconclusive.
inline constexpr uint64_t kCommittedMin = 20;

Judgement Judge(const History& history);

// Whether the text begins with an SQLSTATE that neither a fault nor a conflict explains.
bool IsUnexpectedError(std::string_view error);

// "T12 (client 3, node 1, 4.210 to 4.218 s, committed)".
std::string Introduce(const History& history, size_t operation);
// The summary and the witnesses, on several indented lines.
std::string Explain(const History& history, const Anomaly& anomaly);

}  // namespace orrery::checker
