// Statements about types of PostgreSQL's raw parse tree.
#include "orrery/sql/parser/parsed_types.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

namespace {

using Action = decltype(TypeStatement::action);

ParsedNode NewTypeStatement(std::string_view command, ParsedTypeName type, Action action) {
  return TypeStatementPtr(
      std::make_shared<const TypeStatement>(TypeStatement{.command = command,
                                                          .is_about_domain = command.ends_with("DOMAIN"),
                                                          .type = std::move(type),
                                                          .action = std::move(action)}));
}

ParsedTypeName Named(const ::List* names) {
  ParsedTypeName out;
  out.names = Strings(names);
  return out;
}
ParsedTypeName Named(const ::RangeVar* relation) {
  ParsedTypeName out;
  if (relation->schemaname) out.names.push_back(relation->schemaname);
  out.names.push_back(relation->relname);
  return out;
}

ParsedRoleName OwnerOf(const ::RoleSpec* node) {
  using Kind = ParsedRoleName::Kind;
  if (node->roletype == ROLESPEC_CSTRING) return {Kind::kNamed, Text(node->rolename)};
  return {node->roletype == ROLESPEC_SESSION_USER ? Kind::kSessionUser : Kind::kCurrentUser, ""};
}

ParsedNode CreateRangeOf(const ::CreateRangeStmt* node, ConversionState& state, PostgresQueryTree& queries) {
  CreateRange out;
  for (int i = 0; i < list_length(node->params); ++i) {
    const auto* const option = Element<::DefElem>(node->params, i);
    const std::string name = option->defname;
    ParsedTypeName value;
    value.names = {ValueText(option->arg)};
    if (option->arg != nullptr && IsA(option->arg, TypeName)) value = queries.TypeName(As<::TypeName>(option->arg));
    if (name == "subtype") out.subtype = value;
    else if (name == "multirange_type_name") out.multirange = value;
    else if (name == "subtype_diff") out.difference = value.names;
    else if (name == "collation") out.collation = value.names;
    else if (name == "canonical" || name == "subtype_opclass") state.Unsupported("a range type with " + name);
    else state.Fail(Status(Code::kInvalidArgument, "42601", "type attribute \"" + name + "\" not recognized"));
  }
  if (out.subtype.names.empty())
    state.Fail(Status(Code::kInvalidArgument, "42601", "type attribute \"subtype\" is required"));
  return NewTypeStatement("CREATE TYPE", Named(node->typeName), std::move(out));
}

ParsedNode AlterEnum(const ::AlterEnumStmt* node) {
  ParsedTypeName type = Named(node->typeName);
  if (node->oldVal)
    return NewTypeStatement("ALTER TYPE", std::move(type), RenameEnumLabel{Text(node->oldVal), Text(node->newVal)});
  return NewTypeStatement("ALTER TYPE", std::move(type),
                          AddEnumLabel{.label = Text(node->newVal),
                                       .neighbour = Text(node->newValNeighbor),
                                       .is_after = node->newValIsAfter,
                                       .if_not_exists = node->skipIfNewValExists});
}

}  // namespace

// CHECK, NOT NULL and DEFAULT of CREATE DOMAIN. Others are keys of tables.
ParsedNode PostgresTree::CreateDomainOf(const ::CreateDomainStmt* node) {
  CreateDomain out;
  out.base = queries_.TypeName(node->typeName);
  if (node->collClause) out.collation = Strings(node->collClause->collname);
  bool is_null = false;
  const auto refuse = [&](std::string_view message) { state_.Fail(Status(Code::kInvalidArgument, "42601", message)); };
  for (int i = 0; i < list_length(node->constraints) && state_.status().ok(); ++i) {
    const auto* constraint = Element<::Constraint>(node->constraints, i);
    switch (constraint->contype) {
      case CONSTR_DEFAULT:
        if (out.default_value) refuse("multiple default expressions");
        out.default_value = queries_.Expression(constraint->raw_expr);
        break;
      case CONSTR_NOTNULL:
        out.not_null = true;
        out.not_null_name = Text(constraint->conname);
        break;
      case CONSTR_NULL: is_null = true; break;
      case CONSTR_CHECK:
        if (constraint->is_no_inherit)
          state_.Fail(
              Status(Code::kInvalidArgument, "42P16", "check constraints for domains cannot be marked NO INHERIT"));
        if (auto check = TableConstraint(constraint)) out.checks.push_back(std::move(*check));
        break;
      case CONSTR_UNIQUE: refuse("unique constraints not possible for domains"); break;
      case CONSTR_PRIMARY: refuse("primary key constraints not possible for domains"); break;
      case CONSTR_EXCLUSION: refuse("exclusion constraints not possible for domains"); break;
      case CONSTR_FOREIGN: refuse("foreign key constraints not possible for domains"); break;
      default: state_.Unsupported("specifying constraint deferrability for domains"); break;
    }
    if (out.not_null && is_null) refuse("conflicting NULL/NOT NULL constraints");
  }
  return NewTypeStatement("CREATE DOMAIN", Named(node->domainname), std::move(out));
}

