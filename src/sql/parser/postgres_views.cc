// CREATE TABLE AS, SELECT INTO, LIKE and statements about views of PostgreSQL's raw parse tree.
#include "orrery/sql/parser/parsed_views.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

namespace {
ParsedNode ViewNode(std::string_view command, decltype(ViewStatement::what) what) {
  return std::make_shared<const ViewStatement>(ViewStatement{command, std::move(what)});
}
}  // namespace

// INTO belongs to the leftmost SELECT of a set operation, and is about all of it.
ParsedNode PostgresTree::Query(const ::Node* node) {
  const auto* first = As<::SelectStmt>(node);
  while (first->op != SETOP_NONE) first = first->larg;
  if (!first->intoClause) return queries_.Select(node);
  queries_.AllowInto(first->intoClause);
  struct CreateTableAs out;
  out.query = queries_.Select(node);
  return MakeTableAs(first->intoClause, std::move(out), "SELECT INTO");
}

ParsedNode PostgresTree::MakeTableAs(const ::IntoClause* into, struct CreateTableAs&& out, std::string_view command) {
  out.table = queries_.TableName(into->rel);
  out.columns = Strings(into->colNames);
  out.with_data = !into->skipData;
  out.options = Options(into->options);
  out.on_commit = PlaceTemporary(into->rel, into->onCommit, out.table);
  out.unlogged = into->rel->relpersistence == 'u';
  if (into->tableSpaceName && Text(into->tableSpaceName) != "pg_default")
    state_.Unsupported("TABLESPACE", out.table.position);
  if (into->accessMethod && Text(into->accessMethod) != "heap") state_.Unsupported("USING", out.table.position);
  return ViewNode(command, std::move(out));
}

ParsedNode PostgresTree::CreateTableAs(const ::CreateTableAsStmt* node) {
  struct CreateTableAs out;
  out.materialized_view = node->objtype == OBJECT_MATVIEW;
  out.if_not_exists = node->if_not_exists;
  if (IsA(node->query, SelectStmt)) out.query = queries_.Select(node->query);
  else out.execute = std::get<ParsedExecute>(Execute(As<::ExecuteStmt>(node->query)));
  return MakeTableAs(node->into, std::move(out),
                     out.materialized_view ? "CREATE MATERIALIZED VIEW" : "CREATE TABLE AS");
}

ParsedLike PostgresTree::Like(const ::TableLikeClause* node) {
  ParsedLike out;
  out.table = queries_.TableName(node->relation);
  const auto has = [&](::uint32 option) { return (node->options & option) != 0; };
  out.comments = has(CREATE_TABLE_LIKE_COMMENTS);
  out.constraints = has(CREATE_TABLE_LIKE_CONSTRAINTS);
  out.defaults = has(CREATE_TABLE_LIKE_DEFAULTS);
  out.generated = has(CREATE_TABLE_LIKE_GENERATED);
  out.identity = has(CREATE_TABLE_LIKE_IDENTITY);
  out.indexes = has(CREATE_TABLE_LIKE_INDEXES);
  out.statistics = has(CREATE_TABLE_LIKE_STATISTICS);
  out.storage = has(CREATE_TABLE_LIKE_STORAGE);
  out.compression = has(CREATE_TABLE_LIKE_COMPRESSION);
  return out;
}

ParsedNode PostgresTree::CreateView(const ::ViewStmt* node) {
  struct CreateView out;
  out.view = queries_.TableName(node->view);
  out.replace = node->replace;
  PlaceTemporary(node->view, ONCOMMIT_NOOP, out.view);
  if (node->view->relpersistence == 'u')
    state_.SyntaxError("views cannot be unlogged because they do not have storage", -1);
  out.columns = Strings(node->aliases);
  out.options = Options(node->options);
  out.query = queries_.Select(node->query);
  out.check = node->withCheckOption == LOCAL_CHECK_OPTION      ? 'l'
              : node->withCheckOption == CASCADED_CHECK_OPTION ? 'c'
                                                               : char(0);
  return ViewNode("CREATE VIEW", std::move(out));
}

ParsedNode PostgresTree::DropViews(const ::DropStmt* node) {
  struct DropViews out;
  out.views = DroppedNames(node);
  out.materialized = node->removeType == OBJECT_MATVIEW;
  out.if_exists = node->missing_ok;
  out.cascade = node->behavior == DROP_CASCADE;
  return ViewNode(out.materialized ? "DROP MATERIALIZED VIEW" : "DROP VIEW", std::move(out));
}

namespace {
std::string_view AlterCommandOf(bool materialized) { return materialized ? "ALTER MATERIALIZED VIEW" : "ALTER VIEW"; }
}  // namespace

// Some of what can be altered is about columns and indexes, which views and materialized views have as a table does.
std::optional<ParsedNode> PostgresTree::TuneView(const ::AlterTableStmt* node) {
  ParsedAlterTable out;
  out.table = queries_.TableName(node->relation);
  out.if_exists = node->missing_ok;
  out.command = AlterCommandOf(node->objtype == OBJECT_MATVIEW);
  for (int i = 0; i < list_length(node->cmds); ++i) {
    const auto* const command = Element<::AlterTableCmd>(node->cmds, i);
    ParsedAlterTable::Command tuning;
    const bool is_beside_others = command->subtype == AT_ChangeOwner && list_length(node->cmds) > 1;
    if (command->subtype != AT_ColumnDefault && !is_beside_others && !TuningCommand(command, tuning))
      return std::nullopt;
    out.commands.push_back(AlterCommand(command, out.table.name));
  }
  return out;
}

ParsedNode PostgresTree::AlterView(const ::AlterTableStmt* node) {
  if (std::optional<ParsedNode> tuning = TuneView(node)) return std::move(*tuning);
  struct AlterView out;
  out.view = queries_.TableName(node->relation);
  out.materialized = node->objtype == OBJECT_MATVIEW;
  out.if_exists = node->missing_ok;
  for (int i = 0; i < list_length(node->cmds) && state_.status().ok(); ++i) {
    const auto* command = Element<::AlterTableCmd>(node->cmds, i);
    switch (command->subtype) {
      case AT_ChangeOwner: out.owner = RoleName(command->newowner); break;
      case AT_SetRelOptions: out.set = Options(As<::List>(command->def)); break;
      case AT_ResetRelOptions: out.reset = Options(As<::List>(command->def)); break;
      default:
        state_.Unsupported("ALTER VIEW … " + std::string(AlterationName(command->subtype)), out.view.position);
        break;
    }
  }
  const std::string_view command = AlterCommandOf(out.materialized);
  return ViewNode(command, std::move(out));
}

ParsedNode PostgresTree::RenameView(const ::RenameStmt* node) {
  struct AlterView out;
  out.view = queries_.TableName(node->relation);
  out.materialized = (node->renameType == OBJECT_COLUMN ? node->relationType : node->renameType) == OBJECT_MATVIEW;
  out.if_exists = node->missing_ok;
  if (node->renameType == OBJECT_COLUMN) out.column = Text(node->subname);
  out.new_name = Text(node->newname);
  const std::string_view command = AlterCommandOf(out.materialized);
  return ViewNode(command, std::move(out));
}

ParsedNode PostgresTree::RefreshView(const ::RefreshMatViewStmt* node) {
  struct RefreshView out;
  out.view = queries_.TableName(node->relation);
  out.concurrently = node->concurrent;
  out.with_data = !node->skipData;
  return ViewNode("REFRESH MATERIALIZED VIEW", std::move(out));
}

}  // namespace orrery::sql
