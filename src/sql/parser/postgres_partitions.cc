// Partitions and inheritance in PostgreSQL's raw parse tree.
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

ParsedPartitionBound PostgresTree::BoundSpec(const ::PartitionBoundSpec* node) {
  using Kind = ParsedPartitionBound::Kind;
  ParsedPartitionBound out{.modulus = node->modulus, .remainder = node->remainder, .position = node->location};
  if (node->is_default) return out;
  out.kind = node->strategy == 'h' ? Kind::kHash : node->strategy == 'l' ? Kind::kList : Kind::kRange;
  queries_.Expressions(out.kind == Kind::kList ? node->listdatums : node->lowerdatums, out.values);
  queries_.Expressions(node->upperdatums, out.end);
  return out;
}

void PostgresTree::Hierarchy(const ::CreateStmt* node, ParsedCreateTable& out) {
  for (int i = 0; i < list_length(node->inhRelations); ++i)
    out.parents.push_back(queries_.TableName(Element<::RangeVar>(node->inhRelations, i)));
  if (node->partbound != nullptr) out.bound = BoundSpec(node->partbound);
  if (node->partspec == nullptr) return;
  const ::PartitionStrategy strategy = node->partspec->strategy;
  out.strategy = strategy == PARTITION_STRATEGY_HASH ? "hash" : strategy == PARTITION_STRATEGY_LIST ? "list" : "range";
  for (int i = 0; i < list_length(node->partspec->partParams); ++i) {
    const auto* const element = Element<::PartitionElem>(node->partspec->partParams, i);
    out.partition_key.push_back(
        {.column = Text(element->name),
         .expr = queries_.Expression(element->expr),
         .collation = Strings(element->collation),
         .operator_class = element->opclass != nullptr ? Strings(element->opclass).back() : ""});
  }
}

bool PostgresTree::LinkCommand(const ::AlterTableCmd* node, ParsedAlterTable::Command& out) {
  using Kind = ParsedAlterTable::Kind;
  if (node->subtype == AT_AddInherit || node->subtype == AT_DropInherit) {
    out.kind = node->subtype == AT_AddInherit ? Kind::kInherit : Kind::kDisinherit;
    out.other = queries_.TableName(As<::RangeVar>(node->def));
    return true;
  }
  if (node->subtype != AT_AttachPartition && node->subtype != AT_DetachPartition) return false;
  const auto* const command = As<::PartitionCmd>(node->def);
  out.kind = command->bound != nullptr ? Kind::kAttach
             : command->concurrent     ? Kind::kDetachConcurrently
                                       : Kind::kDetach;
  out.other = queries_.TableName(command->name);
  if (command->bound != nullptr) out.bound = BoundSpec(command->bound);
  return true;
}

}  // namespace orrery::sql
