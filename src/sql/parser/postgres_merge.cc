// MERGE, and what else only a data change or a recursive query has.
#include "orrery/sql/parser/parsed_merge.h"
#include "sql/parser/postgres_query_tree.h"

namespace orrery::sql {

ParsedMergeAction PostgresQueryTree::MergeAction(const ::MergeWhenClause* node) {
  using Kind = ParsedMergeAction::Kind;
  ParsedMergeAction out;
  if (node->matchKind == MERGE_WHEN_MATCHED) out.match = ParsedMergeAction::Match::kBoth;
  if (node->matchKind == MERGE_WHEN_NOT_MATCHED_BY_SOURCE) out.match = ParsedMergeAction::Match::kTargetOnly;
  out.kind = node->commandType == CMD_INSERT   ? Kind::kInsert
             : node->commandType == CMD_UPDATE ? Kind::kUpdate
             : node->commandType == CMD_DELETE ? Kind::kDelete
                                               : Kind::kNothing;
  out.condition = Expression(node->condition);
  if (out.kind == Kind::kUpdate) out.set = Assignments(node->targetList);
  if (out.kind != Kind::kInsert) return out;
  out.columns = InsertedColumns(node->targetList);
  Expressions(node->values, out.values);
  if (node->override == OVERRIDING_USER_VALUE) out.overriding = ParsedInsert::Overriding::kUser;
  if (node->override == OVERRIDING_SYSTEM_VALUE) out.overriding = ParsedInsert::Overriding::kSystem;
  return out;
}

ParsedNode PostgresQueryTree::Merge(const ::MergeStmt* node) {
  auto out = std::make_shared<MergeStatement>();
  out->command = "MERGE";
  if (node->withClause && node->withClause->recursive)
    state_.SyntaxError("WITH RECURSIVE is not supported for MERGE statement", node->withClause->location);
  out->ctes = With(node->withClause);
  out->table = TableName(node->relation);
  out->alias = AliasOf(node->relation->alias).name;
  out->source = FromItem(node->sourceRelation);
  out->on = Expression(node->joinCondition);
  for (int i = 0; i < list_length(node->mergeWhenClauses) && state_.status().ok(); ++i)
    out->actions.push_back(MergeAction(Element<::MergeWhenClause>(node->mergeWhenClauses, i)));
  out->returning = Targets(node->returningList);
  return MergeStatementPtr(std::move(out));
}

void PostgresQueryTree::SearchAndCycle(const ::CommonTableExpr* node, ParsedCte& out) {
  if (const ::CTESearchClause* const search = node->search_clause) {
    out.search = ParsedSearch{.depth_first = !search->search_breadth_first,
                              .columns = Strings(search->search_col_list),
                              .sequence = Text(search->search_seq_column),
                              .position = search->location};
  }
  if (const ::CTECycleClause* const cycle = node->cycle_clause) {
    out.cycle.emplace();
    out.cycle->columns = Strings(cycle->cycle_col_list);
    out.cycle->mark = Text(cycle->cycle_mark_column);
    out.cycle->value = Expression(cycle->cycle_mark_value);
    out.cycle->default_value = Expression(cycle->cycle_mark_default);
    out.cycle->path = Text(cycle->cycle_path_column);
    out.cycle->position = cycle->location;
  }
}

ParsedFromPtr PostgresQueryTree::Sample(const ::RangeTableSample* node) {
  ParsedFromPtr out = FromItem(node->relation);
  if (!out) return nullptr;
  out->sample_method = Strings(node->method).back();
  out->sample_position = node->location;
  Expressions(node->args, out->sample_arguments);
  out->sample_seed = Expression(node->repeatable);
  return out;
}

}  // namespace orrery::sql
