// Schema changes and utility statements of PostgreSQL's raw parse tree.
#include "orrery/sql/parser/as_of.h"
#include "orrery/sql/parser/cursor_words.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

namespace {
std::string NumberText(const ::Node* value) {
  return IsA(value, Integer) ? std::to_string(intVal(value)) : Text(As<::Float>(value)->fval);
}
}  // namespace

std::string ValueText(const ::Node* node) {
  if (!node) return "";
  switch (nodeTag(node)) {
    case T_Integer:
    case T_Float: return NumberText(node);
    case T_Boolean: return boolVal(node) ? "true" : "false";
    case T_String: return Text(strVal(node));
    case T_TypeName: {
      const auto names = Strings(As<::TypeName>(node)->names);
      return names.empty() ? "" : names.back();
    }
    case T_A_Const: {
      const auto* constant = As<::A_Const>(node);
      return constant->isnull ? "" : ValueText(reinterpret_cast<const ::Node*>(&constant->val));
    }
    case T_TypeCast: return ValueText(As<::TypeCast>(node)->arg);
    case T_A_Star: return "*";
    case T_List: {
      std::string out;
      for (const std::string& word : Strings(As<::List>(node))) out += (out.empty() ? "" : ",") + word;
      return out;
    }
    default: return "";
  }
}

std::string SettingText(const ::VariableSetStmt* node, int i) {
  std::string value = ValueText(Element<::Node>(node->args, i));
  std::string name = Text(node->name);
  for (char& c : name) c = c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c;
  if (const auto* const arg = Element<::Node>(node->args, i); nodeTag(arg) == T_TypeCast) {  // SET TIME ZONE INTERVAL
    const ::List* const fields = As<::TypeCast>(arg)->typeName->typmods;
    constexpr std::string_view kHourOnly = "1024";
    const char* const unit = list_length(fields) != 1                             ? ""
                             : ValueText(Element<::Node>(fields, 0)) == kHourOnly ? " hours"
                                                                                  : " minutes";
    const bool is_number = value.find_first_not_of("+-0123456789 ") == std::string::npos;
    return "INTERVAL '" + value + (is_number ? unit : "") + "'";
  }
  return name == "search_path" ? QuoteIdentifier(value) : value;
}

std::vector<ParsedOption> PostgresTree::Options(const ::List* list) {
  std::vector<ParsedOption> out;
  for (int i = 0; i < list_length(list); ++i) {
    const auto* element = Element<::DefElem>(list, i);
    ParsedOption& option = out.emplace_back();
    if (element->defnamespace) option.name = Text(element->defnamespace) + ".";
    option.name += Text(element->defname);
    option.value = ValueText(element->arg);
    option.has_value = element->arg != nullptr;
    option.position = element->location;
  }
  return out;
}

ParsedNode PostgresTree::Statement(const ::Node* node) {
  ParsedNode out = StatementOfKind(node);
  if (!state_.status().ok()) return ParsedUnsupported{state_.status()};
  return out;
}

std::shared_ptr<const ParsedStatement> PostgresTree::Nested(const ::Node* node) {
  auto out = std::make_shared<ParsedStatement>();
  const auto level = state_.EnterQuery();
  if (state_.TooDeep()) return out;
  out->node = StatementOfKind(node);
  out->parameter_count = queries_.parameter_count();
  return out;
}

