// CatalogTxnImpl: one SQL transaction's view of the catalog — leased tables, overlaid by the changes it made
// itself. Schema changes are in ddl.cc.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sql/catalog/catalog_txn_base.h"
#include "sql/catalog/records.h"
#include "sql/catalog/sequences/sequences.h"

namespace orrery::sql {

class RoleChanges;  // role_changes.h
struct CommentId;   // comments.h
struct CreateViewCommand;  // view_commands.h
struct DropViewsCommand;
struct AlterViewCommand;
struct RefreshViewCommand;
struct UpgradedRelation;
struct UpgradeDefinitionsCommand;

// A column whose default asks a sequence.
struct SequenceDefault {
  TablePtr sequence;
  TablePtr table;
  uint32_t column_id = 0;
  std::string column;
};

class CatalogTxnImpl final : public CatalogTxnBase, public RelationSource {
 public:
  explicit CatalogTxnImpl(CatalogImpl& catalog) : CatalogTxnBase(catalog) {}
  ~CatalogTxnImpl() override { Unpin(); }

  StatusOr<TableUse> FindTable(const runtime::Context& context, std::string_view schema,
                               std::string_view name) override;
  StatusOr<TableUse> FindTableForChange(const runtime::Context& context, std::string_view schema,
                                        std::string_view name) override;
  StatusOr<DescriptorId> FindIndex(const runtime::Context& context, std::string_view schema,
                                   std::string_view name) override;
  StatusOr<TableUse> FindTableById(const runtime::Context& context, DescriptorId id) override;
  StatusOr<std::vector<TablePtr>> ListTables(const runtime::Context& context) override;
  StatusOr<RelationsPtr> FindRelations(const runtime::Context& context) override;
  StatusOr<std::vector<Comment>> ListComments(const runtime::Context& context) override;  // ddl_comment.cc
  StatusOr<std::vector<Dependency>> ListDependencies(const runtime::Context& context) override;

  Status SetAuthenticationRules(const runtime::Context& context, std::string_view rules) override;
  Status SetExtensions(const runtime::Context& context, const ChangeExtensions& change) override;
  StatusOr<TablePtr> LockTable(const runtime::Context& context, std::string_view schema, std::string_view name,
                               Privileges any) override;

  StatusOr<SequenceState> ReadSequence(const runtime::Context& context, const Table& sequence) override;
  StatusOr<int64_t> NextValue(const runtime::Context& context, DescriptorId sequence) override;
  Status SetSequence(const runtime::Context& context, DescriptorId sequence, const SequenceState& state) override;
  bool Use(const std::vector<TableUse>& uses) override;
  Status RunDdl(const runtime::Context& context, const DdlCommand& command, DdlResult& result) override;
  Status Restore(const runtime::Context& context, const RestoreCommand& command, RestoreResult& result) override;
  bool has_changes() const override { return !changes_.empty(); }
  Timestamp CommitDeadline() const override;
  Status HoldTablesForGood(const runtime::Context& context) override;  // prepared_changes.cc
  StatusOr<std::string> DescribeChanges() const override;
  void LeaveChanges() override;
  Status TakeChanges(std::string_view described) override;
  void OnCommitted(const runtime::Context& context) override;
  void OnRolledBack(End end) override;
  bool IsNewStorage(const Table& table, size_t change_count) const override;
  Status NoteRowsBeside(const runtime::Context& context, const Table& table) override;
  size_t change_count() const override { return changes_.size(); }
  void RollBackChanges(size_t change_count) override;

 private:
  friend class CatalogImpl;
  void Announce(const std::vector<Change>& changes);
  // ddl_temporary.cc
  bool HasTemporary(std::string_view relation) const;
  void NoteTemporaryUse(const Table& table);
  StatusOr<std::string> TemporaryForCreation(const runtime::Context& context);
  void AdoptTemporary();  // what the transaction has committed
  Status DropTemporaries(const runtime::Context& context, const std::vector<DescriptorId>& relations);
  Status EmptyTemporaries(const runtime::Context& context, const std::vector<DescriptorId>& tables);

  // Of all databases.
  StatusOr<std::vector<TablePtr>> ListAllTables(const runtime::Context& context);

