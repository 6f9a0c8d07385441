// FOREIGN KEY constraints and SET CONSTRAINTS of PostgreSQL's raw parse tree.
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

ParsedForeignKey PostgresTree::ForeignKey(const ::Constraint* node) {
  ParsedForeignKey out;
  out.columns = Strings(node->fk_attrs);
  out.parent = queries_.TableName(node->pktable);
  out.parent_columns = Strings(node->pk_attrs);
  out.on_update = node->fk_upd_action;
  out.on_delete = node->fk_del_action;
  out.set_columns = Strings(node->fk_del_set_cols);
  out.match_full = node->fk_matchtype == FKCONSTR_MATCH_FULL;
  out.deferrable = node->deferrable;
  out.initially_deferred = node->initdeferred;
  out.not_valid = node->skip_validation;
  return out;
}

// DEFERRABLE and its kin stand behind the constraint of a column that they are about.
void PostgresTree::ConstraintAttribute(const ::List* constraints, int position, ParsedColumnDefinition& out) {
  const auto* node = Element<::Constraint>(constraints, position);
  const bool defers = node->contype == CONSTR_ATTR_DEFERRABLE || node->contype == CONSTR_ATTR_NOT_DEFERRABLE;
  const bool negated = node->contype == CONSTR_ATTR_NOT_DEFERRABLE || node->contype == CONSTR_ATTR_IMMEDIATE;
  const char* const word = defers    ? negated ? "NOT DEFERRABLE" : "DEFERRABLE"
                           : negated ? "INITIALLY IMMEDIATE"
                                     : "INITIALLY DEFERRED";
  int first = position;
  while (first > 0 && Element<::Constraint>(constraints, first - 1)->contype >= CONSTR_ATTR_DEFERRABLE) --first;
  const ::ConstrType of = first > 0 ? Element<::Constraint>(constraints, first - 1)->contype : CONSTR_NULL;
  if (of != CONSTR_FOREIGN && of != CONSTR_PRIMARY && of != CONSTR_UNIQUE && of != CONSTR_EXCLUSION) {
    state_.SyntaxError("misplaced " + std::string(word) + " clause", node->location);
    return;
  }
  bool not_deferrable = false;
  for (int i = first; i < position; ++i) {
    const ::ConstrType earlier = Element<::Constraint>(constraints, i)->contype;
    const bool same = defers == (earlier == CONSTR_ATTR_DEFERRABLE || earlier == CONSTR_ATTR_NOT_DEFERRABLE);
    if (same) {
      state_.SyntaxError(std::string("multiple ") +
                             (defers ? "DEFERRABLE/NOT DEFERRABLE" : "INITIALLY IMMEDIATE/DEFERRED") +
                             " clauses not allowed",
                         node->location);
      return;
    }
    not_deferrable |= earlier == CONSTR_ATTR_NOT_DEFERRABLE;
  }
  if (of == CONSTR_EXCLUSION) return;
  ParsedForeignKey& key = out.constraints.back().foreign_key;
  if (node->contype == CONSTR_ATTR_DEFERRABLE) key.deferrable = true;
  if (node->contype == CONSTR_ATTR_DEFERRED) key.initially_deferred = key.deferrable = true;
  const bool contradicts = (node->contype == CONSTR_ATTR_DEFERRED && not_deferrable) ||
                           (node->contype == CONSTR_ATTR_NOT_DEFERRABLE && key.initially_deferred);
  if (contradicts) state_.SyntaxError("constraint declared INITIALLY DEFERRED must be DEFERRABLE", node->location);
}

ParsedNode PostgresTree::SetConstraints(const ::ConstraintsSetStmt* node) {
  ParsedSetConstraints out;
  out.deferred = node->deferred;
  for (int i = 0; i < list_length(node->constraints); ++i)
    out.names.push_back(queries_.TableName(Element<::RangeVar>(node->constraints, i)));
  return out;
}

}  // namespace orrery::sql
