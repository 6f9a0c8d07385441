// Examination gives the checkers the operations of one workload and collects their findings. Not thread-safe.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/checker/judge.h"

namespace orrery::checker {

// One step of an operation. Both belong to the history.
struct Access {
  const Operation* operation = nullptr;
  const Step* step = nullptr;

  Verb verb() const { return step->verb; }
  int64_t value() const { return step->values.back(); }
  bool ok() const { return operation->ok(); }
  bool failed() const { return operation->outcome == Outcome::kFailed; }
};

class Examination {
 public:
  Examination(const History& history, uint32_t workload, WorkloadJudgement& result);

  const History& history() const { return history_; }
  Isolation expected() const { return expected_; }
  const std::vector<const Operation*>& operations() const { return operations_; }
  // The steps with these verbs. Those of one operation are adjacent and in order.
  std::map<int64_t, std::vector<Access>> ByKey(std::initializer_list<Verb> verbs) const;
  // I13: whether a read must see all earlier commits, because clocks were within their bound.
  bool MustBeFresh(const Operation& read) const;

  uint32_t IndexOf(const Operation& operation) const { return uint32_t(&operation - history_.operations.data()); }
  std::string Name(const Access& access) const;  // "T12"
  // A long operation is shown only with the step of the access.
  Witness WitnessOf(const Access& access) const;

  // False once there are enough examples of this kind.
  bool Wants(std::string_view kind) const;
  void Report(Anomaly anomaly);
  void Report(std::string_view kind, std::string summary, const std::vector<Access>& witnesses);
  // H6: a checker could not reach a verdict.
  void Doubt(std::string why);

 private:
  const History& history_;
  const Isolation expected_;
  WorkloadJudgement& result_;
  std::vector<const Operation*> operations_;
  std::vector<const FaultRecord*> clock_faults_;
};

// Frontier finds the access of the highest rank among those that completed before a given time.
class Frontier {
 public:
  struct Entry {
    Access access;
    int64_t rank = 0;
  };
  explicit Frontier(std::vector<Entry> entries);
  // Null if none completed before.
  const Entry* Before(int64_t time) const;

 private:
  std::vector<Entry> records_;  // both completion and rank increase
};

void CheckLists(Examination& examination);
void CheckRegisters(Examination& examination);
void CheckSets(Examination& examination);
void CheckLongForks(Examination& examination);
void CheckCounters(Examination& examination);
void CheckSequences(Examination& examination);
void CheckMutualExclusion(Examination& examination);
void CheckStaleReads(Examination& examination);
void CheckKeys(Examination& examination);
void CheckBalances(Examination& examination);
void CheckReportedOutcomes(Examination& examination);

}  // namespace orrery::checker
