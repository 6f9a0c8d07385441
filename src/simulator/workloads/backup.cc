// Backup (I20): money moves, and elements are appended to lists that lie on several ranges and taken out again, while
// nodes copy everything into an object store that fails and lags: in full, or what has changed. When all is quiet each
// copy is read back: it is what stood at its moment, and of each transaction it has all or nothing.
#include <algorithm>
#include <map>

#include "orrery/backup/service.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/observability/log.h"
#include "orrery/sql/catalog/catalog.h"
#include "simulator/store_outages.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr uint64_t kLists = 6;
constexpr uint64_t kUnderWayMax = 2;  // two nodes may make backups at the same time
constexpr int kLastAttemptsMax = 5;
const std::string kMomentRule = "I20 a backup is what stood at its moment";
const std::string kWholeRule = "W6, W7 a backup has all of a transaction or nothing";
const std::string kThereRule = "W4 a backup that was reported as made is there";
const std::string kReadRule = "a backup can be made and read when all is quiet";

kv::Span WorkloadSpan() { return {TestTable(0), std::string(kv::kMaxKey)}; }
std::string ListPrefix(uint64_t list) { return TestTable(4) + char('a' + list); }
std::string ElementKey(uint64_t list, uint64_t element) {
  const std::string digits = std::to_string(element);
  return ListPrefix(list) + std::string(6 - digits.size(), '0') + digits;
}

class BackupWorkload final : public Workload {
 public:
  explicit BackupWorkload(SimCluster& cluster) : report_(cluster.report()), bank_(NewBankWorkload(cluster)) {
    Rng rng(cluster.options().seed, "backup");
    runtime::SimObjectStoreWeather weather;
    weather.failure = rng.Percent(30) ? 150 : 20;
    weather.listing_lag_max = lag_max_ = rng.Percent(50) ? 0s : 5s;
    outages_.emplace(cluster, weather);
    place_.address.url = "s3://copies/cluster";
    if (rng.Percent(20)) place_.passphrase = "orrery";
  }

  Status Setup(ClientEnv& env) override { return bank_->Setup(env); }
  bool Finish(ClientEnv& env) override { return bank_->Finish(env); }

  void Step(ClientEnv& env) override {
    if (under_way_ < kUnderWayMax && env.rng.Percent(under_way_ == 0 ? 15 : 1)) return CopyOnce(env);
    if (env.rng.Percent(1)) return outages_->Once(env, 3s);
    if (env.rng.Percent(50)) return bank_->Step(env);
    env.rng.Percent(75) ? Append(env) : TakeOut(env);
  }

  std::string SplitKey(Rng& rng) const override {
    return rng.Percent(50) ? bank_->SplitKey(rng) : ListPrefix(rng.Below(kLists));
  }

  void Check(SimCluster& cluster, const VersionModel& model) override;

 private:
  // In how many lists an element is, and in which ones.
  struct Element {
    uint64_t id = 0;
    std::vector<uint64_t> lists;
  };

  void Append(ClientEnv& env);
  void TakeOut(ClientEnv& env);
  void Write(ClientEnv& env, const std::vector<kv::Batch>& writes, std::string_view what);
  StatusOr<backup::Manifest> Copy(ClientEnv& env, const runtime::Context& context, bool incremental);
  void CopyOnce(ClientEnv& env);
  Status CheckAll(ClientEnv& env, const VersionModel& model);
  Status CheckOne(const runtime::Context& context, backup::Repository& repository, const backup::Manifest& manifest,
                  const VersionModel& model);
  void CheckElements(const std::string& name, const std::map<std::string, std::string>& rows);

  RunReport& report_;
  std::optional<StoreOutages> outages_;
  const std::unique_ptr<Workload> bank_;
  backup::Place place_;
  Duration lag_max_{0};
  uint64_t under_way_ = 0;
  std::vector<Element> elements_;
  std::map<std::string, std::string> made_;  // encoded manifests by ID
};

