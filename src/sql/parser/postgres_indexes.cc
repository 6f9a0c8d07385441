// Indexes, and the constraints that are made of them, of PostgreSQL's raw parse tree.
#include <algorithm>
#include <charconv>

#include "sql/parser/postgres_tree.h"

namespace orrery::sql {
namespace {

// siglen sizes the signatures in a GiST index of PostgreSQL. These indexes have none, so it is only validated.
Status CheckClassOption(std::string_view operator_class, const ParsedOption& option) {
  constexpr std::string_view kWithSignatures[] = {"gist_trgm_ops",   "gist_ltree_ops",   "gist__ltree_ops",
                                                  "gist_hstore_ops", "gist__intbig_ops", "tsvector_ops"};
  if (std::ranges::count(kWithSignatures, operator_class) == 0)
    return UnsupportedError("an option of this operator class");
  if (option.name != "siglen")
    return {Code::kInvalidArgument, "22023", "unrecognized parameter \"" + option.name + "\""};
  constexpr int kSignatureBytesMax = 2024;
  int bytes = 0;
  const char* const end = option.value.data() + option.value.size();
  if (std::from_chars(option.value.data(), end, bytes).ptr == end && bytes >= 1 && bytes <= kSignatureBytesMax)
    return OkStatus();
  return {Code::kInvalidArgument, "22023", "value " + option.value + " out of bounds for option \"siglen\""};
}

}  // namespace

void PostgresTree::KeyConstraint(const ::Constraint* node, ParsedConstraint& out) {
  const bool primary = node->contype == CONSTR_PRIMARY;
  out.kind = primary ? ParsedConstraint::Kind::kPrimaryKey : ParsedConstraint::Kind::kUnique;
  out.columns = Strings(node->keys);
  out.included = Strings(node->including);
  out.nulls_not_distinct = node->nulls_not_distinct;
  out.options = Options(node->options);
  out.using_index = Text(node->indexname);
  out.foreign_key.deferrable = node->deferrable;
  out.foreign_key.initially_deferred = node->initdeferred;
  if (node->indexspace && Text(node->indexspace) != "pg_default")
    state_.Unsupported("USING INDEX TABLESPACE", node->location);
}

void PostgresTree::Exclusion(const ::Constraint* node, ParsedConstraint& out) {
  KeyConstraint(node, out);
  out.kind = ParsedConstraint::Kind::kExclusion;
  ParsedCreateIndex index{
      .name = out.name, .method = Text(node->access_method), .included = out.included, .options = out.options};
  for (int i = 0; i < list_length(node->exclusions); ++i) {
    const auto* const pair = Element<::List>(node->exclusions, i);
    index.elements.push_back(IndexElement(Element<::IndexElem>(pair, 0)));
    index.elements.back().exclusion_operator = Strings(Element<::List>(pair, 1)).back();
  }
  index.where = queries_.Expression(node->where_clause);
  out.index = std::make_shared<const ParsedCreateIndex>(std::move(index));
}

ParsedIndexElement PostgresTree::IndexElement(const ::IndexElem* node) {
  ParsedIndexElement out;
  out.column = Text(node->name);
  out.expr = queries_.Expression(node->expr);
  if (node->collation) out.collation = Strings(node->collation);
  if (node->opclass) out.operator_class = Strings(node->opclass).back();
  for (const ParsedOption& option : Options(node->opclassopts))
    if (const Status checked = CheckClassOption(out.operator_class, option); !checked.ok()) state_.Fail(checked);
  if (node->ordering == SORTBY_ASC) out.direction = ParsedDirection::kAscending;
  if (node->ordering == SORTBY_DESC) out.direction = ParsedDirection::kDescending;
  if (node->nulls_ordering == SORTBY_NULLS_FIRST) out.nulls = ParsedNulls::kFirst;
  if (node->nulls_ordering == SORTBY_NULLS_LAST) out.nulls = ParsedNulls::kLast;
  return out;
}

ParsedNode PostgresTree::CreateIndex(const ::IndexStmt* node) {
  ParsedCreateIndex out;
  out.name = Text(node->idxname);
  out.table = queries_.TableName(node->relation);
  out.method = Text(node->accessMethod);
  for (int i = 0; i < list_length(node->indexParams) && state_.status().ok(); ++i)
    out.elements.push_back(IndexElement(Element<::IndexElem>(node->indexParams, i)));
  for (int i = 0; i < list_length(node->indexIncludingParams) && state_.status().ok(); ++i) {
    const auto* element = Element<::IndexElem>(node->indexIncludingParams, i);
    if (!element->name)
      state_.Fail({Code::kUnimplemented, "0A000", "expressions are not supported in included columns"});
    out.included.push_back(Text(element->name));
  }
  out.options = Options(node->options);
  out.where = queries_.Expression(node->whereClause);
  out.unique = node->unique;
  out.nulls_not_distinct = node->nulls_not_distinct;
  out.concurrently = node->concurrent;
  out.if_not_exists = node->if_not_exists;
  if (node->tableSpace && Text(node->tableSpace) != "pg_default") state_.Unsupported("TABLESPACE");
  return out;
}

ParsedNode PostgresTree::AlterIndex(const ::AlterTableStmt* node) {
  ParsedAlterIndex out;
  out.index = queries_.TableName(node->relation);
  out.if_exists = node->missing_ok;
  for (int i = 0; i < list_length(node->cmds); ++i) {
    const auto* command = Element<::AlterTableCmd>(node->cmds, i);
    if (command->subtype == AT_AttachPartition) {
      out.attached = queries_.TableName(As<::PartitionCmd>(command->def)->name);
      continue;
    }
    if (command->subtype == AT_SetTableSpace && KeepsPlacement(command)) {
      out.changes.emplace_back();
      continue;
    }
    if (command->subtype == AT_SetStatistics) {
      out.changes.push_back(
          {.column = Text(command->name), .column_number = command->num, .statistics = StatisticsTarget(command->def)});
      continue;
    }
    if (command->subtype != AT_SetRelOptions && command->subtype != AT_ResetRelOptions)
      return ParsedUnsupported{UnsupportedError("ALTER INDEX … " + std::string(AlterationName(command->subtype)))};
    out.changes.push_back(
        {.reset = command->subtype == AT_ResetRelOptions, .options = Options(As<::List>(command->def))});
  }
  return out;
}

ParsedNode PostgresTree::DropIndex(const ::DropStmt* node) {
  if (node->concurrent && list_length(node->objects) > 1) {
    return ParsedUnsupported{
        {Code::kUnimplemented, "0A000", "DROP INDEX CONCURRENTLY does not support dropping multiple objects"}};
  }
  return ParsedDropIndex{.indexes = DroppedNames(node),
                         .if_exists = node->missing_ok,
                         .cascade = node->behavior == DROP_CASCADE,
                         .concurrently = node->concurrent};
}

// Rows always lie in the order of the primary key, so CLUSTER only marks the index.
ParsedNode PostgresTree::Cluster(const ::ClusterStmt* node) {
  if (node->relation == nullptr) return ParsedUnsupported{UnsupportedError("CLUSTER without a table")};
  ParsedAlterTable out;
  out.command = "CLUSTER";
  out.table = queries_.TableName(node->relation);
  if (node->indexname != nullptr) {
    out.commands.emplace_back().kind = ParsedAlterTable::Kind::kClusterOn;
    out.commands.back().name = node->indexname;
  }
  return out;
}

ParsedNode PostgresTree::Reindex(const ::ReindexStmt* node) {
  using Kind = ParsedReindex::Kind;
  ParsedReindex out;
  switch (node->kind) {
    case REINDEX_OBJECT_INDEX: out.kind = Kind::kIndex; break;
    case REINDEX_OBJECT_TABLE: out.kind = Kind::kTable; break;
    case REINDEX_OBJECT_SCHEMA: out.kind = Kind::kSchema; break;
    case REINDEX_OBJECT_SYSTEM:
    case REINDEX_OBJECT_DATABASE: out.kind = Kind::kDatabase; break;
  }
  if (node->relation) out.relation = queries_.TableName(node->relation);
  out.name = Text(node->name);
  for (const ParsedOption& option : Options(node->params)) {
    if (option.name == "concurrently") out.concurrently = !option.has_value || option.value != "false";
    else if (option.name != "verbose")
      state_.SyntaxError("unrecognized REINDEX option \"" + option.name + "\"", option.position);
  }
  return out;
}

}  // namespace orrery::sql