namespace {
bool IsAboutRoles(const ::Node* node) {
  if (nodeTag(node) == T_CommentStmt) return As<::CommentStmt>(node)->objtype == OBJECT_ROLE;
  for (const ::NodeTag tag : {T_CreateRoleStmt, T_AlterRoleStmt, T_AlterRoleSetStmt, T_AlterDatabaseSetStmt,
                              T_DropRoleStmt, T_GrantRoleStmt, T_ReassignOwnedStmt, T_DropOwnedStmt})
    if (nodeTag(node) == tag) return true;
  return false;
}

// Unlike PostgreSQL, libpg_query accepts a parameter as a password and as the value of a setting.
// Returns null if there is none.
const ::ParamRef* FindStrayParameter(const void* node) {
  if (node == nullptr) return nullptr;
  const auto* const tagged = static_cast<const ::Node*>(node);
  switch (nodeTag(tagged)) {
    case T_ParamRef: return As<::ParamRef>(tagged);
    case T_DefElem: return FindStrayParameter(As<::DefElem>(tagged)->arg);
    case T_VariableSetStmt: return FindStrayParameter(As<::VariableSetStmt>(tagged)->args);
    case T_AlterRoleSetStmt: return FindStrayParameter(As<::AlterRoleSetStmt>(tagged)->setstmt);
    case T_AlterDatabaseSetStmt: return FindStrayParameter(As<::AlterDatabaseSetStmt>(tagged)->setstmt);
    case T_CreateRoleStmt: return FindStrayParameter(As<::CreateRoleStmt>(tagged)->options);
    case T_AlterRoleStmt: return FindStrayParameter(As<::AlterRoleStmt>(tagged)->options);
    case T_CreateFunctionStmt: return FindStrayParameter(As<::CreateFunctionStmt>(tagged)->options);
    case T_AlterFunctionStmt: return FindStrayParameter(As<::AlterFunctionStmt>(tagged)->actions);
    case T_List:
      for (int i = 0; i < list_length(As<::List>(tagged)); ++i)
        if (const ::ParamRef* const found = FindStrayParameter(Element<::Node>(As<::List>(tagged), i))) return found;
      return nullptr;
    default: return nullptr;
  }
}
}  // namespace

ParsedNode PostgresTree::Execute(const ::ExecuteStmt* node) {
  ParsedExecute out{.name = Text(node->name), .arguments = {}};
  queries_.Expressions(node->params, out.arguments);
  return out;
}

ParsedNode PostgresTree::StatementOfKind(const ::Node* node) {
  if (const ::ParamRef* const stray = FindStrayParameter(node)) {
    state_.SyntaxError("syntax error at or near \"$" + std::to_string(stray->number) + "\"", stray->location);
    return ParsedUnsupported{state_.status()};
  }
  if (IsA(node, RuleStmt)) return RuleToCreate(As<::RuleStmt>(node));
  if (auto routine = ConvertRoutineStatement(node, state_, queries_)) return std::move(*routine);
  if (StatisticsStatementPtr statistics = Statistics(node)) return statistics;
  if (ReplicationStatementPtr replication = Replication(node)) return replication;
  if (IsAboutTypes(node)) return Type(node);
  switch (nodeTag(node)) {
    case T_SelectStmt: return Query(node);
    case T_InsertStmt: return queries_.Insert(As<::InsertStmt>(node));
    case T_UpdateStmt: return queries_.Update(As<::UpdateStmt>(node));
    case T_DeleteStmt: return queries_.Delete(As<::DeleteStmt>(node));
    case T_MergeStmt: return queries_.Merge(As<::MergeStmt>(node));
    case T_CreateStmt: return CreateTable(As<::CreateStmt>(node));
    case T_CreateTableAsStmt: return CreateTableAs(As<::CreateTableAsStmt>(node));
    case T_DropStmt: return DropTable(As<::DropStmt>(node));
    case T_TruncateStmt: return Truncate(As<::TruncateStmt>(node));
    case T_AlterTableStmt: return AlterTable(As<::AlterTableStmt>(node));
    case T_RenameStmt: return Rename(As<::RenameStmt>(node));
    case T_IndexStmt: return CreateIndex(As<::IndexStmt>(node));
    case T_ClusterStmt: return Cluster(As<::ClusterStmt>(node));
    case T_ReindexStmt: return Reindex(As<::ReindexStmt>(node));
    case T_CopyStmt: return Copy(As<::CopyStmt>(node));
    case T_ExplainStmt: return Explain(As<::ExplainStmt>(node));
    case T_TransactionStmt: return Transaction(As<::TransactionStmt>(node));
    case T_VariableSetStmt: return Set(As<::VariableSetStmt>(node));
    case T_VariableShowStmt: return ParsedShow{Text(As<::VariableShowStmt>(node)->name)};
    case T_PrepareStmt: return Prepare(As<::PrepareStmt>(node));
    case T_ExecuteStmt: return Execute(As<::ExecuteStmt>(node));
    case T_DeallocateStmt: return ParsedDeallocate{Text(As<::DeallocateStmt>(node)->name)};
    case T_DeclareCursorStmt: return DeclareCursor(As<::DeclareCursorStmt>(node));
    case T_FetchStmt: return Fetch(As<::FetchStmt>(node));
    case T_ClosePortalStmt: return ParsedClose{Text(As<::ClosePortalStmt>(node)->portalname)};
    case T_VacuumStmt: return Vacuum(As<::VacuumStmt>(node));
    case T_DiscardStmt: return Discard(As<::DiscardStmt>(node));
    case T_CheckPointStmt: return ParsedCheckpoint{};
    case T_CreateSeqStmt: return CreateSequence(As<::CreateSeqStmt>(node));
    case T_AlterSeqStmt: return AlterSequence(As<::AlterSeqStmt>(node));
    case T_GrantStmt: return GrantOrRevoke(As<::GrantStmt>(node));
    case T_AlterDefaultPrivilegesStmt: return DefaultPrivileges(As<::AlterDefaultPrivilegesStmt>(node));
    case T_AlterOwnerStmt: return Owner(As<::AlterOwnerStmt>(node));
    case T_CreatePolicyStmt: return CreatePolicy(As<::CreatePolicyStmt>(node));
    case T_AlterPolicyStmt: return AlterPolicy(As<::AlterPolicyStmt>(node));
    case T_LockStmt:
    case T_ListenStmt:
    case T_UnlistenStmt:
    case T_NotifyStmt:
    case T_CreateExtensionStmt:
    case T_AlterExtensionContentsStmt:
    case T_AlterExtensionStmt: return AboutSessions(node);
    case T_ConstraintsSetStmt: return SetConstraints(As<::ConstraintsSetStmt>(node));
    case T_ViewStmt: return CreateView(As<::ViewStmt>(node));
    case T_RefreshMatViewStmt: return RefreshView(As<::RefreshMatViewStmt>(node));
    default: break;
  }
  if (IsAboutRoles(node)) return Role(node);
  if (nodeTag(node) == T_AlterObjectSchemaStmt && As<::AlterObjectSchemaStmt>(node)->objectType == OBJECT_EXTENSION)
    return AboutSessions(node);
  if (std::optional<ParsedNode> names = Names(node)) return std::move(*names);
  return NotYet(node);
}

