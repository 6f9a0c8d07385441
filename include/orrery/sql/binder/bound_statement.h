// BoundStatement: a statement with every name and type resolved. Produced by the binder, read by the
// optimizer (queries and data changes), the catalog (schema changes) and the session (the rest).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "orrery/base/out_of_line.h"
#include "orrery/sql/binder/constant_errors.h"
#include "orrery/sql/binder/relation.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/types/encoding.h"

namespace orrery::sql {

// A result column as RowDescription has it.
struct ResultColumn {
  std::string name;
  Type type;
  uint32_t table_oid = 0;  // 0: not a plain column
  uint16_t column_number = 0;
  // What a prepared statement tells before it has a plan, where that differs from type.typmod.
  std::optional<int32_t> declared_modifier = std::nullopt;
};

struct BoundQuery {
  RelationPtr root;
  std::vector<ResultColumn> result;  // root->columns, one for one
};

// What a check is of. Row security's fail unless they are true, a constraint when it is false.
enum class CheckKind : uint8_t {
  kConstraint,
  kInserted,  // row security, of a row that INSERT makes
  kUpdated,   // of one that an UPDATE has changed, ON CONFLICT's too
  kExisting,  // of the row that ON CONFLICT DO UPDATE has found
  kView,      // WITH CHECK OPTION, of a row that is written through a view
  kMatched,   // of the row that MERGE is about to change
  kVisible,   // of the row that ON CONFLICT DO UPDATE has found: the view that the statement names must show it
};
struct BoundCheck {
  ExprPtr expr;  // over the new row's columns
  std::string name;
  CheckKind kind = CheckKind::kConstraint;
};

struct ExclusionRule {
  ExprPtr conflict;  // over slots: the index parts of one row, then of another. Null if all operators are =
  std::shared_ptr<const RoutineSet> routines;  // a deferred check outlives its plan
  IndexExprs exprs = {};                       // in a physical plan
};

class PartitionMap;

// A foreign key between two tables, either of which is written. Of a deferrable UNIQUE or EXCLUDE both are its table,
// and `foreign_key` is its index in Table::indexes.
struct ForeignKeyUse {
  TablePtr child;
  TablePtr parent;
  uint32_t foreign_key = 0;  // in child->descriptor.foreign_keys
  TablePtr partition = nullptr;  // of `parent`: the one whose rows change, or are looked for
  std::shared_ptr<const ExclusionRule> exclusion = nullptr;
  std::shared_ptr<const PartitionMap> parent_partitions = nullptr;  // if the child is written
};

// A partition's rows must have keys that each of its ancestors routes towards it.
struct PartitionCheck {
  std::shared_ptr<const PartitionMap> partitions;
  uint32_t position = 0;
  std::vector<ExprPtr> key;
};

// One assignment per column; expressions over the columns of `input`.
struct BoundAssignment {
  uint32_t ordinal = 0;
  ExprPtr expr;
};

// What a table asks of each of its rows. Expressions are over the row's columns: `new_row` or `old_row` of a statement.
struct BoundTargetRow;
struct BoundRowRules {
  std::vector<BoundCheck> checks;
  std::vector<BoundAssignment> generated;  // computed after all others, before the checks
  std::vector<IndexExprs> indexes;         // of those that have any
  std::vector<ForeignKeyUse> references;   // from this table
  std::vector<ForeignKeyUse> referenced_by;
  std::vector<ForeignKeyUse> unique_keys;  // deferrable ones, and exclusion constraints
  std::shared_ptr<const BoundTargetRow> target = nullptr;
  std::vector<PartitionCheck> partition_checks = {};
  std::vector<ExprPtr> partition_key = {};  // of a partitioned table
  // A family table has only checks of policies and views. The other rules are those of its members.
  std::shared_ptr<const TableFamily> family = nullptr;
  std::vector<BoundRowRules> members = {};
};
// What a row becomes in Table::target, while an online schema change is in progress.
struct BoundTargetRow {
  std::vector<ExprPtr> values;  // over the table's row, by the target's ordinals
  std::vector<ColumnId> row;    // what `rules` are over
  BoundRowRules rules;
};

struct BoundOnConflict {
  ParsedOnConflict::Action action = ParsedOnConflict::Action::kNothing;
  std::vector<uint32_t> arbiters;  // unique indexes (in Table::indexes) whose keys are looked at; others are 23505
  bool has_target = false;
  // ColumnIds of the existing row and of `excluded`, by ordinal: what `set` and `where` are over.
  std::vector<ColumnId> existing;
  std::vector<ColumnId> excluded;
  std::vector<BoundAssignment> set;
  ExprPtr where;
};

// INSERT. `input` gives full rows: one column a table column, by ordinal, defaults filled in. The rules and
// RETURNING are over `new_row`, the ColumnIds of the row as stored, by ordinal.
struct BoundInsert {
  TablePtr table;
  RelationPtr input;
  std::vector<ColumnId> new_row;
  BoundRowRules rules;
  std::optional<BoundOnConflict> on_conflict;
  std::vector<ExprPtr> returning;
  std::vector<ResultColumn> result;
};

// UPDATE and DELETE. `input` gives the rows to change; its columns include `old_row` (by ordinal) from the
// target's scan. RETURNING is over `new_row` and the other columns of `input` (DELETE: over old_row).
struct BoundUpdate {
  TablePtr table;
  RelationPtr input;
  std::vector<ColumnId> old_row;
  std::vector<ColumnId> new_row;
  std::vector<BoundAssignment> set;
  BoundRowRules rules;
  std::vector<ExprPtr> returning;
  std::vector<ResultColumn> result;
};
struct BoundDelete {
  TablePtr table;
  RelationPtr input;
  std::vector<ColumnId> old_row;
  BoundRowRules rules;  // without checks and generated columns
  std::vector<ExprPtr> returning;
  std::vector<ResultColumn> result;
};

// MERGE. `input` joins the source with the target; its columns include `old_row` (by ordinal), which is NULL, the key
// too, where there is no row of the target. The rules are over `new_row`.
struct BoundMergeAction {
  enum class Match : uint8_t { kBoth, kSourceOnly, kTargetOnly };  // which rows there are
  enum class Kind : uint8_t { kNothing, kInsert, kUpdate, kDelete };
  Match match = Match::kSourceOnly;
  Kind kind = Kind::kNothing;
  ExprPtr condition;                 // all are over the columns of `input`; null: none
  std::vector<BoundAssignment> set;  // kUpdate; kInsert: of all columns
};
struct BoundMerge {
  TablePtr table;
  RelationPtr input;
  ExprPtr on;  // what makes a row of the target match: one that has changed since it was read is looked at again
  ExprPtr target_condition;  // of policies and views, which such a row must still satisfy; null: none
  std::vector<ColumnId> old_row;
  std::vector<ColumnId> new_row;
  BoundRowRules inserted, updated, deleted;
  std::vector<BoundMergeAction> actions;
  // Columns that are NULL where that side has no row. Null if the source always has one, or the target has a key.
  ExprPtr source_presence, target_presence;
  // RETURNING is over `new_row`, which for DELETE is the old row, the other columns of `input`, and `action_name`.
  ColumnId action_name = 0;
  std::vector<ExprPtr> returning;
  std::vector<ResultColumn> result;
};

enum class CopyFormat : uint8_t { kText, kCsv, kBinary };
struct CopyOptions {
  CopyFormat format = CopyFormat::kText;
  char delimiter = '\t';
  std::string null_text = "\\N";
  bool header = false;
  bool header_match = false;
  char quote = '"';
  char escape = '"';
  std::vector<uint32_t> force_quote;  // positions among the copied columns
  bool force_quote_all = false;
  std::vector<uint32_t> force_not_null;
  std::vector<uint32_t> force_null;
  std::optional<Encoding> encoding;  // of the file; else the client's
  std::optional<std::string> default_text;
  bool skips_bad_rows = false;  // ON_ERROR ignore
  bool is_verbose = false;      // LOG_VERBOSITY verbose
};
struct BoundStatement;
struct BoundCopy {
  bool from = false;
  CopyOptions options;
  std::vector<std::string> column_names;  // as copied, for HEADER
  std::vector<Type> column_types;
  std::vector<std::shared_ptr<const CastPath>> column_checks;  // FROM: of domains; null where there are none
  std::vector<bool> has_default;                               // FROM: whether the option DEFAULT may mark the column
  // FROM: an INSERT whose input has a kExternal leaf of these columns. With the option DEFAULT, a boolean for each
  // follows, which asks for its default. TO: a query.
  std::shared_ptr<const BoundStatement> statement;
};

struct ExplainOptions {
  bool analyze = false;
  bool verbose = false;
  bool costs = true;
  bool timing = true;
  bool summary = false;
  bool buffers = false;
  bool wal = false;
  bool settings = false;
  bool generic_plan = false;
  bool memory = false;
  enum class Serialize : uint8_t { kNone, kText, kBinary } serialize = Serialize::kNone;
  enum class Format : uint8_t { kText, kJson, kXml, kYaml } format = Format::kText;
};
struct BoundExplain {
  ExplainOptions options;
  std::shared_ptr<const BoundStatement> statement;
};

struct BoundDdl {
  DdlCommand command;
  // Queries to parse, bind and run after the command, in the same transaction; a row in the answer is that
  // error: existing rows against a new CHECK or NOT NULL.
  using Validation = DdlValidation;
  std::vector<Validation> validations;
  // In place of the command: an INSERT of the rows of a table that the step before has made.
  std::shared_ptr<const BoundStatement> rows = nullptr;
};

// Everything that needs no catalog: the session reads ParsedStatement::node itself.
struct BoundUtility {};

using BoundNodeVariant =
    std::variant<BoundQuery, BoundInsert, BoundUpdate, BoundDelete, BoundMerge, BoundCopy, BoundExplain, BoundDdl,
                 BoundUtility>;
using BoundNode = OutOfLine<BoundNodeVariant>;

// What the names of user-defined types and of enum labels in a statement meant. A prepared statement keeps these
// meanings when it is bound again after a rename.
struct ResolvedNames {
  std::map<std::string, Oid> types;
  std::map<std::pair<Oid, std::string>, Datum> literals;
};

struct BoundStatement {
  BoundNode node;
  std::vector<Type> parameter_types;          // final: none is unknown
  std::vector<TableUse> uses;                 // tables it was bound against
  std::vector<RequiredPrivilege> privileges;  // that whoever runs it must have
  std::vector<Oid> functions;                 // and that it calls: the same must have EXECUTE on them
  // Row security has a say in it: the plan is for this role, and for Access as it is now.
  std::optional<RoleId> made_for;
  // It has to do with types that users make: its plan is for Access as it is now.
  bool names_types = false;
  bool calls_volatile = false;  // RoutineUses::calls_volatile
  ResolvedNames resolved;
  // False if its plan depends on more than text, types and `uses` (settings folded in): do not cache it.
  bool cacheable = true;
  std::string_view command;        // "SELECT", "INSERT": how the command tag begins
  ConstantErrors constant_errors;  // of a query or data change: whoever runs it looks first

  // The result columns; empty for statements without rows.
  const std::vector<ResultColumn>& result() const;
};

}  // namespace orrery::sql
