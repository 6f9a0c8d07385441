// Nodes that change data, and the direct path's: a row by its full key. They are roots of a PhysicalPlan.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/optimizer/physical_node.h"

namespace orrery::sql {

struct PhysicalCheck {
  ExprPtr expr;  // over the new full row
  std::string name;
  CheckKind kind = CheckKind::kConstraint;
};
struct PhysicalAssignment {
  uint32_t ordinal = 0;
  ExprPtr expr;
};
// As BoundRowRules; expressions are over the full row.
struct PhysicalRowRules {
  std::vector<PhysicalCheck> checks;
  std::vector<PhysicalAssignment> generated;
  std::vector<IndexExprs> indexes;
  std::vector<ForeignKeyUse> references;
  std::vector<ForeignKeyUse> referenced_by;
  std::vector<ForeignKeyUse> unique_keys;
  std::vector<ExprPtr> target_values = {};  // BoundTargetRow
  std::shared_ptr<const PhysicalRowRules> target = nullptr;
  std::vector<PartitionCheck> partition_checks = {};
  std::vector<ExprPtr> partition_key = {};
  std::vector<PhysicalRowRules> members = {};  // each over its member's row, with the family's checks
  std::string named_table = {};                // of a member: the table whose policies apply
};
struct PhysicalOnConflict {
  ParsedOnConflict::Action action = ParsedOnConflict::Action::kNothing;
  std::vector<uint32_t> arbiters;  // in Table::indexes
  // Over the existing full row, then the excluded full row.
  std::vector<PhysicalAssignment> set;
  ExprPtr where;
  // DO UPDATE makes the excluded row of whatever exists: putting that one does the same, unseen.
  bool replaces_row = false;
  std::vector<PhysicalOnConflict> members = {};  // of a family table
};
// inputs[0] gives full rows. RETURNING is over the new full row. NOT NULL (23502) and the rules are the
// executor's to test before writing; `output` is RETURNING's, empty if none.
struct PhysicalInsert : PhysicalNode {
  PhysicalInsert() : PhysicalNode(PhysicalKind::kInsert) {}
  TablePtr table;
  PhysicalRowRules rules;
  std::optional<PhysicalOnConflict> on_conflict;
  std::vector<ExprPtr> returning;
};
// inputs[0] gives the full old row in its first slots, by ordinal, then whatever else is needed.
// Assignments are over that row; rules over the new full row; RETURNING over the new full row, then the
// rest of the input row. Each row comes once (PhysicalLockRows::gives_target_once).
struct PhysicalUpdate : PhysicalNode {
  PhysicalUpdate() : PhysicalNode(PhysicalKind::kUpdate) {}
  TablePtr table;
  std::vector<PhysicalAssignment> set;
  PhysicalRowRules rules;
  std::vector<ExprPtr> returning;
};
// inputs[0] as for UPDATE. RETURNING over the input row.
struct PhysicalDelete : PhysicalNode {
  PhysicalDelete() : PhysicalNode(PhysicalKind::kDelete) {}
  TablePtr table;
  PhysicalRowRules rules;
  std::vector<ExprPtr> returning;
};

// inputs[0] gives the full old row in its first slots, by ordinal, NULL if none matches, then whatever else is needed.
// For each row the first action whose condition holds is taken.
struct PhysicalMergeAction {
  using Kind = BoundMergeAction::Kind;
  using Match = BoundMergeAction::Match;
  Match match = Match::kSourceOnly;
  Kind kind = Kind::kNothing;
  ExprPtr condition;
  std::vector<PhysicalAssignment> set;
};
struct PhysicalMerge : PhysicalNode {
  PhysicalMerge() : PhysicalNode(PhysicalKind::kMerge) {}
  TablePtr table;
  ExprPtr on, target_condition;
  PhysicalRowRules inserted, updated, deleted;  // over the full new row
  std::vector<PhysicalMergeAction> actions;
  ExprPtr source_presence, target_presence;  // as in BoundMerge
  // Over the new full row, or the deleted one, then the rest of the input row, then the name of the action.
  std::vector<ExprPtr> returning;
};

// Direct path. One row by its full key; every expression over a row is over the full row.
struct PhysicalPoint : PhysicalNode {
  using PhysicalNode::PhysicalNode;
  TablePtr table;
  std::string alias;
  std::vector<ExprPtr> key;  // no slots; one a key column, of its type
  ExprPtr filter;
};
struct PhysicalPointGet : PhysicalPoint {
  PhysicalPointGet() : PhysicalPoint(PhysicalKind::kPointGet) {}
  std::vector<ExprPtr> exprs;  // the result
  LockClause lock;
};
// Key columns are not assigned to: that is PhysicalUpdate's.
struct PhysicalPointUpdate : PhysicalPoint {
  PhysicalPointUpdate() : PhysicalPoint(PhysicalKind::kPointUpdate) {}
  std::vector<PhysicalAssignment> set;
  PhysicalRowRules rules;
  std::vector<ExprPtr> returning;  // over the new full row
};
struct PhysicalPointDelete : PhysicalPoint {
  PhysicalPointDelete() : PhysicalPoint(PhysicalKind::kPointDelete) {}
  PhysicalRowRules rules;
  std::vector<ExprPtr> returning;  // over the old full row
};
// INSERT … VALUES: full rows of expressions without slots.
struct PhysicalPointInsert : PhysicalNode {
  PhysicalPointInsert() : PhysicalNode(PhysicalKind::kPointInsert) {}
  TablePtr table;
  std::vector<std::vector<ExprPtr>> rows;
  PhysicalRowRules rules;
  std::optional<PhysicalOnConflict> on_conflict;
  std::vector<ExprPtr> returning;  // over the new full row
};

}  // namespace orrery::sql
