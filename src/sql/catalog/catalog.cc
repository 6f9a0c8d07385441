#include "orrery/sql/catalog/catalog.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/catalog/history.h"
#include "orrery/sql/catalog/prepared_transactions.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/catalog_txn.h"
#include "sql/catalog/clearing.h"
#include "sql/catalog/kept_storage.h"

namespace orrery::sql {

namespace {
constexpr Duration kLookAtWaitingClears = 1min;
}  // namespace

CatalogImpl::CatalogImpl(const runtime::Context& context, kv::Database& db, CatalogOptions options,
                         const ServerViews& views)
    : runtime_(context.runtime()),
      db_(db),
      version_(options.version),
      leases_(runtime_, db, options),
      sequences_(runtime_, db),
      access_(runtime_, db, options.node),
      relations_(runtime_, db, access_),
      temporaries_(runtime_, db, options.node,
                   [this](const runtime::Context& c, DescriptorId schema) { return DropSchemaOfSession(c, schema); }),
      virtual_tables_(BuildVirtualTables(views)),
      scope_(context.WithCancel()) {
  for (const TablePtr& table : virtual_tables_)
    virtual_by_name_.emplace(table->schema_name + "." + table->name(), table);
  leases_.set_on_released([this](const runtime::Context& released, const Table& table) {
    if (table.is_sequence()) sequences_.GiveBack(released, table.descriptor.storage);
  });
  leases_.set_name_of_schema([this](const runtime::Context& c, DescriptorId id) -> StatusOr<std::string> {
    ASSIGN_OR_RETURN(const AccessPtr access, access_.Find(c));
    const SchemaDescriptor* const schema = access->FindSchema(id);
    return schema != nullptr ? schema->name : std::string();
  });
}

CatalogImpl::~CatalogImpl() { Stop(); }

std::unique_ptr<Catalog> NewCatalog(const runtime::Context& context, kv::Database& db, CatalogOptions options) {
  return NewCatalog(context, db, options, ServerViews());
}

std::unique_ptr<Catalog> NewCatalog(const runtime::Context& context, kv::Database& db, CatalogOptions options,
                                    const ServerViews& views) {
  return std::make_unique<CatalogImpl>(context, db, options, views);
}

Status CatalogImpl::Bootstrap(const runtime::Context& context) {
  constexpr Schema kFirst[] = {{"pg_catalog", kPgCatalogSchemaId},  // nobody can drop this one
                               {"public", kPublicSchemaId},
                               {"information_schema", kInformationSchemaId}};
  kv::Batch read;
  read.Get(NamespaceKey(kDatabaseId, kFirst[0].name));
  RETURN_IF_ERROR(db_.Read(context, read));
  if (std::get<kv::GetResponse>(read.responses[0]).value) return OkStatus();
  return db_.RunTxn(context, "create schemas", [&](kv::Txn& txn) {
    kv::Batch write;
    for (const Schema& schema : kFirst)
      write.Put(NamespaceKey(kDatabaseId, schema.name), wire::Encode(NamespaceRecord{schema.id}));
    return txn.Run(context, write);
  });
}

Status CatalogImpl::Start(const runtime::Context& context) {
  RETURN_IF_ERROR(Bootstrap(context).Annotate("creating the system catalog"));
  runtime_.transport().Serve(
      runtime::Method::kDescriptorLease,
      [this](const runtime::Context& call, NodeId, std::string_view bytes) -> StatusOr<std::string> {
        ReleaseRequest request;
        RETURN_IF_ERROR(wire::Decode(bytes, request));
        if (request.table == kAccessTableId || request.table == kDescriptorTableId) {
          relations_.Forget();
          if (request.table == kAccessTableId) access_.Forget();
          return wire::Encode(ReleaseResponse{db_.Now()});
        }
        ASSIGN_OR_RETURN(const Timestamp released,
                         leases_.Release(call, request.table, Duration(request.wait_ns), 0));
        return wire::Encode(ReleaseResponse{released});
      });
  worker_ = runtime_.scheduler().Spawn(scope_.context, {.name = "catalog"},
                                       [this](const runtime::Context& task) { Work(task); });
  return OkStatus();
}

void CatalogImpl::Stop() {
  constexpr Duration kGiveBackTimeout = 2s;  // of all numbers that are left: then they are lost
  sequences_.GiveBackAll(scope_.context.WithTimeout(kGiveBackTimeout));
  {
    runtime::MutexLock lock(mutex_);
    stopping_ = true;
    wake_.NotifyAll();
  }
  scope_.Cancel();
  if (worker_) worker_->Join();
  worker_.reset();
}

std::unique_ptr<CatalogTxn> CatalogImpl::BeginTxn() { return std::make_unique<CatalogTxnImpl>(*this); }

TablePtr CatalogImpl::FindVirtual(std::string_view schema, std::string_view name) const {
  std::string key(schema);
  key.append(".").append(name);
  auto it = virtual_by_name_.find(key);
  return it == virtual_by_name_.end() ? nullptr : it->second;
}

void CatalogImpl::Enqueue(Job job) {
  runtime::MutexLock lock(mutex_);
  if (job.kind != Job::Kind::kRenew) {
    jobs_.push_back(std::move(job));
  } else if (!std::exchange(renewal_queued_, true)) {
    jobs_.push_front(std::move(job));  // what thousands of dropped tables leave to do takes longer than a lease
  }
  wake_.NotifyOne();
}

void CatalogImpl::SplitLater(DescriptorId storage) { Enqueue({Job::Kind::kSplit, storage, {}}); }
void CatalogImpl::ClearLater(DescriptorId storage) {
  ClearLater(kv::Span{kv::TablePrefix(storage), kv::TablePrefix(storage.Next())});
}
void CatalogImpl::ClearLater(kv::Span span) { Enqueue({Job::Kind::kClear, {}, std::move(span)}); }
void CatalogImpl::KeepForReads(DescriptorId storage, Duration history) {
  Enqueue({Job::Kind::kKeep, storage, {}, history});
}
void CatalogImpl::RenewIfDue() {
  if (leases_.wants_renewal()) Enqueue({Job::Kind::kRenew, {}, {}});
}

void CatalogImpl::Work(const runtime::Context& context) {
  const runtime::Clock& clock = runtime_.clock();
  MonoTime next_look = clock.MonoNow() + kLookAtWaitingClears;
  while (true) {
    Job job{};
    {
      runtime::MutexLock lock(mutex_);
      const runtime::Context limited = context.WithTimeout(leases_.look_interval());
      (void)runtime::WaitUntil(limited, mutex_, wake_, [&] { return stopping_ || !jobs_.empty(); }).ok();
      if (stopping_ || !context.Check().ok()) return;
    }
    // A statement may be longer than the lease, and its commit is void beyond it.
    if (leases_.is_live()) RenewIfDue();
    if (has_names()) (void)temporaries_.Tend(context).ok();  // or else the next time
    if (clock.MonoNow() >= next_look) {
      (void)ClearWhatHasWaited(context, db_).ok();  // likewise
      (void)ClearKeptStorages(context, db_, Room::kEnough).ok();
      (void)PreparedTransactions(db_).Tend(context).ok();
      next_look = clock.MonoNow() + kLookAtWaitingClears;
    }
    {
      runtime::MutexLock lock(mutex_);
      if (jobs_.empty()) continue;
      job = std::move(jobs_.front());
      jobs_.pop_front();
      if (job.kind == Job::Kind::kRenew) renewal_queued_ = false;
    }
    // What fails here costs only room or parallelism; the next schema change or statement tries its own.
    Status ignored;
    switch (job.kind) {
      case Job::Kind::kSplit: ignored = db_.Split(context, kv::TablePrefix(job.storage)); break;
      case Job::Kind::kClear: ignored = ClearWhenUnneeded(context, db_, std::move(job.span)); break;
      case Job::Kind::kKeep: ignored = KeepStorage(context, db_, job.storage, job.history); break;
      case Job::Kind::kRenew: ignored = leases_.Renew(context); break;
      case Job::Kind::kHoldAccess: ignored = access_.Renew(context); break;
      case Job::Kind::kDropTemporary: ignored = DropSchemaOfSession(context, job.storage); break;
    }
  }
}

// ---------------------------------------------------------------------------------------------------------
// CatalogTxnImpl: reading

const Access& CatalogTxnBase::Names() const {
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change)
    if (change->access) return *change->access;
  if (!names_) {
    auto found = catalog_.FindAccess(catalog_.context());
    names_ = found.ok() ? std::move(*found) : InitialAccess();
  }
  return *names_;
}