  // ddl.cc
  Status Run(const runtime::Context& context, const CreateTableCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const DropTablesCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const TruncateTablesCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const RenameCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const GrantStatementPtr& statement, DdlResult& result);  // ddl_grant.cc
  Status Run(const runtime::Context& context, const NameStatementPtr& statement, DdlResult& result);   // ddl_names.cc
  Status Run(const runtime::Context& context, const ViewCommandPtr& command, DdlResult& result);       // ddl_view.cc
  Status Run(const runtime::Context& context, const TypeCommandPtr& command, DdlResult& result);       // ddl_type.cc
  class Granting;                                                                                      // granting.h
  class TypeChanges;                                                                                   // type_changes.h
  // Types that the table gets columns of stay until the transaction's end. 42704 for one that is gone.
  Status HoldTypes(const runtime::Context& context, const TableDescriptor* before, const TableDescriptor& after);
  class Naming;           // naming.h
  class Dependents;       // dependents.h
  class DatabaseCopy;     // database_copy.h
  class ClusterRestore;   // cluster_restore.h
  class TableRestore;     // table_restore.h
  class DatabaseRestore;  // database_restore.h
  // ddl_view.cc
  Status Run(const runtime::Context& context, const CreateViewCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const DropViewsCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const AlterViewCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const RefreshViewCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const UpgradeDefinitionsCommand& command, DdlResult& result);
  Status CheckConcurrentRefresh(const runtime::Context& context, const TableName& name, DdlResult& result);
  Status ReplaceView(const runtime::Context& context, const TablePtr& before, const CreateViewCommand& command);
  // The view of that name; null, with a notice, if IF EXISTS has nothing to do. 42P01, 42809.
  StatusOr<TablePtr> FindView(const runtime::Context& context, const TableName& name, bool materialized, bool if_exists,
                              DdlResult& result);
  // ddl_dependencies.cc
  // What `dependent` needs from now on, in the place of what it has needed before; nothing: it is gone. Lock the needed
  // ones first (LockOut), or use them (FindTable): whoever drops them looks for such records when nobody else does.
  Status WriteNeeds(const runtime::Context& context, DescriptorId dependent, const std::vector<Dependency>& needs);
  // The same for what a table's checks and policies name, if that has changed; and for what a view reads and names.
  Status NoteNeeds(const runtime::Context& context, const TableDescriptor* before, const TableDescriptor& after);
  Status NoteNeeds(const runtime::Context& context, DescriptorId view, const CreateViewCommand& command);
  // What needs the object, which is locked out: no others come.
  StatusOr<std::vector<Dependency>> FindDependents(const runtime::Context& context, DescriptorId needed);
  // A view that goes with a relation or a column.
  struct ViewDependent {
    TablePtr view;
    std::string on;  // "table t", "column a of table t"
  };
  // Views that cannot be without the relations, or without a column of the only one (0: any), and views on these; in the
  // order in which PostgreSQL tells of them. With CASCADE they are locked out.
  StatusOr<std::vector<ViewDependent>> ViewsOn(const runtime::Context& context, const std::vector<TablePtr>& relations,
                                               uint32_t column, bool cascade);
  class Definitions;  // definition_forms.h
  // ddl_role.cc
  Status Run(const runtime::Context& context, const RoleStatementPtr& statement, DdlResult& result);
  Status DropRoles(const runtime::Context& context, const std::vector<RoleId>& roles, RoleChanges& changes);
  Status Reassign(const runtime::Context& context, const std::vector<RoleId>& from, RoleId to);
  Status RevokeFromRoles(const runtime::Context& context, const std::vector<RoleId>& roles, RoleChanges& changes);
  class OwnedObjects;  // owned_objects.h
  // ddl_sequence.cc
  Status Run(const runtime::Context& context, const CreateSequenceCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const AlterSequenceCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const DropSequencesCommand& command, DdlResult& result);
  StatusOr<TablePtr> MakeSequence(const runtime::Context& context, const std::string& schema, const std::string& name,
                                  const SequenceOptions& options, SequenceDescriptor sequence, RoleId owner);
  // Makes the sequence and the column's default. `table` has its id and is written afterwards.
  Status MakeColumnSequence(const runtime::Context& context, const std::string& schema, const ColumnSequence& column,
                            TableDescriptor& table);
  Status ChangeOptions(const runtime::Context& context, const TablePtr& sequence, const SequenceOptions& options,
                       SequenceChange change);
  Status ResetSequence(const runtime::Context& context, const TablePtr& before, const SequenceDescriptor& sequence,
                       const SequenceState& state);
  Status GiveSequence(const runtime::Context& context, DescriptorId sequence, const SequenceOwner& owner);
  enum class Ownership : uint8_t { kBegins, kEnds };
  Status ChangeOwned(const runtime::Context& context, DescriptorId table, uint32_t column, DescriptorId sequence,
                     Ownership ownership);
  // Sequences go with the columns that own them, and begin anew with a table that is emptied.
  StatusOr<std::vector<TablePtr>> Owned(const runtime::Context& context, std::span<const ColumnDescriptor> columns);
  StatusOr<std::vector<TablePtr>> Owned(const runtime::Context& context, const std::vector<TablePtr>& tables);
  struct Alteration;  // alteration.h
  Status Apply(Alteration& a, const IdentityCommand& action);
  StatusOr<TablePtr> IdentityOf(const runtime::Context& context, const ColumnDescriptor& column);
  Status RestartOwned(const runtime::Context& context, const Table& table);
  // A sequence knows the tables whose defaults ask it (`referenced_by`), beside the one that owns it.
  Status NoteDefaults(const runtime::Context& context, const TableDescriptor* before, const TableDescriptor* after);
  StatusOr<std::vector<SequenceDefault>> DefaultsOf(const runtime::Context& context,
                                                    const std::vector<TablePtr>& sequences);
  // Precondition: their Dependents are gone.
  Status DropSequences(const runtime::Context& context, const std::vector<TablePtr>& sequences);
  StatusOr<TablePtr> OwnVersion(const runtime::Context& context, DescriptorId id);
  // ddl_alter.cc
  Status Run(const runtime::Context& context, const AlterTableCommand& command, DdlResult& result);
  Status Apply(Alteration& a, const AddPrimaryKeyCommand& action);
  Status MakePrimaryKey(Alteration& a, const std::vector<std::string>& columns, const std::string& name);
  Status Apply(Alteration& a, const AddCheckCommand& action);
  Status Apply(Alteration& a, const DropConstraintCommand& action);
  Status Apply(Alteration& a, const ValidateConstraintCommand& action);
  Status Apply(Alteration& a, const AddColumnCommand& action);
  Status Apply(Alteration& a, const DropColumnCommand& action);
  Status Apply(Alteration& a, const AlterColumnCommand& action);
  Status Apply(Alteration& a, const AlterTypeCommand& action);
  Status Apply(Alteration& a, const SetOptionsCommand& action);
  Status Apply(Alteration& a, const TuneColumnCommand& action);  // ddl_tuning.cc
  Status Apply(Alteration& a, const MarkIndexCommand& action);
  static Status SetStatistics(const AlterIndexCommand& command, const IndexDescriptor& shown, TableDescriptor& table,
                              DdlResult& result);
  Status Apply(Alteration& a, const SetOwnerCommand& action);  // ddl_grant.cc
  Status Apply(Alteration& a, const SetRowSecurityCommand& action);
  // ddl_index.cc
  Status Run(const runtime::Context& context, const DropIndexesCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const AlterIndexCommand& command, DdlResult& result);
  Status Run(const runtime::Context& context, const ReindexCommand& command, DdlResult& result);
  Status Apply(Alteration& a, const AddIndexCommand& action);
  Status Apply(Alteration& a, const AddConstraintUsingIndexCommand& action);
  // Gives the index a name if it has none. 42P07 for one that is taken.
  Status NameIndex(const runtime::Context& context, std::string_view schema, const TableDescriptor& table,
                   IndexDescriptor& index);
  struct FoundIndex {
    TablePtr table;  // locked; null: no such index
    DescriptorId id;
  };
  StatusOr<FoundIndex> FindIndexForChange(const runtime::Context& context, const TableName& name);

