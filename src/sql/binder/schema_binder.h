// SchemaBinder: the binder of statements that change tables, indexes and sequences. What a table keeps of them
// (defaults, conditions, generated columns) is bound once, to be checked, and kept as text.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/ddl/type_commands.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

struct AlterItem;
struct GrantPrivileges;
struct GrantedObject;
struct GrantedRoutine;
struct ViewStatement;
struct CreateTableAs;
struct CreateView;
struct AlterView;
struct RefreshView;
struct CreateViewCommand;

class SchemaBinder final : public StatementBinder {
 public:
  using StatementBinder::StatementBinder;

  StatusOr<std::optional<BoundDdl>> NextStep(const ParsedStatement& statement, SchemaSteps& steps);  // bind_alter.cc
  // definition_upgrade.cc: a stored text, which is a member of the descriptor, with references by id. One call each.
  StatusOr<std::string> QueryById(const std::string& sql, CreateViewCommand& view);
  StatusOr<std::string> ExpressionById(const std::string& sql, const TableDescriptor& table);
  StatusOr<std::string> ExpressionById(const std::string& sql, const TypeDescriptor& domain);

 private:
  // bind_schema.cc
  StatusOr<BoundNode> Node(const ParsedStatement& statement) override;
  struct StoredKind {         // of an expression that a table's descriptor keeps, for errors
    std::string_view clause;  // "check constraints"
    std::string_view name;    // "check constraint"
  };
  static constexpr StoredKind kIndexExpression{"index expressions", "index expression"};
  static constexpr StoredKind kIndexPredicate{"index predicates", "index predicate"};
  StatusOr<BoundNode> CreateTable(const ParsedCreateTable& create);
  Status Define(const ParsedCreateTable& create, CreateTableCommand& command);
  StatusOr<BoundNode> Rename(const ParsedRename& rename);
  StatusOr<Oid> CollationOfColumn(const ParsedColumnDefinition& column, Type type);
  StatusOr<ColumnDescriptor> ColumnOf(const ParsedColumnDefinition& column, std::string_view table);
  StatusOr<std::string> DefaultSql(const ParsedExprPtr& expr, const ColumnDescriptor& column);
  static bool IsNoDefault(std::string_view default_sql, const ColumnDescriptor& column);
  StatusOr<std::string> CheckSql(const ParsedExpr& expr, const TableDescriptor& table);
  ExprOr RowExpression(const ParsedExpr& expr, const TableDescriptor& table, const StoredKind& kind);
  static std::string StoredSql(const ExprPtr& expr);
  Status Generate(const ParsedExpr& expr, const TableDescriptor& table, ColumnDescriptor& column);

  // While it lives, errors of ALTER TABLE have no position: PostgreSQL reads these parts again, without the query.
  class Unplaced {
   public:
    explicit Unplaced(SchemaBinder& binder) : places_(binder.places_), before_(binder.places_) {
      places_ = before_ && !binder.alters_;
    }
    ~Unplaced() { places_ = before_; }
    Unplaced(const Unplaced&) = delete;
    Unplaced& operator=(const Unplaced&) = delete;

   private:
    bool& places_;
    const bool before_;
  };

  // bind_table_as.cc
  StatusOr<BoundDdl> TableAs(const CreateTableAs& create);
  StatusOr<BoundDdl> RowsOf(Output output, const TablePtr& table);
  Status AddResultColumns(const std::vector<ResultColumn>& result, const std::vector<std::string>& names,
                          TableDescriptor& table) const;
  // LIKE: columns of other tables, and what else of them was asked for.
  StatusOr<TablePtr> LikeTable(const ParsedLike& like);
  Status LikeColumns(const ParsedLike& like, CreateTableCommand& command);
  Status LikeConstraints(const ParsedLike& like, const Table& from, size_t first, TableDescriptor& table) const;

  // bind_view_statements.cc
  StatusOr<std::optional<BoundDdl>> ViewStep(const ParsedStatement& statement, SchemaSteps& steps);
  StatusOr<BoundDdl> View(const CreateView& create, const ParsedStatement& statement);
  StatusOr<BoundDdl> MaterializedView(const CreateTableAs& create, const ParsedStatement& statement);
  // The query of a view as its descriptor keeps it, and what it needs.
  Status Keep(const ParsedStatement& statement, CreateViewCommand& command);
  StatusOr<std::vector<std::string>> ViewOptions(const std::vector<ParsedOption>& options) const;
  StatusOr<BoundDdl> Alter(const AlterView& alter) const;
  StatusOr<BoundDdl> NoRowsOf(const TablePtr& view);
  StatusOr<std::optional<BoundDdl>> Refresh(const RefreshView& refresh, SchemaSteps& steps, int step);

