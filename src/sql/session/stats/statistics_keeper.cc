#include "sql/session/stats/statistics_keeper.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/exec/vector_training.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/local_sql.h"

namespace orrery::sql {
namespace {

// Tables that were just loaded are analyzed at the next tick; others once a minute, as in PostgreSQL.
constexpr uint64_t kTicksPerRound = 12;
constexpr StatisticsBook::Threshold kLoaded{.rows = 10'000, .part = 1};
constexpr StatisticsBook::Threshold kChanged{.rows = 500, .part = 0.1};

// Null if the database has no such table, or if it is locked.
TablePtr PeekTable(const runtime::Context& context, const SqlServices& services, const DatabaseDescriptor& database,
                   DescriptorId id) {
  const std::unique_ptr<CatalogTxn> catalog = services.catalog.BeginTxn();
  catalog->SetDatabase(database.id);
  if (const auto access = services.catalog.FindAccess(context); access.ok()) catalog->SetAccess(*access);
  const StatusOr<TableUse> use = catalog->FindTableById(context, id);
  catalog->OnRolledBack(CatalogTxn::End::kRolledBack);
  return use.ok() ? use->table : nullptr;
}

// A vector index that was created on an empty or small table needs more lists as the table grows.
Status RebuildVectorIndexes(const runtime::Context& context, const SqlServices& services, const Table& table,
                            ClientSession& session) {
  for (const std::string_view off : {"autovacuum_enabled=false", "autovacuum_enabled=off"})
    if (std::ranges::count(table.descriptor.options, off) > 0) return OkStatus();
  for (const Table::Index& index : table.indexes) {
    if (!MetricOf(index.descriptor) || table.descriptor.change) continue;
    ASSIGN_OR_RETURN(const bool is_due, HasOutgrownCentroids(context, services.database, index));
    const std::string name = QuoteIdentifier(table.schema_name) + "." + QuoteIdentifier(index.descriptor.name);
    if (is_due) RETURN_IF_ERROR(LocalSql(context, session).Run("REINDEX INDEX CONCURRENTLY " + name));
  }
  return OkStatus();
}

Status Maintain(const runtime::Context& context, const SqlServices& services, SessionFactory& sessions,
                const DatabaseDescriptor& database, const TablePtr& table) {
  const DescriptorId id = table->id();
  const SessionStart start = NodeSessionStart({.role = kRoleOid, .database = database.name, .purpose = "autovacuum"});
  ASSIGN_OR_RETURN(const auto session, sessions.Open(context, start));
  const auto analyze = [&](const Table& one) {
    const std::string name = QuoteIdentifier(one.schema_name) + "." + QuoteIdentifier(one.name());
    return LocalSql(context, *session).Run("ANALYZE " + name);
  };
  // Each statement locks one table, so it cannot close a cycle of lock waits with a user's transaction.
  for (std::vector<DescriptorId> pending{id}; !pending.empty();) {
    const TablePtr member = PeekTable(context, services, database, pending.back());
    pending.pop_back();
    if (!member) continue;
    for (const ChildTable& child : member->descriptor.children) pending.push_back(child.id);
    if (member->descriptor.is_partitioned()) continue;
    if (member->id() == id || member->descriptor.is_partition) RETURN_IF_ERROR(analyze(*member));
    RETURN_IF_ERROR(RebuildVectorIndexes(context, services, *member, *session));
  }
  return table->descriptor.is_partitioned() ? analyze(*table) : OkStatus();
}

// Maintains one table at a time. An owner's expressions can take arbitrarily long, so a slow table continues in the
// background, and then delays only the other tables of its owner.
class Maintenance {
 public:
  Maintenance(const SqlServices& services, SessionFactory& sessions) : services_(services), sessions_(sessions) {}
  // The contexts must have been cancelled.
  ~Maintenance() {
    for (const auto& [owner, work] : by_owner_) work.task->Join();
  }
  Maintenance(const Maintenance&) = delete;
  Maintenance& operator=(const Maintenance&) = delete;

  Status Run(const runtime::Context& context, DescriptorId id) {
    constexpr Duration kPatience = 30s;
    ASSIGN_OR_RETURN(const AccessPtr access, services_.catalog.FindAccess(context));
    TablePtr table;
    const auto database = std::ranges::find_if(access->databases(), [&](const DatabaseDescriptor& candidate) {
      return (table = PeekTable(context, services_, candidate, id)) != nullptr;
    });
    std::erase_if(by_owner_, [](const auto& entry) {
      const bool is_done = entry.second.until_done.cancelled();
      if (is_done) entry.second.task->Join();
      return is_done;
    });
    if (!table || table->descriptor.temporary || by_owner_.contains(OwnerOf(table->descriptor))) return OkStatus();
    const runtime::Context::Cancellable done = context.WithCancel();
    runtime::Scheduler& scheduler = context.runtime().scheduler();
    auto task = scheduler.Spawn(
        context, {.name = "statistics"}, [this, home = *database, table, done](const runtime::Context& c) {
          IgnoreError(Maintain(c, services_, sessions_, home, table), "the old statistics remain usable");
          done.Cancel();
        });
    by_owner_.emplace(OwnerOf(table->descriptor), Work{std::move(task), done.context});
    IgnoreError(scheduler.SleepFor(done.context, kPatience), "the end of the work cancels the wait");
    return OkStatus();
  }

 private:
  struct Work {
    std::unique_ptr<runtime::Task> task;
    runtime::Context until_done;
  };
  const SqlServices& services_;
  SessionFactory& sessions_;
  std::map<RoleId, Work> by_owner_;
};

}  // namespace

Status KeepStatistics(const runtime::Context& context, const SqlServices& services, SessionFactory& sessions,
                      Duration period) {
  Maintenance maintenance(services, sessions);
  for (uint64_t tick = 1;; ++tick) {
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, period));
    const bool is_round = tick % kTicksPerRound == 0;
    if (is_round && !services.statistics->Refresh(context).ok()) continue;
    for (const DescriptorId table : services.statistics->Outdated(context, is_round ? kChanged : kLoaded)) {
      IgnoreError(maintenance.Run(context, table), "the old statistics remain usable");
      RETURN_IF_ERROR(context.Check());
    }
  }
}

}  // namespace orrery::sql
