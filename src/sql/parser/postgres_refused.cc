// What PostgreSQL can do and this server cannot: each refusal has its name. And DROP of what this server has none of.
#include <algorithm>
#include <iterator>

#include "orrery/sql/parser/parsed_sessions.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

namespace {

struct StatementName {
  ::NodeTag tag;
  std::string_view construct;
};
constexpr StatementName kStatementNames[] = {
    {T_AlterDatabaseRefreshCollStmt, "ALTER DATABASE … REFRESH COLLATION VERSION"},
    {T_AlterFdwStmt, "ALTER FOREIGN DATA WRAPPER"},
    {T_AlterForeignServerStmt, "ALTER SERVER"},
    {T_AlterObjectDependsStmt, "ALTER … DEPENDS ON EXTENSION"},
    {T_AlterOpFamilyStmt, "ALTER OPERATOR FAMILY"},
    {T_AlterOperatorStmt, "ALTER OPERATOR"},
    {T_AlterSystemStmt, "ALTER SYSTEM"},
    {T_AlterTSDictionaryStmt, "ALTER TEXT SEARCH DICTIONARY"},
    {T_AlterTableMoveAllStmt, "ALTER … ALL IN TABLESPACE"},
    {T_AlterTableSpaceOptionsStmt, "ALTER TABLESPACE"},
    {T_AlterUserMappingStmt, "ALTER USER MAPPING"},
    {T_CreateAmStmt, "CREATE ACCESS METHOD"},
    {T_CreateConversionStmt, "CREATE CONVERSION"},
    {T_CreateFdwStmt, "CREATE FOREIGN DATA WRAPPER"},
    {T_CreateForeignServerStmt, "CREATE SERVER"},
    {T_CreateForeignTableStmt, "CREATE FOREIGN TABLE"},
    {T_CreateOpClassStmt, "CREATE OPERATOR CLASS"},
    {T_CreateOpFamilyStmt, "CREATE OPERATOR FAMILY"},
    {T_CreatePLangStmt, "CREATE LANGUAGE"},
    {T_CreateTableSpaceStmt, "CREATE TABLESPACE"},
    {T_CreateTransformStmt, "CREATE TRANSFORM"},
    {T_CreateUserMappingStmt, "CREATE USER MAPPING"},
    {T_DropTableSpaceStmt, "DROP TABLESPACE"},
    {T_DropUserMappingStmt, "DROP USER MAPPING"},
    {T_ImportForeignSchemaStmt, "IMPORT FOREIGN SCHEMA"},
    {T_LoadStmt, "LOAD"},
    {T_SecLabelStmt, "SECURITY LABEL"},
};

struct KindWords {
  ::ObjectType type;
  std::string_view words;
};
constexpr KindWords kKindWords[] = {
    {OBJECT_ACCESS_METHOD, "ACCESS METHOD"},
    {OBJECT_AGGREGATE, "AGGREGATE"},
    {OBJECT_ATTRIBUTE, "ATTRIBUTE"},
    {OBJECT_CAST, "CAST"},
    {OBJECT_COLLATION, "COLLATION"},
    {OBJECT_COLUMN, "COLUMN"},
    {OBJECT_CONVERSION, "CONVERSION"},
    {OBJECT_DATABASE, "DATABASE"},
    {OBJECT_DOMAIN, "DOMAIN"},
    {OBJECT_DOMCONSTRAINT, "CONSTRAINT"},
    {OBJECT_EVENT_TRIGGER, "EVENT TRIGGER"},
    {OBJECT_EXTENSION, "EXTENSION"},
    {OBJECT_FDW, "FOREIGN DATA WRAPPER"},
    {OBJECT_FOREIGN_SERVER, "SERVER"},
    {OBJECT_FOREIGN_TABLE, "FOREIGN TABLE"},
    {OBJECT_FUNCTION, "FUNCTION"},
    {OBJECT_INDEX, "INDEX"},
    {OBJECT_LANGUAGE, "LANGUAGE"},
    {OBJECT_LARGEOBJECT, "LARGE OBJECT"},
    {OBJECT_MATVIEW, "MATERIALIZED VIEW"},
    {OBJECT_OPCLASS, "OPERATOR CLASS"},
    {OBJECT_OPERATOR, "OPERATOR"},
    {OBJECT_OPFAMILY, "OPERATOR FAMILY"},
    {OBJECT_PARAMETER_ACL, "PARAMETER"},
    {OBJECT_PROCEDURE, "PROCEDURE"},
    {OBJECT_PUBLICATION, "PUBLICATION"},
    {OBJECT_ROLE, "ROLE"},
    {OBJECT_ROUTINE, "ROUTINE"},
    {OBJECT_RULE, "RULE"},
    {OBJECT_SEQUENCE, "SEQUENCE"},
    {OBJECT_STATISTIC_EXT, "STATISTICS"},
    {OBJECT_SUBSCRIPTION, "SUBSCRIPTION"},
    {OBJECT_TABCONSTRAINT, "CONSTRAINT"},
    {OBJECT_TABLE, "TABLE"},
    {OBJECT_TABLESPACE, "TABLESPACE"},
    {OBJECT_TRANSFORM, "TRANSFORM"},
    {OBJECT_TRIGGER, "TRIGGER"},
    {OBJECT_TSCONFIGURATION, "TEXT SEARCH CONFIGURATION"},
    {OBJECT_TSDICTIONARY, "TEXT SEARCH DICTIONARY"},
    {OBJECT_TSPARSER, "TEXT SEARCH PARSER"},
    {OBJECT_TSTEMPLATE, "TEXT SEARCH TEMPLATE"},
    {OBJECT_TYPE, "TYPE"},
    {OBJECT_USER_MAPPING, "USER MAPPING"},
    {OBJECT_VIEW, "VIEW"},
};

// What this server has none of: the command's tag, and what messages call it.
struct AbsentKind {
  ::ObjectType type;
  std::string_view command;
  std::string_view word;
};
constexpr AbsentKind kAbsentKinds[] = {
    {OBJECT_ACCESS_METHOD, "DROP ACCESS METHOD", "access method"},
    {OBJECT_CONVERSION, "DROP CONVERSION", "conversion"},
    {OBJECT_FDW, "DROP FOREIGN DATA WRAPPER", "foreign-data wrapper"},
    {OBJECT_FOREIGN_SERVER, "DROP SERVER", "server"},
    {OBJECT_FOREIGN_TABLE, "DROP FOREIGN TABLE", "foreign table"},
    {OBJECT_LANGUAGE, "DROP LANGUAGE", "language"},
    {OBJECT_TSDICTIONARY, "DROP TEXT SEARCH DICTIONARY", "text search dictionary"},
    {OBJECT_TSPARSER, "DROP TEXT SEARCH PARSER", "text search parser"},
    {OBJECT_TSTEMPLATE, "DROP TEXT SEARCH TEMPLATE", "text search template"},
};

}  // namespace

