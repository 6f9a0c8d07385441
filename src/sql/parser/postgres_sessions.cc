// LOCK TABLE, LISTEN and NOTIFY, and extensions, of PostgreSQL's raw parse tree.
#include "orrery/sql/parser/parsed_sessions.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

namespace {

ParsedNode StatementOf(std::string_view command, decltype(SessionStatement::action) action) {
  return std::make_shared<const SessionStatement>(SessionStatement{command, std::move(action)});
}

std::string DottedName(const ::List* names) {
  std::string out;
  for (int i = 0; i < list_length(names); ++i)
    out += (i > 0 ? "." : "") + QuoteIdentifier(Text(strVal(list_nth(names, i))));
  return out;
}

std::string InputOfType(const ::TypeName* type) {
  return DottedName(type->names) + (type->arrayBounds != nullptr ? "[]" : "");
}

ParsedNode ExtensionMemberChange(const ::AlterExtensionContentsStmt* node) {
  using Kind = AlterExtensionMember::Kind;
  AlterExtensionMember out{.name = Text(node->extname), .adds = node->action > 0, .object = {}};
  switch (node->objtype) {
    case OBJECT_TABLE:
    case OBJECT_VIEW:
    case OBJECT_MATVIEW:
    case OBJECT_SEQUENCE: out.object = DottedName(As<::List>(node->object)); break;
    case OBJECT_TYPE:
    case OBJECT_DOMAIN:
      out.kind = Kind::kType;
      out.object = InputOfType(As<::TypeName>(node->object));
      break;
    case OBJECT_SCHEMA:
      out.kind = Kind::kSchema;
      out.object = QuoteIdentifier(ValueText(node->object));
      break;
    case OBJECT_FUNCTION:
    case OBJECT_PROCEDURE:
    case OBJECT_ROUTINE:
    case OBJECT_AGGREGATE: {
      const auto* const routine = As<::ObjectWithArgs>(node->object);
      std::string types;
      for (int i = 0; i < list_length(routine->objargs); ++i)
        types += (i > 0 ? "," : "") + InputOfType(Element<::TypeName>(routine->objargs, i));
      out.kind = Kind::kRoutine;
      out.object = DottedName(routine->objname) + (routine->args_unspecified ? "" : "(" + types + ")");
      break;
    }
    default:
      return ParsedUnsupported{
          UnsupportedError(WithKind(out.adds ? "ALTER EXTENSION … ADD" : "ALTER EXTENSION … DROP", node->objtype))};
  }
  return StatementOf("ALTER EXTENSION", std::move(out));
}

}  // namespace

ParsedNode PostgresTree::LockTable(const ::LockStmt* node) {
  LockTables out{.tables = {}, .mode = TableLockMode(node->mode), .nowait = node->nowait};
  for (int i = 0; i < list_length(node->relations); ++i)
    out.tables.push_back(queries_.TableName(Element<::RangeVar>(node->relations, i)));
  return StatementOf("LOCK TABLE", std::move(out));
}

ParsedNode PostgresTree::ExtensionToCreate(const ::CreateExtensionStmt* node) {
  CreateExtension out{.name = Text(node->extname), .if_not_exists = node->if_not_exists};
  for (const ParsedOption& option : Options(node->options)) {
    if (option.name == "schema") out.schema = option.value;
    else if (option.name == "new_version") out.version = option.value;
    else out.cascade = true;
  }
  return StatementOf("CREATE EXTENSION", std::move(out));
}

// Null: it is about something else, or about more.
std::optional<ParsedNode> PostgresTree::TriggerSwitch(const ::AlterTableStmt* node) {
  SwitchTriggers out{.table = queries_.TableName(node->relation), .if_exists = node->missing_ok, .switches = {}};
  for (int i = 0; i < list_length(node->cmds); ++i) {
    const auto* const command = Element<::AlterTableCmd>(node->cmds, i);
    SwitchTriggers::Switch& next = out.switches.emplace_back();
    next.name = Text(command->name);
    next.all = command->subtype == AT_EnableTrigAll || command->subtype == AT_DisableTrigAll;
    next.is_rule = command->subtype >= AT_EnableRule && command->subtype <= AT_DisableRule;
    switch (command->subtype) {
      case AT_EnableRule:
      case AT_EnableTrig:
      case AT_EnableTrigAll:
      case AT_EnableTrigUser: break;
      case AT_EnableAlwaysRule:
      case AT_EnableAlwaysTrig: next.firing = TriggerFiring::kAlways; break;
      case AT_EnableReplicaRule:
      case AT_EnableReplicaTrig: next.firing = TriggerFiring::kReplica; break;
      case AT_DisableRule:
      case AT_DisableTrig:
      case AT_DisableTrigAll:
      case AT_DisableTrigUser: next.firing = TriggerFiring::kNever; break;
      default: return std::nullopt;
    }
  }
  return StatementOf("ALTER TABLE", std::move(out));
}

ParsedNode PostgresTree::AboutSessions(const ::Node* node) {
  switch (nodeTag(node)) {
    case T_LockStmt: return LockTable(As<::LockStmt>(node));
    case T_ListenStmt: return StatementOf("LISTEN", Listen{Text(As<::ListenStmt>(node)->conditionname)});
    case T_UnlistenStmt: return StatementOf("UNLISTEN", Unlisten{Text(As<::UnlistenStmt>(node)->conditionname)});
    case T_NotifyStmt: {
      const auto* notify = As<::NotifyStmt>(node);
      return StatementOf("NOTIFY", Notify{Text(notify->conditionname), Text(notify->payload)});
    }
    case T_CreateExtensionStmt: return ExtensionToCreate(As<::CreateExtensionStmt>(node));
    case T_AlterExtensionContentsStmt: return ExtensionMemberChange(As<::AlterExtensionContentsStmt>(node));
    case T_AlterExtensionStmt: {
      const auto* alter = As<::AlterExtensionStmt>(node);
      AlterExtension out{.name = Text(alter->extname), .version = "", .schema = ""};
      for (const ParsedOption& option : Options(alter->options)) out.version = option.value;
      return StatementOf("ALTER EXTENSION", std::move(out));
    }
    case T_AlterObjectSchemaStmt: {
      const auto* move = As<::AlterObjectSchemaStmt>(node);
      return StatementOf(
          "ALTER EXTENSION",
          AlterExtension{.name = ValueText(move->object), .version = "", .schema = Text(move->newschema)});
    }
    default: return ParsedUnsupported{UnsupportedError("this statement")};
  }
}

}  // namespace orrery::sql
