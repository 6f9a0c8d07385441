// Statistics of tables: records in KV, and what this node knows of them.
#include <algorithm>
#include <array>
#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/base/wire.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "sql/catalog/records.h"

namespace orrery::sql {
namespace {

using runtime::MutexLock;

constexpr size_t kKnownMax = 10'000;
// A table without statistics counts as at least this large, because other nodes may have written to it too.
constexpr double kGrownRowsMin = 1000;
// A column with more distinct values than this part of the rows gains values as the table grows.
constexpr double kGrowingDistinctPart = 0.1;

template <class Record>
StatusOr<std::optional<Record>> ReadOne(const kv::Batch& batch, size_t i = 0) {
  const auto* const got = batch.responses.size() <= i ? nullptr : std::get_if<kv::GetResponse>(&batch.responses[i]);
  if (got == nullptr) return DataLossError("malformed answer to a read");
  if (!got->value) return std::optional<Record>();
  Record record;
  RETURN_IF_ERROR(wire::Decode(*got->value, record));
  return std::optional<Record>(std::move(record));
}

// The batch has read the present news first.
StatusOr<StatisticsNews> AddToNews(const kv::Batch& batch, DescriptorId table) {
  ASSIGN_OR_RETURN(const auto record, ReadOne<StatisticsNews>(batch));
  StatisticsNews news = record.value_or(StatisticsNews());
  ++news.version;
  news.tables.push_back(table);
  if (news.tables.size() > StatisticsNews::kTablesMax) news.tables.erase(news.tables.begin());
  return news;
}

class Book final : public StatisticsBook {
 public:
  explicit Book(kv::Database& database) : database_(database) {}

  TableStatisticsPtr Find(const runtime::Context& context, DescriptorId table) override {
    uint64_t version = 0;
    {
      const MutexLock lock(mutex_);
      if (const auto it = known_.find(table); it != known_.end()) return it->second;
      version = version_;
    }
    kv::Batch batch;
    batch.Get(StatisticsKey(table));
    if (!database_.Read(context, batch).ok()) return nullptr;
    auto record = ReadOne<TableStatistics>(batch);
    if (!record.ok()) return nullptr;
    auto found = *record ? std::make_shared<const TableStatistics>(std::move(**record)) : nullptr;
    const MutexLock lock(mutex_);
    if (version_ != version) return found;  // newer ones may have come meanwhile
    if (known_.size() >= kKnownMax) known_.clear();
    known_[table] = found;
    return found;
  }

  TableStatisticsPtr Estimate(const runtime::Context& context, DescriptorId table) override {
    TableStatisticsPtr known = Find(context, table);
    double growth = 0;
    {
      const MutexLock lock(mutex_);
      if (const auto it = changes_.find(table); it != changes_.end()) growth = it->second.growth();
    }
    const double rows = known ? known->rows : 0;
    if (growth <= rows / 4) return known;
    // What describes few rows says little about many.
    if (rows < kGrownRowsMin && growth > rows)
      return std::make_shared<TableStatistics>(TableStatistics{.rows = std::max(kGrownRowsMin, rows + growth)});
    auto scaled = std::make_shared<TableStatistics>(*known);
    scaled->rows += growth;
    const auto scale = [&](ColumnStatistics& c) {
      if (c.distinct > kGrowingDistinctPart * rows) c.distinct *= scaled->rows / rows;
    };
    for (ColumnStatistics& column : scaled->columns) scale(column);
    for (DerivedStatistics& derived : scaled->derived) scale(derived.values);
    return scaled;
  }

  uint64_t VersionOf(DescriptorId table) const override { return versions_[table.value() % versions_.size()]; }

  uint64_t version() const override { return version_.load(std::memory_order_relaxed); }

  StatusOr<Summaries> List(const runtime::Context& context) override {
    const uint64_t version = version_;
    {
      const MutexLock lock(mutex_);
      if (summaries_of_ == version) return summaries_;
    }
    kv::Batch batch;
    batch.Scan(AllTableSummaries());
    RETURN_IF_ERROR(database_.Read(context, batch));
    const auto* const scan = batch.responses.empty() ? nullptr : std::get_if<kv::ScanResponse>(batch.responses.data());
    if (scan == nullptr) return DataLossError("malformed answer to a scan");
    auto found = std::make_shared<std::vector<TableSummary>>();
    for (auto row = scan->rows.Begin(); row.Next();) RETURN_IF_ERROR(wire::Decode(row.value(), found->emplace_back()));
    const MutexLock lock(mutex_);
    summaries_ = std::move(found);
    summaries_of_ = version;
    return summaries_;
  }

