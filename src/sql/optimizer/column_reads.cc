#include "sql/optimizer/column_reads.h"

#include <algorithm>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/table_family.h"
#include "sql/optimizer/relations.h"

namespace orrery::sql::optimizer {
namespace {

class ColumnReads {
 public:
  std::vector<StoredColumn> FindUnread(const BoundNode& statement) {
    AddStatement(statement);
    while (!pending_.empty()) {
      const Relation* const next = pending_.back();
      pending_.pop_back();
      AddRelation(*next);
    }
    std::ranges::sort(read_ids_);
    std::vector<StoredColumn> unread;
    for (const auto& [id, column] : sources_)
      (std::ranges::binary_search(read_ids_, id) ? read_ : unread).push_back(column);
    std::ranges::sort(read_);
    std::erase_if(unread, [&](const StoredColumn& column) { return std::ranges::binary_search(read_, column); });
    std::ranges::sort(unread);
    unread.erase(std::unique(unread.begin(), unread.end()), unread.end());
    return unread;
  }

 private:
  void Read(const ExprPtr& expr) {
    if (!expr) return;
    if (expr->kind == Expr::Kind::kColumn) read_ids_.push_back(expr->column);
    if (expr->query) AddQuery(*expr->query);
    Read(expr->args);
  }
  void Read(const std::vector<ExprPtr>& exprs) {
    for (const ExprPtr& expr : exprs) Read(expr);
  }
  void Read(const Table& table, const std::vector<uint32_t>& column_ids) {
    for (const uint32_t id : column_ids) read_.push_back({table.id(), id});
  }
  void ReadWholeRows(const Table& table) {
    for (const ColumnDescriptor& column : table.columns()) read_.push_back({table.id(), column.id});
    if (!table.family) return;
    for (const TableFamily::Member& member : table.family->members) ReadWholeRows(*member.table);
  }

  void AddSource(const Table& table, uint32_t ordinal, ColumnId id) {
    if (table.descriptor.values_apart && !table.family && table.KeyPosition(ordinal) < 0)
      sources_.push_back({id, {table.id(), table.columns()[ordinal].id}});
  }
  void AddRow(const Table& table, std::span<const ColumnId> row) {
    for (uint32_t i = 0; i < table.columns().size(); ++i) AddSource(table, i, row[i]);
  }

  // Adds a relation whose consumer takes all of its columns by position.
  void AddQuery(const Relation& query) {
    for (const RelationColumn& column : query.columns) read_ids_.push_back(column.id);
    pending_.push_back(&query);
  }

  void AddRelation(const Relation& relation) {
    using Kind = Relation::Kind;
    for (size_t i = 0; relation.kind == Kind::kScan && i < relation.ordinals.size(); ++i)
      AddSource(*relation.table, relation.ordinals[i], relation.columns[i].id);
    if (relation.kind == Kind::kProject) {
      for (size_t i = 0; i < relation.exprs.size(); ++i)
        if (!PassesThrough(relation, i)) Read(relation.exprs[i]);
    } else {
      VisitExprs(relation, [this](const ExprPtr& expr) { Read(expr); });
    }
    read_ids_.insert(read_ids_.end(), relation.on.begin(), relation.on.end());
    for (size_t i = 0; i < relation.inputs.size(); ++i) {
      if (relation.kind == Kind::kSetOp || (relation.kind == Kind::kWith && i > 0)) AddQuery(*relation.inputs[i]);
      else pending_.push_back(relation.inputs[i].get());
    }
    if (relation.change) AddStatement(relation.change->node);
    if (!relation.members) return;
    for (const RelationPtr& member : *relation.members) pending_.push_back(member.get());
  }

  // A row whose key changes takes its large values along.
  void AddAssignments(const Table& table, const std::vector<BoundAssignment>& set) {
    for (const BoundAssignment& assignment : set) {
      Read(assignment.expr);
      if (table.KeyPosition(assignment.ordinal) >= 0) ReadWholeRows(table);
    }
  }

  // Adds what writing a row evaluates. The expressions of `rules` are over `row`.
  void AddWrite(const Table& table, const BoundRowRules& rules, std::span<const ColumnId> row) {
    AddRow(table, row);
    if (table.family || table.target) ReadWholeRows(table);
    for (const IndexDescriptor& index : table.descriptor.indexes) {
      Read(table, index.included);
      for (const IndexPart& part : index.parts) read_.push_back({table.id(), part.column_id});
    }
    for (const ForeignKeyDescriptor& key : table.descriptor.foreign_keys) Read(table, key.columns);
    for (const BoundCheck& check : rules.checks) Read(check.expr);
    for (const PartitionCheck& check : rules.partition_checks) Read(check.key);
    for (const IndexExprs& index : rules.indexes) {
      Read(index.parts);
      Read(index.predicate);
    }
    AddAssignments(table, rules.generated);
  }

  void AddInsert(const BoundInsert& insert) {
    AddQuery(*insert.input);
    AddWrite(*insert.table, insert.rules, insert.new_row);
    Read(insert.returning);
    if (!insert.on_conflict) return;
    AddRow(*insert.table, insert.on_conflict->existing);
    AddAssignments(*insert.table, insert.on_conflict->set);
    Read(insert.on_conflict->where);
  }

  void AddMerge(const BoundMerge& merge) {
    pending_.push_back(merge.input.get());
    for (const ExprPtr& expr : {merge.on, merge.target_condition, merge.source_presence, merge.target_presence})
      Read(expr);
    Read(merge.returning);
    for (const BoundRowRules* const rules : {&merge.inserted, &merge.updated, &merge.deleted})
      AddWrite(*merge.table, *rules, merge.new_row);
    for (const BoundMergeAction& action : merge.actions) {
      Read(action.condition);
      for (const BoundAssignment& assignment : action.set) Read(assignment.expr);
      if (action.match != BoundMergeAction::Match::kSourceOnly) AddAssignments(*merge.table, action.set);
    }
  }

  void AddStatement(const BoundNode& statement) {
    if (const auto* const query = std::get_if<BoundQuery>(&statement)) {
      AddQuery(*query->root);
    } else if (const auto* const insert = std::get_if<BoundInsert>(&statement)) {
      AddInsert(*insert);
    } else if (const auto* const update = std::get_if<BoundUpdate>(&statement)) {
      pending_.push_back(update->input.get());
      AddAssignments(*update->table, update->set);
      AddWrite(*update->table, update->rules, update->new_row);
      Read(update->returning);
    } else if (const auto* const deletion = std::get_if<BoundDelete>(&statement)) {
      pending_.push_back(deletion->input.get());
      AddWrite(*deletion->table, deletion->rules, deletion->old_row);
      Read(deletion->returning);
    } else {
      AddMerge(std::get<BoundMerge>(statement));
    }
  }

  std::vector<const Relation*> pending_;
  std::vector<std::pair<ColumnId, StoredColumn>> sources_;  // a column has an ID for each mention of its table
  std::vector<ColumnId> read_ids_;
  std::vector<StoredColumn> read_;
};

}  // namespace

std::vector<StoredColumn> FindUnreadColumns(const BoundNode& statement) { return ColumnReads().FindUnread(statement); }

}  // namespace orrery::sql::optimizer
