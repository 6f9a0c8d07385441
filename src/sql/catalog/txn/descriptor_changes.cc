#include "sql/catalog/txn/descriptor_changes.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/history.h"
#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

AccessPtr DescriptorChanges::OwnAccess() const {
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change)
    if (change->access) return change->access;
  return nullptr;
}

const CatalogSet& DescriptorChanges::OwnCatalogs() const {
  static const CatalogSet kNone;
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change)
    if (change->access) return *change->catalogs;
  return kNone;
}

AccessPtr DescriptorChanges::Rebase(const Access& committed) {
  const auto last =
      std::find_if(changes_.rbegin(), changes_.rend(), [](const Change& one) { return bool(one.access); });
  ORRERY_ASSERT(last != changes_.rend(), "Rebase: the transaction has changed a catalog");
  const CatalogSet& own = *last->catalogs;
  const ClusterCatalogPtr cluster = own.cluster ? own.cluster : committed.cluster_catalog();
  const DatabaseCatalogPtr objects =
      own.databases.contains(scope_.database()) ? own.Of(scope_.database()) : committed.database_catalog();
  if (cluster != last->access->cluster_catalog() || objects != last->access->database_catalog())
    rebased_.push_back(std::exchange(last->access, std::make_shared<const Access>(cluster, objects)));
  return last->access;
}

const Access& DescriptorChanges::Names() const {
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change)
    if (change->access) return *change->access;
  return scope_.CommittedNames();
}

const DescriptorChanges::Change* DescriptorChanges::OwnChange(DescriptorId schema, std::string_view name,
                                                              TablePtr& table) const {
  const auto matches = [&](const TablePtr& t) { return t && t->descriptor.schema == schema && t->name() == name; };
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change) {
    if (matches(change->after)) {
      table = Shown(change->after);
      return &*change;
    }
    if (matches(change->before)) {
      table = nullptr;  // dropped, or renamed away
      return &*change;
    }
  }
  return nullptr;
}

// Clears the indexes that `from` has and `to` lacks. Both have the same storage ID.
void DescriptorChanges::ClearIndexes(const Table& from, const Table& to) {
  for (size_t i = 1; i < from.indexes.size(); ++i) {
    const std::string& prefix = from.indexes[i].key_prefix;
    const auto is_it = [&](const Table::Index& index) { return index.key_prefix == prefix; };
    if (std::any_of(to.indexes.begin(), to.indexes.end(), is_it)) continue;
    scope_.catalog().ClearLater(kv::Span{prefix, ordered::PrefixEnd(prefix)});
  }
}

// Notifies the caches of everything that the transaction has changed, or may have changed.
void DescriptorChanges::Announce(const std::vector<Change>& changes) {
  using SeenBy = CatalogImpl::SeenBy;
  std::optional<SeenBy> relations;
  std::optional<DescriptorId> access;
  for (const Change& change : changes) {
    if (const CatalogSet* const own = change.catalogs.get())
      access = !own->cluster && own->databases.size() == 1 ? own->databases.begin()->first : kAllDatabases;
    const TablePtr& table = change.after ? change.after : change.before;
    if (table)
      relations = std::max(relations.value_or(SeenBy::kThisNode),
                           table->descriptor.temporary ? SeenBy::kThisNode : SeenBy::kAllNodes);
  }
  if (access) scope_.catalog().AnnounceAccess(*access);  // covers relations as well
  else if (relations) scope_.catalog().AnnounceRelations(*relations);
}

// Retains the rows for AS OF SYSTEM TIME if they were ever visible and their schema still exists; else clears them.
void DescriptorChanges::GiveUp(const Table& table) {
  const TableDescriptor& descriptor = table.descriptor;
  const bool is_own = std::ranges::any_of(changes_, [&](const Change& change) {
    return change.MakesStorage() && change.after->descriptor.storage == descriptor.storage;
  });
  const Duration history = HistoryOf(descriptor);
  const SchemaDescriptor* const schema = Names().FindSchema(descriptor.schema);
  const bool can_be_read = !is_own && !descriptor.temporary &&
                           (descriptor.kind == RelationKind::kTable || table.is_sequence()) && history > Duration(0) &&
                           schema != nullptr && schema->database == scope_.database();
  if (can_be_read) scope_.catalog().KeepForReads(descriptor.storage, history);
  else scope_.catalog().ClearLater(descriptor.storage);
}

void DescriptorChanges::OnCommitted() {
  AdoptTemporary();
  for (const Change& change : changes_) {
    if (const TablePtr& table = change.after ? change.after : change.before; !table || !table->descriptor.temporary)
      scope_.catalog().AnnouncePlacement(HasPlacement(table.get(), change.access ? *change.access : Names()));
    if (change.access) continue;
    const DescriptorId before = change.before ? change.before->descriptor.storage : DescriptorId();
    const DescriptorId after = change.after ? change.after->descriptor.storage : DescriptorId();
    if (change.before && change.before->target && !(change.after && change.after->target)) {
      for (const DescriptorId copy : StoragesOfCopy(change.before->target->descriptor)) {
        const auto adopts = [&](const Change& other) { return other.after && other.after->descriptor.storage == copy; };
        const bool is_abandoned = copy != before && std::ranges::none_of(changes_, adopts);
        if (is_abandoned) scope_.catalog().ClearLater(copy);
      }
    }
    if (before == after) {
      ClearIndexes(*change.before, *change.after);
      continue;
    }
    // A sequence is written too seldom to need a separate range, and a view has no rows.
    const bool has_range = after && !change.after->is_sequence() && !change.after->is_view();
    if (has_range && !change.after->descriptor.temporary) scope_.catalog().SplitLater(after);
    if (before && !change.before->is_view()) GiveUp(*change.before);
    if (before && change.before->is_sequence()) scope_.catalog().sequences().Forget(before);
  }
  Announce(Finish());
}

