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
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kChildPageBytes = uint64_t{1} << 20;
constexpr size_t kKnownParentsMax = 100'000;  // many children have few parents: each is looked for once

class ForeignKeyAudit {
 public:
  ForeignKeyAudit(const runtime::Context& context, kv::Database& database, const ForeignKeyUse& use, EvalContext& eval)
      : context_(context),
        database_(database),
        use_(use),
        key_(use.child->descriptor.foreign_keys[use.foreign_key]),
        eval_(eval),
        reader_(RowReader::Full(*use.child)) {}

  Status Run() {
    const std::string prefix = use_.child->key_prefix();
    std::optional<kv::Span> rest = kv::Span{prefix, ordered::PrefixEnd(prefix)};
    while (rest) {
      kv::Batch read;
      read.Scan(*rest);
      read.max_bytes = kChildPageBytes;
      const auto run = [&](kv::Batch& batch) { return database_.Read(context_, batch); };
      RETURN_IF_ERROR(run(read));
      RETURN_IF_ERROR(FetchValuesApart(*use_.child, {run}, read));
      const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
      RETURN_IF_ERROR(Check(page.rows));
      rest = page.resume;
    }
    return OkStatus();
  }

 private:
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
    return FindAll(keys);
  }

  // In a transaction of its own, as it locks what it finds.
  Status FindAll(const std::vector<ForeignKeyChange>& keys) {
    if (keys.empty()) return OkStatus();
    const auto txn = database_.Begin({.isolation = kv::IsolationLevel::kReadCommitted, .name = "foreign key audit"});
    MemoryAccount memory(UINT64_MAX);
    ExecEnv env{.database = database_, .txn = txn.get(), .eval = eval_, .parameters = {}, .memory = memory};
    const StatusOr<std::vector<bool>> found = FindParents(context_, env, use_, keys);
    (void)txn->Rollback(context_).ok();  // its locks end with it, sooner or later
    RETURN_IF_ERROR(found.status());
    const auto missing = std::ranges::find(*found, false);
    if (missing == found->end()) return OkStatus();
    return MissingParent(use_, keys[size_t(missing - found->begin())].key, eval_.format);
  }

  const runtime::Context& context_;
  kv::Database& database_;
  const ForeignKeyUse& use_;
  const ForeignKeyDescriptor& key_;
  EvalContext& eval_;
  const RowReader reader_;
  absl::flat_hash_set<std::string> known_;
};

}  // namespace

Status FindOrphan(const runtime::Context& context, kv::Database& database, const ForeignKeyUse& use,
                  EvalContext& eval) {
  return ForeignKeyAudit(context, database, use, eval).Run();
}

}  // namespace orrery::sql
