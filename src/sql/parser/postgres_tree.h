// The adapter's private heart: PostgreSQL's raw parse tree, read node by node into ours. Included by the
// postgres_*.cc files only, which must include nothing else after it: PostgreSQL's headers define macros
// with everyday names. Rule: only read the tree, never call into PostgreSQL's memory contexts.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parser.h"
#include "sql/parser/conversion_state.h"
#include "sql/parser/postgres_query_tree.h"

namespace orrery::sql {

struct ChangePolicy;       // parsed_grants.h
struct GrantedRoutine;     // likewise
struct CreateTableAs;      // parsed_views.h

// Converts one statement. After the first failure every result is null or empty and status() says why.
class PostgresTree {
 public:
  PostgresTree(std::string_view query, std::string_view statement, const ParserLimits& limits)
      : state_(query, statement, limits) {}

  const Status& status() const { return state_.status(); }
  int parameter_count() const { return queries_.parameter_count(); }
  ParsedNode Statement(const ::Node* node);

 private:
  // postgres_statements.cc
  ParsedNode StatementOfKind(const ::Node* node);
  OnCommit PlaceTemporary(const ::RangeVar* node, ::OnCommitAction action, ParsedTableName& name);
  ParsedNode CreateTable(const ::CreateStmt* node);
  ParsedColumnDefinition Column(const ::ColumnDef* node, std::string_view table);
  void ColumnConstraint(const ::Constraint* node, std::string_view table, ParsedColumnDefinition& out);
  std::optional<ParsedConstraint> TableConstraint(const ::Constraint* node);
  // postgres_routines.cc
  ParsedNode RuleToCreate(const ::RuleStmt* node);
  // postgres_foreign_keys.cc
  ParsedForeignKey ForeignKey(const ::Constraint* node);
  void ConstraintAttribute(const ::List* constraints, int position, ParsedColumnDefinition& out);
  ParsedNode SetConstraints(const ::ConstraintsSetStmt* node);
  ParsedNode DropTable(const ::DropStmt* node);
  ParsedNode Truncate(const ::TruncateStmt* node);
  ParsedNode AlterTable(const ::AlterTableStmt* node);
  ParsedAlterTable::Command AlterCommand(const ::AlterTableCmd* node, std::string_view table);
  bool KeepsPlacement(const ::AlterTableCmd* node);
  static bool TuningCommand(const ::AlterTableCmd* node, ParsedAlterTable::Command& out);  // false: it is none
  std::string RoleName(const ::RoleSpec* node);
  ParsedNode Rename(const ::RenameStmt* node);
  std::vector<ParsedTableName> DroppedNames(const ::DropStmt* node);
  ParsedNode Copy(const ::CopyStmt* node);
  ParsedNode Explain(const ::ExplainStmt* node);
  ParsedNode Transaction(const ::TransactionStmt* node);
  ParsedNode Set(const ::VariableSetStmt* node);
  ParsedNode Prepare(const ::PrepareStmt* node);
  ParsedNode Execute(const ::ExecuteStmt* node);
  ParsedNode DeclareCursor(const ::DeclareCursorStmt* node);
  ParsedNode Fetch(const ::FetchStmt* node);
  ParsedNode Vacuum(const ::VacuumStmt* node);
  ParsedNode Discard(const ::DiscardStmt* node);
  std::shared_ptr<const ParsedStatement> Nested(const ::Node* node);
  std::vector<ParsedOption> Options(const ::List* list);
  ParsedTableName QualifiedName(const ::List* names);

  // postgres_indexes.cc
  ParsedNode CreateIndex(const ::IndexStmt* node);
  ParsedIndexElement IndexElement(const ::IndexElem* node);
  ParsedNode AlterIndex(const ::AlterTableStmt* node);
  ParsedNode DropIndex(const ::DropStmt* node);
  ParsedNode Cluster(const ::ClusterStmt* node);
  ParsedNode Reindex(const ::ReindexStmt* node);
  void Exclusion(const ::Constraint* node, ParsedConstraint& out);
  void KeyConstraint(const ::Constraint* node, ParsedConstraint& out);
  // postgres_partitions.cc
  void Hierarchy(const ::CreateStmt* node, ParsedCreateTable& out);
  ParsedPartitionBound BoundSpec(const ::PartitionBoundSpec* node);
  bool LinkCommand(const ::AlterTableCmd* node, ParsedAlterTable::Command& out);  // false: it is none
  // postgres_statistics.cc
  StatisticsStatementPtr Statistics(const ::Node* node);  // null for other statements
  ReplicationStatementPtr Replication(const ::Node* node);  // likewise