  // ddl_foreign_key.cc
  Status Apply(Alteration& a, const AddForeignKeyCommand& action);
  Status Apply(Alteration& a, const AlterConstraintCommand& action);
  // `key_id`, if not null, gets the new key's.
  Status AddForeignKey(const runtime::Context& context, const AddForeignKeyCommand& command, const std::string& schema,
                       TableDescriptor& child, DescriptorId* key_id);
  // Takes the key out of the descriptor, and out of its parent's.
  Status RemoveForeignKey(const runtime::Context& context, TableDescriptor& child, size_t position);
  // False: there is none of that name.
  StatusOr<bool> DropForeignKey(Alteration& a, const std::string& name);
  static bool ValidateForeignKey(Alteration& a, const std::string& name);
  Status DropKeysOfColumn(Alteration& a, const ColumnDescriptor& column, bool cascade);
  Status CheckKeysOfType(Alteration& a, const ColumnDescriptor& column, bool values_change);
  // What goes, as errors have it ("constraint p_pkey on table p"), and what of it the keys need ("index p_pkey").
  struct Going {
    std::string object;
    std::string needed;
    bool cascade = false;
  };
  using ChooseKeys = std::function<bool(const ForeignKeyDescriptor&)>;
  // Foreign keys that refer to the table are in the way, or go too.
  Status DropReferences(const runtime::Context& context, TableDescriptor& parent, const Going& going,
                        const ChooseKeys& choose, DdlResult& result);
  Status DropReferencesToIndex(const runtime::Context& context, TableDescriptor& parent, DescriptorId index,
                               const Going& going, DdlResult& result);
  Status MoveReferences(const runtime::Context& context, TableDescriptor& parent, DescriptorId from_index);
  Status DropKeysOfTables(const runtime::Context& context, const DropTablesCommand& command, DdlResult& result);
  StatusOr<std::vector<TableName>> TablesToTruncate(const runtime::Context& context,
                                                    const TruncateTablesCommand& command, DdlResult& result);
  // Changes another table than the one that the command is about.
  Status ChangeOther(const runtime::Context& context, DescriptorId id,
                     const std::function<void(TableDescriptor&)>& change);

