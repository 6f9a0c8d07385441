#include "sql/session/teams/storage_survey.h"

#include <algorithm>
#include <map>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/session/teams/teams.h"

namespace orrery::sql {
namespace {

using TableBytes = std::map<DescriptorId, uint64_t>;

// Replaces `known` with the new sizes.
Status MeasureTeams(const runtime::Context& context, const SqlServices& services, const std::vector<TeamPtr>& teams,
                    TableBytes& known) {
  TableBytes measured;
  std::map<TeamId, uint64_t> totals;
  for (const TeamPtr& team : teams) totals[team->id] = 0;
  ASSIGN_OR_RETURN(const AccessPtr access, services.catalog.FindAccess(context));
  runtime::Context of_table = context;
  RelationSizes sizes(of_table, {.database = &services.database, .ranges = services.range_sizes});
  const std::unique_ptr<CatalogTxn> reader = services.catalog.BeginTxn();
  reader->SetDatabase(kAllDatabases);
  reader->SetAccess(access);
  const auto tables = reader->ListTables(context);
  reader->OnRolledBack(CatalogTxn::End::kRolledBack);
  RETURN_IF_ERROR(tables.status());
  for (const TablePtr& table : *tables) {
    const SchemaDescriptor* const schema = access->FindSchema(table->descriptor.schema);  // null if it is temporary
    const auto of_database =
        schema != nullptr ? totals.find({TeamKind::kDatabase, schema->database.value()}) : totals.end();
    const auto of_owner = totals.find({TeamKind::kRole, OwnerOf(table->descriptor)});
    if (of_owner == totals.end() && of_database == totals.end()) continue;
    // An open transaction can block the read of its table, but must not stop the other teams' quotas.
    of_table = context.WithTimeout(3s);
    const StatusOr<uint64_t> size = sizes.OfWhole(*table);
    RETURN_IF_ERROR(context.Check());
    const uint64_t bytes = measured[table->id()] = size.ok() ? *size : known[table->id()];
    for (const auto& total : {of_owner, of_database})
      if (total != totals.end()) total->second += bytes;
  }
  known = std::move(measured);
  for (const TeamPtr& team : teams) team->of(Resource::kStorage).used = totals[team->id];
  return OkStatus();
}

}  // namespace

Status SurveyStorage(const runtime::Context& context, const SqlServices& services, Teams& teams) {
  constexpr int kPausePerWork = 20;
  runtime::Clock& clock = context.runtime().clock();
  TableBytes known;
  while (true) {
    ASSIGN_OR_RETURN(const std::vector<TeamPtr> limited, teams.AwaitStorageQuotas(context));
    const MonoTime start = clock.MonoNow();
    IgnoreError(MeasureTeams(context, services, limited, known), "the previous sizes apply until the next survey");
    const Duration pause = std::clamp<Duration>(kPausePerWork * (clock.MonoNow() - start), 1s, 1min);
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, pause));
  }
}

}  // namespace orrery::sql
