#include "orrery/workload/workload.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "workload/builtin.h"

namespace orrery::workload {

std::span<const WorkloadType> WorkloadTypes() {
  static constexpr WorkloadType kTypes[] = {
      {"append", NewAppend},
      {"register", NewRegister},
      {.name = "redis", .create = NewRedisRegister, .needs_redis = true},
      {"set", NewSet},
      {"long-fork", NewLongFork},
      {"monotonic", NewMonotonic},
      {"mutex", NewMutex},
      {"keys", NewKeys},
      {"trigger", NewTrigger},
      {"outcomes", NewOutcomes},
      {"sequence", NewSequence},
      {"stale", NewStale},
      {"global", NewGlobal},
      {.name = "bank", .create = NewBank, .is_application = true},
      {.name = "orders", .create = NewOrders, .is_application = true},
      {.name = "tpcc", .create = NewTpcc, .is_application = true},
      {.name = "ycsb", .create = NewYcsb, .is_application = true},
  };
  return kTypes;
}

const WorkloadType* FindWorkloadType(std::string_view name) {
  const auto found = std::ranges::find(WorkloadTypes(), name, &WorkloadType::name);
  return found == WorkloadTypes().end() ? nullptr : &*found;
}

void AppendLoad(const std::string& insert, int64_t count, std::vector<std::string>& statements) {
  constexpr int64_t kPortionRows = 10'000;
  for (int64_t done = 0; done < count; done += kPortionRows) {
    statements.push_back(
        absl::StrCat(insert, " FROM generate_series(", done + 1, ", ", std::min(count, done + kPortionRows), ") n"));
  }
}

void Install(const Workload& workload, Client& client) {
  if (const std::string& schema = client.options().schema; !schema.empty()) {
    client.Query("DROP SCHEMA IF EXISTS " + schema + " CASCADE");
    client.Query("CREATE SCHEMA " + schema);
  }
  for (const std::string& statement : workload.Setup()) client.Query(statement);
}

void Exercise(Workload& workload, Client& client) {
  const std::vector<Invariant> invariants = client.Percent(4) ? workload.Invariants() : std::vector<Invariant>();
  if (invariants.empty()) return workload.Transact(client);
  client.Name("invariant");
  CheckInvariant(invariants[client.Random(0, std::ssize(invariants) - 1)], client);
}

void CheckInvariant(const Invariant& invariant, Client& client) {
  constexpr size_t kRowsShownMax = 3;
  const Rows rows = client.Query(invariant.query);
  if (rows.affected == 0 || (rows.cells.size() == 1 && rows.Text() == "t")) return;
  std::string& text = client.operation().violation;
  absl::StrAppend(&text, text.empty() ? "" : "; ", "\"", invariant.name, "\" does not hold:");
  for (size_t row = 0; row < std::min(rows.size(), kRowsShownMax); ++row) {
    for (size_t column = 0; column < rows.columns.size(); ++column) {
      absl::StrAppend(&text, column == 0 ? " (" : ", ", rows.columns[column], " = ",
                      rows.cells[row * rows.columns.size() + column].value_or("NULL"));
    }
    text += ")";
  }
  if (rows.size() > kRowsShownMax) absl::StrAppend(&text, " and ", rows.size() - kRowsShownMax, " more rows");
}

void Audit(Workload& workload, Client& client) {
  client.Name(checker::kAudit);
  workload.ReadAll(client);
  for (const Invariant& invariant : workload.Invariants()) CheckInvariant(invariant, client);
}

}  // namespace orrery::workload
