// Exclusion constraints (docs/design/indexes.md). A writer locks the values that the constraint compares for equality,
// and then searches the latest committed entries with those values. An index on shapes has no such entries, so
// the writer locks the whole constraint and searches the table.
#include "sql/exec/dml/exclusion_check.h"

#include <set>

#include "absl/strings/str_join.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/seen_rows.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/exclusions.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/exec/error_values.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"
#include "sql/exec/index_entries.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

class ExclusionCheck {
 public:
  // The values of a row's parts. Empty if it cannot conflict: one is NULL, or the predicate is not true.
  using Key = std::vector<Datum>;

  ExclusionCheck(const runtime::Context& context, ExecEnv& env, const ForeignKeyUse& use)
      : context_(context),
        env_(env),
        table_(*use.child),
        rule_(*use.exclusion),
        index_(table_.indexes[use.foreign_key]),
        row_keys_(table_, use.foreign_key),
        reader_(RowReader::Full(table_)),
        searches_table_(IsInverted(index_.descriptor)),
        equal_count_(searches_table_
                         ? 0
                         : size_t(std::ranges::count(index_.descriptor.parts, "=", &IndexPart::exclusion_operator))) {}

  StatusOr<Key> KeyOf(std::span<const Datum> row) {
    ASSIGN_OR_RETURN(const bool is_indexed, rule_.exprs.predicate ? IsTrue(*rule_.exprs.predicate, expr_, row) : true);
    Key key(is_indexed ? index_.descriptor.parts.size() : 0);
    for (size_t i = 0; i < key.size(); ++i) {
      if (const uint32_t column = index_.descriptor.parts[i].column_id)
        key[i] = row[size_t(table_.OrdinalOfId(column))];
      else RETURN_IF_ERROR(Evaluate(*rule_.exprs.parts[i], expr_, row, &key[i]));
      if (key[i].is_null()) return Key();
      key[i] = key[i].Owned();
    }
    return key;
  }

  // For each Get of the batch.
  StatusOr<std::vector<Key>> KeysOf(kv::Batch& rows) {
    std::vector<Key> keys(rows.requests.size());
    if (!keys.empty()) RETURN_IF_ERROR(ReadLatest(rows));
    std::vector<Datum> row(table_.columns().size());
    for (size_t i = 0; i < keys.size(); ++i) {
      const auto& value = std::get<kv::GetResponse>(rows.responses[i]).value;
      if (!value) continue;
      RETURN_IF_ERROR(reader_.Read(std::get<kv::GetRequest>(rows.requests[i]).key, *value, row));
      ASSIGN_OR_RETURN(keys[i], KeyOf(row));
    }
    return keys;
  }

