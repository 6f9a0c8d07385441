#include "orrery/sql/exec/table_audit.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "orrery/runtime/runtime.h"
#include "orrery/sql/exec/kv_errors.h"
#include "sql/exec/dml/table_writer.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/vectors/vector_keys.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kAuditedPageBytes = uint64_t{1} << 20;
constexpr size_t kAuditedEntriesMax = 8192;
constexpr size_t kFetchedRowsMax = 1024;
// All keys of a row are computed for each portion that has one of its entries, so a step samples rows with more.
constexpr size_t kKeysOfUnsampledRow = 16;

// Rows are compared with their entries, then entries with their rows: what is missing shows in the one, what is left
// over in the other.
class TableAudit {
 public:
  TableAudit(const runtime::Context& context, kv::Txn& txn, const PhysicalPlan& plan, EvalContext& eval,
             size_t faults_max)
      : context_(context),
        txn_(txn),
        table_(*plan.root->As<PhysicalInsert>().table),
        unread_columns_(plan.unread_columns),
        writer_(table_, plan.root->As<PhysicalInsert>().rules),
        reader_(RowReader::Full(table_)),
        expr_{{.eval = eval, .checks_domains = false}},
        faults_max_(faults_max) {
    expr_.centroids = CentroidSource([this](kv::Batch& batch) { return Read(batch); });
  }

  // Checks only the index at that position, if there is one.
  Status Run(std::optional<uint32_t> only) {
    only_ = only;
    RETURN_IF_ERROR(ReadPages(table_.key_prefix(), [&](const KvBlock& page) { return CompareRows(page); }));
    for (uint32_t i = 1; i < table_.indexes.size(); ++i) {
      if (Skips(i)) continue;
      RETURN_IF_ERROR(
          ReadPages(table_.indexes[i].key_prefix, [&](const KvBlock& page) { return CompareEntries(i, page); }));
    }
    return OkStatus();
  }
  Status RunPage(AuditedPage page) {
    recomputes_ = page.computed == ComputedEntries::kRecompute;
    is_sampling_ = !recomputes_;
    const KvBlock& pairs = std::get<kv::ScanResponse>(page.read.responses[0]).rows;
    RETURN_IF_ERROR(page.index == 0 ? CompareRows(pairs) : CompareEntries(page.index, pairs));
    return corrections_.requests.empty() ? OkStatus() : txn_.Run(context_, corrections_);
  }
  std::vector<IndexFault> Take() { return std::move(faults_); }

 private:
  struct Entry {
    uint32_t index = 0;
    std::string row_key;
    std::string key;
    std::string value;
  };
  struct SoughtRow {
    std::string entry_key;
    size_t position = 0;  // of the request for the entry's row
  };

  bool Skips(uint32_t index) const {
    return table_.indexes[index].descriptor.is_pending() || (only_ && only_ != index);
  }

  Status Read(kv::Batch& batch) { return txn_.Run(context_, batch); }

  // Fetches the large values that index entries are made of, for one row at a time. `row` lives until the next call.
  Status ReadRow(std::string_view key, std::string_view stored, std::span<Datum> row) {
    whole_.Clear();
    whole_.Get(key);
    whole_.responses.emplace_back(kv::GetResponse{.value = std::string(stored)});
    const auto run = [&](kv::Batch& read) { return Read(read); };
    RETURN_IF_ERROR(FetchValuesApart(table_, {run, unread_columns_}, whole_));
    return reader_.Read(key, *std::get<kv::GetResponse>(whole_.responses[0]).value, row);
  }

  Status ReadPages(const std::string& prefix, const std::function<Status(const KvBlock&)>& use) {
    std::optional<kv::Span> rest = kv::Span{prefix, ordered::PrefixEnd(prefix)};
    while (rest && faults_.size() < faults_max_) {
      kv::Batch read;
      read.Scan(*rest);
      read.max_bytes = kAuditedPageBytes;
      RETURN_IF_ERROR(Read(read));
      const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
      RETURN_IF_ERROR(use(page.rows));
      rest = page.resume;
    }
    return OkStatus();
  }

  // A row whose expression fails keeps its entries. A correction that stopped there would leave earlier rows with two.
  bool SkipsRow(const Status& status) const {
    constexpr std::string_view kClasses[] = {"22", "23", "2F", "42", "54", "P0"};
    const auto is_class = [&](std::string_view prefix) { return status.sqlstate().starts_with(prefix); };
    return recomputes_ && !status.ok() && std::ranges::any_of(kClasses, is_class);
  }