DescriptorId CatalogTxnBase::FindSchema(std::string_view name) const {
  if (IsTemporary(name)) return temporary_->id;
  const SchemaDescriptor* const schema = Names().FindSchema(database_, name);
  return schema != nullptr ? schema->schema : DescriptorId();
}

std::string CatalogTxnBase::SchemaNameOf(DescriptorId id) const {
  if (temporary_ != nullptr && id && id == temporary_->id) return temporary_->name;
  const SchemaDescriptor* const schema = Names().FindSchema(id);
  return schema != nullptr ? schema->name : std::string();
}

bool CatalogTxnBase::IsOfDatabase(const TableDescriptor& relation) const {
  if (relation.temporary) return temporary_ != nullptr && relation.schema == temporary_->id;
  const SchemaDescriptor* const schema = Names().FindSchema(relation.schema);
  return schema != nullptr && schema->database == database_;
}

std::vector<std::string> CatalogTxnBase::SearchPath() const {
  std::vector<std::string> path = search_path_;
  if (std::find(path.begin(), path.end(), "pg_catalog") == path.end()) path.insert(path.begin(), "pg_catalog");
  if (temporary_ == nullptr || !temporary_->id) return path;
  std::ranges::replace(path, std::string("pg_temp"), temporary_->name);
  if (std::ranges::find(path, temporary_->name) == path.end()) path.insert(path.begin(), temporary_->name);
  return path;
}