  // bind_grant.cc: the functions, types and languages that a GRANT is about.
  Status FindGranted(GrantPrivileges& grant);
  StatusOr<GrantedObject> FindGranted(const GrantedRoutine& routine, std::string_view word);

  // bind_policy.cc
  StatusOr<BoundNode> Grants(const GrantStatementPtr& statement);
  StatusOr<std::string> PolicySql(const ParsedExprPtr& condition, const std::string& written, const TablePtr& table);

  // bind_type_ddl.cc
  StatusOr<BoundNode> Types(const TypeStatementPtr& statement);
  Status Define(const CreateComposite& create, TypeDescriptor& out);
  Status Define(const CreateDomain& create, const std::string& name, TypeDescriptor& out);
  Status Alter(const AlterDomain& action, const ParsedTypeName& name, TypeDescriptor& made, BoundDdl& out);
  StatusOr<TypeAttribute> AttributeOf(const ParsedColumnDefinition& parsed);
  StatusOr<std::optional<std::string>> DomainDefaultSql(const ParsedExprPtr& expr, const std::string& name, Type base);
  StatusOr<DomainCheck> CheckOf(const ParsedConstraint& check, Type base);
  Status CheckRows(Oid domain, const std::string& condition, BoundDdl& out);  // an empty one: of NOT NULL

  // bind_alter.cc
  struct AlterState;
  StatusOr<BoundNode> AlterTable(const ParsedAlterTable& alter);
  StatusOr<BoundDdl> AlterStep(const ParsedAlterTable& alter, const std::vector<AlterItem>& items, SchemaSteps& steps);
  Status AlterAction(const ParsedAlterTable::Command& command, AlterState& state);
  Status AddColumnAction(const ParsedAlterTable::Command& command, AlterState& state);
  Status AddConstraint(const ParsedConstraint& constraint, AlterState& state);
  Status AlterColumn(const ParsedAlterTable::Command& command, AlterState& state);
  Status AlterType(const ParsedAlterTable::Command& command, AlterState& state);
  Status ExpressionsOfType(const AlterState& state, AlterTypeCommand& command);
  StatusOr<std::string> ConditionAgain(const std::string& sql, const TableDescriptor& table, const StoredKind& kind);
  Status Validate(const std::string& constraint, AlterState& state);

  // bind_index.cc
  StatusOr<BoundNode> CreateIndex(const ParsedCreateIndex& create);
  StatusOr<BoundNode> AlterIndex(const ParsedAlterIndex& alter);
  StatusOr<BoundNode> Reindex(const ParsedReindex& reindex) const;
  Status AddKey(const ParsedConstraint& constraint, TableDescriptor& table);
  enum class KeyOf : uint8_t { kNewTable, kTable };
  StatusOr<std::vector<uint32_t>> KeyColumns(const ParsedConstraint& constraint, const TableDescriptor& table,
                                             KeyOf of);
  Status NoKeyColumn(const ParsedConstraint& constraint, const std::string& name, const TableDescriptor& table,
                     KeyOf of) const;
  StatusOr<IndexDescriptor> UniqueIndex(const ParsedConstraint& constraint, const TableDescriptor& table, KeyOf of);
  Status CheckImmutable(const Expr& expr, const StoredKind& kind) const;  // entries are made once
  Status CheckKeyIndex(const ParsedConstraint& constraint, const Table& table);
  Status NoTableToChange(const ParsedTableName& name);
  Status TuneColumn(const ParsedAlterTable::Command& parsed, AlterState& state);
  Status OrderOfPart(const ParsedIndexElement& element, Oid type, IndexPart& part);
  StatusOr<AddForeignKeyCommand> ForeignKeyOf(const ParsedConstraint& constraint) const;  // bind_foreign_key.cc
  StatusOr<IndexPart> IndexPartOf(const ParsedIndexElement& element, std::string_view method,
                                  const TableDescriptor& table);
  Status ClassOfInverted(const ParsedIndexElement& element, Oid type, IndexPart& part) const;
  Status IncludeColumns(std::span<const std::string> names, const TableDescriptor& table, IndexDescriptor& index) const;
  Status IndexMethod(const ParsedCreateIndex& create, IndexDescriptor& index) const;
  static bool IsRepeated(const IndexDescriptor& index, const TableDescriptor& table);
};

}  // namespace orrery::sql
