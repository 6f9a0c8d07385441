#include "sql/exec/dml/pending_pairs.h"

#include <algorithm>

#include "orrery/sql/types/time_zone.h"

namespace orrery::sql {
namespace {

using PendingPair = PendingPairs::Pair;

Status AppendPendingEntries(const IndexEntries& entries, bool may_collide, ExprEnv& expr, std::span<const Datum> row,
                            std::vector<PendingPair>& pairs) {
  PendingPair pair;
  if (entries.is_inverted()) {
    ASSIGN_OR_RETURN(std::vector<std::string> keys, entries.KeysOf(expr, row, pair.value));
    for (std::string& key : keys) pairs.push_back({std::move(key), pair.value});
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const IndexEntries::Form form, entries.AppendKey(expr, row, pair.key));
  entries.AppendValue(row, pair.value);
  pair.is_unique = may_collide && form == IndexEntries::Form::kUnique;
  if (form != IndexEntries::Form::kNone) pairs.push_back(std::move(pair));
  return OkStatus();
}

const PendingPair* FindPair(const std::vector<PendingPair>& sorted, const std::string& key) {
  const auto found = std::ranges::lower_bound(sorted, key, {}, &PendingPair::key);
  return found != sorted.end() && found->key == key ? &*found : nullptr;
}

}  // namespace

PendingPairs::PendingPairs(const Table& table, const PhysicalRowRules& rules)
    : table_(table), rules_(rules), change_(table.descriptor.change.value_or(PendingChange())) {
  for (uint32_t i = 1; i < table.indexes.size(); ++i) {
    const auto exprs = std::ranges::find(rules.indexes, i, &IndexExprs::index);
    if (table.indexes[i].descriptor.is_pending())
      indexes_.emplace_back(table, i, exprs == rules.indexes.end() ? nullptr : &*exprs);
  }
  if (!rules.target) return;
  target_.emplace(*table.target, *rules.target);
  const auto is_computed = [&](const IndexPart& part) {
    return std::ranges::count(change_.computed, part.column_id, &PendingChange::Computed::column_id) > 0;
  };
  if (table.target->descriptor.is_partitioned()) regions_.emplace(*table.target);
  for (const Table::Index& index : table.target->indexes) {
    const bool may_change = !index.is_plain() || std::ranges::any_of(index.descriptor.parts, is_computed);
    is_converted_.push_back(may_change && !regions_);  // keys that only gain the region stay distinct
  }
  is_volatile_ = std::ranges::any_of(
      rules.target_values, [](const ExprPtr& value) { return VolatilityOf(*value) == Volatility::kVolatile; });
}

std::vector<kv::Span> PendingPairs::Spans() const {
  std::vector<kv::Span> spans;
  for (const IndexEntries& entries : indexes_)
    spans.push_back({entries.index().key_prefix, ordered::PrefixEnd(entries.index().key_prefix)});
  if (!target_) return spans;
  for (const DescriptorId storage : StoragesOfCopy(target_->table().descriptor))
    if (storage != table_.descriptor.storage)
      spans.push_back({kv::TablePrefix(storage), kv::TablePrefix(storage.Next())});
  return spans;
}

bool PendingPairs::IsVolatile(std::string_view key) const {
  return is_volatile_ && key.starts_with(table_.target->key_prefix());
}

Status PendingPairs::Append(ExprEnv& expr, std::span<const Datum> row, std::vector<Pair>& pairs) const {
  for (const IndexEntries& entries : indexes_) RETURN_IF_ERROR(AppendPendingEntries(entries, true, expr, row, pairs));
  if (!target_) return OkStatus();
  FormatContext& format = expr.eval.format;
  const std::shared_ptr<const TimeZone> own = format.time_zone;
  if (!change_.time_zone.empty() && change_.time_zone != own->name() && format.time_zones != nullptr) {
    ASSIGN_OR_RETURN(format.time_zone, format.time_zones->Find(change_.time_zone));
  }
  const Status status = AppendOfTarget(expr, row, *target_, pairs);
  format.time_zone = own;
  return status;
}

Status PendingPairs::AppendOfTarget(ExprEnv& expr, std::span<const Datum> row, const TableWriter& target,
                                    std::vector<Pair>& pairs) const {
  std::vector<Datum> converted(rules_.target_values.size());
  for (size_t i = 0; i < converted.size(); ++i)
    RETURN_IF_ERROR(Evaluate(*rules_.target_values[i], expr, row, &converted[i]));
  RETURN_IF_ERROR(target.CompleteExisting(expr, converted, CheckKind::kInserted));
  if (target.table().descriptor.storage == table_.descriptor.storage) return OkStatus();
  ASSIGN_OR_RETURN(const DescriptorId partition, regions_ ? regions_->Route(converted) : DescriptorId());
  const size_t first = pairs.size();
  const std::string key = target.Key(converted);
  pairs.push_back({key, target.Value(converted), is_converted_[0]});
  target.apart().WriteChunks(key, {}, converted, [&](const std::string& at, std::optional<std::string_view> chunk) {
    pairs.push_back({.key = at, .value = std::string(chunk.value_or("")), .is_volatile_chunk = is_volatile_});
  });
  for (uint32_t i = 1; i < is_converted_.size(); ++i)
    RETURN_IF_ERROR(AppendPendingEntries(target.entries(i), is_converted_[i], expr, converted, pairs));
  for (size_t i = first; partition && i < pairs.size(); ++i) pairs[i].key = KeyInStorage(pairs[i].key, partition);
  return OkStatus();
}

// Deletions have no condition, because the backfill may not have reached the row. One that removes another row's unique
// key proves that there were duplicates, and the validation reports them.
Status PendingPairs::Write(ExprEnv& expr, std::span<const Datum> before, std::span<const Datum> after,
                           kv::Batch& batch) const {
  if (change_.state == IndexState::kUnused) return OkStatus();
  std::vector<Pair> old_pairs, new_pairs;
  if (!before.empty()) {  // a row that cannot be converted has no pairs, and may be corrected
    const Status status = Append(expr, before, old_pairs);
    if (!IsFaultOfRow(status)) RETURN_IF_ERROR(status);
  }
  if (!after.empty() && change_.state == IndexState::kWriteOnly) RETURN_IF_ERROR(Append(expr, after, new_pairs));
  std::ranges::sort(old_pairs, {}, &Pair::key);
  std::ranges::sort(new_pairs, {}, &Pair::key);
  for (const Pair& pair : old_pairs) {
    if (FindPair(new_pairs, pair.key) == nullptr) pair.is_unique ? batch.Delete(pair.key) : batch.DeleteEntry(pair.key);
  }
  for (const Pair& pair : new_pairs) {
    const Pair* const old = FindPair(old_pairs, pair.key);
    if (old != nullptr && old->value == pair.value) continue;
    if (old == nullptr && pair.is_unique) batch.Insert(pair.key, pair.value);
    else batch.PutEntry(pair.key, pair.value);
  }
  return OkStatus();
}

Status PendingPairs::Load(ExprEnv& expr, std::span<const Datum> row, kv::LoadedRows& rows) const {
  std::vector<Pair> pairs;
  if (change_.state == IndexState::kWriteOnly) RETURN_IF_ERROR(Append(expr, row, pairs));
  for (const Pair& pair : pairs) rows.AppendEntry(pair.key, pair.value);
  return OkStatus();
}

}  // namespace orrery::sql