  Status CompareRows(const KvBlock& page) {
    std::vector<Entry> entries;
    std::vector<Datum> row(table_.columns().size());
    for (auto at = page.Begin(); at.Next();) {
      RETURN_IF_ERROR(ReadRow(at.key(), at.value(), row));
      for (uint32_t i = 1; i < table_.indexes.size(); ++i) {
        if (Skips(i)) continue;
        if (recomputes_ && !HasComputedEntries(table_.indexes[i].descriptor)) continue;
        std::string value;
        const StatusOr<std::vector<std::string>> keys = writer_.entries(i).KeysOf(expr_, row, value);
        if (SkipsRow(keys.status())) continue;
        RETURN_IF_ERROR(keys.status());
        for (const std::string& key : *keys) entries.push_back({i, std::string(at.key()), key, value});
      }
      if (entries.size() >= kAuditedEntriesMax) RETURN_IF_ERROR(FindEntries(std::exchange(entries, {})));
    }
    return FindEntries(entries);
  }

  Status FindEntries(const std::vector<Entry>& entries) {
    kv::Batch look;
    for (const Entry& entry : entries) look.Get(entry.key);
    if (!entries.empty()) RETURN_IF_ERROR(Read(look));
    for (size_t i = 0; i < entries.size(); ++i) {
      const auto& stored = std::get<kv::GetResponse>(look.responses[i]).value;
      if (stored == entries[i].value) continue;
      RETURN_IF_ERROR(NoteRow(entries[i], stored));
    }
    return OkStatus();
  }

  Status NoteRow(const Entry& entry, const std::optional<std::string>& stored) {
    std::string owner;
    if (stored) RETURN_IF_ERROR(writer_.entries(entry.index).AppendRowKey(entry.key, *stored, owner));
    const bool is_own = owner == entry.row_key;
    if (recomputes_ && (!stored || is_own) && added_.insert(entry.key).second) corrections_.Put(entry.key, entry.value);
    if (!stored) return Note(entry.index, entry.row_key, "entry is missing");
    return Note(entry.index, entry.row_key, is_own ? "entry has other values" : "entry is another row's");
  }

  Status CompareEntries(uint32_t index, const KvBlock& page) {
    auto first = page.Begin();
    if (!first.Next() || !IsCentroidRow(table_, first.key())) return CompareWithRows(index, page);
    // The rows of centroids precede the entries, and have a checksum.
    RETURN_IF_ERROR(expr_.centroids.Find(table_.indexes[index]).status());
    KvBlock entries;
    while (first.Next())
      if (!IsCentroidRow(table_, first.key())) entries.Append(first.key(), first.value());
    return CompareWithRows(index, entries);
  }

  // Rows can be far larger than their entries, and an inverted index has many entries for each. So they are fetched in
  // portions, and once in each.
  Status CompareWithRows(uint32_t index, const KvBlock& page) {
    std::vector<SoughtRow> portion;
    std::map<std::string, size_t> positions;
    kv::Batch look;
    for (auto at = page.Begin(); at.Next();) {
      std::string row_key;
      RETURN_IF_ERROR(writer_.entries(index).AppendRowKey(at.key(), at.value(), row_key));
      const auto [found, is_new] = positions.try_emplace(row_key, look.requests.size());
      if (is_new) look.Get(row_key);
      portion.push_back({std::string(at.key()), found->second});
      if (look.requests.size() < kFetchedRowsMax) continue;
      RETURN_IF_ERROR(ComparePortion(index, std::exchange(portion, {}), look));
      positions.clear();
      look.Clear();
    }
    return portion.empty() ? OkStatus() : ComparePortion(index, std::move(portion), look);
  }

  Status ComparePortion(uint32_t index, std::vector<SoughtRow> portion, kv::Batch& look) {
    const IndexEntries& entries = writer_.entries(index);
    RETURN_IF_ERROR(Read(look));
    std::vector<Datum> row(table_.columns().size());
    size_t one_in = 1;
    std::ranges::stable_sort(portion, {}, &SoughtRow::position);
    std::optional<size_t> computed_for;
    std::vector<std::string> keys;
    for (const auto& [entry_key, i] : portion) {
      const auto& stored = std::get<kv::GetResponse>(look.responses[i]).value;
      if (!stored) {
        if (recomputes_) corrections_.Delete(entry_key);
        RETURN_IF_ERROR(Note(index, entry_key, "entry has no row"));
        continue;
      }
      if (computed_for != i) {
        if (one_in > 1 && context_.runtime().random().Below(one_in) != 0) continue;
        RETURN_IF_ERROR(ReadRow(std::get<kv::GetRequest>(look.requests[i]).key, *stored, row));
        std::string unused;
        StatusOr<std::vector<std::string>> computed = entries.KeysOf(expr_, row, unused);
        if (SkipsRow(computed.status())) continue;
        ASSIGN_OR_RETURN(keys, std::move(computed));
        computed_for = i;
        if (is_sampling_) one_in = 1 + keys.size() / kKeysOfUnsampledRow;
      }
      if (std::ranges::find(keys, entry_key) != keys.end()) continue;
      if (recomputes_) corrections_.Delete(entry_key);
      RETURN_IF_ERROR(Note(index, entry_key, "entry is not of its row's values"));
    }
    return OkStatus();
  }