const CatalogTxnImpl::Change* CatalogTxnBase::OwnChange(DescriptorId schema, std::string_view name,
                                                        TablePtr& table) const {
  const auto matches = [&](const TablePtr& t) {
    return t && t->descriptor.schema == schema && t->name() == name;
  };
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change) {
    if (matches(change->after)) {
      table = change->after;
      return &*change;
    }
    if (matches(change->before)) {
      table = nullptr;  // dropped, or renamed away
      return &*change;
    }
  }
  return nullptr;
}

StatusOr<TableUse> CatalogTxnImpl::FindIn(const runtime::Context& context, std::string_view schema,
                                          std::string_view name) {
  if (TablePtr table = catalog_.FindVirtual(schema, name)) return TableUse{table, nullptr};
  const DescriptorId id = FindSchema(schema);
  if (!id || IsSystemSchema(id)) return TableUse{};
  if (IsTemporary(schema)) schema = temporary_->name;  // a lease remembers the name of the schema
  TablePtr own;
  if (OwnChange(id, name, own)) {
    if (own) NoteTemporaryUse(*own);
    return TableUse{own, nullptr};
  }
  if (TablePtr locked = FindLocked(id, name)) return TableUse{std::move(locked), nullptr};
  for (const auto& pin : pins_) {
    if (pin->table->descriptor.schema != id || pin->table->name() != name) continue;
    NoteTemporaryUse(*pin->table);
    return AsOfSnapshot(context, {pin->table, pin});
  }
  TableLeasePtr lease;
  const auto is_it = [&](const TablePtr& t) { return t->descriptor.schema == id && t->name() == name; };
  if (const auto loaded = std::find_if(loaded_.begin(), loaded_.end(), is_it); loaded != loaded_.end()) {
    lease = catalog_.leases().FindPinned(id, schema, name);
    if (!lease) {
      ASSIGN_OR_RETURN(TablePtr table, TakeLoaded(context, (*loaded)->id()));
      if (table && is_it(table)) return TableUse{std::move(table), nullptr};
    }
  }
  if (!lease) {
    RETURN_IF_ERROR(WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
      ASSIGN_OR_RETURN(lease, catalog_.leases().Acquire(limited, id, schema, name));
      return OkStatus();
    }));
  }
  if (!lease) return TableUse{};
  NoteTemporaryUse(*lease->table);
  if (lease->table->is_sequence()) {  // used for a moment at a time: nobody waits for the transaction's end
    catalog_.leases().Unpin(*lease);
    return TableUse{lease->table, lease};
  }
  pins_.push_back(lease);
  catalog_.RenewIfDue();
  return AsOfSnapshot(context, {lease->table, lease});
}

