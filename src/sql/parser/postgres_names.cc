// Databases, schemas and comments of PostgreSQL's raw parse tree.
#include <algorithm>

#include "orrery/sql/parser/parsed_names.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

namespace {

ParsedNode NewNameStatement(std::string_view command, decltype(NameStatement::action) action) {
  return NameStatementPtr(
      std::make_shared<const NameStatement>(NameStatement{.command = command, .action = std::move(action)}));
}

// Sequences and tables come before what may need them.
int OrderOfElement(const ::Node* node) {
  switch (nodeTag(node)) {
    case T_CreateSeqStmt: return 0;
    case T_CreateStmt: return 1;
    case T_ViewStmt: return 2;
    case T_IndexStmt: return 3;
    case T_CreateTrigStmt: return 4;
    default: return 5;
  }
}

const ::RangeVar* RelationOfElement(const ::Node* node) {
  switch (nodeTag(node)) {
    case T_CreateSeqStmt: return As<::CreateSeqStmt>(node)->sequence;
    case T_CreateStmt: return As<::CreateStmt>(node)->relation;
    case T_ViewStmt: return As<::ViewStmt>(node)->view;
    case T_IndexStmt: return As<::IndexStmt>(node)->relation;
    default: return nullptr;
  }
}

std::optional<MovedObject> MovedBy(const ::AlterObjectSchemaStmt* node) {
  switch (node->objectType) {
    case OBJECT_TABLE: return MovedObject::kTable;
    case OBJECT_SEQUENCE: return MovedObject::kSequence;
    case OBJECT_VIEW: return MovedObject::kView;
    case OBJECT_MATVIEW: return MovedObject::kMaterializedView;
    case OBJECT_TYPE: return MovedObject::kType;
    case OBJECT_DOMAIN: return MovedObject::kDomain;
    default: return std::nullopt;
  }
}

std::string_view CommandOf(MovedObject kind) {
  switch (kind) {
    case MovedObject::kTable: return "ALTER TABLE";
    case MovedObject::kSequence: return "ALTER SEQUENCE";
    case MovedObject::kView: return "ALTER VIEW";
    case MovedObject::kMaterializedView: return "ALTER MATERIALIZED VIEW";
    case MovedObject::kType: return "ALTER TYPE";
    case MovedObject::kDomain: return "ALTER DOMAIN";
  }
  return "";
}

std::optional<CommentTarget> TargetOfComment(::ObjectType type) {
  switch (type) {
    case OBJECT_TABLE: return CommentTarget::kTable;
    case OBJECT_VIEW: return CommentTarget::kView;
    case OBJECT_MATVIEW: return CommentTarget::kMaterializedView;
    case OBJECT_SEQUENCE: return CommentTarget::kSequence;
    case OBJECT_INDEX: return CommentTarget::kIndex;
    case OBJECT_COLUMN: return CommentTarget::kColumn;
    case OBJECT_TABCONSTRAINT: return CommentTarget::kConstraint;
    case OBJECT_POLICY: return CommentTarget::kPolicy;
    case OBJECT_SCHEMA: return CommentTarget::kSchema;
    case OBJECT_DATABASE: return CommentTarget::kDatabase;
    case OBJECT_TYPE: return CommentTarget::kType;
    case OBJECT_DOMAIN: return CommentTarget::kDomain;
    case OBJECT_DOMCONSTRAINT: return CommentTarget::kDomainConstraint;
    case OBJECT_EXTENSION: return CommentTarget::kExtension;
    case OBJECT_COLLATION: return CommentTarget::kCollation;
    case OBJECT_LANGUAGE: return CommentTarget::kLanguage;
    default: return std::nullopt;
  }
}

}  // namespace

