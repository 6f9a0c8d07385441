// The gateway's half of an aggregation: it merges partial results, spilling if necessary, and computes the final
// values. Grouping sets and DISTINCT arguments are aggregated twice: first by all keys and that argument, then as
// written.
#pragma once

#include <optional>
#include <vector>

#include "sql/exec/columnar/step.h"
#include "sql/exec/parallel/task_team.h"

namespace orrery::sql::columnar {

struct Grouping {
  const PhysicalAggregate* node = nullptr;
  std::vector<ExprPtr> inputs = {};  // of `partial`
  Step partial = {.kind = Step::Kind::kAggregate};
  std::vector<uint32_t> presorted = {};  // positions among the keys
};

// None if the node needs the row operator.
std::optional<Grouping> PlanGrouping(const PhysicalAggregate& node);
// The node's output from that of the partial step. The references must outlive the stream.
StreamPtr FinishGrouping(const Grouping& grouping, StreamPtr partials, TaskTeam& team, ExecState& state);

// The step that computes the node's output from merged groups. None if these cannot be divided by the hash of all keys.
std::optional<Step> FinalStepOf(const Grouping& grouping);

// A comparator with the same equality that needs no user-defined type or collation, so that any node can use it.
std::optional<Comparator> PortableEquality(Comparator comparator);

}  // namespace orrery::sql::columnar