ParsedNode PostgresTree::AlterDomainOf(const ::AlterDomainStmt* node) {
  using Kind = AlterDomain::Kind;
  AlterDomain out;
  out.constraint = Text(node->name);
  out.if_exists = node->missing_ok;
  switch (node->subtype) {
    case 'T':
      out.kind = node->def ? Kind::kSetDefault : Kind::kDropDefault;
      out.default_value = queries_.Expression(node->def);
      break;
    case 'N': out.kind = Kind::kDropNotNull; break;
    case 'O': out.kind = Kind::kSetNotNull; break;
    case 'X': out.kind = Kind::kDropConstraint; break;
    case 'V': out.kind = Kind::kValidateConstraint; break;
    default: {
      out.kind = Kind::kAddCheck;
      const auto* constraint = As<::Constraint>(node->def);
      if (constraint->contype == CONSTR_NOTNULL) {
        out.constraint = Text(constraint->conname);
        out.kind = Kind::kSetNotNull;
      } else if (constraint->contype != CONSTR_CHECK) {
        state_.Unsupported("this kind of constraint in ALTER DOMAIN … ADD");
      } else if (auto check = TableConstraint(constraint)) {
        out.check = std::move(*check);
      }
    }
  }
  return NewTypeStatement("ALTER DOMAIN", Named(node->typeName), std::move(out));
}

ParsedNode PostgresTree::Type(const ::Node* node) {
  switch (nodeTag(node)) {
    case T_CreateRangeStmt: return CreateRangeOf(As<::CreateRangeStmt>(node), state_, queries_);
    case T_CreateEnumStmt:
      return NewTypeStatement("CREATE TYPE", Named(As<::CreateEnumStmt>(node)->typeName),
                              CreateEnum{Strings(As<::CreateEnumStmt>(node)->vals)});
    case T_AlterEnumStmt: return AlterEnum(As<::AlterEnumStmt>(node));
    case T_CreateDomainStmt: return CreateDomainOf(As<::CreateDomainStmt>(node));
    case T_AlterDomainStmt: return AlterDomainOf(As<::AlterDomainStmt>(node));
    case T_CompositeTypeStmt: {
      const auto* create = As<::CompositeTypeStmt>(node);
      CreateComposite out;
      for (int i = 0; i < list_length(create->coldeflist); ++i)
        out.attributes.push_back(Column(Element<::ColumnDef>(create->coldeflist, i), Text(create->typevar->relname)));
      return NewTypeStatement("CREATE TYPE", Named(create->typevar), std::move(out));
    }
    case T_AlterTableStmt: {
      const auto* alter = As<::AlterTableStmt>(node);
      AlterAttributes out;
      for (int i = 0; i < list_length(alter->cmds) && state_.status().ok(); ++i)
        out.commands.push_back(AlterCommand(Element<::AlterTableCmd>(alter->cmds, i), Text(alter->relation->relname)));
      return NewTypeStatement("ALTER TYPE", Named(alter->relation), std::move(out));
    }
    case T_AlterOwnerStmt: {
      const auto* alter = As<::AlterOwnerStmt>(node);
      return NewTypeStatement(alter->objectType == OBJECT_DOMAIN ? "ALTER DOMAIN" : "ALTER TYPE",
                              Named(As<::List>(alter->object)), ChangeTypeOwner{OwnerOf(alter->newowner)});
    }
    case T_AlterObjectSchemaStmt: {
      const auto* alter = As<::AlterObjectSchemaStmt>(node);
      return NewTypeStatement(alter->objectType == OBJECT_DOMAIN ? "ALTER DOMAIN" : "ALTER TYPE",
                              Named(As<::List>(alter->object)), ChangeTypeSchema{Text(alter->newschema)});
    }
    case T_RenameStmt: return RenameType(As<::RenameStmt>(node));
    default: break;
  }
  const auto* drop = As<::DropStmt>(node);
  DropTypes out{.types = {}, .if_exists = drop->missing_ok, .cascade = drop->behavior == DROP_CASCADE};
  for (int i = 0; i < list_length(drop->objects); ++i)
    out.types.push_back(queries_.TypeName(Element<::TypeName>(drop->objects, i)));
  return NewTypeStatement(drop->removeType == OBJECT_DOMAIN ? "DROP DOMAIN" : "DROP TYPE", {}, std::move(out));
}

ParsedNode PostgresTree::RenameType(const ::RenameStmt* node) {
  using Part = RenameInType::Part;
  RenameInType out{.part = Part::kType, .old_name = Text(node->subname), .new_name = Text(node->newname)};
  if (node->renameType == OBJECT_ATTRIBUTE) {
    out.part = Part::kAttribute;
    out.cascade = node->behavior == DROP_CASCADE;
    return NewTypeStatement("ALTER TYPE", Named(node->relation), std::move(out));
  }
  const bool is_domain = node->renameType != OBJECT_TYPE;
  if (node->renameType == OBJECT_DOMCONSTRAINT) out.part = Part::kConstraint;
  return NewTypeStatement(is_domain ? "ALTER DOMAIN" : "ALTER TYPE", Named(As<::List>(node->object)), std::move(out));
}

bool PostgresTree::IsAboutTypes(const ::Node* node) {
  const auto is_type = [](::ObjectType type) { return type == OBJECT_TYPE || type == OBJECT_DOMAIN; };
  switch (nodeTag(node)) {
    case T_CreateRangeStmt:
    case T_CreateEnumStmt:
    case T_AlterEnumStmt:
    case T_CreateDomainStmt:
    case T_AlterDomainStmt:
    case T_CompositeTypeStmt: return true;
    case T_AlterTableStmt: return As<::AlterTableStmt>(node)->objtype == OBJECT_TYPE;
    case T_AlterOwnerStmt: return is_type(As<::AlterOwnerStmt>(node)->objectType);
    case T_AlterObjectSchemaStmt: return is_type(As<::AlterObjectSchemaStmt>(node)->objectType);
    case T_DropStmt: return is_type(As<::DropStmt>(node)->removeType);
    case T_RenameStmt: {
      const ::ObjectType type = As<::RenameStmt>(node)->renameType;
      return is_type(type) || type == OBJECT_ATTRIBUTE || type == OBJECT_DOMCONSTRAINT;
    }
    default: return false;
  }
}

}  // namespace orrery::sql
