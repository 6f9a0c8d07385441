// DdlBinder binds schema changes. It handles CREATE TABLE and ALTER TABLE, and owns a binder for each other family of
// statements.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/alter_steps.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/ddl/grant_binder.h"
#include "sql/binder/ddl/index_binder.h"
#include "sql/binder/ddl/sequence_binder.h"
#include "sql/binder/ddl/type_ddl_binder.h"
#include "sql/binder/ddl/view_ddl_binder.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"

namespace orrery::sql {

class DdlBinder {
 public:
  DdlBinder(BindContext& context, ExpressionBinder& expressions, QueryBinder& queries, RowBinder& rows)
      : context_(context),
        catalog_(expressions.catalog()),
        collations_(expressions.collations()),
        coercer_(expressions.coercer()),
        expressions_(expressions),
        definitions_(context, expressions),
        sequences_(context, expressions.catalog()),
        indexes_(context, expressions, definitions_),
        types_(context, expressions, definitions_),
        views_(context, expressions, queries, rows),
        grants_(context, expressions, queries.tables()) {}
  DdlBinder(const DdlBinder&) = delete;
  DdlBinder& operator=(const DdlBinder&) = delete;

  // Binds all steps of a schema change against the current catalog.
  StatusOr<BoundNode> Node(const ParsedStatement& statement);
  // See Binder::BindNextStep.
  StatusOr<std::optional<BoundDdl>> NextStep(const ParsedStatement& statement, SchemaSteps& steps);

 private:
  struct AlterState;

  // bind_schema.cc
  StatusOr<BoundNode> CreateTable(const ParsedCreateTable& create);
  Status DefineCheck(const ParsedConstraint& constraint, TableDescriptor& table);
  StatusOr<std::optional<BoundDdl>> AddPostponed(const ParsedCreateTable& create, SchemaSteps& steps);
  Status Define(const ParsedCreateTable& create, CreateTableCommand& command);
  StatusOr<BoundNode> Rename(const ParsedRename& rename);

  // bind_partitions.cc
  Status InheritColumns(const ParsedCreateTable& create, CreateTableCommand& command);
  // Gives the column its id, and adds it or merges it with an inherited one.
  Status AddOwnColumn(ColumnDescriptor& column, CreateTableCommand& command) const;
  Status PartitionColumnOptions(const ParsedColumnDefinition& parsed, TableDescriptor& table);
  Status PartitionBy(const ParsedCreateTable& create, TableDescriptor& table);
  StatusOr<PartitionBound> BoundOf(const ParsedPartitionBound& parsed, const TableDescriptor& parent);
  StatusOr<std::vector<PartitionValue>> RangeLimit(const std::vector<ParsedExprPtr>& parsed,
                                                   const TableDescriptor& parent, const std::string& word);
  StatusOr<PartitionValue> BoundValue(const ParsedExpr& parsed, const TableDescriptor& parent, size_t part);
  StatusOr<BoundDdl> LinkTables(const ParsedAlterTable::Command& parsed, const Table& table);

  // bind_like.cc
  StatusOr<TablePtr> LikeTable(const ParsedLike& like);
  Status LikeColumns(const ParsedLike& like, CreateTableCommand& command);
  Status LikeConstraints(const ParsedLike& like, const Table& from, TableDescriptor& table) const;

  // bind_foreign_key.cc
  StatusOr<AddForeignKeyCommand> ForeignKeyOf(const ParsedConstraint& constraint) const;

  // bind_alter.cc
  StatusOr<BoundNode> AlterTable(const ParsedAlterTable& alter);
  StatusOr<BoundDdl> AlterStep(const ParsedAlterTable& alter, const std::vector<AlterItem>& items, SchemaSteps& steps);
  Status AlterAction(const ParsedAlterTable::Command& command, AlterState& state);
  Status AddColumnAction(const ParsedAlterTable::Command& command, AlterState& state);
  void SetNotNull(const ColumnDescriptor& column, AlterState& state);
  Status AddConstraint(const ParsedConstraint& constraint, AlterState& state);
  Status AlterColumn(const ParsedAlterTable::Command& command, AlterState& state);
  Status AlterType(const ParsedAlterTable::Command& command, AlterState& state);
  Status AlterTypeOfFamily(const ParsedAlterTable::Command& command, AlterState& state);
  Status ExpressionsOfType(const AlterState& state, AlterTypeCommand& command);
  Status TuneColumn(const ParsedAlterTable::Command& parsed, AlterState& state);
  Status Validate(const std::string& constraint, AlterState& state);

  BindContext& context_;
  CatalogResolver& catalog_;
  CollationResolver& collations_;
  TypeCoercer& coercer_;
  ExpressionBinder& expressions_;
  DefinitionBinder definitions_;
  SequenceBinder sequences_;
  IndexBinder indexes_;
  TypeDdlBinder types_;
  ViewDdlBinder views_;
  GrantBinder grants_;
};

}  // namespace orrery::sql
