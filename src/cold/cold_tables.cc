#include "orrery/cold/cold_tables.h"

#include <nlohmann/json.hpp>

#include "cold/move_job.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/kept_storage.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/types/version_19.h"

namespace orrery::cold {
namespace {

constexpr int64_t kColdDayUs = 24h / 1us;
constexpr ptrdiff_t kMovesMax = 8;
constexpr Duration kRulePauseAfterFailure = 1h;

// The type of the leading partition key if it tells a partition's age, otherwise 0.
sql::Oid AgeKeyOf(const sql::TableDescriptor& table) {
  if (table.strategy != sql::PartitionStrategy::kRange) return 0;
  const sql::Oid type = sql::TypeOfPart(table, table.partition_key[0]).oid;
  return type == sql::oid::kDate || type == sql::oid::kTimestamp || type == sql::oid::kTimestamptz ? type : 0;
}

bool EndsBy(sql::Oid type, const sql::PartitionBound& bound, sql::TimestampUs time) {
  if (bound.end.empty() || bound.end[0].kind != sql::PartitionValue::Kind::kValue) return false;
  // With further key columns, rows can have the bound's own value.
  const int64_t limit = (type == sql::oid::kDate ? time / kColdDayUs : time) - (bound.end.size() > 1 ? 1 : 0);
  return sql::DatumOf(type, bound.end[0]).as_int() <= limit;
}

bool IsRunningMove(const jobs::Record& job) { return job.kind == kMoveJobs && job.state == jobs::State::kRunning; }

// Null unless it is in the reader's database.
StatusOr<sql::TablePtr> ShownTable(services::RecordViewRead& read, DescriptorId id) {
  ASSIGN_OR_RETURN(sql::TablePtr table, services::ReadTable(read.context, read.database, read.access, id));
  const sql::SchemaDescriptor* const schema = table ? read.access.FindSchema(table->descriptor.schema) : nullptr;
  return schema != nullptr && schema->database == read.source.catalog.database() ? table : nullptr;
}

Status FillColdTables(services::RecordViewRead& read) {
  ASSIGN_OR_RETURN(const auto folders,
                   services::ListClusterRecords<ColdFolder>(read.context, read.database, kColdFolders));
  for (const ColdFolder& folder : folders) {
    ASSIGN_OR_RETURN(const sql::TablePtr table, ShownTable(read, folder.table));
    if (!table || table->descriptor.storage != folder.storage) continue;
    read.rows.push_back({sql::Datum::Bytes(table->schema_name), sql::Datum::Bytes(table->name()),
                         sql::Datum::Bytes(folder.url), sql::Datum::Bytes(folder.folder),
                         sql::Datum::Int(int64_t(folder.rows)), sql::Datum::Int(int64_t(folder.bytes))});
  }
  return OkStatus();
}

Status FillColdRules(services::RecordViewRead& read) {
  ASSIGN_OR_RETURN(const auto rules, services::ListClusterRecords<ColdRule>(read.context, read.database, kColdRules));
  for (const ColdRule& rule : rules) {
    ASSIGN_OR_RETURN(const sql::TablePtr table, ShownTable(read, rule.table));
    sql::Interval age;
    age.days = int32_t(rule.age_us / kColdDayUs);
    age.micros = rule.age_us % kColdDayUs;
    if (table)
      read.rows.push_back({sql::Datum::Bytes(table->schema_name), sql::Datum::Bytes(table->name()),
                           sql::Datum::Bytes(rule.url), sql::Datum::OfInterval(age)});
  }
  return OkStatus();
}

}  // namespace

void AddColdViews(kv::Database& database, std::vector<sql::TablePtr>& views) {
  views.push_back(services::MakeRecordView(
      database, {15943, "cold_tables", "schema name, relation name, url text, prefix text, rows int8, bytes int8"},
      &FillColdTables));
  views.push_back(services::MakeRecordView(
      database, {15944, "cold_rules", "schema name, relation name, url text, older_than interval"}, &FillColdRules));
}

ColdTables::ColdTables(const services::DataSources& sources, ColdObjects& objects)
    : sources_(sources), objects_(objects) {
  sources_.jobs.SetResumer(std::string(kMoveJobs), [this](const runtime::Context& context, jobs::Job& job) {
    MoveJob(sources_, objects_, job).Run(context);
  });
}

StatusOr<sql::TablePtr> ColdTables::Find(const runtime::Context& context, DescriptorId table) const {
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context));
  return services::ReadTable(context, sources_.database, *access, table);
}