std::optional<ParsedConstraint> PostgresTree::TableConstraint(const ::Constraint* node) {
  ParsedConstraint out;
  out.name = Text(node->conname);
  out.position = node->location;
  switch (node->contype) {
    case CONSTR_CHECK:
      out.check = queries_.Expression(node->raw_expr);
      out.no_inherit = node->is_no_inherit;
      out.not_valid = node->skip_validation;
      return out;
    case CONSTR_PRIMARY:
    case CONSTR_UNIQUE: KeyConstraint(node, out); return out;
    case CONSTR_FOREIGN:
      out.kind = ParsedConstraint::Kind::kForeignKey;
      out.foreign_key = ForeignKey(node);
      return out;
    case CONSTR_EXCLUSION: Exclusion(node, out); return out;
    default: state_.Unsupported("DEFERRABLE constraints", node->location); break;
  }
  return std::nullopt;
}

void PostgresTree::ColumnConstraint(const ::Constraint* node, std::string_view table, ParsedColumnDefinition& out) {
  const std::string of = "for column \"" + out.name + "\" of table \"" + std::string(table) + "\"";
  const auto conflict = [&] {
    if (out.null && out.not_null) state_.SyntaxError("conflicting NULL/NOT NULL declarations " + of, node->location);
  };
  switch (node->contype) {
    case CONSTR_NOTNULL: out.not_null = true; return conflict();
    case CONSTR_NULL: out.null = true; return conflict();
    case CONSTR_DEFAULT:
      if (out.default_value) {
        state_.SyntaxError("multiple default values specified " + of, node->location);
        return;
      }
      out.default_value = queries_.Expression(node->raw_expr);
      return;
    case CONSTR_IDENTITY: Identity(node, of, out); return;
    case CONSTR_GENERATED:
      if (out.generated) {
        state_.SyntaxError("multiple generation clauses specified " + of, node->location);
        return;
      }
      out.generated = queries_.Expression(node->raw_expr);
      return;
    default:
      if (auto constraint = TableConstraint(node)) {
        using Kind = ParsedConstraint::Kind;
        const bool is_key = constraint->kind == Kind::kPrimaryKey || constraint->kind == Kind::kUnique;
        if (is_key) constraint->columns = {out.name};
        if (constraint->kind == Kind::kForeignKey) constraint->foreign_key.columns = {out.name};
        out.constraints.push_back(std::move(*constraint));
      }
  }
}