StatusOr<TableUse> CatalogTxnImpl::FindTable(const runtime::Context& context, std::string_view schema,
                                             std::string_view name) {
  if (!schema.empty()) {
    ASSIGN_OR_RETURN(const bool may_use, MayUseSchema(context, schema));
    if (!may_use) return PermissionDenied("schema", schema);
    return FindIn(context, schema, name);
  }
  const auto is_temporary = [&](const std::string& candidate) { return IsTemporary(candidate); };
  if (HasTemporary(name) && std::ranges::none_of(search_path_, is_temporary)) {
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, temporary_->name, name));
    if (use.table) return use;
  }
  if (std::find(search_path_.begin(), search_path_.end(), "pg_catalog") == search_path_.end())
    if (TablePtr table = catalog_.FindVirtual("pg_catalog", name)) return TableUse{table, nullptr};
  DescriptorId searched;  // in vain: somebody may make such a relation there
  for (const std::string& candidate : search_path_) {
    ASSIGN_OR_RETURN(const bool may_use, MayUseSchema(context, candidate));
    if (!may_use || (is_temporary(candidate) && !HasTemporary(name))) continue;  // the key of a plan covers those
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, candidate, name));
    const DescriptorId id = FindSchema(candidate);
    use.may_be_hidden = searched && searched != id;
    if (use.table) return use;
    if (id && !IsSystemSchema(id)) searched = id;
  }
  return TableUse{};
}

StatusOr<TableUse> CatalogTxnImpl::FindTableById(const runtime::Context& context, DescriptorId id) {
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change) {
    if (change->after && change->after->id() == id) return TableUse{change->after, nullptr};
    if (change->before && change->before->id() == id) return TableUse{};  // dropped
  }
  for (const TablePtr& table : locked_)
    if (table->id() == id) return TableUse{table, nullptr};
  for (const auto& pin : pins_)
    if (pin->table->id() == id) return AsOfSnapshot(context, {pin->table, pin});
  // Leases are taken by name, and the name may change meanwhile.
  constexpr int kAttemptsMax = 8;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    kv::Batch read;
    read.Get(DescriptorKey(id));
    RETURN_IF_ERROR(catalog_.db().Read(context, read));
    const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
    if (!bytes) return TableUse{};
    ASSIGN_OR_RETURN(const TableDescriptor descriptor, DecodeDescriptor(*bytes));
    if (!IsOfDatabase(descriptor)) return TableUse{};
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, SchemaNameOf(descriptor.schema), descriptor.name));
    if (use.table && use.table->id() == id) return use;
  }
  return Status(Code::kAborted, "40001", "table " + ToString(id) + " keeps changing");
}

StatusOr<std::vector<TablePtr>> CatalogTxnImpl::ListTables(const runtime::Context& context) {
  ASSIGN_OR_RETURN(std::vector<TablePtr> out, ListAllTables(context));
  std::erase_if(out, [&](const TablePtr& table) { return !IsOfDatabase(table->descriptor); });
  return out;
}

StatusOr<std::vector<TablePtr>> CatalogTxnImpl::ListAllTables(const runtime::Context& context) {
  const auto run = [&](kv::Batch& read) { return txn_ ? txn_->Run(context, read) : catalog_.db().Read(context, read); };
  const auto name_of = [&](DescriptorId schema) { return SchemaNameOf(schema); };
  ASSIGN_OR_RETURN(const StoredRelationsPtr stored, catalog_.relations().Read(run, name_of));
  std::vector<TablePtr> out;
  out.reserve(stored->entries.size());
  for (const StoredRelations::Entry& entry : stored->entries) out.push_back(entry.table);
  return out;
}