void DescriptorChanges::RollBackChanges(size_t change_count) {
  if (change_count < changes_.size()) ++removals_;
  while (changes_.size() > change_count) {
    const Change& change = changes_.back();
    if (change.MakesStorage()) {
      const DescriptorId storage = change.after->descriptor.storage;
      const bool is_of_job = change.before && change.before->target;  // which may try again
      if (!is_of_job && !kept_storages_.contains(storage)) scope_.catalog().ClearLater(storage);
      if (change.after->is_sequence()) scope_.catalog().sequences().Forget(change.after->descriptor.storage);
    } else if (change.before && change.after) {
      ClearIndexes(*change.after, *change.before);
    }
    if (change.before) RefreshRowType(*change.before);
    changes_.pop_back();
  }
  // The rollback releases the locks that were taken after the savepoint.
  doubtful_.insert(doubtful_.end(), locks_.begin(), locks_.end());
  locks_.clear();
  announced_.clear();
  loaded_.insert(loaded_.end(), locked_.begin(), locked_.end());
  locked_.clear();
}

bool DescriptorChanges::IsNewStorage(const Table& table, size_t change_count) const {
  for (size_t i = change_count; i < changes_.size(); ++i) {
    if (changes_[i].starts_empty && changes_[i].after->descriptor.storage == table.descriptor.storage) return true;
  }
  return false;
}

Status DescriptorChanges::NoteRowsBeside(const runtime::Context& context, const Table& table) {
  TablePtr own;
  const bool known = OwnChange(table.descriptor.schema, table.name(), own) != nullptr && own != nullptr;
  ORRERY_ASSERT(known, "NoteRowsBeside: the transaction has changed the table");
  if (own->descriptor.storage != table.descriptor.storage)
    return OkStatus();  // a later job of the command moves the rows again
  TableDescriptor descriptor = own->descriptor;
  ++descriptor.version;
  descriptor.rows_since = scope_.txn()->read_timestamp();
  RETURN_IF_ERROR(WriteDescriptor(context, descriptor));
  changes_.push_back({.before = own, .after = MakeTable(std::move(descriptor), own->schema_name)});
  return OkStatus();
}

void DescriptorChanges::OnRolledBack(CatalogTxn::End end) {
  // T18: if the transaction committed after all, its new rows must not be cleared.
  if (end == CatalogTxn::End::kRolledBack) RollBackChanges(0);
  Announce(Finish());
}

Status DescriptorChanges::WriteDescriptor(const runtime::Context& context, const TableDescriptor& descriptor) {
  kv::Batch write;
  write.Put(DescriptorKey(descriptor.id), Encode(descriptor));
  return scope_.txn()->Run(context, write);
}

TablePtr DescriptorChanges::FindLocked(DescriptorId schema, std::string_view name) const {
  for (const TablePtr& table : locked_)
    if (table->descriptor.schema == schema && table->name() == name) return table;
  return nullptr;
}

bool DescriptorChanges::HasTemporary(std::string_view relation) const {
  if (scope_.temporary() == nullptr || !scope_.temporary()->id) return false;
  TablePtr own;
  if (OwnChange(scope_.temporary()->id, relation, own) != nullptr) return own != nullptr;
  return scope_.temporary()->relations.contains(relation);
}

void DescriptorChanges::AdoptTemporary() {
  if (scope_.temporary() == nullptr || !scope_.temporary()->id) return;
  const auto is_its = [&](const TablePtr& table) {
    return table && table->descriptor.schema == scope_.temporary()->id;
  };
  for (const Change& change : changes_) {
    if (is_its(change.before)) {
      scope_.temporary()->relations.erase(change.before->name());
      scope_.temporary()->to_drop.erase(change.before->id());
    }
    if (!is_its(change.after)) continue;
    scope_.temporary()->relations.insert(change.after->name());
    if (change.after->descriptor.on_commit == OnCommit::kDrop) scope_.temporary()->to_drop.insert(change.after->id());
  }
}

bool DescriptorChanges::ForgetLoaded(DescriptorId id) {
  return std::erase_if(loaded_, [&](const TablePtr& table) { return table->id() == id; }) > 0;
}

const TablePtr& DescriptorChanges::Shown(const TablePtr& table) const {
  const auto earlier = std::ranges::find(earlier_, table->id(), &Table::id);
  return earlier != earlier_.end() ? *earlier : table;
}

std::optional<TablePtr> DescriptorChanges::FindOwn(DescriptorId id) const {
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change) {
    if (change->after && change->after->id() == id) return Shown(change->after);
    if (change->before && change->before->id() == id) return TablePtr();
  }
  for (const TablePtr& table : locked_)
    if (table->id() == id) return table;
  return std::nullopt;
}

std::string DescriptorChanges::Encode(TableDescriptor descriptor) const {
  if (scope_.catalog().has_definition_ids()) UseColumnIds(descriptor);
  return wire::Encode(descriptor);
}

std::vector<DescriptorChanges::Change> DescriptorChanges::Finish() {
  ++removals_;
  locks_.clear();
  doubtful_.clear();
  announced_.clear();
  locked_.clear();
  loaded_.clear();
  rebased_.clear();
  scope_.SetTxn(nullptr);
  pins_.user().UnpinFrom(0);
  return std::exchange(changes_, {});
}

}  // namespace orrery::sql
