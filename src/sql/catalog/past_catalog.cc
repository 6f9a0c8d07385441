#include "orrery/sql/catalog/past_catalog.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/granted_columns.h"
#include "orrery/sql/catalog/kept_storage.h"
#include "orrery/sql/catalog/past_types.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "sql/catalog/access/access_cache.h"
#include "sql/catalog/records.h"

namespace orrery::sql {
namespace {

Status NoChange() { return {Code::kFailedPrecondition, "25006", "nothing can be changed as of the past"}; }

Status IsGone(const TableDescriptor& then, std::string_view why) {
  return {Code::kFailedPrecondition, "55000",
          "relation \"" + then.name + "\" cannot be read as of then: it has been " + std::string(why) + " since"};
}

// Whether what the relation showed then may be read. A view that has been replaced may have shown more.
Status CheckMayBeRead(const TableDescriptor& then, const Table* now) {
  if (then.kind == RelationKind::kSequence) return UnsupportedError("a sequence AS OF SYSTEM TIME");
  if (then.kind != RelationKind::kView) return OkStatus();
  if (now == nullptr) return IsGone(then, "dropped");
  return now->descriptor.view.query_sql == then.view.query_sql ? OkStatus() : IsGone(then, "replaced");
}

// Of a table that is gone nobody says who may read it: its owner alone.
void LeaveToOwner(TableDescriptor& then) {
  then.grants = std::nullopt;
  for (ColumnDescriptor* const column : GrantableColumns(then)) column->grants = std::nullopt;
}

bool HasTableSelect(const std::optional<Grants>& grants, RoleId grantee) {
  return grants && std::ranges::any_of(grants->list, [&](const Grant& grant) {
           return grant.grantee == grantee && (grant.privileges & privilege::kSelect) != 0;
         });
}

// SELECT on the table that was granted later covers only the columns that still exist.
void AdoptPrivileges(const TableDescriptor& now, TableDescriptor& then) {
  const std::optional<Grants> former = std::exchange(then.grants, now.grants);
  then.owner = now.owner;
  then.system_columns = now.system_columns;
  then.row_security = now.row_security;
  then.force_row_security = now.force_row_security;
  std::vector<ColumnDescriptor*> remaining;
  for (ColumnDescriptor& column : then.columns) {
    const auto same = std::ranges::find(now.columns, column.id, &ColumnDescriptor::id);
    column.grants = same != now.columns.end() ? same->grants : std::nullopt;
    if (same != now.columns.end() || column.hidden) remaining.push_back(&column);
  }
  then.view.security_invoker = now.view.security_invoker;
  then.view.security_barrier = now.view.security_barrier;
  if (!then.grants || remaining.size() == then.columns.size()) return;
  for (Grant& grant : then.grants->list) {
    const bool is_later = grant.grantee != OwnerOf(now) && !HasTableSelect(former, grant.grantee);
    if (!is_later || (grant.privileges & privilege::kSelect) == 0) continue;
    grant.privileges &= ~privilege::kSelect;
    grant.grantable &= ~privilege::kSelect;
    for (ColumnDescriptor* const column : remaining) {
      if (!column->grants) column->grants.emplace();
      column->grants->list.push_back({grant.grantee, grant.grantor, privilege::kSelect});
    }
  }
}

// The rights of now, and of the indexes those that still have their entries.
void AdoptPresent(const TableDescriptor& now, TableDescriptor& then) {
  AdoptPrivileges(now, then);
  TableDescriptor by_id = now;  // its columns may have had other names then
  UseColumnIds(by_id);
  then.policies = std::move(by_id.policies);
  UseColumnNames(then);
  for (const std::string& option : now.options)
    if (option.starts_with("audit=")) then.options.push_back(option);  // a read is audited if either version says so
  std::erase_if(then.indexes, [&](const IndexDescriptor& index) {
    return std::ranges::none_of(now.indexes,
                                [&](const IndexDescriptor& other) { return other.number == index.number; });
  });
}

class PastCatalog final : public CatalogTxn {
 public:
  PastCatalog(std::unique_ptr<CatalogTxn> present, std::unique_ptr<kv::Txn> then, kv::Database& database,
              Timestamp last_known)
      : present_(std::move(present)), then_(std::move(then)), database_(database) {
    if (!last_known.IsZero())
      last_known_ = database.Begin({.read_at = last_known, .read_from = kv::ReadFrom::kClosedOnly});
  }