  Status Lock(std::span<const Key> keys) {
    std::set<std::string> prefixes;
    for (const Key& key : keys)
      if (!key.empty()) prefixes.insert(Encode(key, equal_count_));
    kv::Batch batch;
    for (const std::string& prefix : prefixes)
      batch.Get(prefix, kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
    return prefixes.empty() ? OkStatus() : SendKv(context_, env_, batch, &table_);
  }

  // The key of a conflicting row other than the one stored at `own`; empty if there is none. Precondition: Lock.
  // `own` is empty for ON CONFLICT, which must not skip a row because of one that its snapshot lacks (40001).
  StatusOr<Key> FindConflict(const Key& key, std::string_view own) {
    for (std::string locked; !key.empty();) {
      ASSIGN_OR_RETURN(Rival rival, Search(key, own));
      if (rival.key.empty() || rival.row == locked) return std::move(rival.key);
      // A transaction that is changing that row may yet end the conflict.
      kv::Batch wait;
      wait.requests.emplace_back(
          kv::GetRequest{.key = rival.row, .lock = kv::LockStrength::kShared, .mode = kv::GetMode::kLockIfAbsent});
      // SERIALIZABLE must note the read, and can move its snapshot up to a newer row.
      const bool ignores_snapshot = !own.empty() && env_.txn->isolation() == kv::IsolationLevel::kRepeatableRead;
      RETURN_IF_ERROR(ignores_snapshot ? ReadLatest(wait) : SendKv(context_, env_, wait, &table_));
      locked = std::move(rival.row);
    }
    return Key();
  }

  Status Violation(const Key& key, const Key& other) const {
    const IndexDescriptor& index = index_.descriptor;
    const Status error =
        Status(Code::kAlreadyExists, "23P01",
               "conflicting key value violates exclusion constraint \"" + index.name + "\"")
            .WithFields({.schema = table_.schema_name, .table = table_.name(), .constraint = index.name})
            .WithDetail("Key " + Show(key) + " conflicts with existing key " + Show(other) + ".");
    std::vector<uint32_t> columns;
    for (const IndexPart& part : index.parts) columns.push_back(part.column_id);
    return ShowingKey(error, table_, columns, "Key conflicts with existing key.");
  }

 private:
  struct Rival {
    Key key;
    std::string row;
  };

  std::string Encode(const Key& key, size_t count) const {
    std::string bytes = index_.key_prefix;
    for (size_t i = 0; i < count; ++i) AppendKeyPart(index_.parts[i], key[i], bytes);
    return bytes;
  }

  std::string Show(const Key& key) const {
    std::vector<std::string> names(key.size());
    std::vector<std::string> values(key.size());
    for (size_t i = 0; i < key.size(); ++i) {
      const IndexPart& part = index_.descriptor.parts[i];
      names[part.declared_position] =
          part.column_id != 0 ? SqlOfPart(table_.descriptor, part) : ShowIndexExpression(part.expression_sql);
      values[part.declared_position] = FormatOrElide(TypeOfPart(table_.descriptor, part).oid, key[i], env_.eval.format);
    }
    return "(" + absl::StrJoin(names, ", ") + ")=(" + absl::StrJoin(values, ", ") + ")";
  }

  Status ReadLatest(kv::Batch& batch) {
    constexpr int kAttemptsMax = 16;
    ExecEnv env = env_;
    env.own_writes_up_to = 0;
    env.unread_columns = {};
    for (int attempt = 1;; ++attempt) {
      auto view = env.txn->OpenLatestView(context_);
      if (!view.ok()) return ToSqlError(view.status());
      env.txn->ExchangeView(*view);
      Status status = SendKv(context_, env, batch, &table_);
      env.txn->ExchangeView(*view);
      const auto* const retry = kv::GetError<kv::TxnRetryError>(status);
      if (retry == nullptr || retry->aborted() || attempt == kAttemptsMax) return status;
    }
  }

  StatusOr<Rival> Search(const Key& key, std::string_view own) {
    constexpr uint64_t kPageRows = 256;
    const std::string start = searches_table_ ? table_.indexes[0].key_prefix : Encode(key, equal_count_);
    std::optional<kv::Span> rest = kv::Span{start, ordered::PrefixEnd(start)};
    if (!searches_table_ && ConflictsAreAdjacent(table_.descriptor, index_.descriptor)) {
      rest->start = Encode(key, key.size());
      std::optional<kv::Span> before = kv::Span{start, rest->start};
      ASSIGN_OR_RETURN(Rival rival, SearchPage(key, own, kv::Direction::kReverse, 1, before));
      if (!rival.key.empty()) return rival;
      return SearchPage(key, own, kv::Direction::kForward, 2, rest);  // one may be the row's own entry
    }
    while (true) {
      ASSIGN_OR_RETURN(Rival rival, SearchPage(key, own, kv::Direction::kForward, kPageRows, rest));
      if (!rival.key.empty() || !rest) return rival;
    }
  }

  // Tests `count` rows and advances `span`. A row that has left since its entry was read does not count.
  StatusOr<Rival> SearchPage(const Key& key, std::string_view own, kv::Direction direction, uint64_t count,
                             std::optional<kv::Span>& span) {
    while (span && count > 0) {
      kv::Batch entries;
      entries.max_keys = count;
      entries.Scan(*span, direction);
      RETURN_IF_ERROR(ReadLatest(entries));
      const auto& page = std::get<kv::ScanResponse>(entries.responses[0]);
      span = page.resume;
      kv::Batch rows;
      for (auto entry = page.rows.Begin(); entry.Next();) {
        std::string row_key;
        if (searches_table_) row_key = entry.key();
        else RETURN_IF_ERROR(row_keys_.Append(entry.key(), entry.value(), row_key));
        rows.Get(row_key);
      }
      ASSIGN_OR_RETURN(const std::vector<Key> others, KeysOf(rows));
      for (size_t i = 0; i < others.size(); ++i) {
        const std::string& row = std::get<kv::GetRequest>(rows.requests[i]).key;
        if (others[i].empty() || Encode(others[i], equal_count_) != Encode(key, equal_count_)) continue;
        --count;
        Key both = key;
        both.insert(both.end(), others[i].begin(), others[i].end());
        ASSIGN_OR_RETURN(const bool conflicts, rule_.conflict ? IsTrue(*rule_.conflict, expr_, both) : true);
        if (conflicts && row != own) return Rival{others[i], row};
      }
    }
    return Rival();
  }

  const runtime::Context& context_;
  ExecEnv& env_;
  ExprEnv expr_{{.eval = env_.eval}};
  const Table& table_;
  const ExclusionRule& rule_;
  const Table::Index& index_;
  const EntryRowKey row_keys_;
  const RowReader reader_;
  const bool searches_table_;
  const size_t equal_count_;
};

}  // namespace

