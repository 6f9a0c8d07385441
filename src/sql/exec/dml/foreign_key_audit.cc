#include "orrery/sql/exec/foreign_key_audit.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/types/collation.h"
#include "sql/exec/dml/referenced_keys.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kChildPageBytes = uint64_t{1} << 20;
constexpr size_t kKnownParentsMax = 100'000;  // many children have few parents: each is looked for once

class ForeignKeyAudit {
 public:
  ForeignKeyAudit(const ForeignKeyUse& use, EvalContext& eval, ParentFinder find)
      : use_(use),
        key_(use.child->descriptor.foreign_keys[use.foreign_key]),
        eval_(eval),
        find_(std::move(find)),
        reader_(RowReader::Full(*use.child)) {}

  Status Check(const KvBlock& rows) {
    if (known_.size() > kKnownParentsMax) known_.clear();
    std::vector<ForeignKeyChange> keys;
    std::vector<Datum> row(use_.child->columns().size());
    for (auto at = rows.Begin(); at.Next();) {
      RETURN_IF_ERROR(reader_.Read(at.key(), at.value(), row));
      ForeignKeyChange key;
      std::string encoded;
      for (const uint32_t id : key_.columns) {
        const auto ordinal = size_t(use_.child->OrdinalOfId(id));
        key.key.push_back(row[ordinal].Owned());
        AppendKeyColumn(encoded, EqualityType(use_.child->columns()[ordinal].full_type()), row[ordinal]);
      }
      const auto nulls = std::ranges::count_if(key.key, [](const Datum& value) { return value.is_null(); });
      if (nulls > 0) {
        const bool is_mixed = key_.match_full && size_t(nulls) < key.key.size();
        if (is_mixed) return MissingParent(use_, key.key, eval_.format);
        continue;
      }
      if (known_.insert(std::move(encoded)).second) keys.push_back(std::move(key));
    }
    if (keys.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const std::vector<bool> found, find_(keys));
    const auto missing = std::ranges::find(found, false);
    if (missing == found.end()) return OkStatus();
    return MissingParent(use_, keys[size_t(missing - found.begin())].key, eval_.format);
  }

 private:
  const ForeignKeyUse& use_;
  const ForeignKeyDescriptor& key_;
  EvalContext& eval_;
  const ParentFinder find_;
  const RowReader reader_;
  absl::flat_hash_set<std::string> known_;
};

}  // namespace

Status FindOrphan(const runtime::Context& context, kv::Database& database, const ForeignKeyUse& use, EvalContext& eval,
                  const TableOpener& open_table) {
  const auto find = [&](const ForeignKeyUse& stored,
                        std::span<const ForeignKeyChange> keys) -> StatusOr<std::vector<bool>> {
    std::vector<bool> found;
    RETURN_IF_ERROR(database.RunTxn(context, "foreign key audit", [&](kv::Txn& txn) -> Status {
      ASSIGN_OR_RETURN(found, ReadParents(context, txn, stored, keys));
      return OkStatus();
    }));
    return found;
  };
  ForeignKeyAudit audit(use, eval, [&](std::span<const ForeignKeyChange> keys) -> StatusOr<std::vector<bool>> {
    if (!use.parent->descriptor.is_partitioned()) return find(use, keys);
    ASSIGN_OR_RETURN(auto found, AskPartitions(use, keys, open_table, find));
    return std::move(found).value_or(std::vector(keys.size(), true));
  });
  const std::string prefix = use.child->key_prefix();
  for (std::optional rest = kv::Span{prefix, ordered::PrefixEnd(prefix)}; rest;) {
    kv::Batch read;
    read.Scan(*rest);
    read.max_bytes = kChildPageBytes;
    const auto run = [&](kv::Batch& batch) { return database.Read(context, batch); };
    RETURN_IF_ERROR(run(read));
    RETURN_IF_ERROR(FetchValuesApart(*use.child, {run}, read));
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    RETURN_IF_ERROR(audit.Check(page.rows));
    rest = page.resume;
  }
  return OkStatus();
}

Status FindOrphanInPage(const runtime::Context& context, kv::Txn& txn, const ForeignKeyUse& use, EvalContext& eval,
                        kv::Batch& read, const ParentFinder& find) {
  std::vector<StoredColumn> unread;
  for (const ColumnDescriptor& column : use.child->columns()) {
    if (std::ranges::count(use.child->descriptor.foreign_keys[use.foreign_key].columns, column.id) == 0)
      unread.push_back({use.child->id(), column.id});
  }
  const auto run = [&](kv::Batch& batch) { return txn.Run(context, batch); };
  RETURN_IF_ERROR(FetchValuesApart(*use.child, {run, unread}, read));
  return ForeignKeyAudit(use, eval, find).Check(std::get<kv::ScanResponse>(read.responses[0]).rows);
}

}  // namespace orrery::sql