  StatusOr<TableUse> FindTable(const runtime::Context& context, std::string_view schema,
                               std::string_view name) override {
    if (!schema.empty()) {
      ASSIGN_OR_RETURN(const bool may_use, MayUse(context, schema));
      if (!may_use) return PermissionDenied("schema", schema);
      return FindIn(context, schema, name);
    }
    for (const std::string& candidate : present_->SearchPath()) {
      ASSIGN_OR_RETURN(const bool may_use, MayUse(context, candidate));
      if (!may_use) continue;
      ASSIGN_OR_RETURN(TableUse use, FindIn(context, candidate, name));
      if (use.table) return use;
    }
    return TableUse{};
  }
  StatusOr<TableUse> FindTableById(const runtime::Context& context, DescriptorId id) override {
    const auto found = std::ranges::find_if(found_, [&](const TablePtr& table) { return table->id() == id; });
    if (found != found_.end()) {
      RETURN_IF_ERROR(LoadTypes(context, (*found)->descriptor));
      return TableUse{.table = *found};
    }
    kv::Batch read;
    read.Get(DescriptorKey(id));
    RETURN_IF_ERROR(then_->Run(context, read));
    const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
    if (!bytes) return TableUse{};
    ASSIGN_OR_RETURN(TableDescriptor then, DecodeDescriptor(*bytes));
    if (then.state == DescriptorState::kDropped) return TableUse{};
    ASSIGN_OR_RETURN(const TableUse now, FindPresentTable(context, id));
    ASSIGN_OR_RETURN(std::string schema, NameOfSchema(context, then.schema));
    if (schema.empty() && !now.table) then.name = ToString(id);  // for errors: it may belong to another database
    RETURN_IF_ERROR(CheckMayBeRead(then, now.table.get()));
    const bool is_given_up =
        then.kind != RelationKind::kView && (!now.table || now.table->descriptor.storage != then.storage);
    if (is_given_up && !last_known_) RETURN_IF_ERROR(HoldStorage(context, then, now.table != nullptr));
    if (now.table && now.table->descriptor.schema != then.schema) moved_to_[id] = now.table->descriptor.schema;
    now.table ? AdoptPresent(now.table->descriptor, then) : LeaveToOwner(then);
    if (is_given_up) then.indexes.clear();  // one that was dropped before has been erased by itself
    RETURN_IF_ERROR(LoadTypes(context, then));
    found_.push_back(MakeTable(std::move(then), std::move(schema)));
    return TableUse{.table = found_.back()};
  }
  StatusOr<std::vector<TablePtr>> ListTables(const runtime::Context& context) override {
    kv::Batch read;
    read.Scan(AllDescriptors());
    RETURN_IF_ERROR(then_->Run(context, read));
    ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
    // Views such as pg_stats decide by these descriptors what a role may see.
    const bool is_checked = !access->IsSuperuser(role_);
    std::map<DescriptorId, TableDescriptor> present;
    if (is_checked) {
      ASSIGN_OR_RETURN(present, ListPresentTables(context));
    }
    std::vector<TablePtr> out;
    const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
    for (auto row = rows.Begin(); row.Next();) {
      ASSIGN_OR_RETURN(TableDescriptor then, DecodeDescriptor(row.value()));
      const SchemaDescriptor* const schema = access->FindSchema(then.schema);
      const bool is_shown =
          then.state != DescriptorState::kDropped && !then.temporary && schema && schema->database == database();
      if (!is_shown) continue;
      if (const auto now = present.find(then.id); now != present.end()) AdoptPrivileges(now->second, then);
      else if (is_checked) LeaveToOwner(then);
      out.push_back(MakeTable(std::move(then), schema->name));
    }
    return out;
  }

  std::vector<TablePtr> VirtualTables() const override { return present_->VirtualTables(); }
  DescriptorId FindSchema(std::string_view name) const override { return present_->FindSchema(name); }
  DescriptorId database() const override { return present_->database(); }
  const TemporarySchema* temporary() const override { return present_->temporary(); }
  std::vector<std::string> SearchPath() const override { return present_->SearchPath(); }
  StatusOr<AccessPtr> FindAccess(const runtime::Context& context) override {
    ASSIGN_OR_RETURN(AccessPtr present, FindPresentAccess(context));
    return types_.Find(context, std::move(present));
  }

