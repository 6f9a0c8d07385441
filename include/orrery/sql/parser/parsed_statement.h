// ParsedStatement: one SQL statement as written. What the server has no answer for is ParsedUnsupported,
// so that statements before it in the same query string still run, as in PostgreSQL.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "orrery/base/out_of_line.h"
#include "orrery/base/status.h"
#include "orrery/sql/parser/alter_table_kind.h"
#include "orrery/sql/parser/on_commit.h"
#include "orrery/sql/parser/parsed_foreign_key.h"
#include "orrery/sql/parser/parsed_partitions.h"
#include "orrery/sql/parser/parsed_query.h"
#include "orrery/sql/parser/parsed_sequence.h"
#include "orrery/sql/parser/statement_pointers.h"
#include "orrery/sql/types/dialect.h"

namespace orrery::sql {

struct ParsedStatement;
struct ParsedCreateIndex;

struct ParsedOption {
  std::string name;
  std::string value;  // as text; empty when there was none
  bool has_value = false;
  int position = -1;
};

struct ParsedConstraint {
  enum class Kind : uint8_t { kPrimaryKey, kCheck, kUnique, kForeignKey, kExclusion };
  Kind kind = Kind::kCheck;
  std::string name;                  // empty: to be chosen
  std::vector<std::string> columns;  // kPrimaryKey, kUnique
  ParsedExprPtr check;
  bool not_valid = false;            // kCheck
  bool no_inherit = false;           // likewise
  std::shared_ptr<const ParsedCreateIndex> index;  // kExclusion
  // kPrimaryKey, kUnique
  std::vector<std::string> included;
  bool nulls_not_distinct = false;
  std::vector<ParsedOption> options;
  std::string using_index;           // an index that is there already; then there are no columns
  ParsedForeignKey foreign_key;
  int position = -1;
};

struct ParsedColumnDefinition {
  std::string name;
  ParsedTypeName type;
  bool not_null = false;
  bool null = false;  // an explicit NULL
  ParsedExprPtr default_value;
  std::optional<ParsedIdentity> identity;  // GENERATED … AS IDENTITY
  ParsedExprPtr generated;  // GENERATED ALWAYS AS (…) STORED
  std::vector<ParsedConstraint> constraints;
  std::vector<std::string> collation;  // COLLATE; empty: none
  int collation_position = -1;
  std::string compression;  // COMPRESSION; empty: not said
  std::string storage;      // likewise
  int position = -1;
};

// LIKE table INCLUDING …, among the columns of a new table.
struct ParsedLike {
  ParsedTableName table;
  size_t column = 0;  // how many columns were written before it
  bool comments = false, constraints = false, defaults = false, generated = false, identity = false, indexes = false;
  bool storage = false, compression = false;
  bool statistics = false;
};
struct ParsedIndexElement {
  std::string column;  // empty: an expression
  ParsedExprPtr expr;
  std::vector<std::string> collation;  // empty: the column's
  std::string operator_class;  // likewise
  ParsedDirection direction = ParsedDirection::kDefault;
  ParsedNulls nulls = ParsedNulls::kDefault;
  std::string exclusion_operator;
};
struct ParsedCreateTable {
  ParsedTableName table;
  bool if_not_exists = false;
  std::vector<ParsedColumnDefinition> columns;
  std::vector<ParsedConstraint> constraints;
  std::vector<ParsedLike> likes;
  std::vector<ParsedOption> options;  // WITH (…)
  OnCommit on_commit = OnCommit::kPreserveRows;  // of a temporary one, which is in schema pg_temp
  bool unlogged = false;
  std::vector<ParsedTableName> parents;
  std::optional<ParsedPartitionBound> bound;  // PARTITION OF; its columns have no types
  std::string strategy;                       // PARTITION BY
  std::vector<ParsedIndexElement> partition_key;
  std::optional<ParsedTypeName> of_type;  // OF; its columns have no types
};
struct ParsedDropTable {
  std::vector<ParsedTableName> tables;
  bool if_exists = false;
  bool cascade = false;
};
struct ParsedTruncate {
  std::vector<ParsedTableName> tables;
  bool restart_identity = false;
  bool cascade = false;
};
struct ParsedAlterTable {
  using Kind = AlterTableKind;
  struct Command {
    Kind kind = Kind::kAddColumn;
    std::string name;  // of the column, constraint, role or index; kRowSecurity: "enable", "no force"
    std::string word;  // kSetStorage, kSetCompression: which; kReplicaIdentity: as pg_class.relreplident
    int32_t number = 0;  // kSetStatistics
    int32_t column_number = 0;  // likewise, of an index's column: in place of its name
    bool if_exists = false;
    bool cascade = false;
    ParsedColumnDefinition column;  // kAddColumn; kAlterType, kOfType: its type; kAddIdentity, kSetIdentity: `identity`
    ParsedConstraint constraint;
    std::vector<ParsedOption> options;
    ParsedExprPtr expr;     // kSetDefault, kSetExpression; kAlterType: USING
    ParsedTableName other;  // the partition or the parent
    ParsedPartitionBound bound;
    int position = -1;
  };
  ParsedTableName table;
  bool if_exists = false;
  std::vector<Command> commands;
  std::string_view command = "ALTER TABLE";  // or of a view, materialized or not
};
struct ParsedRename {
  enum class Kind : uint8_t { kTable, kColumn, kConstraint, kIndex };
  Kind kind = Kind::kTable;
  ParsedTableName table;  // kIndex: the index
  bool if_exists = false;
  std::string old_name;   // of the column or constraint
  std::string new_name;
};
struct ParsedCreateIndex {
  std::string name;  // empty: to be chosen
  ParsedTableName table;
  std::string method;
  std::vector<ParsedIndexElement> elements;
  std::vector<std::string> included;
  std::vector<ParsedOption> options;
  ParsedExprPtr where;
  bool unique = false;
  bool nulls_not_distinct = false;
  bool concurrently = false;
  bool if_not_exists = false;
};
struct ParsedDropIndex {
  std::vector<ParsedTableName> indexes;
  bool if_exists = false;
  bool cascade = false;
  bool concurrently = false;
};
// ALTER INDEX … SET (…), RESET (…) and ALTER COLUMN … SET STATISTICS.
struct ParsedAlterIndex {
  struct Change {
    bool reset = false;
    std::vector<ParsedOption> options;
    std::string column;  // by its name, or
    int32_t column_number = 0;
    std::optional<int32_t> statistics;
  };
  ParsedTableName index;
  bool if_exists = false;
  std::vector<Change> changes;
  ParsedTableName attached;  // ATTACH PARTITION, in place of changes
};
struct ParsedReindex {
  enum class Kind : uint8_t { kIndex, kTable, kSchema, kDatabase };
  Kind kind = Kind::kIndex;
  ParsedTableName relation;  // kIndex, kTable
  std::string name;          // of the schema or database
  bool concurrently = false;
};
struct ParsedCopy {
  ParsedTableName table;
  std::vector<std::string> columns;
  ParsedSelectPtr query;  // COPY (query) TO, or
  std::shared_ptr<const ParsedStatement> change;  // a data change: what it RETURNs
  bool from = false;      // FROM STDIN, else TO STDOUT
  std::vector<ParsedOption> options;
  ParsedExprPtr where;
};
struct ParsedExplain {
  std::unique_ptr<ParsedStatement> statement;
  std::vector<ParsedOption> options;
};
struct ParsedTransaction {
  enum class Kind : uint8_t {
    kBegin, kCommit, kRollback, kSavepoint, kRelease, kRollbackTo, kPrepare, kCommitPrepared, kRollbackPrepared
  };
  Kind kind = Kind::kBegin;
  bool start_transaction = false;    // START TRANSACTION: another command tag than BEGIN
  std::string savepoint;
  std::string prepared;              // its identifier, of the last three kinds
  std::vector<ParsedOption> modes;   // transaction_isolation, transaction_read_only, transaction_deferrable
  bool chain = false;
};
struct ParsedSet {
  enum class Kind : uint8_t { kValue, kCurrent, kDefault, kReset, kResetAll, kTransaction, kSessionCharacteristics };
  Kind kind = Kind::kValue;
  std::string name;                  // lower case; "timezone" for SET TIME ZONE
  std::vector<std::string> values;   // as text
  bool local = false;
  std::vector<ParsedOption> modes;   // of SET TRANSACTION and SET SESSION CHARACTERISTICS
};
struct ParsedShow {
  std::string name;  // "all" for SHOW ALL
};
struct ParsedPrepare {
  std::string name;
  std::vector<ParsedTypeName> parameter_types;
  std::shared_ptr<const ParsedStatement> statement;
};
struct ParsedExecute {
  std::string name;
  std::vector<ParsedExprPtr> arguments;
};
struct ParsedDeallocate {
  std::string name;  // empty: ALL
};
struct ParsedDeclareCursor {
  std::string name;
  bool binary = false;
  bool hold = false;
  bool scroll = false;
  bool no_scroll = false;
  std::shared_ptr<const ParsedStatement> query;
};
struct ParsedFetch {
  enum class Direction : uint8_t { kForward, kBackward, kAbsolute, kRelative };
  Direction direction = Direction::kForward;
  int64_t count = 1;  // ParsedFetch::kAll: all
  std::string cursor;
  bool move = false;  // MOVE
  static constexpr int64_t kAll = INT64_MAX;
};
struct ParsedClose {
  std::string cursor;  // empty: ALL
};
// VACUUM, which has nothing to do, and ANALYZE. The tables must exist; none: all of the database.
struct ParsedVacuum {
  bool is_vacuum = true;
  bool analyzes = false;  // VACUUM ANALYZE
  std::vector<ParsedTableName> tables;
  std::vector<std::vector<std::string>> columns;  // of each table those it was named with; none: all
};
struct ParsedDiscard {
  enum class Kind : uint8_t { kAll, kPlans, kSequences, kTemp };
  Kind kind = Kind::kAll;
};
struct ParsedCheckpoint {};
struct ParsedUnsupported {
  Status status;  // 0A000, naming the construct
};

using ParsedNodeVariant =
    std::variant<ParsedSelectPtr, ParsedInsert, ParsedUpdate, ParsedDelete, ParsedCreateTable, ParsedDropTable,
                 ParsedTruncate, ParsedAlterTable, ParsedRename, ParsedCreateIndex, ParsedDropIndex, ParsedAlterIndex,
                 ParsedReindex, ParsedCopy, ParsedExplain, ParsedTransaction, ParsedSet, ParsedShow, ParsedPrepare,
                 ParsedExecute, ParsedDeallocate, ParsedDeclareCursor, ParsedFetch, ParsedClose, ParsedVacuum,
                 ParsedDiscard, ParsedCheckpoint, ParsedSetConstraints, ParsedCreateSequence, ParsedAlterSequence,
                 ParsedDropSequence, RoleStatementPtr, GrantStatementPtr, NameStatementPtr, ViewStatementPtr,
                 TypeStatementPtr, SessionStatementPtr, MergeStatementPtr, RoutineStatementPtr, StatisticsStatementPtr,
                 ReplicationStatementPtr, ParsedUnsupported>;
using ParsedNode = OutOfLine<ParsedNodeVariant>;

struct ParsedStatement {
  // The whole query string, shared by all its statements; positions count from its start.
  std::shared_ptr<const std::string> source;
  size_t begin = 0;  // this statement's bytes in it, without the semicolon and surrounding blanks
  size_t size = 0;
  int parameter_count = 0;  // the highest $n
  ParsedNode node;
  Dialect dialect = Dialect::k15;                       // by whose keywords the text was read
  std::shared_ptr<const std::string> by_ids = nullptr;  // of a standard SQL body: what the binder reads instead

  std::string_view text() const { return std::string_view(*source).substr(begin, size); }
};

}  // namespace orrery::sql
