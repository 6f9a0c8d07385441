#include "orrery/sql/catalog/server_views.h"

#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/table_ranges.h"
#include "orrery/sql/types/array.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

constexpr RelationSpec kEvents = {15901, 'v', "events",
                                  "time timestamptz, node int8, severity text, event text, cause text, evidence text"};

class EventsView final : public VirtualTable {
 public:
  explicit EventsView(const ServerViews& views) : events_(views.events) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext&) const override {
    std::vector<Row> rows;
    if (!events_) return rows;
    for (const EventRow& event : events_(context)) {
      rows.push_back({Datum::Int(event.time), Datum::Int(int64_t(event.node)), Text(event.severity), Text(event.event),
                      event.cause.empty() ? Datum() : Text(event.cause), Text(event.evidence)});
    }
    return rows;
  }

 private:
  const std::function<std::vector<EventRow>(const runtime::Context&)> events_;
};

Datum TextOrNull(const std::string& value) { return value.empty() ? Datum() : Text(value); }
Datum IntOrNull(int64_t value) { return value == 0 ? Datum() : Datum::Int(value); }

constexpr RelationSpec kJobs = {15903, 'v', "jobs",
                                "job int8, node int8, kind text, url text, schedule text, state text, phase text, "
                                "bytes_done int8, bytes_total int8, started timestamptz, finished timestamptz, "
                                "error text, description text, rows_done int8"};

class JobsView final : public VirtualTable {
 public:
  explicit JobsView(const ServerViews& views) : jobs_(views.jobs) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext&) const override {
    std::vector<Row> rows;
    if (!jobs_) return rows;
    for (const JobRow& job : jobs_(context)) {
      rows.push_back({Datum::Int(int64_t(job.job)), Datum::Int(int64_t(job.node)), Text(job.kind), Text(job.url),
                      TextOrNull(job.schedule), Text(job.state), TextOrNull(job.phase),
                      Datum::Int(int64_t(job.bytes_done)), IntOrNull(int64_t(job.bytes_total)), Datum::Int(job.started),
                      IntOrNull(job.finished), TextOrNull(job.error), TextOrNull(job.description),
                      IntOrNull(int64_t(job.rows_done))});
    }
    return rows;
  }

 private:
  const std::function<std::vector<JobRow>(const runtime::Context&)> jobs_;
};

constexpr RelationSpec kBackupSchedules = {
    15904, 'v', "backup_schedules",
    "name text, url text, every interval, keep interval, full_every interval, next_run timestamptz, "
    "newest_backup timestamptz, runs int8, failed_runs int8, last_error text"};

Datum Days(int64_t micros) {
  constexpr int64_t kDayUs = int64_t{24} * 3600 * 1'000'000;
  return Datum::OfInterval({.micros = micros % kDayUs, .days = int32_t(micros / kDayUs), .months = 0});
}

class BackupSchedulesView final : public VirtualTable {
 public:
  explicit BackupSchedulesView(const ServerViews& views) : schedules_(views.backup_schedules) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext&) const override {
    std::vector<Row> rows;
    if (!schedules_) return rows;
    ASSIGN_OR_RETURN(const std::vector<BackupScheduleRow> schedules, schedules_(context));
    for (const BackupScheduleRow& schedule : schedules) {
      rows.push_back({Text(schedule.name), Text(schedule.url), Days(schedule.every_us), Days(schedule.keep_us),
                      Days(schedule.full_every_us), Datum::Int(schedule.next_run), IntOrNull(schedule.newest_backup),
                      Datum::Int(int64_t(schedule.runs)), Datum::Int(int64_t(schedule.failed_runs)),
                      TextOrNull(schedule.last_error)});
    }
    return rows;
  }

 private:
  const std::function<StatusOr<std::vector<BackupScheduleRow>>(const runtime::Context&)> schedules_;
};

constexpr RelationSpec kRehearsals = {
    15905, 'v', "rehearsals",
    "name text, url text, database text, every interval, next_run timestamptz, last_success timestamptz, "
    "restored timestamptz, duration interval, runs int8, failed_runs int8, last_error text"};