  StatusOr<AccessPtr> FindAccessOfAll(const runtime::Context& context) override {
    return last_known_ ? FindAccess(context) : present_->FindAccessOfAll(context);
  }
  void SetTxn(kv::Txn*) override {}  // it has its own
  void SetSearchPath(const std::vector<std::string>& schemas) override { present_->SetSearchPath(schemas); }
  void SetDatabase(DescriptorId id) override { present_->SetDatabase(id); }
  void SetAccess(const AccessPtr& access) override { present_->SetAccess(access_ = access); }
  void SetTemporary(TemporarySchema* schema) override { present_->SetTemporary(schema); }
  void SetRole(RoleId role) override {
    role_ = role;
    present_->SetRole(role);
  }
  void SetLockTimeout(Duration timeout) override { present_->SetLockTimeout(timeout); }

  // Plans that others keep are for the tables of now.
  bool Use(const std::vector<TableUse>& uses) override {
    return std::ranges::all_of(
        uses, [](const TableUse& use) { return use.table && use.table->virtual_table && !use.table->is_sequence(); });
  }
  StatusOr<SequenceRun> NextValues(const runtime::Context&, DescriptorId, uint64_t) override { return NoChange(); }
  Status SetSequence(const runtime::Context&, DescriptorId, const SequenceState&) override { return NoChange(); }
  Status RunDdl(const runtime::Context&, const DdlCommand&, DdlResult&) override { return NoChange(); }
  bool has_changes() const override { return false; }
  Timestamp CommitDeadline() const override { return present_->CommitDeadline(); }
  void OnCommitted(const runtime::Context& context) override { present_->OnCommitted(context); }
  void OnRolledBack(End end) override { present_->OnRolledBack(end); }
  bool IsNewStorage(const Table&, size_t) const override { return false; }
  Status NoteRowsBeside(const runtime::Context&, const Table&) override { return NoChange(); }
  size_t change_count() const override { return 0; }
  void RollBackChanges(size_t) override {}

 private:
  StatusOr<AccessPtr> FindPresentAccess(const runtime::Context& c) {
    return last_known_ ? StatusOr<AccessPtr>(access_) : present_->FindAccess(c);
  }

  // Without a lease rows may be erased meanwhile, but replicas then refuse the read (AppliedStateRecord::erased_at).
  StatusOr<TableUse> FindPresentTable(const runtime::Context& context, DescriptorId id) {
    if (!last_known_) return present_->FindTableById(context, id);
    kv::Batch read;
    read.Get(DescriptorKey(id));
    RETURN_IF_ERROR(last_known_->Run(context, read));
    const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
    if (!bytes) return TableUse{};
    ASSIGN_OR_RETURN(TableDescriptor table, DecodeDescriptor(*bytes));
    return TableUse{.table = table.state == DescriptorState::kDropped ? nullptr : MakeTable(std::move(table), "")};
  }

  StatusOr<std::map<DescriptorId, TableDescriptor>> ListPresentTables(const runtime::Context& context) {
    kv::Batch read;
    read.Scan(AllDescriptors());
    RETURN_IF_ERROR(last_known_ ? last_known_->Run(context, read) : database_.Read(context, read));
    std::map<DescriptorId, TableDescriptor> tables;
    for (auto row = std::get<kv::ScanResponse>(read.responses[0]).rows.Begin(); row.Next();) {
      ASSIGN_OR_RETURN(TableDescriptor table, DecodeDescriptor(row.value()));
      const DescriptorId id = table.id;
      if (table.state != DescriptorState::kDropped) tables.emplace(id, std::move(table));
    }
    return tables;
  }

  // Values are printed without a look at the catalog, unless FindAccess has marked their type.
  Status LoadTypes(const runtime::Context& context, const TableDescriptor& table) {
    const auto has_user_type = [](const ColumnDescriptor& column) { return column.type >= kFirstUserOid; };
    return std::ranges::any_of(table.columns, has_user_type) ? FindAccess(context).status() : OkStatus();
  }

  // Until the end of the transaction it is not erased.
  Status HoldStorage(const runtime::Context& context, const TableDescriptor& then, bool is_there) {
    ASSIGN_OR_RETURN(auto reader, KeptStorageReader::Begin(context, database_, then.storage, then_->read_timestamp()));
    if (!reader) return IsGone(then, is_there ? "truncated or rewritten" : "dropped");
    held_.push_back(std::move(reader));
    return OkStatus();
  }

