#include "orrery/sql/binder/binder.h"

#include <charconv>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/table_collations.h"
#include "orrery/sql/parser/parsed_merge.h"
#include "orrery/sql/types/extension_types.h"
#include "sql/binder/expr/constant_parts.h"
#include "sql/binder/schema_binder.h"

namespace orrery::sql {

namespace {

Status EvaluateRowId(EvalContext& context, std::span<const Datum>, Datum* out) {
  if (!context.volatile_source) return InternalError("unique_rowid() outside of a session");
  *out = Datum::Int(context.volatile_source->NextRowId());
  return OkStatus();
}

std::string FullName(const ParsedTableName& name) {
  return name.schema.empty() ? name.name : name.schema + "." + name.name;
}

// Of the statement itself: data changes may stand in these alone.
const std::vector<ParsedCte>* TopCtes(const ParsedNode& node) {
  if (const auto* select = std::get_if<ParsedSelectPtr>(&node)) return &(*select)->ctes;
  if (const auto* insert = std::get_if<ParsedInsert>(&node)) return &insert->ctes;
  if (const auto* update = std::get_if<ParsedUpdate>(&node)) return &update->ctes;
  if (const auto* deletion = std::get_if<ParsedDelete>(&node)) return &deletion->ctes;
  if (const auto* merge = std::get_if<MergeStatementPtr>(&node)) return &(*merge)->ctes;
  if (const auto* copy = std::get_if<ParsedCopy>(&node)) return copy->query ? &copy->query->ctes : nullptr;
  return nullptr;
}

const std::vector<ResultColumn>& NoColumns() {
  static const std::vector<ResultColumn> kNone;
  return kNone;
}

}  // namespace

const Function& UniqueRowIdFunction() {
  static const Function kFunction = [] {
    Function f;
    f.name = "unique_rowid";
    f.result = oid::kInt8;
    f.volatility = Volatility::kVolatile;
    f.evaluate = EvaluateRowId;
    return f;
  }();
  return kFunction;
}

const std::vector<ResultColumn>& BoundStatement::result() const {
  if (const auto* query = std::get_if<BoundQuery>(&node)) return query->result;
  if (const auto* insert = std::get_if<BoundInsert>(&node)) return insert->result;
  if (const auto* update = std::get_if<BoundUpdate>(&node)) return update->result;
  if (const auto* deletion = std::get_if<BoundDelete>(&node)) return deletion->result;
  return NoColumns();
}

StatementBinder::StatementBinder(const BinderOptions& options, const runtime::Context& context,
                                 std::string_view query, std::span<const Oid> parameter_types, int parameter_count)
    : ExpressionBinder(options, context, query) {
  parameters_.assign(parameter_types.begin(), parameter_types.end());
  for (Oid& type : parameters_)
    if (type == oid::kInvalid) type = oid::kUnknown;
  if (parameters_.size() < size_t(parameter_count)) parameters_.resize(size_t(parameter_count), oid::kUnknown);
}

Status ExpressionBinder::Error(std::string_view sqlstate, std::string_view message, int position) const {
  const Code code = sqlstate == "0A000" ? Code::kUnimplemented : Code::kInvalidArgument;
  return Status(code, sqlstate, message).WithPosition(places_ ? CharacterPosition(query_, position) : 0);
}

StatusOr<std::string> ExpressionBinder::Stored(StatusOr<std::string> sql) const {
  if (sql.ok() || !alters_) return sql;
  ErrorFields fields = sql.status().fields();
  fields.position = 0;
  return sql.status().WithFields(std::move(fields));
}

Status ExpressionBinder::At(const Status& status, int position) const {
  if (status.ok() || status.fields().position != 0 || !places_) return status;
  return status.WithPosition(CharacterPosition(query_, position));
}

Status ExpressionBinder::CheckDatabase(const ParsedTableName& name) const {
  if (name.catalog.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, options_.catalog.FindAccess(context_));
  const DatabaseDescriptor* const database = access->FindDatabase(options_.catalog.database());
  if (database != nullptr && database->name == name.catalog) return OkStatus();
  return Error("0A000", "cross-database references are not implemented: \"" + name.catalog + "." + FullName(name) + "\"",
               name.position);
}

StatusOr<TablePtr> ExpressionBinder::FindTable(const ParsedTableName& name) {
  RETURN_IF_ERROR(CheckDatabase(name));
  const bool is_in_policy = !policies_.guarded.empty();
  if (name.schema == kRelationsById && (!views_.empty() || is_in_policy)) {
    uint64_t id = 0;
    std::from_chars(name.name.data(), name.name.data() + name.name.size(), id);
    ASSIGN_OR_RETURN(TableUse use, options_.catalog.FindTableById(context_, DescriptorId(id)));
    return UseFound(std::move(use), name);
  }
  // A policy that an older release has kept as it was written. Its reader's search path, on which temporary tables come
  // first, must not say what it means.
  if (is_in_policy && name.schema.empty()) {
    for (const std::string_view schema : {std::string_view("pg_catalog"), std::string_view(policies_.schema)}) {
      ASSIGN_OR_RETURN(TableUse use, options_.catalog.FindTable(context_, schema, name.name));
      if (use.table) return UseFound(std::move(use), name);
    }
  }
  const std::string_view schema = is_in_policy && name.schema.empty() ? std::string_view("public") : name.schema;
  ASSIGN_OR_RETURN(TableUse use, options_.catalog.FindTable(context_, schema, name.name));
  return UseFound(std::move(use), name);
}

StatusOr<TablePtr> ExpressionBinder::UseFound(TableUse use, const ParsedTableName& name) {
  if (!use.table) return NoRelation(name);
  // What this transaction itself has changed is nobody else's plan.
  if ((!use.lease && !use.table->virtual_table) || use.may_be_hidden) cacheable_ = false;
  if (!use.table->descriptor.key_collations.empty()) RETURN_IF_ERROR(CheckKeyCollations(use.table->descriptor));
  uses_.push_back(use);
  return use.table;
}

StatusOr<TablePtr> StatementBinder::FindTarget(const ParsedTableName& name, Privileges needed) {
  for (const CteFrame* frame = ctes_; frame && name.schema.empty(); frame = frame->outer)
    if (frame->cte->name == name.name)
      return Error("42809", "relation \"" + name.name + "\" cannot be the target of a modifying statement",
                   name.position);
  ASSIGN_OR_RETURN(TablePtr table, FindTable(name));
  through_.reset();
  if (table->is_view()) return TargetOfView(table, needed);
  if (table->is_sequence()) return Error("42809", "cannot change sequence \"" + table->name() + "\"");
  if (table->virtual_table)
    return Error("42501", "permission denied: \"" + table->name() + "\" is a system catalog");
  if (table->descriptor.kind == RelationKind::kMaterializedView)
    return Error("42809", "cannot change materialized view \"" + table->name() + "\"");
  required_.MentionTarget(*table, needed);
  return table;
}

StatusOr<Type> ExpressionBinder::ResolveType(const ParsedTypeName& name) {
  const std::string& last = name.names.back();
  const bool is_built_in = name.names.size() == 1 || name.names[0] == "pg_catalog";
  const ExtensionType* const brought = FindExtensionType(last);
  const TypeInfo* info = is_built_in || brought ? FindTypeByName(last) : nullptr;
  if (brought && !options_.functions.FindFunction(brought->function)) info = nullptr;  // its extension is not there
  if (!info) {
    ASSIGN_OR_RETURN(const Oid made, MadeType(name));
    info = FindType(made);
  }
  if (!info && !is_built_in) {
    return Error("42704", "type \"" + name.names[name.names.size() - 2] + "." + last + "\" does not exist",
                 name.position);
  }
  if (!info) {
    // Types that PostgreSQL has and this server has not.
    static constexpr std::string_view kLater[] = {
        "xml", "point", "line", "box", "circle", "polygon", "path", "lseg", "tsvector", "tsquery",
        "oidvector", "int2vector", "regcollation"};
    for (const std::string_view later : kLater)
      if (later == last) return At(UnsupportedError("type " + last), name.position);
    ASSIGN_OR_RETURN(const TableUse use, options_.catalog.FindTable(context_, "", last));
    if (use.table) return At(UnsupportedError("the row type of table \"" + last + "\""), name.position);
    return Error("42704", "type \"" + last + "\" does not exist", name.position);
  }
  Type out{info->oid, -1};
  if (name.array_dimensions > 0 && info->element == oid::kInvalid) {
    out.oid = info->array_oid;
    if (out.oid == oid::kInvalid || !FindType(out.oid))
      return Error("42704", "type \"" + last + "[]\" does not exist", name.position);
  }
  if (!name.modifiers.empty()) {
    auto typmod = MakeTypmod(info->oid, name.modifiers);
    if (!typmod.ok()) return At(typmod.status(), name.position);
    out.typmod = *typmod;
  }
  return out;
}

bool IsUtility(const ParsedNode& node) {
  return !(std::holds_alternative<ParsedSelectPtr>(node) || std::holds_alternative<ParsedInsert>(node) ||
           std::holds_alternative<ParsedUpdate>(node) || std::holds_alternative<ParsedDelete>(node) ||
           std::holds_alternative<ParsedCopy>(node) || std::holds_alternative<ParsedExplain>(node) ||
           std::holds_alternative<MergeStatementPtr>(node) || std::holds_alternative<ParsedUnsupported>(node) ||
           IsSchemaChange(node));
}

bool IsSchemaChange(const ParsedNode& node) {
  return std::holds_alternative<ParsedCreateTable>(node) || std::holds_alternative<ParsedDropTable>(node) ||
         std::holds_alternative<ParsedTruncate>(node) || std::holds_alternative<ParsedAlterTable>(node) ||
         std::holds_alternative<ParsedRename>(node) || std::holds_alternative<ParsedCreateIndex>(node) ||
         std::holds_alternative<ParsedDropIndex>(node) || std::holds_alternative<ParsedAlterIndex>(node) ||
         std::holds_alternative<ParsedReindex>(node) || std::holds_alternative<ParsedCreateSequence>(node) ||
         std::holds_alternative<ParsedAlterSequence>(node) || std::holds_alternative<ParsedDropSequence>(node) ||
         std::holds_alternative<RoleStatementPtr>(node) || std::holds_alternative<GrantStatementPtr>(node) ||
         std::holds_alternative<NameStatementPtr>(node) || std::holds_alternative<ViewStatementPtr>(node) ||
         std::holds_alternative<TypeStatementPtr>(node);
}

StatusOr<BoundNode> StatementBinder::Node(const ParsedStatement& statement) {
  const ParsedNode& node = statement.node;
  top_ctes_ = TopCtes(node);
  if (const auto* select = std::get_if<ParsedSelectPtr>(&node)) {
    ASSIGN_OR_RETURN(Output output, Select(**select, nullptr, Unknowns::kToText));
    PlanModifiers(*output.root, options_.format, output.result);
    return BoundNode(BoundQuery{std::move(output.root), std::move(output.result)});
  }
  if (const auto* insert = std::get_if<ParsedInsert>(&node)) return Insert(*insert);
  if (const auto* update = std::get_if<ParsedUpdate>(&node)) return Update(*update);
  if (const auto* deletion = std::get_if<ParsedDelete>(&node)) return Delete(*deletion);
  if (const auto* merge = std::get_if<MergeStatementPtr>(&node)) return Merge(**merge);
  if (const auto* copy = std::get_if<ParsedCopy>(&node)) return Copy(*copy);
  if (const auto* explain = std::get_if<ParsedExplain>(&node)) return Explain(*explain);
  if (const auto* vacuum = std::get_if<ParsedVacuum>(&node)) {
    for (const ParsedTableName& name : vacuum->tables) RETURN_IF_ERROR(FindTable(name).status());
    return BoundNode(BoundUtility{});
  }
  if (const auto* unsupported = std::get_if<ParsedUnsupported>(&node)) return unsupported->status;
  return BoundNode(BoundUtility{});
}

Status StatementBinder::FinishParameters(BoundStatement& out) {
  for (size_t i = 0; i < parameters_.size(); ++i) {
    if (parameters_[i] == oid::kUnknown)
      return Error("42P18", "could not determine data type of parameter $" + std::to_string(i + 1));
    out.parameter_types.push_back({parameters_[i], -1});
  }
  return OkStatus();
}

StatusOr<BoundStatement> StatementBinder::Statement(const ParsedStatement& statement) {
  BoundStatement out;
  out.command = CommandName(statement.node);
  ASSIGN_OR_RETURN(out.node, Node(statement));
  out.constant_errors = FindConstantErrors(out.node, options_.format);
  RETURN_IF_ERROR(FinishParameters(out));
  out.uses = std::move(uses_);
  out.privileges = required_.Take();
  out.functions = required_.functions();
  out.made_for = policies_.made_for;
  out.cacheable = cacheable_;
  out.names_types = names_types_;
  const auto inherit = [&](const std::shared_ptr<const BoundStatement>& inner) {
    auto& target = const_cast<BoundStatement&>(*inner);  // not yet published
    target.parameter_types = out.parameter_types;
    target.uses = out.uses;
    target.cacheable = out.cacheable;
    target.names_types = out.names_types;
    target.constant_errors = FindConstantErrors(target.node, options_.format);
  };
  if (auto* copy = std::get_if<BoundCopy>(&out.node)) inherit(copy->statement);
  if (auto* explain = std::get_if<BoundExplain>(&out.node)) inherit(explain->statement);
  return out;
}

StatusOr<ExprPtr> StatementBinder::AssignedExpression(const ParsedExpr& expr, Type target) {
  Scope nothing;
  nothing.clause = "EXECUTE parameters";
  ASSIGN_OR_RETURN(const ExprPtr bound, Bind(expr, nothing));
  return Coerce(bound, target, CastContext::kAssignment);
}

StatusOr<BoundStatement> Binder::Bind(const runtime::Context& context, const ParsedStatement& statement,
                                      std::span<const Oid> parameter_types) {
  const std::string_view source = statement.source ? std::string_view(*statement.source) : std::string_view();
  SchemaBinder binder(options_, context, source, parameter_types, statement.parameter_count);
  return binder.Statement(statement);
}

StatusOr<std::optional<BoundDdl>> Binder::BindNextStep(const runtime::Context& context,
                                                       const ParsedStatement& statement, SchemaSteps& steps) {
  if (size_t(statement.parameter_count) > steps.parameter_types.size())
    return Status(Code::kNotFound, "42P02", "there is no parameter $1");
  SchemaBinder binder(options_, context, *statement.source, steps.parameter_types, statement.parameter_count);
  return binder.NextStep(statement, steps);
}

StatusOr<ExprPtr> Binder::BindExpression(const runtime::Context& context, const ParsedExpr& expr, Type target) {
  StatementBinder binder(options_, context, "", {}, 0);
  return binder.AssignedExpression(expr, target);
}

}  // namespace orrery::sql
