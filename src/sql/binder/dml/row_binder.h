// RowBinder binds what a table's definition implies for the rows that a statement writes: defaults, identity and
// generated columns, constraints and index expressions.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

class RowBinder {
 public:
  enum class RowChange : uint8_t {
    kWrite,
    kDelete,
    kMove
  };  // kMove: a table job copies the row; no foreign key checks

  RowBinder(BindContext& context, ExpressionBinder& expressions, TableBinder& tables)
      : context_(context),
        catalog_(expressions.catalog()),
        coercer_(expressions.coercer()),
        expressions_(expressions),
        tables_(tables) {}

  // `row` has the id of each of the table's columns, by ordinal.
  StatusOr<BoundRowRules> RowRules(const TablePtr& table, std::span<const ColumnId> row, RowChange change);
  StatusOr<ExprPtr> Default(const Table& table, uint32_t ordinal);
  // Projects `exprs`, one for each of the table's columns, over `input`.
  RelationPtr FullRow(const Table& table, RelationPtr input, std::vector<ExprPtr> exprs);
  Status CheckNotGenerated(const Table& table, std::span<const uint32_t> columns) const;
  // Whether INSERT stores the given value, rather than the next value of an identity column.
  StatusOr<bool> TakesValue(ParsedInsert::Overriding overriding, const ColumnDescriptor& column) const;
  // Returns 428C9 if UPDATE may set the column only to DEFAULT.
  Status CheckAssigned(const ColumnDescriptor& column) const;

  // Binds the INSERT that copies the rows of a table job.
  StatusOr<BoundStatement> JobInsert(const TableJob& job);

 private:
  // Inserting into a table with an identity column requires no privilege on its sequence.
  static ExprPtr WithoutAsking(const ExprPtr& next_value);

  StatusOr<std::vector<BoundCheck>> Checks(const Table& table, std::span<const ColumnId> row);
  Status ForeignKeys(const TablePtr& table, BoundRowRules& out);
  StatusOr<std::shared_ptr<const ExclusionRule>> Exclusion(const Table& table, const IndexDescriptor& index);
  Status AddReferencesTo(const TablePtr& table, const TablePtr& partition, BoundRowRules& out);
  // What the ancestors of a partition require of its rows.
  Status AddAncestors(const TablePtr& table, std::span<const ColumnId> row, BoundRowRules& out);
  // The columns of `job.to`, over a row of `job.from`.
  StatusOr<std::vector<ExprPtr>> ConvertedRow(const TableJob& job, std::span<const ColumnId> old_row);
  StatusOr<std::shared_ptr<const BoundTargetRow>> TargetRow(const TablePtr& table, std::span<const ColumnId> row);

  BindContext& context_;
  CatalogResolver& catalog_;
  TypeCoercer& coercer_;
  ExpressionBinder& expressions_;
  TableBinder& tables_;
  std::map<DescriptorId, std::shared_ptr<const PartitionMap>> partition_maps_;
};

}  // namespace orrery::sql