  StatusOr<bool> MayUse(const runtime::Context& context, std::string_view schema) {
    return MayUse(context, present_->FindSchema(schema));
  }
  StatusOr<bool> MayUse(const runtime::Context& context, DescriptorId id) {
    if (role_ == kRoleOid || !id || IsTemporary(id)) return true;
    ASSIGN_OR_RETURN(const AccessPtr access, FindPresentAccess(context));
    return access->descriptor().schemas.empty() || (SchemaPrivileges(*access, role_, id).held & privilege::kUsage) != 0;
  }
  bool IsTemporary(DescriptorId schema) const { return temporary() != nullptr && schema && schema == temporary()->id; }
  StatusOr<std::string> NameOfSchema(const runtime::Context& context, DescriptorId id) {
    ASSIGN_OR_RETURN(const AccessPtr access, FindPresentAccess(context));
    const SchemaDescriptor* const schema = access->FindSchema(id);
    return schema != nullptr ? schema->name : std::string();
  }

  StatusOr<TableUse> FindIn(const runtime::Context& context, std::string_view schema, std::string_view name) {
    const DescriptorId id = present_->FindSchema(schema);
    if (last_known_ && !id) {  // the session may have been unable to read the schemas
      ASSIGN_OR_RETURN(const AccessPtr last,
                       ReadLastKnownAccess(context, database_, last_known_->read_timestamp(), database(), access_));
      if (last->FindSchema(database(), schema) != nullptr)
        return Status(Code::kAborted, "40001",
                      "this node has only now learned of schema \"" + std::string(schema) + "\"");
    }
    if (last_known_ && (!id || IsSystemSchema(id))) {
      for (const TablePtr& table : VirtualTables()) {
        if (table->name() == name && table->schema_name == schema) return TableUse{.table = table};
      }
      return TableUse{};
    }
    if (!id || IsSystemSchema(id)) return present_->FindTable(context, schema, name);
    if (IsTemporary(id)) {
      ASSIGN_OR_RETURN(TableUse use, present_->FindTable(context, schema, name));
      if (use.table) return UnsupportedError("a temporary table AS OF SYSTEM TIME");
      return use;
    }
    kv::Batch read;
    read.Get(NamespaceKey(id, name));
    RETURN_IF_ERROR(then_->Run(context, read));
    const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
    if (!bytes) return TableUse{};
    NamespaceRecord record;
    RETURN_IF_ERROR(wire::Decode(*bytes, record));
    if (record.table) return TableUse{};  // an index
    ASSIGN_OR_RETURN(TableUse use, FindTableById(context, record.id));
    // A former name must not lead into a schema that the role cannot use.
    if (const auto moved = moved_to_.find(record.id); moved != moved_to_.end()) {
      ASSIGN_OR_RETURN(const bool may_use, MayUse(context, moved->second));
      if (!may_use) return PermissionDenied("table", name);
    }
    return use;
  }

  const std::unique_ptr<CatalogTxn> present_;
  const std::unique_ptr<kv::Txn> then_;
  PastTypes types_{*then_};
  kv::Database& database_;
  std::vector<std::unique_ptr<KeptStorageReader>> held_;
  std::unique_ptr<kv::Txn> last_known_;
  AccessPtr access_;
  RoleId role_ = kRoleOid;
  std::vector<TablePtr> found_;
  std::map<DescriptorId, DescriptorId> moved_to_;  // the present schema of those that had another
};

}  // namespace

std::unique_ptr<CatalogTxn> NewPastCatalog(std::unique_ptr<CatalogTxn> present, std::unique_ptr<kv::Txn> then,
                                           kv::Database& database, Timestamp last_known) {
  return std::make_unique<PastCatalog>(std::move(present), std::move(then), database, last_known);
}

StatusOr<AccessPtr> ReadLastKnownAccess(const runtime::Context& context, kv::Database& database, Timestamp at,
                                        DescriptorId scope, const AccessPtr& known) {
  const auto txn = database.Begin({.read_at = at, .read_from = kv::ReadFrom::kClosedOnly});
  CatalogSet before{known ? known->cluster_catalog() : nullptr, {}};
  if (known && known->database_catalog()->database == scope) before.databases[scope] = known->database_catalog();
  ASSIGN_OR_RETURN(const CatalogSet found,
                   ReadCatalogs(before, scope, [&](kv::Batch& batch) { return txn->Run(context, batch); }));
  return found == before ? known : found.View(found.ScopeOf(scope));
}

}  // namespace orrery::sql
