// Statements about publications and subscriptions in PostgreSQL's raw parse tree.
#include <memory>
#include <string>

#include "orrery/sql/parser/parsed_replication.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {
namespace {

bool IsReplicationObject(::ObjectType type) { return type == OBJECT_PUBLICATION || type == OBJECT_SUBSCRIPTION; }

ReplicationStatement StartReplicationStatement(::ObjectType type, ReplicationStatement::Action action,
                                               const char* name) {
  using enum ReplicationStatement::Action;
  constexpr std::string_view kCommands[][2] = {{"CREATE PUBLICATION", "CREATE SUBSCRIPTION"},
                                               {"DROP PUBLICATION", "DROP SUBSCRIPTION"},
                                               {"ALTER PUBLICATION", "ALTER SUBSCRIPTION"}};
  const bool subscribes = type == OBJECT_SUBSCRIPTION;
  const std::string_view command = kCommands[action == kCreate ? 0 : action == kDrop ? 1 : 2][subscribes ? 1 : 0];
  return {action == kComment ? "COMMENT" : command, subscribes, action, {Text(name)}};
}

ReplicationStatement::Action SubscriptionAction(::AlterSubscriptionType type) {
  using enum ReplicationStatement::Action;
  switch (type) {
    case ALTER_SUBSCRIPTION_CONNECTION: return kSetConnection;
    case ALTER_SUBSCRIPTION_SET_PUBLICATION: return kSet;
    case ALTER_SUBSCRIPTION_ADD_PUBLICATION: return kAdd;
    case ALTER_SUBSCRIPTION_DROP_PUBLICATION: return kRemove;
    case ALTER_SUBSCRIPTION_REFRESH: return kRefresh;
    case ALTER_SUBSCRIPTION_ENABLED: return kEnable;
    case ALTER_SUBSCRIPTION_SKIP: return kSkip;
    default: return kSetOptions;
  }
}

// The statements that all kinds of objects have. The result has no command if the node is not one of them.
ReplicationStatement GenericReplicationStatement(const ::Node* node) {
  using enum ReplicationStatement::Action;
  ReplicationStatement out;
  if (IsA(node, DropStmt) && As<::DropStmt>(node)->removeType == OBJECT_PUBLICATION) {
    out = StartReplicationStatement(OBJECT_PUBLICATION, kDrop, nullptr);
    out.names = Strings(As<::DropStmt>(node)->objects);
    out.if_exists = As<::DropStmt>(node)->missing_ok;
  } else if (IsA(node, DropSubscriptionStmt)) {
    out = StartReplicationStatement(OBJECT_SUBSCRIPTION, kDrop, As<::DropSubscriptionStmt>(node)->subname);
    out.if_exists = As<::DropSubscriptionStmt>(node)->missing_ok;
  } else if (IsA(node, RenameStmt) && IsReplicationObject(As<::RenameStmt>(node)->renameType)) {
    const auto* const rename = As<::RenameStmt>(node);
    out = StartReplicationStatement(rename->renameType, kRename, strVal(rename->object));
    out.value = Text(rename->newname);
  } else if (IsA(node, AlterOwnerStmt) && IsReplicationObject(As<::AlterOwnerStmt>(node)->objectType)) {
    const auto* const alter = As<::AlterOwnerStmt>(node);
    out = StartReplicationStatement(alter->objectType, kSetOwner, strVal(alter->object));
    out.owner = RoleOf(alter->newowner);
  } else if (IsA(node, CommentStmt) && IsReplicationObject(As<::CommentStmt>(node)->objtype)) {
    const auto* const comment = As<::CommentStmt>(node);
    out = StartReplicationStatement(comment->objtype, kComment, strVal(comment->object));
    out.value = Text(comment->comment);
  }
  return out;
}

}  // namespace

ReplicationStatementPtr PostgresTree::Replication(const ::Node* node) {
  using enum ReplicationStatement::Action;
  ReplicationStatement out = GenericReplicationStatement(node);
  const auto publication = [&](const auto* statement, ReplicationStatement::Action action) {
    out = StartReplicationStatement(OBJECT_PUBLICATION, action, statement->pubname);
    out.options = Options(statement->options);
    out.all_tables = statement->for_all_tables;
    for (int i = 0; i < list_length(statement->pubobjects); ++i) {
      const auto* const object = Element<::PublicationObjSpec>(statement->pubobjects, i);
      ReplicationStatement::Member& member = out.members.emplace_back();
      member.table.schema = Text(object->name);
      if (object->pubobjtype != PUBLICATIONOBJ_TABLE) continue;
      member = {queries_.TableName(object->pubtable->relation), Strings(object->pubtable->columns),
                queries_.Expression(object->pubtable->whereClause)};
    }
  };
  const auto subscription = [&](const auto* statement, ReplicationStatement::Action action) {
    out = StartReplicationStatement(OBJECT_SUBSCRIPTION, action, statement->subname);
    out.options = Options(statement->options);
    out.value = Text(statement->conninfo);
    out.publications = Strings(statement->publication);
  };
  if (IsA(node, CreatePublicationStmt)) {
    publication(As<::CreatePublicationStmt>(node), kCreate);
  } else if (IsA(node, AlterPublicationStmt)) {
    const auto* const alter = As<::AlterPublicationStmt>(node);
    publication(alter, alter->options != nullptr        ? kSetOptions
                       : alter->action == AP_AddObjects ? kAdd
                       : alter->action == AP_SetObjects ? kSet
                                                        : kRemove);
  } else if (IsA(node, CreateSubscriptionStmt)) {
    subscription(As<::CreateSubscriptionStmt>(node), kCreate);
  } else if (IsA(node, AlterSubscriptionStmt)) {
    subscription(As<::AlterSubscriptionStmt>(node), SubscriptionAction(As<::AlterSubscriptionStmt>(node)->kind));
  }
  return out.command.empty() ? nullptr : std::make_shared<const ReplicationStatement>(std::move(out));
}

}  // namespace orrery::sql
