#include "sql/session/commands/check_one_index.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/exec/table_audit.h"
#include "sql/session/index_plan.h"
#include "sql/session/routines/routine_host.h"
#include "sql/session/shared_sessions.h"

namespace orrery::sql {
namespace {

constexpr size_t kTableFaultsMax = 1000;

StatusOr<std::vector<IndexFault>> FaultsOfTable(SessionState& state, CatalogTxn& catalog, const TablePtr& table) {
  const SqlServices& services = state.shared.services;
  ASSIGN_OR_RETURN(const IndexPlan job,
                   PlanIndexes(state.context, services.functions, state.eval.format, catalog, table));
  return FindIndexFaults(state.context, services.database, *job.plan, state.eval, kTableFaultsMax);
}

}  // namespace

Status CheckOneIndex(SessionState& state, CatalogTxn& catalog, std::string_view arguments) {
  uint64_t id = 0;
  std::from_chars(arguments.begin(), arguments.end(), id);
  const std::string index(arguments.substr(arguments.find(' ') + 1));
  ASSIGN_OR_RETURN(const TableUse use, catalog.FindTableById(state.context, DescriptorId(id)));
  if (!use.table) return {Code::kNotFound, "42P01", "the table of index \"" + index + "\" does not exist"};
  StatusOr<std::vector<IndexFault>> faults = std::vector<IndexFault>();
  // The expressions of the indexes are the owner's code.
  state.routines->RunWithLeastPrivileges(OwnerOf(use.table->descriptor),
                                         [&] { faults = FaultsOfTable(state, catalog, use.table); });
  RETURN_IF_ERROR(faults.status());
  const auto fault = std::ranges::find(*faults, index, &IndexFault::index);
  if (fault != faults->end())
    return Status(Code::kDataLoss, "XX002", "index \"" + index + "\" is corrupt: " + fault->fault)
        .WithDetail(fault->key);
  if (faults->size() < kTableFaultsMax) return OkStatus();
  return {Code::kDataLoss, "XX002",
          "could not check index \"" + index + "\", because index \"" + faults->front().index + "\" is corrupt"};
}

}  // namespace orrery::sql