std::string WithKind(std::string_view command, ::ObjectType type) {
  for (const KindWords& kind : kKindWords)
    if (kind.type == type) return std::string(command) + " " + std::string(kind.words);
  return std::string(command);
}

// What ALTER TABLE can do in PostgreSQL and not here.
std::string_view AlterationName(::AlterTableType type) {
  struct Name {
    ::AlterTableType type;
    std::string_view construct;
  };
  static constexpr Name kNames[] = {
      {AT_SetLogged, "SET LOGGED"},
      {AT_SetUnLogged, "SET UNLOGGED"},
      {AT_SetAccessMethod, "SET ACCESS METHOD"},
      {AT_SetExpression, "ALTER COLUMN … SET EXPRESSION"},
      {AT_SetTableSpace, "SET TABLESPACE"},
      {AT_EnableTrig, "ENABLE TRIGGER"},
      {AT_EnableTrigAll, "ENABLE TRIGGER"},
      {AT_EnableTrigUser, "ENABLE TRIGGER"},
      {AT_DisableTrig, "DISABLE TRIGGER"},
      {AT_DisableTrigAll, "DISABLE TRIGGER"},
      {AT_DisableTrigUser, "DISABLE TRIGGER"},
      {AT_AddInherit, "INHERIT"},
      {AT_DropInherit, "NO INHERIT"},
      {AT_AttachPartition, "ATTACH PARTITION"},
      {AT_DetachPartition, "DETACH PARTITION"},
      {AT_DetachPartitionFinalize, "DETACH PARTITION"},
      {AT_EnableAlwaysTrig, "ENABLE ALWAYS TRIGGER"},
      {AT_EnableReplicaTrig, "ENABLE REPLICA TRIGGER"},
      {AT_EnableRule, "ENABLE RULE"},
      {AT_DisableRule, "DISABLE RULE"},
      {AT_EnableAlwaysRule, "ENABLE ALWAYS RULE"},
      {AT_EnableReplicaRule, "ENABLE REPLICA RULE"},
      {AT_DropOids, "SET WITHOUT OIDS"},
      {AT_GenericOptions, "OPTIONS"},
      {AT_AlterColumnGenericOptions, "ALTER COLUMN … OPTIONS"},
  };
  for (const Name& name : kNames)
    if (name.type == type) return name.construct;
  return "this form of ALTER";
}

ParsedNode PostgresTree::NotYet(const ::Node* node) {
  if (IsA(node, DefineStmt))
    return ParsedUnsupported{UnsupportedError(WithKind("CREATE", As<::DefineStmt>(node)->kind))};
  for (const StatementName& name : kStatementNames)
    if (nodeTag(node) == name.tag) return ParsedUnsupported{UnsupportedError(name.construct)};
  return ParsedUnsupported{UnsupportedError("this statement")};
}

ParsedNode PostgresTree::DropOther(const ::DropStmt* node) {
  const auto* const kind = std::ranges::find(kAbsentKinds, node->removeType, &AbsentKind::type);
  if (kind == std::end(kAbsentKinds)) return ParsedUnsupported{UnsupportedError(WithKind("DROP", node->removeType))};
  DropAbsent out{.kind = kind->word, .objects = {}, .if_exists = node->missing_ok};
  for (int i = 0; i < list_length(node->objects); ++i) {
    const auto* const object = Element<::Node>(node->objects, i);
    out.objects.push_back({IsA(object, List) ? Strings(As<::List>(object)) : std::vector{Text(strVal(object))}});
  }
  return std::make_shared<const SessionStatement>(SessionStatement{kind->command, std::move(out)});
}

}  // namespace orrery::sql