  Status Store(const runtime::Context& context, DescriptorId table, const TableStatistics& found) override {
    const RowChanges before = ChangesOf(table);
    uint64_t version = 0;
    RETURN_IF_ERROR(database_.RunTxn(context, "statistics", [&](kv::Txn& txn) -> Status {
      kv::Batch batch;
      batch.Get(StatisticsNewsKey(), kv::LockStrength::kExclusive);
      batch.Get(TableSummaryKey(table), kv::LockStrength::kExclusive);
      RETURN_IF_ERROR(txn.Run(context, batch));
      ASSIGN_OR_RETURN(const auto earlier, ReadOne<TableSummary>(batch, 1));
      TableSummary summary = earlier.value_or(TableSummary());
      summary.table = table;
      summary.rows = found.rows;
      (found.by_itself != 0 ? summary.autoanalyzed : summary.analyzed) = found.analyzed;
      ++(found.by_itself != 0 ? summary.autoanalyze_count : summary.analyze_count);
      ASSIGN_OR_RETURN(const StatisticsNews news, AddToNews(batch, table));
      version = news.version;
      batch.Clear();
      batch.Put(StatisticsNewsKey(), wire::Encode(news));
      batch.Put(StatisticsKey(table), wire::Encode(found));
      batch.Put(TableSummaryKey(table), wire::Encode(summary));
      return txn.Run(context, batch);
    }));
    const MutexLock lock(mutex_);
    if (version == news_ + 1) news_ = version;  // Refresh would take later changes for known ones
    Forget(table, found.by_itself != 0 ? changes_[table].settled : before);
    return OkStatus();
  }

  void NoteChanges(DescriptorId table, const RowChanges& changes) override {
    if (changes.sum() == 0) return;
    const MutexLock lock(mutex_);
    Changes& counted = changes_[table];
    RowChanges& all = counted.all;
    all.inserted += changes.inserted;
    all.updated += changes.updated;
    all.deleted += changes.deleted;
    if (counted.growth() < counted.replanned_at) return;
    counted.replanned_at = 2 * counted.growth();
    versions_[table.value() % versions_.size()] = ++version_;
  }

  RowChanges ChangesSinceReset(DescriptorId table) const override {
    const MutexLock lock(mutex_);
    const auto it = changes_.find(table);
    if (it == changes_.end()) return {};
    const RowChanges &all = it->second.all, &hidden = it->second.before_reset;
    return {all.inserted - hidden.inserted, all.updated - hidden.updated, all.deleted - hidden.deleted};
  }

  void ResetChanges(DescriptorId table) override {
    const MutexLock lock(mutex_);
    if (const auto it = changes_.find(table); it != changes_.end()) it->second.before_reset = it->second.all;
  }

  RowChanges ChangesOf(DescriptorId table) const override {
    const MutexLock lock(mutex_);
    const auto it = changes_.find(table);
    return it == changes_.end() ? RowChanges() : it->second.all;
  }

  uint64_t ChangesSinceAnalyze(DescriptorId table) const override {
    const MutexLock lock(mutex_);
    const auto it = changes_.find(table);
    return it == changes_.end() ? 0 : it->second.all.sum() - it->second.analyzed.sum();
  }

  std::vector<DescriptorId> Outdated(const runtime::Context& context, const Threshold& threshold) override {
    std::vector<std::pair<DescriptorId, uint64_t>> changed;
    {
      const MutexLock lock(mutex_);
      for (auto& [table, changes] : changes_) {
        changes.settled = std::exchange(changes.recent, changes.all);
        const uint64_t rows = changes.settled.sum() - std::min(changes.settled.sum(), changes.analyzed.sum());
        if (rows >= threshold.rows) changed.emplace_back(table, rows);
      }
    }
    std::sort(changed.begin(), changed.end());
    std::vector<DescriptorId> out;
    for (const auto& [table, rows] : changed) {
      const TableStatisticsPtr known = Find(context, table);
      if (!known || double(rows) >= double(threshold.rows) + threshold.part * known->rows) out.push_back(table);
    }
    return out;
  }