Status LockBeforeExclusionEntries(const runtime::Context& context, ExecEnv& env, const Table& table,
                                  const kv::Batch& batch) {
  std::set<std::string_view> prefixes;
  for (const Table::Index& index : table.indexes) {
    if (!index.descriptor.is_exclusion() || IsInverted(index.descriptor)) continue;
    for (const kv::Request& request : batch.requests) {
      const auto* const put = std::get_if<kv::PutRequest>(&request);
      if (put == nullptr || !put->key.starts_with(index.key_prefix)) continue;
      std::string_view rest = std::string_view(put->key).substr(index.key_prefix.size());
      for (size_t i = 0; i < index.parts.size() && index.descriptor.parts[i].exclusion_operator == "="; ++i)
        RETURN_IF_ERROR(SkipKeyColumn(rest, index.parts[i].type, index.parts[i].direction));
      prefixes.emplace(put->key.data(), put->key.size() - rest.size());
    }
  }
  if (prefixes.empty()) return OkStatus();
  kv::Batch locks;
  for (const std::string_view prefix : prefixes)
    locks.Get(prefix, kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
  return SendKv(context, env, locks, &table);
}

Status CheckExclusion(const runtime::Context& context, ExecEnv& env, const ForeignKeyWork& work) {
  constexpr size_t kRowsMax = 1024;
  ExclusionCheck check(context, env, work.use);
  // From the last row on, so that of two new rows the later one is reported, as in PostgreSQL.
  for (size_t left = work.changes.size(); left > 0;) {
    kv::Batch rows;
    while (left > 0 && rows.requests.size() < kRowsMax) rows.Get(work.changes[--left].row);
    ASSIGN_OR_RETURN(const auto keys, check.KeysOf(rows));
    RETURN_IF_ERROR(check.Lock(keys));
    for (size_t i = 0; i < keys.size(); ++i) {
      ASSIGN_OR_RETURN(const auto other, check.FindConflict(keys[i], std::get<kv::GetRequest>(rows.requests[i]).key));
      if (!other.empty()) return check.Violation(keys[i], other);
    }
  }
  return OkStatus();
}

StatusOr<bool> WouldBeExcluded(const runtime::Context& context, ExecEnv& env, const ForeignKeyUse& use,
                               std::span<const Datum> row) {
  ExclusionCheck check(context, env, use);
  ASSIGN_OR_RETURN(const auto key, check.KeyOf(row));
  RETURN_IF_ERROR(check.Lock({&key, 1}));
  ASSIGN_OR_RETURN(const auto other, check.FindConflict(key, ""));
  return !other.empty();
}

}  // namespace orrery::sql