ParsedColumnDefinition PostgresTree::Column(const ::ColumnDef* node, std::string_view table) {
  ParsedColumnDefinition out;
  out.name = Text(node->colname);
  out.position = node->location;
  if (node->typeName) out.type = queries_.TypeName(node->typeName);
  out.compression = Text(node->compression);
  if (node->collClause) {
    out.collation = Strings(node->collClause->collname);
    out.collation_position = node->collClause->location;
  }
  out.storage = Text(node->storage_name);
  if (node->fdwoptions) state_.Unsupported("OPTIONS", node->location);
  out.not_null = node->is_not_null;
  for (int i = 0; i < list_length(node->constraints) && state_.status().ok(); ++i) {
    const auto* constraint = Element<::Constraint>(node->constraints, i);
    if (constraint->contype >= CONSTR_ATTR_DEFERRABLE) ConstraintAttribute(node->constraints, i, out);
    else ColumnConstraint(constraint, table, out);
  }
  return out;
}

// What is temporary is made in schema pg_temp, which each session has for itself.
OnCommit PostgresTree::PlaceTemporary(const ::RangeVar* node, ::OnCommitAction action, ParsedTableName& name) {
  const bool is_temporary = node->relpersistence == 't';
  if (is_temporary && !name.schema.empty() && !name.schema.starts_with("pg_temp"))
    state_.Fail(Status(Code::kInvalidArgument, "42P16", "cannot create temporary relation in non-temporary schema")
                    .WithPosition(CharacterPosition(state_.query(), name.position)));
  if (is_temporary && name.schema.empty()) name.schema = "pg_temp";
  if (action == ONCOMMIT_NOOP) return OnCommit::kPreserveRows;
  if (!name.schema.starts_with("pg_temp"))
    state_.Fail(Status(Code::kInvalidArgument, "42P16", "ON COMMIT can only be used on temporary tables"));
  return action == ONCOMMIT_DELETE_ROWS ? OnCommit::kDeleteRows
         : action == ONCOMMIT_DROP      ? OnCommit::kDrop
                                        : OnCommit::kPreserveRows;
}

ParsedNode PostgresTree::CreateTable(const ::CreateStmt* node) {
  ParsedCreateTable out;
  out.table = queries_.TableName(node->relation);
  out.if_not_exists = node->if_not_exists;
  out.on_commit = PlaceTemporary(node->relation, node->oncommit, out.table);
  out.unlogged = node->relation->relpersistence == 'u';
  Hierarchy(node, out);
  if (node->ofTypename) out.of_type = queries_.TypeName(node->ofTypename);
  if (node->tablespacename && Text(node->tablespacename) != "pg_default")
    state_.Unsupported("TABLESPACE", out.table.position);
  if (node->accessMethod && Text(node->accessMethod) != "heap") state_.Unsupported("USING", out.table.position);
  out.options = Options(node->options);
  for (int i = 0; i < list_length(node->tableElts) && state_.status().ok(); ++i) {
    const auto* element = Element<::Node>(node->tableElts, i);
    if (IsA(element, ColumnDef)) {
      out.columns.push_back(Column(As<::ColumnDef>(element), out.table.name));
    } else if (IsA(element, Constraint)) {
      if (auto constraint = TableConstraint(As<::Constraint>(element)))
        out.constraints.push_back(std::move(*constraint));
    } else if (IsA(element, TableLikeClause)) {
      out.likes.push_back(Like(As<::TableLikeClause>(element)));
      out.likes.back().column = out.columns.size();
    } else {
      state_.Unsupported("this part of CREATE TABLE", out.table.position);
    }
  }
  return out;
}

ParsedTableName PostgresTree::QualifiedName(const ::List* list) {
  std::vector<std::string> names = Strings(list);
  ParsedTableName out;
  if (!names.empty()) out.name = names.back();
  if (names.size() > 1) out.schema = names[names.size() - 2];
  if (names.size() > 2) out.catalog = names[names.size() - 3];
  return out;
}

