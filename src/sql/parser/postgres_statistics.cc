// Statements about statistics objects in PostgreSQL's raw parse tree.
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/sql/parser/parsed_statistics.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

StatisticsStatementPtr PostgresTree::Statistics(const ::Node* node) {
  using Action = StatisticsStatement::Action;
  std::shared_ptr<StatisticsStatement> out;
  const auto start = [&](std::string_view command, Action action, const void* name, std::string value = {}) {
    if (!out) out = std::make_shared<StatisticsStatement>(StatisticsStatement{command, action});
    out->names.push_back(QualifiedName(static_cast<const ::List*>(name)));
    out->value = std::move(value);
  };
  constexpr std::string_view kAlter = "ALTER STATISTICS";
  if (IsA(node, CreateStatsStmt)) {
    const auto* const create = As<::CreateStatsStmt>(node);
    start("CREATE STATISTICS", Action::kCreate, create->defnames);
    out->is_optional = create->if_not_exists;
    out->kinds = Strings(create->stat_types);
    if (list_length(create->relations) != 1 || !IsA(Element<::Node>(create->relations, 0), RangeVar)) {
      state_.Fail({Code::kUnimplemented, "0A000", "only a single relation is allowed in CREATE STATISTICS"});
      return out;
    }
    out->table = queries_.TableName(Element<::RangeVar>(create->relations, 0));
    for (int i = 0; i < list_length(create->exprs); ++i) {
      const auto* const element = Element<::StatsElem>(create->exprs, i);
      if (element->name != nullptr) out->columns.push_back(Text(element->name));
      if (element->name == nullptr) out->expressions.push_back(queries_.Expression(element->expr));
    }
  } else if (IsA(node, AlterStatsStmt)) {
    start(kAlter, Action::kSetTarget, As<::AlterStatsStmt>(node)->defnames);
    out->target = StatisticsTarget(As<::AlterStatsStmt>(node)->stxstattarget);
    out->is_optional = As<::AlterStatsStmt>(node)->missing_ok;
  } else if (IsA(node, DropStmt) && As<::DropStmt>(node)->removeType == OBJECT_STATISTIC_EXT) {
    const auto* const drop = As<::DropStmt>(node);
    for (int i = 0; i < list_length(drop->objects); ++i)
      start("DROP STATISTICS", Action::kDrop, Element<::List>(drop->objects, i));
    out->is_optional = drop->missing_ok;
  } else if (IsA(node, RenameStmt) && As<::RenameStmt>(node)->renameType == OBJECT_STATISTIC_EXT) {
    start(kAlter, Action::kRename, As<::RenameStmt>(node)->object, Text(As<::RenameStmt>(node)->newname));
  } else if (IsA(node, AlterOwnerStmt) && As<::AlterOwnerStmt>(node)->objectType == OBJECT_STATISTIC_EXT) {
    const auto* const alter = As<::AlterOwnerStmt>(node);
    start(kAlter, Action::kSetOwner, alter->object, Text(alter->newowner->rolename));
  } else if (IsA(node, AlterObjectSchemaStmt) &&
             As<::AlterObjectSchemaStmt>(node)->objectType == OBJECT_STATISTIC_EXT) {
    const auto* const alter = As<::AlterObjectSchemaStmt>(node);
    start(kAlter, Action::kSetSchema, alter->object, Text(alter->newschema));
  } else if (IsA(node, CommentStmt) && As<::CommentStmt>(node)->objtype == OBJECT_STATISTIC_EXT) {
    start("COMMENT", Action::kComment, As<::CommentStmt>(node)->object, Text(As<::CommentStmt>(node)->comment));
  }
  return out;
}

}  // namespace orrery::sql
