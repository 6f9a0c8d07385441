// PolicyBinder applies row security. Policies become filters on the tables that a statement reads, and checks of the
// rows that it writes. A `row` argument has the id of each of the table's columns, by ordinal.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

class PolicyBinder {
 public:
  // What a statement does with existing rows.
  enum class Use : uint8_t { kRead, kLock, kUpdate, kDelete };

  PolicyBinder(BindContext& context, ExpressionBinder& expressions, TableBinder& tables)
      : context_(context),
        catalog_(expressions.catalog()),
        coercer_(expressions.coercer()),
        expressions_(expressions),
        tables_(tables) {}

  // Whether policies apply to the acting role. Returns 42501 if they do and row_security is off.
  StatusOr<bool> Apply(const Table& table) const;
  // Returns the scan, below a filter for the visible rows if policies apply.
  StatusOr<RelationPtr> Guarded(const RelationPtr& scan, Use use) const;
  // Returns these columns of the visible rows.
  StatusOr<RelationPtr> Columns(const TablePtr& table, std::span<const uint32_t> ordinals) const;
  // Guarded in two steps, for the target table: only at the end is it known whether the statement reads that table.
  StatusOr<RelationPtr> Target(const RelationPtr& scan) const;
  Status Guard(Relation& target, const TablePtr& table, std::span<const ColumnId> row, Use use) const;
  // Adds the checks for the new rows of INSERT and UPDATE.
  Status AddChecks(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command, bool may_conflict,
                   std::vector<BoundCheck>& out) const;
  // Adds the checks for the rows that MERGE matches. A row that the role may not change is an error.
  Status AddMatched(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                    std::vector<BoundCheck>& out) const;
  // Adds the checks for the rows that MERGE inserts, which it does not read.
  Status AddUnmatched(const TablePtr& table, std::span<const ColumnId> row, std::vector<BoundCheck>& out) const;

 private:
  enum class Clause : uint8_t { kUsing, kWithCheck };  // kWithCheck falls back to USING
  struct Conditions {
    ExprPtr permissive;  // their disjunction; null if there is none, so that no row passes
    std::vector<std::pair<std::string, ExprPtr>> restrictive;  // with the names of the policies
  };
  StatusOr<Conditions> Of(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                          Clause clause) const;
  StatusOr<ExprPtr> Condition(const std::string& sql, const TablePtr& table, std::span<const ColumnId> row) const;
  Status AddConjuncts(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                      std::vector<ExprPtr>& out) const;
  Status AddChecksOf(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command, Clause clause,
                     CheckKind kind, std::vector<BoundCheck>& out) const;

  BindContext& context_;
  CatalogResolver& catalog_;
  TypeCoercer& coercer_;
  ExpressionBinder& expressions_;
  TableBinder& tables_;
};

}  // namespace orrery::sql