  // postgres_sequences.cc
  std::vector<ParsedSequenceOption> SequenceOptions(const ::List* list);
  ParsedNode CreateSequence(const ::CreateSeqStmt* node);
  ParsedNode AlterSequence(const ::AlterSeqStmt* node);
  ParsedNode RenameSequence(const ::RenameStmt* node);
  ParsedNode GiveSequence(const ::AlterTableStmt* node);
  ParsedNode DropSequence(const ::DropStmt* node);
  void Identity(const ::Constraint* node, const std::string& of, ParsedColumnDefinition& out);
  void ChangeIdentity(const ::AlterTableCmd* node, ParsedAlterTable::Command& out);
  // postgres_views.cc
  ParsedNode Query(const ::Node* node);  // SELECT, which may be SELECT INTO
  ParsedNode MakeTableAs(const ::IntoClause* into, struct CreateTableAs&& out, std::string_view command);
  ParsedNode CreateTableAs(const ::CreateTableAsStmt* node);
  ParsedLike Like(const ::TableLikeClause* node);
  ParsedNode CreateView(const ::ViewStmt* node);
  ParsedNode DropViews(const ::DropStmt* node);
  std::optional<ParsedNode> TuneView(const ::AlterTableStmt* node);
  ParsedNode AlterView(const ::AlterTableStmt* node);
  ParsedNode RenameView(const ::RenameStmt* node);
  ParsedNode RefreshView(const ::RefreshMatViewStmt* node);
  // postgres_grants.cc
  GrantedRoutine Routine(const ::ObjectWithArgs* node);
  ParsedNode GrantOrRevoke(const ::GrantStmt* node);
  ParsedNode DefaultPrivileges(const ::AlterDefaultPrivilegesStmt* node);
  ParsedNode Owner(const ::AlterOwnerStmt* node);
  ParsedNode CreatePolicy(const ::CreatePolicyStmt* node);
  ParsedNode AlterPolicy(const ::AlterPolicyStmt* node);
  void PolicyConditions(const ::Node* qual, const ::Node* with_check, ChangePolicy& out);
  static ParsedNode DropPolicy(const ::DropStmt* node);
  ParsedNode RenamePolicy(const ::RenameStmt* node);
  // postgres_roles.cc
  ParsedNode Role(const ::Node* node);
  // postgres_types.cc
  static bool IsAboutTypes(const ::Node* node);
  ParsedNode Type(const ::Node* node);
  ParsedNode CreateDomainOf(const ::CreateDomainStmt* node);
  ParsedNode AlterDomainOf(const ::AlterDomainStmt* node);
  static ParsedNode RenameType(const ::RenameStmt* node);
  // postgres_names.cc
  std::optional<ParsedNode> Names(const ::Node* node);
  ParsedNode CreateSchema(const ::CreateSchemaStmt* node);
  ParsedNode SetSchema(const ::AlterObjectSchemaStmt* node);
  ParsedNode Comment(const ::CommentStmt* node);
  // postgres_refused.cc
  static ParsedNode NotYet(const ::Node* node);  // 0A000, with the statement's name
  ParsedNode DropOther(const ::DropStmt* node);
  // postgres_sessions.cc
  std::optional<ParsedNode> TriggerSwitch(const ::AlterTableStmt* node);
  ParsedNode AboutSessions(const ::Node* node);
  ParsedNode LockTable(const ::LockStmt* node);
  ParsedNode ExtensionToCreate(const ::CreateExtensionStmt* node);

  ConversionState state_;
  PostgresQueryTree queries_{state_};
};

// postgres_routines.cc. Returns nullopt if the statement is not about routines or triggers.
std::optional<ParsedNode> ConvertRoutineStatement(const ::Node* node, ConversionState& state,
                                                  PostgresQueryTree& queries);
ParsedRoleName RoleOf(const ::RoleSpec* node);  // postgres_grants.cc
std::string WithKind(std::string_view command, ::ObjectType type);  // postgres_refused.cc: "DROP OPERATOR"
std::string_view AlterationName(::AlterTableType type);  // likewise: "SET TABLESPACE"
// The target of SET STATISTICS, which is null for DEFAULT.
inline int32_t StatisticsTarget(const ::Node* node) { return node != nullptr ? int32_t(intVal(node)) : -1; }
// The value of a DefElem or SET argument as text.
std::string ValueText(const ::Node* node);
// One of SET's values. Names of schemas are quoted where they need it, as the setting is a list of them.
std::string SettingText(const ::VariableSetStmt* node, int i);

}  // namespace orrery::sql
