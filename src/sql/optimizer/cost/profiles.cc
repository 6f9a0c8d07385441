#include "sql/optimizer/cost/profiles.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/finding_table.h"
#include "sql/optimizer/cost/cost_model.h"
#include "sql/optimizer/keys.h"

namespace orrery::sql::optimizer {
namespace {

// A plan for many rows is also fast for few, so an unknown table is taken to be large.
constexpr double kUnknownTableRows = 10'000;
constexpr double kSmallCatalogRows = 200;
constexpr double kRowsPerIndexedValue = 10;
constexpr double kUnknownSubqueryRows = 10;

ValueProfile ProfileOfStatistics(const ColumnStatistics& statistics, Oid type, double rows) {
  return {&statistics, type, std::max(1.0, statistics.distinct), statistics.null_part, rows, false};
}

}  // namespace

double TableRows(const Relation& scan) {
  const Table& table = *scan.table;
  if (!table.virtual_table)
    return scan.statistics && scan.statistics->rows > 0 ? scan.statistics->rows : kUnknownTableRows;
  // The catalogs that grow with the schema are those that can find rows by a column.
  for (uint32_t ordinal = 0; ordinal < table.columns().size(); ++ordinal)
    if (FinderBy(table, ordinal) != nullptr) return kUnknownTableRows;
  return kSmallCatalogRows;
}

ValueProfile ProfileOfColumn(const Relation& scan, uint32_t ordinal) {
  const Table& table = *scan.table;
  const ColumnDescriptor& column = table.columns()[ordinal];
  const double rows = TableRows(scan);
  ValueProfile out{.type = column.type, .source_rows = rows};
  if (column.not_null) out.null_part = 0;
  if (table.virtual_table) {
    if (FinderBy(table, ordinal) != nullptr) out.distinct = rows;
  } else if (const auto* known =
                 scan.statistics && scan.statistics->rows > 0 ? scan.statistics->Find(column.id) : nullptr) {
    out = ProfileOfStatistics(*known, column.type, rows);
  }
  for (const Table::Index& index : table.indexes) {
    if (table.virtual_table || index.PositionOf(ordinal) != 0 || !index.is_plain()) continue;
    // Further columns are indexed where the first one alone selects too many rows.
    if (out.is_guess && (index.parts.size() == 1 || index.descriptor.unique))
      out.distinct = std::max(out.distinct, rows / kRowsPerIndexedValue / double(index.parts.size()));
    if (!index.descriptor.unique || index.parts.size() > 1) continue;
    out.distinct = cost::Rows(rows * (1 - out.null_part));
    out.is_guess = false;
  }
  out.distinct = std::min(out.distinct, column.type == oid::kBool ? 2 : rows);
  return out;
}

void Profiles::AddFamily(const Relation& scan, const std::vector<uint32_t>& members) {
  constexpr double kMostlyDistinct = 0.1;  // such values probably differ between members too
  const auto rows_of = [&](uint32_t member) { return TableRows(*(*scan.members)[member]); };
  const Relation& largest = *(*scan.members)[std::ranges::max(members, {}, rows_of)];
  double rows = 0;
  for (const uint32_t member : members) rows += rows_of(member);
  ColumnSet key;
  for (const ExprPtr& part : (*scan.members)[0]->exprs) AddReads(part, key);
  for (uint32_t i = 0; i < largest.columns.size(); ++i) {
    ValueProfile& profile = columns_[largest.columns[i].id] = ProfileOfColumn(largest, i);
    if (key.contains(largest.columns[i].id) || profile.distinct > kMostlyDistinct * TableRows(largest)) {
      profile.distinct *= rows / TableRows(largest);
      profile.statistics = nullptr;
    }
    profile.source_rows = rows;
  }
}

void Profiles::AddScan(const RelationPtr& scan) {
  for (size_t i = 0; !scan->table->descriptor.parents.empty() && i < scan->columns.size(); ++i)
    columns_[scan->columns[i].id] = ProfileOfColumn(*scan, scan->ordinals[i]);
  if (!scans_.emplace(scan.get(), scan).second) return;
  for (size_t i = 0; i < scan->columns.size(); ++i) Add(scan->columns[i].id, ProfileOfColumn(*scan, scan->ordinals[i]));
  if (!scan->statistics || scan->statistics->rows == 0) return;
  for (const DerivedStatistics& derived : scan->statistics->derived) AddDerived(*scan, derived);
}

void Profiles::AddDerived(const Relation& scan, const DerivedStatistics& derived) {
  Group group{.statistics = &derived.values};
  for (const uint32_t id : derived.columns) {
    const auto found = std::ranges::find(scan.ordinals, uint32_t(scan.table->OrdinalOfId(id)));
    if (found == scan.ordinals.end()) return;
    group.columns.push_back(scan.columns[size_t(found - scan.ordinals.begin())].id);
  }
  if (!group.columns.empty()) return groups_.push_back(std::move(group));
  const auto add = [&](const std::string& sql, const ExprPtr& expr) {
    if (expr && sql == derived.expression_sql)
      expressions_.emplace_back(Plain(expr), ProfileOfStatistics(derived.values, expr->type.oid, TableRows(scan)));
  };
  for (const auto& [sql, expr] : scan.analyzed_exprs) add(sql, expr);
  for (const IndexExprs& index : scan.index_exprs) {
    const auto& parts = scan.table->indexes[index.index].descriptor.parts;
    for (size_t i = 0; i < parts.size(); ++i) add(parts[i].expression_sql, index.parts[i]);
  }
}

ValueProfile Profiles::Of(const ExprPtr& expr) const {
  const Expr& plain = *Plain(expr);
  if (plain.kind == Expr::Kind::kColumn) {
    const auto found = columns_.find(plain.column);
    return found == columns_.end() ? ValueProfile() : found->second;
  }
  for (const auto& [known, profile] : expressions_)
    if (SameExpr(*known, plain)) return profile;
  // A function has no more values than its arguments.
  ValueProfile out{.distinct = CanSubstitute(expr) ? 1 : ValueProfile().distinct};
  for (const ColumnId id : Reads(expr)) {
    const auto found = columns_.find(id);
    const ValueProfile argument = found == columns_.end() ? ValueProfile() : found->second;
    out.distinct = std::max(out.distinct, argument.distinct);
    out.source_rows = std::max(out.source_rows, argument.source_rows);
  }
  if (IsOperator(plain, "%") && plain.args[1]->value.kind() == Datum::Kind::kInt)
    out.distinct = std::min(out.distinct, cost::Rows(double(plain.args[1]->value.as_int())));
  if (plain.type.oid == oid::kBool) out.distinct = 2;
  return out;
}

double Profiles::RowsOf(const Relation& subquery) const {
  const auto found = subquery_rows_.find(&subquery);
  return found == subquery_rows_.end() ? kUnknownSubqueryRows : found->second;
}

const Profiles::Group* Profiles::FindGroup(const ColumnSet& columns) const {
  const Group* best = nullptr;
  for (const Group& group : groups_) {
    if (best != nullptr && best->columns.size() >= group.columns.size()) continue;
    if (std::ranges::all_of(group.columns, [&](ColumnId id) { return columns.contains(id); })) best = &group;
  }
  return best;
}

double Profiles::Distinct(const std::vector<ExprPtr>& exprs, double rows) const {
  ColumnSet columns;
  for (const ExprPtr& e : exprs)
    if (Plain(e)->kind == Expr::Kind::kColumn) columns.insert(Plain(e)->column);
  // The columns of one table have no more combinations than it has rows. Its size stands for the table.
  std::map<double, double> by_source;
  const auto multiply = [&](double source_rows, double distinct) {
    double& product = by_source.try_emplace(source_rows, 1).first->second;
    product = std::min(product * std::max(1.0, distinct), source_rows > 0 ? source_rows : rows);
  };
  while (const Group* const group = FindGroup(columns)) {
    multiply(columns_.at(group->columns[0]).source_rows, group->statistics->distinct);
    for (const ColumnId id : group->columns) columns.erase(id);
  }
  for (const ExprPtr& e : exprs) {
    if (Plain(e)->kind == Expr::Kind::kColumn && columns.erase(Plain(e)->column) == 0) continue;
    const ValueProfile profile = Of(e);
    multiply(profile.source_rows, profile.distinct);
  }
  double distinct = 1;
  for (const auto& [source, product] : by_source) distinct = std::min(rows, distinct * product);
  return cost::Rows(distinct);
}

}  // namespace orrery::sql::optimizer
