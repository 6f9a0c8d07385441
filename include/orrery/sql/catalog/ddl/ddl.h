// Schema changes as the binder hands them to CatalogTxn::RunDdl: names resolved to what they mean, types
// known, expressions checked and kept as SQL text. Plain data.
#pragma once

#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "orrery/base/out_of_line.h"
#include "orrery/base/status.h"
#include "orrery/sql/catalog/ddl/foreign_key_commands.h"
#include "orrery/sql/catalog/ddl/sequence_ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/parser/statement_pointers.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

// Of LIKE … INCLUDING COMMENTS.
struct CopiedComments {
  DescriptorId from;
  std::vector<std::pair<uint32_t, uint32_t>> columns;   // ids, there and in the new table
  std::vector<std::pair<DescriptorId, size_t>> indexes;  // there, and the position among the new ones
};
struct CreateTableCommand {
  std::string schema;          // as written; empty: the first schema of the search path
  // Without ids of table, schema and indexes; columns, key and checks complete. Indexes without a name get one.
  TableDescriptor descriptor;
  bool if_not_exists = false;
  bool choose_key_name = false;  // primary_key_name is a proposal
  std::vector<AddForeignKeyCommand> foreign_keys;
  std::vector<ColumnSequence> sequences;  // to be made with it
  std::vector<CopiedComments> comments = {};
  std::vector<DescriptorId> parents = {};
  std::optional<PartitionBound> bound = {};  // PARTITION OF
  std::vector<std::string> notices = {};
};
struct DropTablesCommand {
  std::vector<TableName> tables;
  bool if_exists = false;
  bool cascade = false;
};
struct TruncateTablesCommand {
  std::vector<TableName> tables;
  bool cascade = false;
  bool restart_identity = false;
};
struct AddPrimaryKeyCommand {
  std::vector<std::string> columns;
  std::string name;  // empty: <table>_pkey
  uint32_t buckets = 0;
  std::vector<uint32_t> included = {};
};
// CREATE INDEX and UNIQUE.
struct AddIndexCommand {
  IndexDescriptor index;  // without id and number; an empty name is chosen by PostgreSQL's rule
  bool if_not_exists = false;
};
// ADD CONSTRAINT … USING INDEX.
struct AddConstraintUsingIndexCommand {
  IndexConstraint constraint = IndexConstraint::kUnique;
  std::string name;  // empty: the index's
  std::string index;
  bool deferrable = false;
  bool initially_deferred = false;
};
struct ValidateConstraintCommand {
  std::string name;
};
struct AddCheckCommand {
  CheckDescriptor check;  // empty name: chosen by PostgreSQL's rule
};
struct DropConstraintCommand {
  std::string name;
  bool if_exists = false;
  bool cascade = false;
};
struct AddColumnCommand {
  ColumnDescriptor column;  // without id and `missing`
  Datum missing;            // what existing rows have in it: its default, evaluated now
  std::string computed_sql;  // instead, for each existing row: a volatile default, or a generated column; or
  std::optional<ColumnSequence> sequence;  // the numbers of this one, which is made with the column
  bool if_not_exists = false;
};
struct DropColumnCommand {
  std::string name;
  bool if_exists = false;
  bool cascade = false;
};
struct AlterTypeCommand {
  std::string name;
  Type type;
  std::string using_sql;  // over the table's columns as they are; empty: every value stays as it is stored
  std::optional<std::string> default_sql;  // of the new type
  // With expressions over the column: as they are from then on.
  std::vector<IndexDescriptor> indexes = {};
  std::vector<CheckDescriptor> checks = {};
  // The same change for each descendant, which is identified by `table`.
  DescriptorId table = {};
  std::vector<AlterTypeCommand> descendants = {};
};
struct AlterColumnCommand {
  enum class Kind : uint8_t { kSetDefault, kDropDefault, kSetNotNull, kDropNotNull, kSetExpression, kDropExpression };
  Kind kind = Kind::kSetDefault;
  std::string name;
  std::string default_sql;
  bool if_exists = false;  // kDropExpression
};
// ALTER COLUMN … SET STATISTICS, SET STORAGE, SET COMPRESSION, SET (…) and RESET (…): what is not empty changes.
struct TuneColumnCommand {
  std::string column;
  std::optional<int32_t> statistics = {};  // −1: the default again
  std::string storage = {};                // as written
  std::string compression = {};            // likewise
  std::vector<std::string> options = {};   // "n_distinct=5" sets one, "n_distinct" takes it away
};
// CLUSTER ON, SET WITHOUT CLUSTER and REPLICA IDENTITY.
struct MarkIndexCommand {
  std::string index;  // empty: none
  std::optional<ReplicaIdentity> identity;  // absent: it is about CLUSTER
};
// ALTER COLUMN … ADD GENERATED, SET GENERATED, DROP IDENTITY.
struct IdentityCommand {
  enum class Kind : uint8_t { kAdd, kSet, kDrop };
  Kind kind = Kind::kAdd;
  std::string column;
  bool if_exists = false;
  std::optional<Generated> generated = {};  // absent: as it is
  ColumnSequence sequence = {};             // kSet: only what changes
};
struct SetOptionsCommand {
  std::vector<std::string> options;
  std::optional<bool> unlogged = {};  // in place of `options`
  std::optional<Oid> of_type = {};    // likewise; 0: NOT OF
};
struct SetOwnerCommand {
  std::string role;  // empty: the acting one
};
// ENABLE, DISABLE, FORCE and NO FORCE ROW LEVEL SECURITY.
struct SetRowSecurityCommand {
  std::optional<bool> enabled;
  std::optional<bool> forced;
};
using AlterActionVariant =
    std::variant<AddPrimaryKeyCommand, AddCheckCommand, DropConstraintCommand, AddColumnCommand, DropColumnCommand,
                 AlterColumnCommand, SetOptionsCommand, AddIndexCommand, AddConstraintUsingIndexCommand,
                 ValidateConstraintCommand, AlterTypeCommand, AddForeignKeyCommand, AlterConstraintCommand,
                 IdentityCommand, SetOwnerCommand, SetRowSecurityCommand, TuneColumnCommand, MarkIndexCommand>;