  // What the schema has under the name; a zero id if there is nothing.
  StatusOr<NamespaceRecord> FindRelation(const runtime::Context& context, std::string_view schema,
                                         std::string_view name);
  // Writes the next version of a table, and the names that it and its indexes have in the schema; from then on the
  // transaction sees it. `before` is null for a new table. 42P07 for a name that is taken, 55000 for what older nodes
  // in the cluster would skip.
  enum class Storage : uint8_t { kAsBefore, kEmpty };
  StatusOr<TablePtr> Publish(const runtime::Context& context, const TablePtr& before, TableDescriptor after,
                             Storage storage = Storage::kAsBefore);
  // The same for a change that is all there is to the statement: with LockOut, and the next version's number.
  StatusOr<TablePtr> Replace(const runtime::Context& context, const TablePtr& before, TableDescriptor after,
                             Storage storage = Storage::kAsBefore);
  Status Drop(const runtime::Context& context, const TablePtr& relation);
  // The same where nothing that stays refers to it.
  Status Remove(const runtime::Context& context, const TablePtr& relation);
  Status WriteNames(const runtime::Context& context, const TableDescriptor* before, const TableDescriptor* after,
                    kv::Batch& write);
  // ddl_comment.cc: of what goes with `owner`.
  Status ForgetComments(const runtime::Context& context, DescriptorId owner,
                        const std::function<bool(const CommentId&)>& choose);
  // Those of columns, indexes, keys and policies that the relation no longer has.
  Status CopyComments(const runtime::Context& context, const CopiedComments& copied, const TableDescriptor& to);
  Status ForgetCommentsOfParts(const runtime::Context& context, const TableDescriptor& before,
                               const TableDescriptor& after);
  // "table s.t", as errors and notices have it.
  std::string Described(const runtime::Context& context, const Table& relation);  // ddl_schema.cc
  // 3F000 if its schema is missing, or else 42P01.
  Status NoTable(const TableName& name) const;
  // Whether IF EXISTS has nothing to drop as the name's schema is missing. 3F000 without IF EXISTS.
  StatusOr<bool> SkipsSchema(const TableName& name, bool if_exists, DdlResult& result) const;
  // Keeps the schema from being dropped before the transaction's end; 3F000 if somebody was quicker.
  Status HoldSchema(const runtime::Context& context, DescriptorId schema);
  // The schema a new object goes to, held. 3F000, 42501.
  StatusOr<std::string> SchemaForCreation(const runtime::Context& context, std::string_view schema);
  // The table as this transaction sees it, its descriptor locked; null if there is none.
  StatusOr<TablePtr> LoadForChange(const runtime::Context& context, const TableName& name);
  StatusOr<TablePtr> LoadFrom(const runtime::Context& context, std::string_view schema, std::string_view name);
  StatusOr<TablePtr> LoadById(const runtime::Context& context, DescriptorId id);
  // Writes the descriptor and waits until nobody else uses the table.
  Status LockOut(const runtime::Context& context, const Table& table);
  Status WriteDescriptor(const runtime::Context& context, const TableDescriptor& descriptor);
  void ClearIndexes(const Table& from, const Table& to);
  void GiveUp(const Table& table);
  // What a statement has locked and left as it was. Its locks are in the way of a new lease, which is another
  // transaction's work: so this transaction gets the relation for itself. Null: nothing such.
  StatusOr<TablePtr> TakeLoaded(const runtime::Context& context, DescriptorId id);
  StatusOr<TableUse> FindIn(const runtime::Context& context, std::string_view schema, std::string_view name);
};

}  // namespace orrery::sql
