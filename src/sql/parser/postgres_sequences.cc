// Sequences of PostgreSQL's raw parse tree.
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

std::vector<ParsedSequenceOption> PostgresTree::SequenceOptions(const ::List* list) {
  std::vector<ParsedSequenceOption> out;
  for (int i = 0; i < list_length(list); ++i) {
    const auto* element = Element<::DefElem>(list, i);
    if (Text(element->defname) == "logged") continue;  // as the sequence of a column is anyway
    ParsedSequenceOption& option = out.emplace_back();
    option.name = Text(element->defname);
    if (option.name == "unlogged") state_.Unsupported("UNLOGGED as an option of a sequence", element->location);
    option.has_value = element->arg != nullptr;
    option.position = element->location;
    if (element->arg && IsA(element->arg, List)) {
      option.names = Strings(As<::List>(element->arg));
    } else {
      option.value = ValueText(element->arg);
      if (element->arg && IsA(element->arg, TypeName)) option.type_position = As<::TypeName>(element->arg)->location;
    }
  }
  return out;
}

ParsedNode PostgresTree::CreateSequence(const ::CreateSeqStmt* node) {
  ParsedCreateSequence out;
  out.sequence = queries_.TableName(node->sequence);
  PlaceTemporary(node->sequence, ONCOMMIT_NOOP, out.sequence);
  out.if_not_exists = node->if_not_exists;
  out.options = SequenceOptions(node->options);
  return out;
}

ParsedNode PostgresTree::AlterSequence(const ::AlterSeqStmt* node) {
  ParsedAlterSequence out;
  out.sequence = queries_.TableName(node->sequence);
  out.if_exists = node->missing_ok;
  out.options = SequenceOptions(node->options);
  return out;
}

ParsedNode PostgresTree::RenameSequence(const ::RenameStmt* node) {
  ParsedAlterSequence out;
  out.sequence = queries_.TableName(node->relation);
  out.if_exists = node->missing_ok;
  out.new_name = Text(node->newname);
  return out;
}

ParsedNode PostgresTree::GiveSequence(const ::AlterTableStmt* node) {
  ParsedAlterSequence out;
  out.sequence = queries_.TableName(node->relation);
  out.if_exists = node->missing_ok;
  for (int i = 0; i < list_length(node->cmds); ++i) {
    const auto* command = Element<::AlterTableCmd>(node->cmds, i);
    if (command->subtype == AT_SetLogged || command->subtype == AT_SetUnLogged) {
      out.unlogged = command->subtype == AT_SetUnLogged;
      continue;
    }
    if (command->subtype != AT_ChangeOwner)
      return ParsedUnsupported{UnsupportedError("ALTER SEQUENCE … " + std::string(AlterationName(command->subtype)))};
    out.gives = true;
    out.owner = RoleName(command->newowner);
  }
  return out;
}

ParsedNode PostgresTree::DropSequence(const ::DropStmt* node) {
  ParsedDropSequence out;
  out.if_exists = node->missing_ok;
  out.cascade = node->behavior == DROP_CASCADE;
  for (int i = 0; i < list_length(node->objects); ++i)
    out.sequences.push_back(QualifiedName(Element<::List>(node->objects, i)));
  return out;
}

void PostgresTree::Identity(const ::Constraint* node, const std::string& of, ParsedColumnDefinition& out) {
  if (out.identity) {
    state_.SyntaxError("multiple identity specifications " + of, node->location);
    return;
  }
  out.identity = ParsedIdentity{node->generated_when == 'a', SequenceOptions(node->options), node->location};
}

void PostgresTree::ChangeIdentity(const ::AlterTableCmd* node, ParsedAlterTable::Command& out) {
  using Kind = ParsedAlterTable::Kind;
  if (node->subtype == AT_DropIdentity) {
    out.kind = Kind::kDropIdentity;
    return;
  }
  if (node->subtype == AT_AddIdentity) {
    out.kind = Kind::kAddIdentity;
    Identity(As<::Constraint>(node->def), "", out.column);
    return;
  }
  out.kind = Kind::kSetIdentity;
  ParsedIdentity& identity = out.column.identity.emplace();
  identity.options = SequenceOptions(As<::List>(node->def));
  for (auto option = identity.options.begin(); option != identity.options.end();) {
    if (option->name != "generated") {
      ++option;
      continue;
    }
    if (identity.always) state_.SyntaxError("conflicting or redundant options", option->position);
    identity.always = option->value == std::to_string(int{'a'});  // pg_attribute.attidentity
    option = identity.options.erase(option);
  }
}

}  // namespace orrery::sql