  Status Refresh(const runtime::Context& context) override {
    kv::Batch batch;
    batch.Get(StatisticsNewsKey());
    RETURN_IF_ERROR(database_.Read(context, batch));
    ASSIGN_OR_RETURN(const auto record, ReadOne<StatisticsNews>(batch));
    if (!record) return OkStatus();
    const MutexLock lock(mutex_);
    const uint64_t unknown = record->version - std::min(record->version, std::exchange(news_, record->version));
    if (unknown == 0) return OkStatus();
    if (unknown > record->tables.size()) {
      known_.clear();
      ++version_;
      for (auto& version : versions_) version = version_.load();
      return OkStatus();
    }
    for (size_t i = record->tables.size() - size_t(unknown); i < record->tables.size(); ++i) {
      const DescriptorId table = record->tables[i];
      const auto it = changes_.find(table);
      Forget(table, it == changes_.end() ? RowChanges() : it->second.all);
    }
    return OkStatus();
  }

 private:
  struct Changes {
    RowChanges all;
    RowChanges before_reset;
    RowChanges analyzed;                      // those that the statistics include
    RowChanges recent;                        // at the last call of Outdated
    RowChanges settled;                       // at the call before
    double replanned_at = 2 * kGrownRowsMin;  // the growth that next invalidates plans
    double growth() const { return double(all.inserted - analyzed.inserted) - double(all.deleted - analyzed.deleted); }
  };

  // There are new statistics, which know of these changes.
  void Forget(DescriptorId table, const RowChanges& changes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    known_.erase(table);
    versions_[table.value() % versions_.size()] = ++version_;
    const auto it = changes_.find(table);
    if (it == changes_.end()) return;
    it->second.analyzed = changes;
    it->second.replanned_at = Changes().replanned_at;
  }

  kv::Database& database_;
  std::atomic<uint64_t> version_{1};                    // written under the mutex
  std::array<std::atomic<uint64_t>, 1021> versions_{};  // likewise; tables may share an element
  mutable runtime::Mutex mutex_{"table_statistics"};
  absl::flat_hash_map<DescriptorId, TableStatisticsPtr> known_ ABSL_GUARDED_BY(mutex_);  // null: there are none
  absl::flat_hash_map<DescriptorId, Changes> changes_ ABSL_GUARDED_BY(mutex_);
  Summaries summaries_ ABSL_GUARDED_BY(mutex_);        // as of version_ ...
  uint64_t summaries_of_ ABSL_GUARDED_BY(mutex_) = 0;  // ... this
  uint64_t news_ ABSL_GUARDED_BY(mutex_) = 0;          // StatisticsNews::version that is known here
};

}  // namespace

std::unique_ptr<StatisticsBook> NewStatisticsBook(kv::Database& database) { return std::make_unique<Book>(database); }

void DropValues(TableStatistics& statistics) {
  const auto drop = [](ColumnStatistics& column) {
    column.common.clear();
    column.common_parts.clear();
    column.bounds.clear();
  };
  std::ranges::for_each(statistics.columns, drop);
  std::ranges::for_each(statistics.derived, drop, &DerivedStatistics::values);
}

Status DropStoredValues(const runtime::Context& context, kv::Database& database, DescriptorId table) {
  return database.RunTxn(context, "statistics", [&](kv::Txn& txn) -> Status {
    kv::Batch batch;
    batch.Get(StatisticsNewsKey(), kv::LockStrength::kExclusive);
    batch.Get(StatisticsKey(table), kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    ASSIGN_OR_RETURN(auto stored, ReadOne<TableStatistics>(batch, 1));
    if (!stored) return OkStatus();
    DropValues(*stored);
    ASSIGN_OR_RETURN(const StatisticsNews news, AddToNews(batch, table));
    batch.Clear();
    batch.Put(StatisticsNewsKey(), wire::Encode(news));
    batch.Put(StatisticsKey(table), wire::Encode(*stored));
    return txn.Run(context, batch);
  });
}

}  // namespace orrery::sql