ParsedNode PostgresTree::DropTable(const ::DropStmt* node) {
  if (node->removeType == OBJECT_SEQUENCE) return DropSequence(node);
  if (node->removeType == OBJECT_INDEX) return DropIndex(node);
  if (node->removeType == OBJECT_POLICY) return DropPolicy(node);
  if (node->removeType == OBJECT_SCHEMA || node->removeType == OBJECT_COLLATION || node->removeType == OBJECT_EXTENSION)
    return *Names(reinterpret_cast<const ::Node*>(node));
  if (node->removeType == OBJECT_VIEW || node->removeType == OBJECT_MATVIEW) return DropViews(node);
  if (node->removeType != OBJECT_TABLE) return DropOther(node);
  ParsedDropTable out;
  out.if_exists = node->missing_ok;
  out.cascade = node->behavior == DROP_CASCADE;
  out.tables = DroppedNames(node);
  return out;
}

std::vector<ParsedTableName> PostgresTree::DroppedNames(const ::DropStmt* node) {
  std::vector<ParsedTableName> out;
  for (int i = 0; i < list_length(node->objects); ++i)
    out.push_back(QualifiedName(Element<::List>(node->objects, i)));
  return out;
}

ParsedNode PostgresTree::Truncate(const ::TruncateStmt* node) {
  ParsedTruncate out;
  out.restart_identity = node->restart_seqs;
  out.cascade = node->behavior == DROP_CASCADE;
  for (int i = 0; i < list_length(node->relations); ++i)
    out.tables.push_back(queries_.TableName(Element<::RangeVar>(node->relations, i)));
  return out;
}

ParsedNode PostgresTree::AlterTable(const ::AlterTableStmt* node) {
  if (node->objtype == OBJECT_SEQUENCE) return GiveSequence(node);
  if (node->objtype == OBJECT_INDEX) return AlterIndex(node);
  if (node->objtype == OBJECT_VIEW || node->objtype == OBJECT_MATVIEW) return AlterView(node);
  if (node->objtype != OBJECT_TABLE) return ParsedUnsupported{UnsupportedError(WithKind("ALTER", node->objtype))};
  if (std::optional<ParsedNode> triggers = TriggerSwitch(node)) return std::move(*triggers);
  ParsedAlterTable out;
  out.table = queries_.TableName(node->relation);
  out.if_exists = node->missing_ok;
  for (int i = 0; i < list_length(node->cmds) && state_.status().ok(); ++i)
    out.commands.push_back(AlterCommand(Element<::AlterTableCmd>(node->cmds, i), out.table.name));
  return out;
}

static std::string_view RowSecurityWords(::AlterTableType type) {
  switch (type) {
    case AT_EnableRowSecurity: return "enable";
    case AT_DisableRowSecurity: return "disable";
    case AT_ForceRowSecurity: return "force";
    default: return "no force";
  }
}

// Every relation is in the tablespace pg_default, and every table has the access method heap.
bool PostgresTree::KeepsPlacement(const ::AlterTableCmd* node) {
  const std::string name = Text(node->name);
  if (node->subtype == AT_SetTableSpace && name != "pg_default")
    state_.Unsupported("a tablespace other than pg_default");
  if (node->subtype == AT_SetAccessMethod && !name.empty() && name != "heap")
    state_.Unsupported("a table access method other than heap");
  return node->subtype == AT_SetTableSpace || node->subtype == AT_SetAccessMethod;
}