StatusOr<RelationsPtr> CatalogTxnImpl::FindRelations(const runtime::Context& context) {
  const Timestamp at = txn_ ? txn_->read_timestamp() : Timestamp();
  if (at != Timestamp() && relations_.found && relations_.at == at && relations_.change_count == changes_.size())
    return relations_.found;
  const RelationScope scope{
      .access_version = Names().version(),
      .database = database_,
      .temporary = temporary_ != nullptr ? temporary_->id : DescriptorId(),
      .name_of = [&](DescriptorId schema) { return SchemaNameOf(schema); },
      .includes = [&](const TableDescriptor& relation) { return IsOfDatabase(relation); },
  };
  RelationsPtr found;
  if (changes_.empty() && (!txn_ || txn_->isolation() == kv::IsolationLevel::kReadCommitted)) {
    ASSIGN_OR_RETURN(found, catalog_.relations().Find(context, scope, catalog_.hears_of_relations(),
                                                      catalog_.virtual_tables()));
  } else {
    const auto run = [&](kv::Batch& read) { return txn_->Run(context, read); };
    ASSIGN_OR_RETURN(const StoredRelationsPtr stored, catalog_.relations().Read(run, scope.name_of));
    found = SelectRelations(*stored, scope, catalog_.virtual_tables());
  }
  relations_ = {.found = found, .at = at, .change_count = changes_.size()};
  return found;
}

bool CatalogTxnImpl::Use(const std::vector<TableUse>& uses) {
  for (const TableUse& use : uses) {
    const bool may_be_hidden = !changes_.empty() && use.table && !use.table->descriptor.temporary;
    if (may_be_hidden && HasTemporary(use.table->name())) return false;
    if (!use.lease) {
      if (use.table && use.table->virtual_table && !use.table->is_sequence()) continue;
      return false;
    }
    if (SnapshotIsOlder(*use.table)) return false;  // FindTable knows what it may read
    if (!changes_.empty()) {
      TablePtr own;
      if (OwnChange(use.table->descriptor.schema, use.table->name(), own)) return false;
    }
    NoteTemporaryUse(*use.table);
    if (std::find(pins_.begin(), pins_.end(), use.lease) != pins_.end()) continue;
    if (!catalog_.leases().Pin(*use.lease)) return false;
    if (use.table->is_sequence()) {
      catalog_.leases().Unpin(*use.lease);
      continue;
    }
    pins_.push_back(use.lease);
  }
  if (!uses.empty()) catalog_.RenewIfDue();
  return true;
}

Timestamp CatalogTxnImpl::CommitDeadline() const {
  if (pins_.empty()) return Timestamp::Max();
  Timestamp deadline = catalog_.leases().expiration();
  for (const auto& pin : pins_) deadline = std::min(deadline, pin->deadline());
  return deadline;
}

void CatalogTxnBase::Unpin() {
  for (const auto& pin : pins_) catalog_.leases().Unpin(*pin);
  pins_.clear();
}

// Nothing is left of indexes of `from` that `to`, on the same storage, has not.
void CatalogTxnImpl::ClearIndexes(const Table& from, const Table& to) {
  for (size_t i = 1; i < from.indexes.size(); ++i) {
    const std::string& prefix = from.indexes[i].key_prefix;
    const auto is_it = [&](const Table::Index& index) { return index.key_prefix == prefix; };
    if (std::any_of(to.indexes.begin(), to.indexes.end(), is_it)) continue;
    catalog_.ClearLater(kv::Span{prefix, ordered::PrefixEnd(prefix)});
  }
}

// Tells all who keep copies of what this transaction has changed, or may have.
void CatalogTxnImpl::Announce(const std::vector<Change>& changes) {
  using SeenBy = CatalogImpl::SeenBy;
  std::optional<SeenBy> relations;
  bool access = false;
  for (const Change& change : changes) {
    access = access || change.access;
    const TablePtr& table = change.after ? change.after : change.before;
    if (table) relations = std::max(relations.value_or(SeenBy::kThisNode),
                                    table->descriptor.temporary ? SeenBy::kThisNode : SeenBy::kAllNodes);
  }
  if (access) catalog_.AnnounceAccess();  // that is of relations, too
  else if (relations) catalog_.AnnounceRelations(*relations);
}