ParsedNode PostgresTree::CreateSchema(const ::CreateSchemaStmt* node) {
  sql::CreateSchema out{.name = Text(node->schemaname), .owner = {}, .if_not_exists = node->if_not_exists};
  if (node->authrole) out.owner = RoleOf(node->authrole);
  std::vector<const ::Node*> elements;
  for (int i = 0; i < list_length(node->schemaElts); ++i) elements.push_back(Element<::Node>(node->schemaElts, i));
  std::stable_sort(elements.begin(), elements.end(),
                   [](const ::Node* a, const ::Node* b) { return OrderOfElement(a) < OrderOfElement(b); });
  for (const ::Node* const element : elements) {
    const ::RangeVar* const relation = RelationOfElement(element);
    const std::string schema = relation ? Text(relation->schemaname) : "";
    if (!schema.empty() && !out.name.empty() && schema != out.name) {
      return ParsedUnsupported{
          Status(Code::kInvalidArgument, "42P15",
                 "CREATE specifies a schema (" + schema + ") different from the one being created (" + out.name + ")")};
    }
    out.elements.push_back(Nested(element));
  }
  return NewNameStatement("CREATE SCHEMA", std::move(out));
}

ParsedNode PostgresTree::Comment(const ::CommentStmt* node) {
  const std::optional<CommentTarget> target = TargetOfComment(node->objtype);
  if (!target) return ParsedUnsupported{UnsupportedError(WithKind("COMMENT ON", node->objtype))};
  CommentOn out{.target = *target};
  if (node->comment) out.text = Text(node->comment);
  const auto name_of_type = [&](const ::Node* type) { return QualifiedName(As<::TypeName>(type)->names); };
  switch (*target) {
    case CommentTarget::kSchema:
    case CommentTarget::kDatabase:
    case CommentTarget::kLanguage:
    case CommentTarget::kExtension: out.object.name = Text(strVal(node->object)); break;
    case CommentTarget::kType:
    case CommentTarget::kDomain: out.object = name_of_type(node->object); break;
    case CommentTarget::kDomainConstraint: {
      const auto* const pair = As<::List>(node->object);
      out.object = name_of_type(Element<::Node>(pair, 0));
      out.part = Text(strVal(Element<::Node>(pair, 1)));
      break;
    }
    case CommentTarget::kColumn:
    case CommentTarget::kConstraint:
    case CommentTarget::kPolicy: {
      std::vector<std::string> names = Strings(As<::List>(node->object));
      out.part = std::move(names.back());
      names.pop_back();
      if (names.empty()) {
        return ParsedUnsupported{Status(Code::kInvalidArgument, "42601", "column name must be qualified")};
      }
      out.object.name = names.back();
      if (names.size() > 1) out.object.schema = names[names.size() - 2];
      if (names.size() > 2) out.object.catalog = names[names.size() - 3];
      break;
    }
    default: out.object = QualifiedName(As<::List>(node->object));
  }
  return NewNameStatement("COMMENT", std::move(out));
}

ParsedNode PostgresTree::SetSchema(const ::AlterObjectSchemaStmt* node) {
  if (node->objectType == OBJECT_COLLATION)
    return NewNameStatement("ALTER COLLATION", AlterCollation{.name = QualifiedName(As<::List>(node->object)),
                                                              .new_schema = Text(node->newschema)});
  const std::optional<MovedObject> kind = MovedBy(node);
  if (!kind) return ParsedUnsupported{UnsupportedError(WithKind("ALTER", node->objectType) + " … SET SCHEMA")};
  MoveToSchema out{.kind = *kind, .object = {}, .schema = Text(node->newschema), .if_exists = node->missing_ok};
  out.object = node->relation ? queries_.TableName(node->relation) : QualifiedName(As<::List>(node->object));
  return NewNameStatement(CommandOf(*kind), std::move(out));
}

