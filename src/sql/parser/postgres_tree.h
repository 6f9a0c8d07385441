// The adapter's private heart: PostgreSQL's raw parse tree, read node by node into ours. Included by the
// postgres_*.cc files only, which must include nothing else after it: PostgreSQL's headers define macros
// with everyday names. Rule: only read the tree, never call into PostgreSQL's memory contexts.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parser.h"

extern "C" {
#include "postgres.h"
#include "nodes/parsenodes.h"
#include "nodes/pg_list.h"
#include "nodes/primnodes.h"
#include "nodes/value.h"
}
#undef printf
#undef snprintf
#undef fprintf
#undef sprintf
#undef vsnprintf
#undef vsprintf
#undef vfprintf
#undef strerror

namespace orrery::sql {

struct ChangePolicy;       // parsed_grants.h
struct GrantedRoutine;     // likewise
struct CreateTableAs;      // parsed_views.h
struct ParsedMergeAction;  // parsed_merge.h
using GroupingSets = std::vector<std::vector<uint32_t>>;

template <class N>
const N* As(const ::Node* node) {
  return reinterpret_cast<const N*>(node);
}
template <class N>
const N* Element(const ::List* list, int i) {
  return static_cast<const N*>(list_nth(list, i));
}

// Converts one statement. After the first failure every result is null or empty and status() says why.
class PostgresTree {
 public:
  PostgresTree(std::string_view query, const ParserLimits& limits) : query_(query), limits_(limits) {}

  const Status& status() const { return status_; }
  int parameter_count() const { return parameter_count_; }
  ParsedNode Statement(const ::Node* node);
  ParsedExprPtr Expression(const ::Node* node);

 private:
  using P = ParsedExpr;
  // Counts one level of nesting for its lifetime.
  struct Level {
    explicit Level(PostgresTree& tree) : tree(tree) { ++tree.depth_; }
    ~Level() { --tree.depth_; }
    PostgresTree& tree;
  };

  std::nullptr_t Fail(Status status) {
    if (status_.ok()) status_ = std::move(status);
    return nullptr;
  }
  std::nullptr_t Unsupported(std::string_view construct, int location = -1);
  std::nullptr_t SyntaxError(std::string_view message, int location);
  bool TooDeep();

  // postgres_expressions.cc
  ParsedExprPtr ExpressionOfKind(const ::Node* node);
  ParsedExprPtr Constant(const ::A_Const* node);
  ParsedExprPtr ColumnReference(const ::ColumnRef* node);
  ParsedExprPtr Operator(const ::A_Expr* node);
  ParsedExprPtr Between(const ::A_Expr* node);
  ParsedExprPtr Function(const ::FuncCall* node);
  ParsedExprPtr Case(const ::CaseExpr* node);
  ParsedExprPtr Sublink(const ::SubLink* node);
  ParsedExprPtr Keyword(const ::SQLValueFunction* node);
  ParsedWindow Window(const ::WindowDef* node);
  ParsedExprPtr Subscripts(const ::List* steps, int& next, ParsedExprPtr of);
  ParsedExprPtr Indirection(const ::A_Indirection* node);
  ParsedExprPtr Cast(const ::TypeCast* node);
  ParsedExprPtr Boolean(const ::BoolExpr* node);
  ParsedExprPtr Test(const ::BooleanTest* node);
  ParsedExprPtr Parameter(const ::ParamRef* node);
  ParsedExprPtr Make(P::Kind kind, int location, const ::List* args);
  void Expressions(const ::List* list, std::vector<ParsedExprPtr>& out);
  ParsedTypeName TypeName(const ::TypeName* node);
  std::vector<ParsedSortItem> SortItems(const ::List* list);