using AlterAction = OutOfLine<AlterActionVariant>;
// ALTER TABLE, or one step of it (SchemaSteps in binder.h), and CREATE INDEX.
struct AlterTableCommand {
  TableName table;
  bool if_exists = false;
  std::vector<AlterAction> actions;
  bool reads_rows = false;  // queries follow that must see all that others have committed to the table
};
// ATTACH PARTITION, DETACH PARTITION, INHERIT and NO INHERIT.
struct LinkTablesCommand {
  enum class Kind : uint8_t { kAttach, kDetach, kInherit, kDisinherit, kAttachIndex };
  Kind kind = Kind::kAttach;
  TableName parent;
  TableName child;
  PartitionBound bound = {};
};
struct RenameCommand {
  TableName table;
  bool if_exists = false;
  std::string column;  // empty: the table, or
  std::string new_name;
  std::string constraint;
};
struct DropIndexesCommand {
  std::vector<TableName> indexes;
  bool if_exists = false;
  bool cascade = false;
};
struct AlterIndexCommand {
  TableName index;
  bool if_exists = false;
  std::string new_name;              // empty: `options` change
  std::vector<std::string> options;  // "fillfactor=90" sets one, "fillfactor" takes it away
  std::string column = {};           // instead: its statistics change; or
  int32_t column_number = 0;
  std::optional<int32_t> statistics = {};  // −1: the default again
};
// Writes all rows and entries of the tables anew.
struct ReindexCommand {
  TableName index;  // with its table; or
  TableName table;  // a schema alone: its tables; both empty: all tables
};
// Few files need to know what is in these: view_commands.h, type_commands.h.
struct ViewCommand;
struct TypeCommand;
struct StatisticsCommand {
  StatisticsStatementPtr statement;
  StatisticsObject created;  // without id, name and schema
};
struct RoutineCommand;
using RoutineCommandPtr = std::shared_ptr<const RoutineCommand>;
using ViewCommandPtr = std::shared_ptr<const ViewCommand>;
using TypeCommandPtr = std::shared_ptr<const TypeCommand>;
using DdlCommandVariant =
    std::variant<CreateTableCommand, DropTablesCommand, TruncateTablesCommand, AlterTableCommand, RenameCommand,
                 DropIndexesCommand, AlterIndexCommand, ReindexCommand, CreateSequenceCommand, AlterSequenceCommand,
                 DropSequencesCommand, RoleStatementPtr, GrantStatementPtr, NameStatementPtr, ViewCommandPtr,
                 TypeCommandPtr, RoutineCommandPtr, StatisticsCommand, LinkTablesCommand, ReplicationStatementPtr>;
using DdlCommand = OutOfLine<DdlCommandVariant>;

// Work on a table's rows that a schema change needs before its transaction may go on. The catalog keeps descriptors; whoever
// ran the command runs its jobs next, in the same transaction, by what writes rows everywhere (sql/exec).
struct TableJob {
  TablePtr from;  // where the rows are
  // The same storage: only `indexes` are filled. Another one: all rows and all entries are written there.
  TablePtr to;
  std::vector<DescriptorId> indexes;
  // Columns of `to` that are computed anew, by SQL over the columns of `from` (ALTER TYPE … USING, a volatile default, a
  // new generated column); the value is assigned to the column, as INSERT does.
  struct Computed {
    uint32_t column_id = 0;
    std::string sql;
  };
  std::vector<Computed> computed;
};

struct DdlNotice {
  std::string severity;  // NOTICE, WARNING
  std::string sqlstate;
  std::string message;
  std::string detail = {};
};
// A query to run after a schema change, in its transaction. If it returns a row, the change fails with the error.
struct DdlValidation {
  std::string sql;
  Status error;
};
struct DdlResult {
  std::vector<DdlNotice> notices;
  bool skipped = false;  // IF [NOT] EXISTS had nothing to do
  DescriptorId reused;   // the existing object that IF NOT EXISTS or OR REPLACE has found
  std::string reused_name;
  std::vector<TableJob> jobs;  // in this order
  TablePtr made;  // a table that the next step fills
  std::vector<ReferenceDescriptor> unchecked;  // foreign keys that rows of before have to fit, once the jobs are done
  std::vector<DdlValidation> validations;

  void NoteReused(DescriptorId object, const std::string& name) {
    reused = object;
    reused_name = name;
  }
};

}  // namespace orrery::sql