StatusOr<std::string> ColdTables::Administer(const runtime::Context& context, std::string_view command,
                                             std::string_view arguments) {
  if (!sources_.version.IsActive(kv::Feature::kColdStorage)) return sql::AwaitsUpgrade("cold storage");
  const auto json = nlohmann::json::parse(arguments, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return InvalidArgumentError("the arguments are not valid text");
  for (const auto& argument : json.items()) {
    if (argument.value().is_null())
      return Status(Code::kInvalidArgument, "22004", "\"" + argument.key() + "\" must not be null");
  }
  const ColdRule rule{DescriptorId(json.value("relation", uint64_t{0})), json.value("url", ""),
                      json.value("older_than", int64_t{0})};
  ASSIGN_OR_RETURN(const sql::TablePtr table, Find(context, rule.table));
  if (!table || table->descriptor.kind != sql::RelationKind::kTable || table->descriptor.temporary)
    return Status(Code::kInvalidArgument, "42809", "the relation is not a committed, permanent user table");
  if (json.contains("url")) {
    ASSIGN_OR_RETURN(runtime::ObjectStore* const store, objects_.StoreOf(context, rule.url));
    RETURN_IF_ERROR(store->List(context.WithTimeout(10s), "cold/", "").status());
  }
  if (command == "cold.move") {
    if (!rule.url.empty()) RETURN_IF_ERROR(CheckNotElsewhere(context, rule));
    MoveSpec spec{.url = rule.url};
    RETURN_IF_ERROR(AddLeaves(context, rule.table, spec));
    return StartMove(context, *table, spec);
  }
  if (AgeKeyOf(table->descriptor) == 0)
    return Status(Code::kInvalidArgument, "42809",
                  "table \"" + table->name() + "\" is not partitioned by ranges of dates or timestamps");
  if (rule.age_us < 0) return InvalidArgumentError("\"older_than\" must not be negative");
  const bool sets = command == "cold.set_rule";
  RETURN_IF_ERROR(services::PutClusterRecord(context, sources_.database, rule.name(), sets ? rule : ColdRule()));
  if (sets) RETURN_IF_ERROR(ApplyRule(context, rule));
  return std::string("null");
}

Status ColdTables::CheckNotElsewhere(const runtime::Context& context, const ColdRule& wanted) const {
  MoveSpec cold;
  RETURN_IF_ERROR(AddLeaves(context, wanted.table, cold));
  for (const DescriptorId id : cold.tables) {
    ASSIGN_OR_RETURN(const sql::TablePtr table, Find(context, id));
    if (!table) continue;
    ASSIGN_OR_RETURN(const auto folder, services::ReadClusterRecord<ColdFolder>(
                                            context, sources_.database, ColdFolder{table->descriptor.storage}.name()));
    if (folder.url.empty() || folder.url == wanted.url) continue;
    return Status(Code::kFailedPrecondition, "55000",
                  "table " + services::QualifiedName(*table) + " is already in " + folder.url)
        .WithHint("To change its location, first bring it back with orrery.move_to_local.");
  }
  return OkStatus();
}

Status ColdTables::AddLeaves(const runtime::Context& context, DescriptorId table, MoveSpec& spec) const {
  for (std::deque<DescriptorId> pending{table}; !pending.empty(); pending.pop_front()) {
    ASSIGN_OR_RETURN(const sql::TablePtr found, Find(context, pending.front()));
    if (found && found->descriptor.is_partitioned()) {
      for (const sql::ChildTable& child : found->descriptor.children) pending.push_back(child.id);
    } else if (found && kv::IsColdStorage(found->descriptor.storage) == spec.url.empty()) {
      RETURN_IF_ERROR(CheckMayBecomeCold(*found));
      spec.tables.push_back(found->id());
    }
  }
  return OkStatus();
}

StatusOr<std::string> ColdTables::StartMove(const runtime::Context& context, const sql::Table& table,
                                            const MoveSpec& spec) {
  ASSIGN_OR_RETURN(const std::vector<jobs::Record> others, sources_.jobs.List(context));
  if (std::ranges::count_if(others, IsRunningMove) >= kMovesMax)
    return ResourceExhaustedError("the cluster is already running " + std::to_string(kMovesMax) + " moves");
  jobs::Record record{
      .kind = std::string(kMoveJobs),
      .description = services::QualifiedName(table) + " to " + (spec.url.empty() ? "local storage" : spec.url),
      .payload = wire::Encode(spec)};
  RETURN_IF_ERROR(sources_.database.RunTxn(context, "create job",
                                           [&](kv::Txn& txn) { return sources_.jobs.Create(context, txn, record); }));
  sources_.jobs.Launch(record);
  return std::to_string(record.id);
}

Status ColdTables::ApplyRule(const runtime::Context& context, const ColdRule& rule) {
  ASSIGN_OR_RETURN(const sql::TablePtr table, Find(context, rule.table));
  if (!table) return services::PutClusterRecord(context, sources_.database, rule.name(), ColdRule());
  const int64_t now_ns = sources_.database.Now().wall_ns;
  MoveSpec spec{.url = rule.url};
  for (const sql::ChildTable& child : table->descriptor.children) {
    if (EndsBy(AgeKeyOf(table->descriptor), child.bound, sql::FromUnixUs(now_ns / 1000) - rule.age_us))
      RETURN_IF_ERROR(AddLeaves(context, child.id, spec));
  }
  if (spec.tables.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<jobs::Record> jobs, sources_.jobs.List(context));
  for (const jobs::Record& job : jobs) {
    const bool is_recent =
        job.state == jobs::State::kRunning || Duration(now_ns - job.finished_wall_ns) < kRulePauseAfterFailure;
    MoveSpec other;
    if (job.kind != kMoveJobs || job.state == jobs::State::kDone || !is_recent ||
        !wire::Decode(job.payload, other).ok())
      continue;
    std::erase_if(spec.tables,
                  [&](DescriptorId id) { return other.url == rule.url && std::ranges::count(other.tables, id) > 0; });
  }
  return spec.tables.empty() ? OkStatus() : StartMove(context, *table, spec).status();
}

Status ColdTables::ApplyRules(const runtime::Context& context) {
  ASSIGN_OR_RETURN(const auto rules, services::ListClusterRecords<ColdRule>(context, sources_.database, kColdRules));
  for (const ColdRule& rule : rules) RETURN_IF_ERROR(ApplyRule(context, rule));
  return OkStatus();
}

StatusOr<size_t> ColdTables::CheckObjects(const runtime::Context& context) {
  constexpr Duration kInterval = 1h, kBudget = 10s;
  runtime::Clock& clock = context.runtime().clock();
  const MonoTime begin = clock.MonoNow();
  ASSIGN_OR_RETURN(auto folders, services::ListClusterRecords<ColdFolder>(context, sources_.database, kColdFolders));
  std::map<DescriptorId, Checked> remaining;
  for (const ColdFolder& folder : folders) remaining[folder.storage] = checked_[folder.storage];
  checked_ = std::move(remaining);
  std::ranges::stable_sort(folders, {}, [&](const ColdFolder& folder) { return checked_[folder.storage].next.ns; });
  for (const ColdFolder& folder : folders) {
    Checked& checked = checked_[folder.storage];
    if (checked.next > begin || clock.MonoNow() - begin > kBudget) break;
    ASSIGN_OR_RETURN(const sql::TablePtr table, Find(context, folder.table));
    kv::Batch anchors;
    if (table && table->descriptor.storage == folder.storage) {
      for (const uint64_t index : {0, 1}) anchors.Get(StoredIndexPrefix(folder.storage, index));
    }
    RETURN_IF_ERROR(sources_.database.Read(context, anchors));
    Status status;
    for (const kv::Response& response : anchors.responses) {
      const auto& anchor = std::get<kv::GetResponse>(response).value;
      if (anchor && status.ok()) status = objects_.CheckPresent(context, *anchor);
    }
    if (!status.ok() && !checked.has_failed)
      sources_.log.Error("a cold table cannot be read",
                         {{"table", services::QualifiedName(*table)}, {"cause", status}});
    checked = {status.ok() && !anchors.requests.empty() ? begin + kInterval : begin, !status.ok()};
  }
  return size_t(std::ranges::count_if(checked_, [](const auto& entry) { return entry.second.has_failed; }));
}

// Anchors are erased with their storage, once neither backups nor reads of the past need it. Only a running job can
// create them, so the order of these reads matters.
Status ColdTables::DeleteUnusedObjects(const runtime::Context& context) {
  ASSIGN_OR_RETURN(const auto folders,
                   services::ListClusterRecords<ColdFolder>(context, sources_.database, kColdFolders));
  if (folders.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<jobs::Record> jobs, sources_.jobs.List(context));
  kv::Batch anchors;
  for (const ColdFolder& folder : folders) anchors.Get(StoredIndexPrefix(folder.storage, 1));
  RETURN_IF_ERROR(sources_.database.Read(context, anchors));
  for (size_t i = 0; i < folders.size(); ++i) {
    const ColdFolder& folder = folders[i];
    const auto job = std::ranges::find(jobs, folder.job, &jobs::Record::id);
    if (std::get<kv::GetResponse>(anchors.responses[i]).value || (job != jobs.end() && IsRunningMove(*job))) continue;
    // A recovery may have lost the anchor's range. The objects are then the only copy of the table's rows.
    ASSIGN_OR_RETURN(const sql::TablePtr table, Find(context, folder.table));
    if (table && sql::UsesStorage(table->descriptor, folder.storage)) continue;
    ASSIGN_OR_RETURN(const services::Ownership ownership, sources_.ownership(context, folder.name()));
    if (ownership == services::Ownership::kUndecided) continue;
    // A deletion that fails is tried again the next time.
    if (ownership == services::Ownership::kForeign || objects_.DeleteFolder(context, {folder.url, folder.folder}).ok())
      RETURN_IF_ERROR(services::PutClusterRecord(context, sources_.database, folder.name(), ColdFolder()));
  }
  return OkStatus();
}

}  // namespace orrery::cold