ParsedAlterTable::Command PostgresTree::AlterCommand(const ::AlterTableCmd* node, std::string_view table) {
  using Kind = ParsedAlterTable::Kind;
  ParsedAlterTable::Command out{.name = Text(node->name), .if_exists = node->missing_ok};
  out.cascade = node->behavior == DROP_CASCADE;
  if (KeepsPlacement(node)) return {.kind = Kind::kSetOptions};
  if (node->subtype == AT_AddOf) out.column.type = queries_.TypeName(As<::TypeName>(node->def));
  switch (node->subtype) {
    case AT_AddColumn:
      out.kind = Kind::kAddColumn;
      out.column = Column(As<::ColumnDef>(node->def), table);
      out.name = out.column.name;
      break;
    case AT_DropColumn: out.kind = Kind::kDropColumn; break;
    case AT_AddConstraint:
      out.kind = Kind::kAddConstraint;
      if (auto constraint = TableConstraint(As<::Constraint>(node->def))) out.constraint = std::move(*constraint);
      break;
    case AT_DropConstraint: out.kind = Kind::kDropConstraint; break;
    case AT_ColumnDefault:
      out.kind = node->def ? Kind::kSetDefault : Kind::kDropDefault;
      out.expr = queries_.Expression(node->def);
      break;
    case AT_SetNotNull: out.kind = Kind::kSetNotNull; break;
    case AT_DropNotNull: out.kind = Kind::kDropNotNull; break;
    case AT_SetRelOptions:
    case AT_ResetRelOptions:
      out.kind = node->subtype == AT_SetRelOptions ? Kind::kSetOptions : Kind::kResetOptions;
      out.options = Options(As<::List>(node->def));
      break;
    case AT_ChangeOwner:
      out.kind = Kind::kOwner;
      out.name = RoleName(node->newowner);
      break;
    case AT_AlterColumnType: {
      const auto* column = As<::ColumnDef>(node->def);
      out.kind = Kind::kAlterType;
      out.column = Column(column, table);
      out.column.name = out.name;
      out.position = column->location;
      out.expr = queries_.Expression(column->raw_default);
      break;
    }
    case AT_ValidateConstraint: out.kind = Kind::kValidateConstraint; break;
    case AT_AlterConstraint: {
      const auto* constraint = As<::Constraint>(node->def);
      out.kind = Kind::kAlterConstraint;
      out.name = Text(constraint->conname);
      out.constraint.foreign_key.deferrable = constraint->deferrable;
      out.constraint.foreign_key.initially_deferred = constraint->initdeferred;
      break;
    }
    case AT_SetExpression:
      out.kind = Kind::kSetExpression;
      out.expr = queries_.Expression(node->def);
      break;
    case AT_DropExpression: out.kind = Kind::kDropExpression; break;
    case AT_AddIdentity:
    case AT_SetIdentity:
    case AT_DropIdentity: ChangeIdentity(node, out); break;
    case AT_SetOptions:
    case AT_ResetOptions: out.options = Options(As<::List>(node->def)); [[fallthrough]];
    default:
      if (!TuningCommand(node, out) && !LinkCommand(node, out)) state_.Unsupported(AlterationName(node->subtype));
      break;
  }
  return out;
}

// What pg_dump writes of a table beside its definition; options are the caller's.
bool PostgresTree::TuningCommand(const ::AlterTableCmd* node, ParsedAlterTable::Command& out) {
  using Kind = ParsedAlterTable::Kind;
  switch (node->subtype) {
    case AT_SetStatistics:
      out.kind = Kind::kSetStatistics;
      out.number = StatisticsTarget(node->def);
      out.column_number = node->num;
      return true;
    case AT_SetStorage:
    case AT_SetCompression:
      out.kind = node->subtype == AT_SetStorage ? Kind::kSetStorage : Kind::kSetCompression;
      out.word = Text(strVal(node->def));
      return true;
    case AT_SetOptions:
    case AT_ResetOptions:
      out.kind = node->subtype == AT_SetOptions ? Kind::kSetColumnOptions : Kind::kResetColumnOptions;
      return true;
    case AT_EnableRowSecurity:
    case AT_DisableRowSecurity:
    case AT_ForceRowSecurity:
    case AT_NoForceRowSecurity:
      out.kind = Kind::kRowSecurity;
      out.name = RowSecurityWords(node->subtype);
      return true;
    case AT_AddOf: out.kind = Kind::kOfType; return true;
    case AT_DropOf: out.kind = Kind::kNotOfType; return true;
    case AT_SetLogged: out.kind = Kind::kSetLogged; return true;
    case AT_SetUnLogged: out.kind = Kind::kSetUnlogged; return true;
    case AT_ClusterOn:
    case AT_DropCluster: out.kind = Kind::kClusterOn; return true;
    case AT_ReplicaIdentity: {
      const auto* const identity = As<::ReplicaIdentityStmt>(node->def);
      out.kind = Kind::kReplicaIdentity;
      out.word = std::string(1, identity->identity_type);
      out.name = Text(identity->name);
      return true;
    }
    default: return false;
  }
}

