#include "sql/catalog/relation_cache.h"

#include <algorithm>
#include <utility>

#include "orrery/base/hash.h"
#include "sql/catalog/locks/gates.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

namespace {

constexpr size_t kSelectedMax = 8;  // databases, and sessions with temporary tables, that read catalogs together

TablePtr WithSchemaName(const TablePtr& table, const NameOfSchema& name_of) {
  std::string schema = name_of(table->descriptor.schema);
  // The schemas of other databases have no names here.
  return schema.empty() || schema == table->schema_name ? table : MakeTable(table->descriptor, std::move(schema));
}

}  // namespace

RelationsPtr SelectRelations(const StoredRelations& stored, const RelationScope& scope,
                             std::span<const TablePtr> virtual_tables) {
  std::vector<TablePtr> tables;
  for (const StoredRelations::Entry& entry : stored.entries)
    if (scope.includes(entry.table->descriptor)) tables.push_back(WithSchemaName(entry.table, scope.name_of));
  return std::make_shared<const Relations>(std::move(tables), virtual_tables);
}

StatusOr<StoredRelationsPtr> RelationCache::Read(const runtime::Context& context, const RunBatch& run,
                                                 const NameOfSchema& name_of) {
  StoredRelationsPtr known;
  {
    runtime::MutexLock lock(mutex_);
    known = known_;
  }
  ASSIGN_OR_RETURN(const KvBlock rows, ScanCatalog(context, db_, AllDescriptors(), run));
  auto out = std::make_shared<StoredRelations>();
  if (known) out->entries.reserve(known->entries.size());
  absl::flat_hash_map<uint64_t, const StoredRelations::Entry*> by_hash;
  if (known) {
    by_hash.reserve(known->entries.size());
    for (const StoredRelations::Entry& entry : known->entries) by_hash.emplace(entry.hash, &entry);
  }
  bool is_known = bool(known);
  for (auto cursor = rows.Begin(); cursor.Next();) {
    const uint64_t hash = Hash64(cursor.value());
    if (const auto same = by_hash.find(hash); same != by_hash.end()) {
      out->entries.push_back({hash, WithSchemaName(same->second->table, name_of)});
      is_known = is_known && out->entries.back().table == same->second->table;
      continue;
    }
    ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(cursor.value()));
    if (descriptor.state == DescriptorState::kDropped) continue;
    std::string schema = name_of(descriptor.schema);
    out->entries.push_back({hash, MakeTable(std::move(descriptor), std::move(schema))});
    is_known = false;
  }
  if (is_known && out->entries.size() == known->entries.size()) return known;
  return out;
}

StatusOr<StoredRelationsPtr> RelationCache::FindStored(const runtime::Context& context, const NameOfSchema& name_of,
                                                       bool may_keep) {
  const auto now = [&] { return runtime_.clock().MonoNow(); };
  // Looked at before the read: a change that the read misses finds this node's record, and tells it.
  const MonoTime told_until = access_.told_until();
  uint64_t forgotten_before = 0;
  {
    runtime::MutexLock lock(mutex_);
    if (known_ && now() < until_) return known_;
    forgotten_before = forgotten_;
  }
  const bool is_told = now() < told_until;
  ASSIGN_OR_RETURN(StoredRelationsPtr found,
                   Read(
                       context, [&](kv::Batch& batch) { return db_.Read(context, batch); }, name_of));
  runtime::MutexLock lock(mutex_);
  if (forgotten_ != forgotten_before) return found;
  if (known_ != found) selected_.clear();
  known_ = found;
  until_ = may_keep && is_told ? told_until : MonoTime();
  return found;
}

StatusOr<RelationsPtr> RelationCache::Find(const runtime::Context& context, const RelationScope& scope, bool may_keep,
                                           std::span<const TablePtr> virtual_tables) {
  ASSIGN_OR_RETURN(const StoredRelationsPtr stored, FindStored(context, scope.name_of, may_keep));
  {
    runtime::MutexLock lock(mutex_);
    for (const Selected& s : selected_)
      if (known_ == stored && s.access_version == scope.access_version && s.database == scope.database &&
          s.temporary == scope.temporary)
        return s.relations;
  }
  RelationsPtr relations = SelectRelations(*stored, scope, virtual_tables);
  runtime::MutexLock lock(mutex_);
  if (known_ != stored) return relations;
  if (selected_.size() == kSelectedMax) selected_.erase(selected_.begin());
  selected_.push_back({scope.access_version, scope.database, scope.temporary, relations});
  return relations;
}

RelationCache::QuietPeriod RelationCache::Continue(const QuietPeriod& period) {
  QuietPeriod next{.end = access_.told_until()};
  {
    runtime::MutexLock lock(mutex_);
    next.forgotten = forgotten_;
  }
  if (period.forgotten == next.forgotten && runtime_.clock().MonoNow() < period.end) return period;
  next.start = db_.Now();
  return next;
}

void RelationCache::Forget() {
  runtime::MutexLock lock(mutex_);
  ++forgotten_;
  until_ = MonoTime();
}

}  // namespace orrery::sql
