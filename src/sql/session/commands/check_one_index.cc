#include "sql/session/commands/check_one_index.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/exec/table_audit.h"
#include "sql/session/index_plan.h"
#include "sql/session/routines/routine_host.h"
#include "sql/session/shared_sessions.h"

namespace orrery::sql {
namespace {

StatusOr<std::optional<IndexFault>> FaultOfIndex(SessionState& state, CatalogTxn& catalog, const TablePtr& table,
                                                 uint32_t position) {
  const SqlServices& services = state.shared.services;
  ASSIGN_OR_RETURN(const IndexPlan job,
                   PlanIndexes(state.context, services.functions, state.eval.format, catalog, table));
  return FindFaultOfIndex(state.context, services.database, *job.plan, state.eval, position);
}

}  // namespace

Status CheckOneIndex(SessionState& state, CatalogTxn& catalog, std::string_view arguments) {
  uint64_t table_id = 0, index_id = 0;
  std::from_chars(arguments.begin(), arguments.end(), table_id);
  std::from_chars(arguments.begin() + arguments.find(' ') + 1, arguments.end(), index_id);
  ASSIGN_OR_RETURN(const TableUse use, catalog.FindTableById(state.context, DescriptorId(table_id)));
  const Status missing(Code::kNotFound, "42P01", "could not open relation with OID " + std::to_string(index_id));
  if (!use.table) return missing;
  const auto& indexes = use.table->indexes;
  const auto is_it = [&](const Table::Index& index) { return index.descriptor.id.value() == index_id; };
  const auto index = index_id == kIndexOids + table_id ? indexes.begin() : std::ranges::find_if(indexes, is_it);
  if (index == indexes.end()) return missing;
  if (index->descriptor.is_pending())
    return Status(Code::kUnimplemented, "0A000", "cannot check index \"" + index->descriptor.name + "\"")
        .WithDetail("Index is not valid.");
  StatusOr<std::optional<IndexFault>> fault = std::optional<IndexFault>();
  // The expressions of the index are the owner's code.
  state.routines->RunWithLeastPrivileges(OwnerOf(use.table->descriptor), [&] {
    fault = FaultOfIndex(state, catalog, use.table, uint32_t(index - indexes.begin()));
  });
  if (!fault.ok() || !*fault) return fault.status();
  return Status(Code::kDataLoss, "XX002", "index \"" + (*fault)->index + "\" is corrupt: " + (*fault)->fault)
      .WithDetail((*fault)->key);
}

}  // namespace orrery::sql