// Others can go on reading it AS OF SYSTEM TIME, if they ever could, and there is still a schema to name it by.
void CatalogTxnImpl::GiveUp(const Table& table) {
  const TableDescriptor& descriptor = table.descriptor;
  const bool is_own = std::ranges::any_of(changes_, [&](const Change& change) {
    return change.MakesStorage() && change.after->descriptor.storage == descriptor.storage;
  });
  const Duration history = HistoryOf(descriptor);
  const bool can_be_read = !is_own && !descriptor.temporary && descriptor.kind == RelationKind::kTable &&
                           history > Duration(0) && Names().FindSchema(descriptor.schema) != nullptr;
  if (can_be_read) catalog_.KeepForReads(descriptor.storage, history);
  else catalog_.ClearLater(descriptor.storage);
}

void CatalogTxnImpl::OnCommitted(const runtime::Context&) {
  AdoptTemporary();
  for (const Change& change : changes_) {
    if (change.access) continue;
    const DescriptorId before = change.before ? change.before->descriptor.storage : DescriptorId();
    const DescriptorId after = change.after ? change.after->descriptor.storage : DescriptorId();
    if (before == after) {
      ClearIndexes(*change.before, *change.after);
      continue;
    }
    // A counter stays beside the table it is for: it is written too seldom for a range of its own. A view has no rows.
    const bool has_range = after && !change.after->is_sequence() && !change.after->is_view();
    if (has_range && !change.after->descriptor.temporary) catalog_.SplitLater(after);
    if (before && !change.before->is_view()) GiveUp(*change.before);
    if (before && change.before->is_sequence()) catalog_.sequences().Forget(before);
  }
  const std::vector<Change> changes = std::exchange(changes_, {});
  drained_.clear();
  locked_.clear();
  loaded_.clear();
  relations_ = {};
  txn_ = nullptr;
  Unpin();
  Announce(changes);
}

void CatalogTxnImpl::RollBackChanges(size_t change_count) {
  relations_ = {};
  while (changes_.size() > change_count) {
    const Change& change = changes_.back();
    if (change.MakesStorage()) {
      const DescriptorId storage = change.after->descriptor.storage;
      if (!kept_storages_.contains(storage)) catalog_.ClearLater(storage);
      if (change.after->is_sequence()) catalog_.sequences().Forget(change.after->descriptor.storage);
    } else if (change.before && change.after) {
      ClearIndexes(*change.after, *change.before);
    }
    changes_.pop_back();
  }
  drained_.clear();  // a savepoint gives back the locks that kept others from the tables, if they came after it
  loaded_.insert(loaded_.end(), locked_.begin(), locked_.end());
  locked_.clear();
}

bool CatalogTxnImpl::IsNewStorage(const Table& table, size_t change_count) const {
  for (size_t i = change_count; i < changes_.size(); ++i) {
    if (changes_[i].starts_empty && changes_[i].after->descriptor.storage == table.descriptor.storage) return true;
  }
  return false;
}

Status CatalogTxnImpl::NoteRowsBeside(const runtime::Context& context, const Table& table) {
  TablePtr own;
  const bool known = OwnChange(table.descriptor.schema, table.name(), own) != nullptr && own != nullptr;
  ORRERY_ASSERT(known && own->descriptor.storage == table.descriptor.storage, "NoteRowsBeside: not a new storage");
  TableDescriptor descriptor = own->descriptor;
  ++descriptor.version;
  descriptor.rows_since = txn_->read_timestamp();
  RETURN_IF_ERROR(WriteDescriptor(context, descriptor));
  changes_.push_back({.before = own, .after = MakeTable(std::move(descriptor), own->schema_name)});
  return OkStatus();
}

void CatalogTxnImpl::OnRolledBack(End end) {
  // T18: a storage that a commit after all made live must not be cleared.
  if (end == End::kRolledBack) RollBackChanges(0);
  const std::vector<Change> changes = std::exchange(changes_, {});
  drained_.clear();
  locked_.clear();
  loaded_.clear();
  relations_ = {};
  txn_ = nullptr;
  Unpin();
  Announce(changes);
}

}  // namespace orrery::sql