// Mostly without a read, and slowly at times: such a transaction would commit where it began, long ago.
void BackupWorkload::Write(ClientEnv& env, const std::vector<kv::Batch>& writes, std::string_view what) {
  const runtime::Context context = env.context.WithTimeout(15s);
  const auto isolation = kv::IsolationLevel(env.rng.Below(3));
  auto txn = env.database.Begin({.isolation = isolation, .name = std::string(what)});
  const bool slow = env.rng.Percent(25);
  Status status;
  for (kv::Batch batch : writes) {
    if (slow) status = context.runtime().scheduler().SleepFor(context, env.rng.Between(100ms, 2s));
    if (status.ok()) status = txn->Run(context, batch);
    if (!status.ok()) break;
  }
  if (status.ok() && env.rng.Percent(10)) status = AbortedError("rolled back on purpose");
  if (status.ok()) status = txn->Commit(context);
  if (!status.ok()) IgnoreError(txn->Rollback(env.context), "an abandoned transaction expires");
  if (!env.life->fenced) report_.Count(std::string(what) + (status.ok() ? "s committed" : "s not committed"));
}

void BackupWorkload::Append(ClientEnv& env) {
  Element element{.id = elements_.size()};
  for (uint64_t list = 0; list < kLists; ++list) {
    if (env.rng.Percent(40)) element.lists.push_back(list);
  }
  if (element.lists.empty()) element.lists.push_back(env.rng.Below(kLists));
  elements_.push_back(element);
  std::vector<kv::Batch> writes;
  for (const uint64_t list : element.lists) {
    kv::Batch& batch = writes.emplace_back();
    const std::string value = std::to_string(element.lists.size());
    env.rng.Percent(50) ? batch.Insert(ElementKey(list, element.id), value)
                        : batch.Put(ElementKey(list, element.id), value);
  }
  Write(env, writes, "append");
}

// Out of all of its lists, whether it has got there or not.
void BackupWorkload::TakeOut(ClientEnv& env) {
  if (elements_.empty()) return;
  const Element element = elements_[env.rng.Below(elements_.size())];
  std::vector<kv::Batch> writes;
  for (const uint64_t list : element.lists) writes.emplace_back().Delete(ElementKey(list, element.id));
  Write(env, writes, "removal");
}

StatusOr<backup::Manifest> BackupWorkload::Copy(ClientEnv& env, const runtime::Context& context, bool incremental) {
  const auto sink = observability::NewCallbackSink([](observability::LogLevel, std::string_view) {});
  observability::Logger log(context.runtime().clock(), *sink, observability::LogFormat::kText,
                            observability::LogLevel::kOff);
  // A backup reads the catalog's records as of its moment, and not what a node knows of them now.
  const auto catalog = sql::NewCatalog(context, env.database, {.node = env.life->identity});
  backup::ServiceDeps deps{context.runtime(), env.database, *catalog, log, "simulated", env.life->identity};
  deps.lost_after = 1s;  // a pause is enough: then two nodes make the same backup
  deps.noted_every = 300ms;
  return backup::CreateBackup(context, deps,
                              {.place = place_, .incremental = incremental, .resume = env.rng.Percent(50)}, nullptr);
}

void BackupWorkload::CopyOnce(ClientEnv& env) {
  ++under_way_;
  const auto manifest = Copy(env, env.context.WithTimeout(15s), env.rng.Percent(75));
  --under_way_;
  if (env.life->fenced) return;
  if (!manifest.ok()) return report_.Count("backups that failed");
  made_[manifest->id] = wire::Encode(*manifest);
  report_.Count(manifest->kind == backup::Kind::kFull ? "full backups" : "incremental backups");
}

void BackupWorkload::CheckElements(const std::string& name, const std::map<std::string, std::string>& rows) {
  std::map<std::string, uint64_t> found;
  const std::string lists = TestTable(4);
  const auto end = rows.lower_bound(ordered::PrefixEnd(lists));
  for (auto row = rows.lower_bound(lists); row != end; ++row) {
    const std::string element = row->first.substr(lists.size() + 1);
    // The audit leaves a key of its own in each range.
    if (element.find_first_not_of("0123456789") != std::string::npos) continue;
    ++found[element + " in " + row->second + " lists"];
  }
  for (const auto& [element, count] : found) {
    if (element.ends_with(" in " + std::to_string(count) + " lists")) continue;
    report_.Violate(kWholeRule, name + " has element " + element + " only " + std::to_string(count) + " times");
  }
}