// CURRENT_USER and its kin are empty: the only role there is.
std::string PostgresTree::RoleName(const ::RoleSpec* node) {
  return node->roletype == ROLESPEC_CSTRING ? Text(node->rolename) : std::string();
}

ParsedNode PostgresTree::Rename(const ::RenameStmt* node) {
  if (node->renameType == OBJECT_SEQUENCE) return RenameSequence(node);
  if (node->renameType == OBJECT_POLICY) return RenamePolicy(node);
  if (node->renameType == OBJECT_ROLE) return Role(reinterpret_cast<const ::Node*>(node));
  if (std::optional<ParsedNode> names = Names(reinterpret_cast<const ::Node*>(node))) return std::move(*names);
  const ::ObjectType relation = node->renameType == OBJECT_COLUMN ? node->relationType : node->renameType;
  if (relation == OBJECT_VIEW || relation == OBJECT_MATVIEW) return RenameView(node);
  using Kind = ParsedRename::Kind;
  ParsedRename out;
  switch (node->renameType) {
    case OBJECT_TABLE: out.kind = Kind::kTable; break;
    case OBJECT_INDEX: out.kind = Kind::kIndex; break;
    case OBJECT_TABCONSTRAINT: out.kind = Kind::kConstraint; break;
    case OBJECT_COLUMN:
      if (node->relationType == OBJECT_TABLE) {
        out.kind = Kind::kColumn;
        break;
      }
      [[fallthrough]];
    default: return ParsedUnsupported{UnsupportedError(WithKind("ALTER", relation) + " … RENAME")};
  }
  out.table = queries_.TableName(node->relation);
  out.if_exists = node->missing_ok;
  out.old_name = Text(node->subname);
  out.new_name = Text(node->newname);
  return out;
}

ParsedNode PostgresTree::Copy(const ::CopyStmt* node) {
  ParsedCopy out;
  if (node->is_program) state_.Unsupported("COPY … PROGRAM");
  if (node->filename) state_.Unsupported("COPY to or from a file of the server");
  if (node->relation) out.table = queries_.TableName(node->relation);
  out.columns = Strings(node->attlist);
  if (node->query && !IsA(node->query, SelectStmt)) out.change = Nested(node->query);
  else out.query = queries_.Select(node->query);
  out.from = node->is_from;
  out.options = Options(node->options);
  // A column's name may be * or contain a comma, so each name in a list ends with a zero byte.
  for (size_t i = 0; i < out.options.size(); ++i) {
    ParsedOption& option = out.options[i];
    const ::Node* const argument = Element<::DefElem>(node->options, int(i))->arg;
    if (!option.name.starts_with("force_") || argument == nullptr || IsA(argument, A_Star)) continue;
    option.value.clear();
    if (!IsA(argument, List)) continue;
    for (const std::string& column : Strings(As<::List>(argument))) option.value += column + '\0';
  }
  out.where = queries_.Expression(node->whereClause);
  return out;
}

ParsedNode PostgresTree::Explain(const ::ExplainStmt* node) {
  ParsedExplain out;
  out.options = Options(node->options);
  auto nested = std::make_unique<ParsedStatement>();
  nested->node = StatementOfKind(node->query);
  nested->parameter_count = queries_.parameter_count();
  out.statement = std::move(nested);
  return out;
}

ParsedNode PostgresTree::Transaction(const ::TransactionStmt* node) {
  using Kind = ParsedTransaction::Kind;
  ParsedTransaction out;
  out.modes = Options(node->options);
  out.savepoint = Text(node->savepoint_name);
  out.prepared = Text(node->gid);
  out.chain = node->chain;
  switch (node->kind) {
    case TRANS_STMT_START: out.start_transaction = true; [[fallthrough]];
    case TRANS_STMT_BEGIN: out.kind = Kind::kBegin; break;
    case TRANS_STMT_COMMIT: out.kind = Kind::kCommit; break;
    case TRANS_STMT_ROLLBACK: out.kind = Kind::kRollback; break;
    case TRANS_STMT_SAVEPOINT: out.kind = Kind::kSavepoint; break;
    case TRANS_STMT_RELEASE: out.kind = Kind::kRelease; break;
    case TRANS_STMT_ROLLBACK_TO: out.kind = Kind::kRollbackTo; break;
    case TRANS_STMT_PREPARE: out.kind = Kind::kPrepare; break;
    case TRANS_STMT_COMMIT_PREPARED: out.kind = Kind::kCommitPrepared; break;
    case TRANS_STMT_ROLLBACK_PREPARED: out.kind = Kind::kRollbackPrepared; break;
  }
  return out;
}