class RehearsalsView final : public VirtualTable {
 public:
  explicit RehearsalsView(const ServerViews& views) : rehearsals_(views.rehearsals) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext&) const override {
    std::vector<Row> rows;
    if (!rehearsals_) return rows;
    ASSIGN_OR_RETURN(const std::vector<RehearsalRow> rehearsals, rehearsals_(context));
    for (const RehearsalRow& row : rehearsals) {
      rows.push_back({Text(row.name), Text(row.url), Text(row.database), Days(row.every_us), Datum::Int(row.next_run),
                      IntOrNull(row.last_success), IntOrNull(row.restored),
                      row.last_success == 0 ? Datum() : Days(row.duration_us), Datum::Int(int64_t(row.runs)),
                      Datum::Int(int64_t(row.failed_runs)), TextOrNull(row.last_error)});
    }
    return rows;
  }

 private:
  const std::function<StatusOr<std::vector<RehearsalRow>>(const runtime::Context&)> rehearsals_;
};

constexpr RelationSpec kCache = {15906, 'v', "cache",
                                 "node int8, clients int8, hits int8, misses int8, rows int8, bytes int8, "
                                 "lent_bytes int8, reads_lent int8, reads_asked int8"};

class CacheView final : public VirtualTable {
 public:
  explicit CacheView(const ServerViews& views) : cache_(views.cache) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext&) const override {
    std::vector<Row> rows;
    if (!cache_) return rows;
    for (const CacheRow& c : cache_(context)) {
      Row& row = rows.emplace_back();
      for (const uint64_t value :
           {c.node, c.clients, c.hits, c.misses, c.rows, c.bytes, c.lent_bytes, c.reads_lent, c.reads_asked})
        row.push_back(Datum::Int(int64_t(value)));
    }
    return rows;
  }

 private:
  const std::function<std::vector<CacheRow>(const runtime::Context&)> cache_;
};

constexpr RelationSpec kCacheKeys = {15907, 'v', "cache_keys",
                                     "node int8, key text, hits int8, age interval, bytes int8"};

class CacheKeysView final : public VirtualTable {
 public:
  explicit CacheKeysView(const ServerViews& views) : keys_(views.cache_keys) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext&) const override {
    std::vector<Row> rows;
    if (!keys_) return rows;
    for (const CachedKeyRow& key : keys_(context)) {
      rows.push_back({Datum::Int(int64_t(key.node)), Text(key.key), Datum::Int(int64_t(key.hits)),
                      key.age_us ? Days(*key.age_us) : Datum(), key.bytes ? Datum::Int(int64_t(*key.bytes)) : Datum()});
    }
    return rows;
  }

 private:
  const std::function<std::vector<CachedKeyRow>(const runtime::Context&)> keys_;
};

constexpr RelationSpec kIndexFaults = {15902, 'v', "index_faults",
                                       "schema name, relation name, index name, key text, fault text"};

class IndexFaultsView final : public VirtualTable {
 public:
  StatusOr<std::vector<Row>> Rows(const runtime::Context&, VirtualContext& context) const override {
    std::vector<Row> rows;
    if (!context.index_faults) return rows;
    ASSIGN_OR_RETURN(const std::vector<IndexFaultRow> faults, context.index_faults());
    for (const IndexFaultRow& fault : faults)
      rows.push_back({Text(fault.schema), Text(fault.table), Text(fault.index), Text(fault.key), Text(fault.fault)});
    return rows;
  }
};

Datum NameArray(const std::vector<AuthenticationRule::Name>& names) {
  std::vector<Datum> texts;
  for (const AuthenticationRule::Name& name : names) texts.push_back(Text(name.text));
  return Array::OfList(oid::kText, std::move(texts)).Pack();
}