  // postgres_queries.cc
  ParsedSelectPtr Select(const ::Node* node);
  ParsedSelectPtr SelectOfKind(const ::SelectStmt* node);
  void SelectBlock(const ::SelectStmt* node, ParsedSelect& out);
  void SelectTail(const ::SelectStmt* node, ParsedSelect& out);
  std::vector<ParsedCte> With(const ::WithClause* node);
  std::vector<ParsedTarget> Targets(const ::List* list);
  std::vector<ParsedFromPtr> From(const ::List* list);
  ParsedFromPtr FromItem(const ::Node* node);
  ParsedFromPtr OptionsTable(const ::RangeFunction* node, const ::FuncCall* call);
  ParsedFromPtr CatalogFunction(const ::RangeFunction* node);
  ParsedFromPtr FromFunction(const ::RangeFunction* node);
  std::vector<ParsedFrom::Definition> Definitions(const ::List* list);
  ParsedFromPtr Join(const ::JoinExpr* node);
  std::vector<ParsedLocking> Locking(const ::List* list);
  ParsedTableName TableName(const ::RangeVar* node);
  ParsedAlias AliasOf(const ::Alias* node);
  ParsedNode Insert(const ::InsertStmt* node);
  ParsedNode Update(const ::UpdateStmt* node);
  ParsedNode Delete(const ::DeleteStmt* node);
  std::vector<ParsedAssignment> Assignments(const ::List* list);
  std::vector<ParsedStep> Steps(const ::List* list, int location);
  std::optional<ParsedOnConflict> OnConflict(const ::OnConflictClause* node);
  std::vector<ParsedInsert::Column> InsertedColumns(const ::List* list);
  // postgres_groups.cc
  bool HasTooMany(size_t sets);
  std::vector<uint32_t> GroupedBy(const ::Node* node, ParsedSelect& out);
  GroupingSets SetsOf(const ::Node* node, ParsedSelect& out);
  void GroupBy(const ::SelectStmt* node, ParsedSelect& out);
  // postgres_merge.cc
  ParsedMergeAction MergeAction(const ::MergeWhenClause* node);
  ParsedNode Merge(const ::MergeStmt* node);
  void SearchAndCycle(const ::CommonTableExpr* node, ParsedCte& out);
  ParsedFromPtr Sample(const ::RangeTableSample* node);

  // postgres_statements.cc
  ParsedNode StatementOfKind(const ::Node* node);
  OnCommit PlaceTemporary(const ::RangeVar* node, ::OnCommitAction action, ParsedTableName& name);
  ParsedNode CreateTable(const ::CreateStmt* node);
  ParsedColumnDefinition Column(const ::ColumnDef* node, std::string_view table);
  void ColumnConstraint(const ::Constraint* node, std::string_view table, ParsedColumnDefinition& out);
  std::optional<ParsedConstraint> TableConstraint(const ::Constraint* node);
  // postgres_foreign_keys.cc
  ParsedForeignKey ForeignKey(const ::Constraint* node);
  void ConstraintAttribute(const ::List* constraints, int position, ParsedColumnDefinition& out);
  ParsedNode SetConstraints(const ::ConstraintsSetStmt* node);
  ParsedNode DropTable(const ::DropStmt* node);
  ParsedNode Truncate(const ::TruncateStmt* node);
  ParsedNode AlterTable(const ::AlterTableStmt* node);
  ParsedAlterTable::Command AlterCommand(const ::AlterTableCmd* node, std::string_view table);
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
  ParsedNode Reindex(const ::ReindexStmt* node);
  void KeyConstraint(const ::Constraint* node, ParsedConstraint& out);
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
  static ParsedNode DropSubscription(const ::DropSubscriptionStmt* node);
  // postgres_sessions.cc
  std::optional<ParsedNode> TriggerSwitch(const ::AlterTableStmt* node);
  ParsedNode AboutSessions(const ::Node* node);
  ParsedNode LockTable(const ::LockStmt* node);
  ParsedNode ExtensionToCreate(const ::CreateExtensionStmt* node);
  static ParsedNode ExtensionToDrop(const ::DropStmt* node);

  std::string_view query_;
  const ::IntoClause* into_ = nullptr;  // of SELECT INTO: the one that may be there
  const ParserLimits& limits_;
  int depth_ = 0;
  int expression_depth_ = 0;
  int parameter_count_ = 0;
  Status status_;
};

ParsedRoleName RoleOf(const ::RoleSpec* node);  // postgres_grants.cc
inline std::string Text(const char* s) { return s ? s : ""; }
std::vector<std::string> Strings(const ::List* list);
std::string WithKind(std::string_view command, ::ObjectType type);  // postgres_refused.cc: "DROP OPERATOR"
std::string_view AlterationName(::AlterTableType type);  // likewise: "SET TABLESPACE"
// The value of a DefElem or SET argument as text.
std::string ValueText(const ::Node* node);
// One of SET's values. Names of schemas are quoted where they need it, as the setting is a list of them.
std::string SettingText(const ::VariableSetStmt* node, int i);

}  // namespace orrery::sql