ParsedNode PostgresTree::Set(const ::VariableSetStmt* node) {
  using Kind = ParsedSet::Kind;
  ParsedSet out;
  out.name = Text(node->name);
  out.local = node->is_local;
  switch (node->kind) {
    case VAR_SET_VALUE: out.kind = Kind::kValue; break;
    case VAR_SET_DEFAULT: out.kind = Kind::kDefault; break;
    case VAR_RESET: out.kind = Kind::kReset; break;
    case VAR_RESET_ALL: out.kind = Kind::kResetAll; break;
    case VAR_SET_CURRENT: out.kind = Kind::kCurrent; break;
    case VAR_SET_MULTI:
      if (out.name == "TRANSACTION SNAPSHOT") {
        out.kind = Kind::kTransaction;
        out.modes = {{std::string(kSnapshotMode), SettingText(node, 0), true}};
        return out;
      }
      out.kind = out.name == "TRANSACTION" ? Kind::kTransaction : Kind::kSessionCharacteristics;
      out.modes = Options(node->args);
      return out;
  }
  for (int i = 0; i < list_length(node->args); ++i) out.values.push_back(SettingText(node, i));
  for (char& c : out.name) c = c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c;
  return out;
}

ParsedNode PostgresTree::Prepare(const ::PrepareStmt* node) {
  ParsedPrepare out;
  out.name = Text(node->name);
  for (int i = 0; i < list_length(node->argtypes); ++i)
    out.parameter_types.push_back(queries_.TypeName(Element<::TypeName>(node->argtypes, i)));
  out.statement = Nested(node->query);
  return out;
}

ParsedNode PostgresTree::DeclareCursor(const ::DeclareCursorStmt* node) {
  ParsedDeclareCursor out;
  out.name = Text(node->portalname);
  out.binary = node->options & CURSOR_OPT_BINARY;
  out.hold = node->options & CURSOR_OPT_HOLD;
  out.scroll = node->options & CURSOR_OPT_SCROLL;
  out.no_scroll = node->options & CURSOR_OPT_NO_SCROLL;
  const std::shared_ptr<const ParsedStatement> query = Nested(node->query);
  const auto* const select = std::get_if<ParsedSelectPtr>(&query->node);
  if (select && *select && (*select)->set_operation == SetOperation::kNone && (*select)->values.empty()) {
    auto keys = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kKeyword);
    keys->text = kRowKeys;
    (*select)->targets.push_back({.expr = std::move(keys), .alias = ""});  // not yet published
  }
  if (state_.limits().in_routine) const_cast<ParsedStatement&>(*query).parameter_count = 0;  // there, $1 is a variable
  out.query = query;
  return out;
}

ParsedNode PostgresTree::Fetch(const ::FetchStmt* node) {
  ParsedFetch out;
  switch (node->direction) {
    case FETCH_FORWARD: out.direction = ParsedFetch::Direction::kForward; break;
    case FETCH_BACKWARD: out.direction = ParsedFetch::Direction::kBackward; break;
    case FETCH_ABSOLUTE: out.direction = ParsedFetch::Direction::kAbsolute; break;
    case FETCH_RELATIVE: out.direction = ParsedFetch::Direction::kRelative; break;
  }
  out.count = node->howMany;
  out.cursor = Text(node->portalname);
  out.move = node->ismove;
  return out;
}

ParsedNode PostgresTree::Discard(const ::DiscardStmt* node) {
  switch (node->target) {
    case DISCARD_ALL: return ParsedDiscard{ParsedDiscard::Kind::kAll};
    case DISCARD_PLANS: return ParsedDiscard{ParsedDiscard::Kind::kPlans};
    case DISCARD_SEQUENCES: return ParsedDiscard{ParsedDiscard::Kind::kSequences};
    case DISCARD_TEMP: return ParsedDiscard{ParsedDiscard::Kind::kTemp};
  }
  return ParsedDiscard{};
}

}  // namespace orrery::sql