// Null: the statement is about something else.
std::optional<ParsedNode> PostgresTree::Names(const ::Node* node) {
  switch (nodeTag(node)) {
    case T_CreateSchemaStmt: return CreateSchema(As<::CreateSchemaStmt>(node));
    case T_AlterObjectSchemaStmt: return SetSchema(As<::AlterObjectSchemaStmt>(node));
    case T_CommentStmt: return Comment(As<::CommentStmt>(node));
    case T_CreatedbStmt: {
      const auto* const create = As<::CreatedbStmt>(node);
      return NewNameStatement("CREATE DATABASE", CreateDatabase{Text(create->dbname), Options(create->options)});
    }
    case T_AlterDatabaseStmt: {
      const auto* const alter = As<::AlterDatabaseStmt>(node);
      return NewNameStatement("ALTER DATABASE", AlterDatabase{Text(alter->dbname), Options(alter->options)});
    }
    case T_DropdbStmt: {
      const auto* const drop = As<::DropdbStmt>(node);
      return NewNameStatement("DROP DATABASE",
                              DropDatabase{Text(drop->dbname), drop->missing_ok, list_length(drop->options) > 0});
    }
    case T_DefineStmt: {
      const auto* const define = As<::DefineStmt>(node);
      if (define->kind != OBJECT_COLLATION) return std::nullopt;
      CreateCollation out{.name = QualifiedName(define->defnames), .if_not_exists = define->if_not_exists};
      const auto* const first = Element<::DefElem>(define->definition, 0);
      if (first && Text(first->defname) == "from") out.from = Strings(As<::List>(first->arg));
      else out.options = Options(define->definition);
      return NewNameStatement("CREATE COLLATION", std::move(out));
    }
    case T_DropStmt: {
      const auto* const drop = As<::DropStmt>(node);
      if (drop->removeType == OBJECT_COLLATION) {
        return NewNameStatement("DROP COLLATION",
                                DropCollations{DroppedNames(drop), drop->missing_ok, drop->behavior == DROP_CASCADE});
      }
      if (drop->removeType == OBJECT_EXTENSION) {
        return NewNameStatement(
            "DROP EXTENSION", DropExtensions{Strings(drop->objects), drop->missing_ok, drop->behavior == DROP_CASCADE});
      }
      if (drop->removeType != OBJECT_SCHEMA) return std::nullopt;
      DropSchemas out{.names = {}, .if_exists = drop->missing_ok, .cascade = drop->behavior == DROP_CASCADE};
      for (int i = 0; i < list_length(drop->objects); ++i)
        out.names.push_back(Text(strVal(Element<::Node>(drop->objects, i))));
      return NewNameStatement("DROP SCHEMA", std::move(out));
    }
    case T_RenameStmt: {
      const auto* const rename = As<::RenameStmt>(node);
      const std::string name = Text(rename->subname);
      const std::string new_name = Text(rename->newname);
      if (rename->renameType == OBJECT_SCHEMA) return NewNameStatement("ALTER SCHEMA", RenameSchema{name, new_name});
      if (rename->renameType == OBJECT_DATABASE)
        return NewNameStatement("ALTER DATABASE", RenameDatabase{name, new_name});
      if (rename->renameType == OBJECT_COLLATION)
        return NewNameStatement(
            "ALTER COLLATION", AlterCollation{.name = QualifiedName(As<::List>(rename->object)), .new_name = new_name});
      return std::nullopt;
    }
    case T_AlterOwnerStmt: {
      const auto* const alter = As<::AlterOwnerStmt>(node);
      if (alter->objectType != OBJECT_COLLATION) return std::nullopt;
      return NewNameStatement("ALTER COLLATION", AlterCollation{.name = QualifiedName(As<::List>(alter->object)),
                                                                .owner = RoleOf(alter->newowner)});
    }
    case T_AlterCollationStmt:
      return NewNameStatement("ALTER COLLATION",
                              AlterCollation{.name = QualifiedName(As<::AlterCollationStmt>(node)->collname)});
    default: return std::nullopt;
  }
}

}  // namespace orrery::sql
