#include "sql/session/stats/statistics_keeper.h"

#include <string>

#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/no_answer.h"

namespace orrery::sql {
namespace {

// Tables that were just loaded are analyzed at the next tick; others once a minute, as in PostgreSQL.
constexpr Duration kTick = std::chrono::seconds(5);
constexpr uint64_t kTicksPerRound = 12;
constexpr StatisticsBook::Threshold kLoaded{.rows = 10'000, .part = 1};
constexpr StatisticsBook::Threshold kChanged{.rows = 500, .part = 0.1};

// The table may have gone, or somebody has it to himself: another time.
Status LookAt(const runtime::Context& context, const SqlServices& services, SessionFactory& sessions,
              DescriptorId id) {
  const std::unique_ptr<CatalogTxn> catalog = services.catalog.BeginTxn();
  const StatusOr<TableUse> use = catalog->FindTableById(context, id);
  const TablePtr table = use.ok() ? use->table : nullptr;
  catalog->OnRolledBack(CatalogTxn::End::kRolledBack);
  if (!table || table->descriptor.temporary) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, services.catalog.FindAccess(context));
  const SchemaDescriptor* const schema = access->FindSchema(table->descriptor.schema);
  if (!schema) return OkStatus();
  const DatabaseDescriptor* const database = access->FindDatabase(schema->database ? schema->database : kDatabaseId);
  if (!database) return OkStatus();
  ASSIGN_OR_RETURN(const auto session, sessions.Open(context, {.user = "postgres", .database = database->name,
                                                               .parameters = {{"application_name", "autovacuum"}},
                                                               .peer = "unix:node",
                                                               .is_node = true}));
  NoAnswer answer;
  return session
      ->Query(context, "ANALYZE " + QuoteIdentifier(table->schema_name) + "." + QuoteIdentifier(table->name()), answer)
      .status();
}

}  // namespace

Status KeepStatistics(const runtime::Context& context, const SqlServices& services, SessionFactory& sessions) {
  for (uint64_t tick = 1;; ++tick) {
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kTick));
    const bool is_round = tick % kTicksPerRound == 0;
    if (is_round && !services.statistics->Refresh(context).ok()) continue;
    for (const DescriptorId table : services.statistics->Outdated(context, is_round ? kChanged : kLoaded)) {
      (void)LookAt(context, services, sessions, table).ok();
      RETURN_IF_ERROR(context.Check());
    }
  }
}

}  // namespace orrery::sql