Status BackupWorkload::CheckOne(const runtime::Context& context, backup::Repository& repository,
                                const backup::Manifest& manifest, const VersionModel& model) {
  ASSIGN_OR_RETURN(const std::vector<backup::Manifest> chain, repository.FindChain(context, manifest.to));
  const auto reader = backup::ChainReader::Create(repository, chain, WorkloadSpan(), manifest.to);
  std::map<std::string, std::string> rows;
  while (true) {
    ASSIGN_OR_RETURN(const KvBlock block, reader->Next(context));
    if (block.empty()) break;
    for (auto row = block.Begin(); row.Next();) rows.emplace(row.key(), row.value());
  }
  const std::string name = "backup " + manifest.id + ", of " + std::to_string(rows.size()) + " rows in a chain of " +
                           std::to_string(chain.size()) + ",";
  CheckElements(name, rows);
  for (size_t i = 1; i < manifest.objects.size(); ++i) {
    if (manifest.objects[i - 1].span.Overlaps(manifest.objects[i].span))
      report_.Violate(kReadRule, name + " has overlapping objects");
  }
  if (!model.Covers(manifest.to)) return OkStatus();
  report_.Count("backups compared with the model");
  report_.Count("rows of backups", rows.size());
  SeenReads seen{.ts = manifest.to, .who = name};
  seen.span.emplace(WorkloadSpan());
  for (const auto& [key, value] : rows) seen.keys.emplace_back(key, value);
  for (const auto& [key, value] : model.ScanAt(WorkloadSpan(), manifest.to)) {
    if (!rows.contains(key)) seen.keys.emplace_back(key, std::nullopt);
  }
  const std::string difference = Compare(seen, model);
  if (!difference.empty()) report_.Violate(kMomentRule, difference);
  return OkStatus();
}

Status BackupWorkload::CheckAll(ClientEnv& env, const VersionModel& model) {
  const runtime::Context& context = env.context;
  // One more, so that each run has one, and of the latest state.
  StatusOr<backup::Manifest> last = UnavailableError("not made yet");
  for (int attempt = 0; !last.ok() && attempt < kLastAttemptsMax; ++attempt) last = Copy(env, context, true);
  if (!last.ok()) return last.status();
  made_[last->id] = wire::Encode(*last);
  RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, lag_max_));  // until listings show all
  ASSIGN_OR_RETURN(const auto repository, backup::Repository::Open(context, place_));
  ASSIGN_OR_RETURN(const std::vector<backup::Manifest> backups, repository->ListBackups(context));
  for (const auto& [id, reported] : made_) {
    const auto listed = std::ranges::find(backups, id, &backup::Manifest::id);
    if (listed == backups.end()) report_.Violate(kThereRule, "nothing of " + id + " is listed");
    else if (wire::Encode(*listed) != reported) report_.Violate(kThereRule, "the manifest of " + id + " was replaced");
  }
  for (const backup::Manifest& manifest : backups) RETURN_IF_ERROR(CheckOne(context, *repository, manifest, model));
  return OkStatus();
}

void BackupWorkload::Check(SimCluster& cluster, const VersionModel& model) {
  bank_->Check(cluster, model);
  outages_->End();
  const Status checked = cluster.RunOn(NodeId(1), "read backups", [&](ClientEnv& env) { return CheckAll(env, model); });
  if (!checked.ok()) report_.Violate(kReadRule, checked.ToString());
}

}  // namespace

std::unique_ptr<Workload> NewBackupWorkload(SimCluster& cluster) { return std::make_unique<BackupWorkload>(cluster); }

}  // namespace orrery::cli