  Status Note(uint32_t index, std::string_view key, std::string fault) {
    if (faults_.size() >= faults_max_) return OkStatus();
    faults_.push_back(
        {table_.indexes[index].descriptor.name, DescribeKey(table_, key, expr_.eval.format), std::move(fault)});
    return OkStatus();
  }

  const runtime::Context& context_;
  kv::Txn& txn_;
  const Table& table_;
  const std::span<const StoredColumn> unread_columns_;
  const TableWriter writer_;
  const RowReader reader_;
  ExprEnv expr_;
  kv::Batch whole_;
  std::optional<uint32_t> only_;
  bool is_sampling_ = false;
  bool recomputes_ = false;
  kv::Batch corrections_;
  std::set<std::string> added_;  // the keys that corrections_ puts
  const size_t faults_max_;
  std::vector<IndexFault> faults_;
};

StatusOr<std::vector<IndexFault>> AuditAtSnapshot(const runtime::Context& context, kv::Database& database,
                                                  const PhysicalPlan& plan, EvalContext& eval, size_t faults_max,
                                                  std::optional<uint32_t> only) {
  if (plan.root->kind != PhysicalKind::kInsert) return InternalError("an audit's plan is an INSERT");
  const auto& insert = plan.root->As<PhysicalInsert>();
  const auto txn = database.Begin({.isolation = kv::IsolationLevel::kSerializable, .name = "audit"});
  constexpr int kAttemptsMax = 8;  // a clock's uncertainty asks for another snapshot
  for (int attempt = 0;; ++attempt) {
    TableAudit audit(context, *txn, plan, eval, faults_max);
    const Status status = audit.Run(only);
    if (status.ok()) return audit.Take();
    if (!IsRetryable(status) || attempt == kAttemptsMax) return ToSqlError(status, insert.table.get());
    RETURN_IF_ERROR(txn->Restart(context, status));
  }
}

}  // namespace

StatusOr<std::vector<IndexFault>> FindIndexFaults(const runtime::Context& context, kv::Database& database,
                                                  const PhysicalPlan& plan, EvalContext& eval, size_t faults_max) {
  return AuditAtSnapshot(context, database, plan, eval, faults_max, std::nullopt);
}

StatusOr<std::optional<IndexFault>> FindFaultOfIndex(const runtime::Context& context, kv::Database& database,
                                                     const PhysicalPlan& plan, EvalContext& eval, uint32_t index) {
  ASSIGN_OR_RETURN(std::vector<IndexFault> faults, AuditAtSnapshot(context, database, plan, eval, 1, index));
  return faults.empty() ? std::nullopt : std::optional(std::move(faults[0]));
}

StatusOr<std::vector<IndexFault>> FindIndexFaultsInPage(const runtime::Context& context, kv::Txn& txn,
                                                        const PhysicalPlan& plan, EvalContext& eval, AuditedPage page) {
  TableAudit audit(context, txn, plan, eval, 1);
  RETURN_IF_ERROR(audit.RunPage(page));
  return audit.Take();
}

bool HasComputedEntries(const IndexDescriptor& index) {
  const bool has_expression = std::ranges::count(index.parts, 0U, &IndexPart::column_id) > 0;
  return has_expression || !index.predicate_sql.empty();
}

Status RecomputeEntries(const runtime::Context& context, kv::Database& database, const PhysicalPlan& plan,
                        EvalContext& eval) {
  const Table& table = *plan.root->As<PhysicalInsert>().table;
  for (auto i = uint32_t(table.indexes.size()); i-- > 0;) {  // the rows come last, when stale keys are free
    const Table::Index& index = table.indexes[i];
    if (i > 0 && (index.descriptor.is_pending() || !HasComputedEntries(index.descriptor))) continue;
    for (std::optional rest = kv::Span{index.key_prefix, ordered::PrefixEnd(index.key_prefix)}; rest;) {
      kv::Batch read;
      RETURN_IF_ERROR(database.RunTxn(context, "recompute index entries", [&](kv::Txn& txn) {
        read.Clear();
        read.Scan(*rest);
        read.max_bytes = kAuditedPageBytes;
        RETURN_IF_ERROR(txn.Run(context, read));
        return TableAudit(context, txn, plan, eval, 0).RunPage({i, read, ComputedEntries::kRecompute});
      }));
      rest = std::get<kv::ScanResponse>(read.responses[0]).resume;
    }
  }
  return OkStatus();
}

}  // namespace orrery::sql