// The cluster's rules in the place of a file's.
class AuthenticationRulesView final : public VirtualTable {
 public:
  explicit AuthenticationRulesView(BuiltInRules built_in) : built_in_(built_in) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext& source) const override {
    ASSIGN_OR_RETURN(const AccessPtr access, source.catalog.FindAccess(context));
    const std::string& own = access->descriptor().authentication_rules;
    std::vector<Row> rows;
    for (const AuthenticationRule& rule :
         ParseAuthenticationRules(own.empty() ? BuiltInAuthenticationRules(built_in_) : own)) {
      rows.push_back(RowOf(rule));
    }
    return rows;
  }

 private:
  static Row RowOf(const AuthenticationRule& rule) {
    const auto text = [](const std::string& value) { return value.empty() ? Datum() : Text(value); };
    const Datum line = Datum::Int(rule.line_number);
    if (!rule.error.empty()) return {line, {}, {}, {}, {}, {}, {}, {}, text(rule.error)};
    const bool is_local = rule.type == AuthenticationRule::Type::kLocal;
    Datum options;
    if (rule.certificate != AuthenticationRule::Certificate::kNotAsked) {
      const bool is_own = rule.certificate == AuthenticationRule::Certificate::kOwn;
      options = Array::OfList(oid::kText, {Text(is_own ? "clientcert=verify-full" : "clientcert=verify-ca")}).Pack();
    }
    return {line,
            text(rule.type_name),
            NameArray(rule.databases),
            NameArray(rule.users),
            text(rule.address ? ToString(*rule.address)
                 : is_local   ? ""
                              : "all"),
            text(rule.mask ? ToString(*rule.mask) : ""),
            text(rule.method_name),
            std::move(options),
            {}};
  }

  const BuiltInRules built_in_;
};

}  // namespace

std::vector<TablePtr> BuildVirtualTables(const ServerViews& views) {
  std::vector<TablePtr> tables = BuildSystemCatalogs();
  for (TablePtr& table : tables) {
    if (table->name() != "pg_hba_file_rules") continue;
    auto rules = std::make_shared<Table>(*table);
    rules->virtual_table = std::make_shared<AuthenticationRulesView>(views.built_in_rules);
    table = std::move(rules);
  }
  for (const TablePtr& view : views.monitoring) {
    const auto empty = std::ranges::find(tables, view->id(), &Table::id);
    if (empty == tables.end()) tables.push_back(view);
    else *empty = view;
  }
  auto events = MakeVirtualTable({"orrery", kOrrerySchemaId}, kEvents);
  events->virtual_table = std::make_shared<EventsView>(views);
  tables.push_back(std::move(events));
  auto index_faults = MakeVirtualTable({"orrery", kOrrerySchemaId}, kIndexFaults);
  index_faults->virtual_table = std::make_shared<IndexFaultsView>();
  tables.push_back(std::move(index_faults));
  auto jobs = MakeVirtualTable({"orrery", kOrrerySchemaId}, kJobs);
  jobs->virtual_table = std::make_shared<JobsView>(views);
  tables.push_back(std::move(jobs));
  auto schedules = MakeVirtualTable({"orrery", kOrrerySchemaId}, kBackupSchedules);
  schedules->virtual_table = std::make_shared<BackupSchedulesView>(views);
  tables.push_back(std::move(schedules));
  auto rehearsals = MakeVirtualTable({"orrery", kOrrerySchemaId}, kRehearsals);
  rehearsals->virtual_table = std::make_shared<RehearsalsView>(views);
  tables.push_back(std::move(rehearsals));
  auto cache = MakeVirtualTable({"orrery", kOrrerySchemaId}, kCache);
  cache->virtual_table = std::make_shared<CacheView>(views);
  tables.push_back(std::move(cache));
  auto cache_keys = MakeVirtualTable({"orrery", kOrrerySchemaId}, kCacheKeys);
  cache_keys->virtual_table = std::make_shared<CacheKeysView>(views);
  tables.push_back(std::move(cache_keys));
  for (TablePtr& view : BuildRangeViews(views.ranges)) tables.push_back(std::move(view));
  return tables;
}

std::vector<TablePtr> BuildVirtualTables() { return BuildVirtualTables(ServerViews()); }

}  // namespace orrery::sql
