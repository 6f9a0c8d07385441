// DefinitionBinder binds column definitions and the expressions that descriptors store: defaults, conditions, generated
// columns and index expressions. Such an expression is bound to check it, and stored as text.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <string>
#include <string_view>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {

class DefinitionBinder {
 public:
  // How errors refer to a kind of stored expression.
  struct StoredKind {
    std::string_view clause;  // "check constraints"
    std::string_view name;    // "check constraint"
  };
  static constexpr StoredKind kIndexExpression{"index expressions", "index expression"};
  static constexpr StoredKind kIndexPredicate{"index predicates", "index predicate"};

  // While it exists, errors of ALTER TABLE have no position. PostgreSQL analyzes these parts without the query string.
  class Unplaced {
   public:
    explicit Unplaced(const DefinitionBinder& binder) : places_(binder.context_.mode().places), before_(places_) {
      places_ = before_ && !binder.alters_;
    }
    ~Unplaced() { places_ = before_; }
    Unplaced(const Unplaced&) = delete;
    Unplaced& operator=(const Unplaced&) = delete;

   private:
    bool& places_;
    const bool before_;
  };

  DefinitionBinder(BindContext& context, ExpressionBinder& expressions)
      : context_(context),
        catalog_(expressions.catalog()),
        coercer_(expressions.coercer()),
        expressions_(expressions) {}

  // Declares that the statement is ALTER TABLE, for Unplaced and Stored.
  void BeginAlterTable() { alters_ = true; }
  // Removes the position from an error of ALTER TABLE.
  StatusOr<std::string> Stored(StatusOr<std::string> sql) const;

  // A default or check of CREATE TABLE may name the table, its indexes or its sequences, which do not exist yet. If
  // `outcome` says that a relation is missing, records the expression for a second step and returns true.
  bool Postpones(const ParsedExpr& expr, const Status& outcome) {
    if (alters_ || outcome.sqlstate() != "42P01") return false;
    postponed_.push_back(&expr);
    return true;
  }
  const std::vector<const ParsedExpr*>& postponed() const { return postponed_; }

  StatusOr<ColumnDescriptor> ColumnOf(const ParsedColumnDefinition& column, std::string_view table);
  StatusOr<Oid> CollationOfColumn(const ParsedColumnDefinition& column, Type type);
  StatusOr<std::string> DefaultSql(const ParsedExprPtr& expr, const ColumnDescriptor& column);
  static bool IsNoDefault(std::string_view default_sql, const ColumnDescriptor& column);
  StatusOr<std::string> CheckSql(const ParsedExpr& expr, const TableDescriptor& table);
  Status Generate(const ParsedExpr& expr, const TableDescriptor& table, ColumnDescriptor& column);
  // Binds an expression over the columns of `table`.
  StatusOr<ExprPtr> RowExpression(const ParsedExpr& expr, const TableDescriptor& table, const StoredKind& kind,
                                  Type target = {});
  // Binds a stored condition again after the type of a column has changed.
  StatusOr<std::string> ConditionAgain(const std::string& sql, const TableDescriptor& table, const StoredKind& kind);
  Status CheckImmutable(const Expr& expr, const StoredKind& kind) const;
  // Returns the text to store.
  static std::string StoredSql(const ExprPtr& expr);

 private:
  bool IsImmutableDefinition(const Expr& expr) const;

  BindContext& context_;
  CatalogResolver& catalog_;
  TypeCoercer& coercer_;
  ExpressionBinder& expressions_;
  bool alters_ = false;
  std::vector<const ParsedExpr*> postponed_;
};

}  // namespace orrery::sql
