// StatementBinder::Policies: row security. Policies become conditions of the tables that a statement reads, and checks
// of the rows that it writes. As its binder, for one call.
#pragma once

#include <string>
#include <vector>

#include "sql/binder/statement_binder.h"

namespace orrery::sql {

class StatementBinder::Policies {
 public:
  // What a statement does with the rows that are there.
  enum class Use : uint8_t { kRead, kLock, kUpdate, kDelete };
  explicit Policies(StatementBinder& binder) : binder_(binder) {}

  // Whether they decide for the present role. 42501 where it has asked for an error instead.
  StatusOr<bool> Apply(const Table& table) const;
  // The scan, below a filter for the rows that the role may see, if any are hidden.
  StatusOr<RelationPtr> Guarded(const RelationPtr& scan, Use use) const;
  // The rows that it may see, with these columns alone.
  StatusOr<RelationPtr> Columns(const TablePtr& table, std::span<const uint32_t> ordinals) const;
  // The same of the table that is changed: whether the statement reads it is known at its end, and Guard comes then.
  StatusOr<RelationPtr> Target(const RelationPtr& scan) const;
  Status Guard(Relation& target, const TablePtr& table, std::span<const ColumnId> row, Use use) const;
  // Of the rows that INSERT and UPDATE make. `row`: their columns.
  Status AddChecks(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command, bool may_conflict,
                   std::vector<BoundCheck>& out) const;
  // Of the rows that MERGE finds and is about to change: one that the role may not change is an error.
  Status AddMatched(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                    std::vector<BoundCheck>& out) const;
  // Of the rows that MERGE inserts: it does not read them.
  Status AddUnmatched(const TablePtr& table, std::span<const ColumnId> row, std::vector<BoundCheck>& out) const;

 private:
  enum class Clause : uint8_t { kUsing, kWithCheck };  // kWithCheck: USING in its place if there is none
  struct Conditions {
    ExprPtr permissive;  // one of these at least; null: there is none, and so no row
    std::vector<std::pair<std::string, ExprPtr>> restrictive;  // by name of the policy
  };
  StatusOr<Conditions> Of(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                          Clause clause) const;
  StatusOr<ExprPtr> Condition(const std::string& sql, const TablePtr& table, std::span<const ColumnId> row) const;
  Status AddConjuncts(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                      std::vector<ExprPtr>& out) const;
  Status AddChecksOf(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command, Clause clause,
                     CheckKind kind, std::vector<BoundCheck>& out) const;

  StatementBinder& binder_;
};

}  // namespace orrery::sql
