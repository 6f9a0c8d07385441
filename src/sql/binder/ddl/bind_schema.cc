// CREATE TABLE, RENAME and EXPLAIN.
#include <algorithm>

#include "orrery/sql/catalog/column_tuning.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/parser/parsed_views.h"
#include "sql/binder/ddl/sequence_binder.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/schema_binder.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

namespace {

std::string LowerCase(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = c >= 'A' && c <= 'Z' ? char(c + 32) : c;
  return out;
}

std::vector<TableName> Names(const std::vector<ParsedTableName>& names) {
  std::vector<TableName> out;
  for (const ParsedTableName& name : names) out.push_back({name.schema, name.name});
  return out;
}

}  // namespace

StatusOr<BoundNode> SchemaBinder::Node(const ParsedStatement& statement) {
  const ParsedNode& node = statement.node;
  if (const auto* create = std::get_if<ParsedCreateTable>(&node)) return CreateTable(*create);
  if (const auto* alter = std::get_if<ParsedAlterTable>(&node)) return AlterTable(*alter);
  if (const auto* create = std::get_if<ParsedCreateSequence>(&node)) return Sequences(*this).Create(*create);
  if (const auto* alter = std::get_if<ParsedAlterSequence>(&node)) return Sequences(*this).Alter(*alter);
  if (const auto* drop = std::get_if<ParsedDropSequence>(&node)) return Sequences::Drop(*drop);
  if (const auto* drop = std::get_if<ParsedDropTable>(&node))
    return BoundNode(BoundDdl{DropTablesCommand{Names(drop->tables), drop->if_exists, drop->cascade}, {}});
  if (const auto* drop = std::get_if<ParsedDropIndex>(&node))
    return BoundNode(BoundDdl{DropIndexesCommand{Names(drop->indexes), drop->if_exists, drop->cascade}, {}});
  if (const auto* create = std::get_if<ParsedCreateIndex>(&node)) return CreateIndex(*create);
  if (const auto* alter = std::get_if<ParsedAlterIndex>(&node)) return AlterIndex(*alter);
  if (const auto* reindex = std::get_if<ParsedReindex>(&node)) return Reindex(*reindex);
  if (const auto* truncate = std::get_if<ParsedTruncate>(&node))
    return BoundNode(
        BoundDdl{TruncateTablesCommand{Names(truncate->tables), truncate->cascade, truncate->restart_identity}, {}});
  if (const auto* rename = std::get_if<ParsedRename>(&node)) return Rename(*rename);
  if (const auto* roles = std::get_if<RoleStatementPtr>(&node)) return BoundNode(BoundDdl{*roles, {}});
  if (const auto* grants = std::get_if<GrantStatementPtr>(&node)) return Grants(*grants);
  if (const auto* names = std::get_if<NameStatementPtr>(&node)) return BoundNode(BoundDdl{*names, {}});
  if (const auto* types = std::get_if<TypeStatementPtr>(&node)) return Types(*types);
  return StatementBinder::Node(statement);
}

StatusOr<std::string> SchemaBinder::DefaultSql(const ParsedExprPtr& expr, const ColumnDescriptor& column) {
  const Unplaced unplaced(*this);
  Scope nothing;
  nothing.clause = "DEFAULT expressions";
  if (expr->kind == P::Kind::kColumn)
    return Error("0A000", "cannot use column reference in DEFAULT expression", expr->position);
  ASSIGN_OR_RETURN(ExprPtr bound, Bind(*expr, nothing));
  if (bound->type.oid != oid::kUnknown &&
      !CanCast(options_.functions, bound->type.oid, column.type, CastContext::kAssignment))
    return Error("42804", "column \"" + column.name + "\" is of type " + FormatType({column.type, -1}) +
                              " but default expression is of type " + std::string(TypeName(bound->type.oid)),
                 expr->position)
        .WithHint("You will need to rewrite or cast the expression.");
  // What is computed is assigned with each row; what is constant is kept as the column has it.
  if (!IsConstant(*bound)) {
    if (HasSubquery(*bound)) return Error("0A000", "cannot use subquery in DEFAULT expression", expr->position);
    const std::function<ExprPtr(const ExprPtr&)> stored = [&](const ExprPtr& e) {
      return WithStoredType(MapChildren(e, stored));
    };
    return ExprToSql(*stored(bound));
  }
  // The base type is enough: assignment applies the modifier to each row.
  ASSIGN_OR_RETURN(bound, Coerce(bound, {column.type}, CastContext::kAssignment));
  if (HasSubquery(*bound)) return Error("0A000", "cannot use subquery in DEFAULT expression", expr->position);
  return StoredSql(bound);
}

// DEFAULT NULL is stored only where it overrides something: the default of a domain.
bool SchemaBinder::IsNoDefault(std::string_view default_sql, const ColumnDescriptor& column) {
  const TypeInfo* const type = FindType(column.type);
  return default_sql.starts_with("NULL::") && (type == nullptr || type->kind != 'd');
}

StatusOr<ExprPtr> SchemaBinder::RowExpression(const ParsedExpr& expr, const TableDescriptor& table,
                                                 const StoredKind& kind) {
  Scope scope;
  scope.clause = kind.clause;
  scope.tables.push_back({table.name, "", table.name, nullptr});
  for (const ColumnDescriptor& column : table.columns)
    if (!column.hidden)
      scope.columns.push_back(
          {.table = table.name, .name = column.name, .id = NewColumn(), .type = column.full_type()});
  ASSIGN_OR_RETURN(ExprPtr bound, Bind(expr, scope));
  if (HasSubquery(*bound)) return Error("0A000", "cannot use subquery in " + std::string(kind.name), expr.position);
  return bound;
}

// With bare column names, so that renaming the table needs no rewriting. Casts that nobody wrote are shown where
// PostgreSQL shows them: in arguments. The outermost comes again with the assignment of the value.
std::string SchemaBinder::StoredSql(const ExprPtr& expr) {
  const std::function<ExprPtr(const ExprPtr&)> bare = [&](const ExprPtr& e) -> ExprPtr {
    if (e->kind == Expr::Kind::kColumn)
      return MakeColumn(e->column, e->type, e->name.substr(e->name.find('.') + 1));
    const ExprPtr mapped = WithStoredType(MapChildren(e, bare));
    if (mapped->kind != Expr::Kind::kCast || e->cast->context == CastContext::kExplicit) return mapped;
    const auto written = std::make_shared<Expr>(*mapped);
    const auto cast = std::make_shared<CastPath>(*e->cast);
    cast->context = CastContext::kExplicit;
    written->cast = cast;
    return written;
  };
  const Expr* outermost = expr.get();
  while (outermost->kind == Expr::Kind::kCast && outermost->cast->context != CastContext::kExplicit)
    outermost = outermost->args[0].get();
  return ExprToSql(*bare(std::make_shared<Expr>(*outermost)));
}

StatusOr<std::string> SchemaBinder::CheckSql(const ParsedExpr& expr, const TableDescriptor& table) {
  const Unplaced unplaced(*this);
  ASSIGN_OR_RETURN(const ExprPtr bound, RowExpression(expr, table, {"check constraints", "check constraint"}));
  ASSIGN_OR_RETURN(const ExprPtr condition, CoerceBool(bound, "CHECK"));
  return StoredSql(condition);
}

// GENERATED ALWAYS AS (…) STORED.
Status SchemaBinder::Generate(const ParsedExpr& expr, const TableDescriptor& table, ColumnDescriptor& column) {
  const Unplaced unplaced(*this);
  ASSIGN_OR_RETURN(const ExprPtr bound, RowExpression(expr, table, {"column generation expressions",
                                                                    "column generation expression"}));
  if (VolatilityOf(*bound) != Volatility::kImmutable) return Error("42P17", "generation expression is not immutable");
  const std::string sql = StoredSql(bound);
  for (const ColumnDescriptor& other : table.columns) {
    const bool is_itself = other.name == column.name;
    if ((other.generated != Generated::kStored && !is_itself) || !UsesColumn(sql, other.name)) continue;
    return Error("42P17", "cannot use generated column \"" + other.name + "\" in column generation expression",
                 expr.position)
        .WithDetail(is_itself ? "This would cause the generated column to depend on its own value."
                              : "A generated column cannot reference another generated column.");
  }
  if (bound->type.oid != oid::kUnknown && bound->type.oid != column.type &&
      !CanCast(options_.functions, bound->type.oid, column.type, CastContext::kAssignment)) {
    return Error("42804", "column \"" + column.name + "\" is of type " + FormatType({column.type, -1}) +
                              " but default expression is of type " + std::string(TypeName(bound->type.oid)))
        .WithHint("You will need to rewrite or cast the expression.");
  }
  ASSIGN_OR_RETURN(const ExprPtr value, Coerce(bound, {column.type}, CastContext::kAssignment));
  column.default_sql = StoredSql(value);
  return OkStatus();
}

StatusOr<Oid> SchemaBinder::CollationOfColumn(const ParsedColumnDefinition& parsed, Type type) {
  if (parsed.collation.empty()) return Oid{0};
  const int position = parsed.collation_position;
  ASSIGN_OR_RETURN(const Oid collation, FindCollationNamed(parsed.collation, position));
  if (!IsCollatable(type.oid))
    return Error("42804", "collations are not supported by type " + std::string(TypeName(type.oid)), position);
  return collation == kDefaultCollation ? 0 : collation;
}

StatusOr<ColumnDescriptor> SchemaBinder::ColumnOf(const ParsedColumnDefinition& parsed, std::string_view table) {
  if (IsSystemColumn(parsed.name))
    return Error("42701", "column name \"" + parsed.name + "\" conflicts with a system column name");
  ColumnDescriptor out;
  out.name = parsed.name;
  Type type;
  if (const std::optional<Type> serial = Sequences::SerialType(parsed.type)) {
    type = *serial;
  } else {
    ASSIGN_OR_RETURN(type, ResolveType(parsed.type));
  }
  const TypeInfo* info = FindType(type.oid);
  if (info && (info->kind == 'p' || type.oid == oid::kUnknown))
    return Error("42P16", "column \"" + parsed.name + "\" has pseudo-type " + std::string(TypeName(type.oid)),
                 parsed.position);
  out.type = type.oid;
  out.typmod = type.typmod;
  ASSIGN_OR_RETURN(out.collation, CollationOfColumn(parsed, type));
  out.not_null = parsed.not_null;
  ASSIGN_OR_RETURN(const char compression, CompressionNamed(parsed.compression, type.oid));
  if (compression != 0) out.tuning = ColumnTuning{.statistics = {}, .compression = compression, .options = {}};
  if (parsed.generated) {
    if (parsed.default_value) {
      return Error("42601", "both default and generation expression specified for column \"" + parsed.name +
                                "\" of table \"" + std::string(table) + "\"", parsed.position);
    }
    out.generated = Generated::kStored;
  }
  if (parsed.default_value) {
    ASSIGN_OR_RETURN(out.default_sql, Stored(DefaultSql(parsed.default_value, out)));
    if (IsNoDefault(*out.default_sql, out)) out.default_sql.reset();
  }
  return out;
}

StatusOr<BoundNode> SchemaBinder::CreateTable(const ParsedCreateTable& create) {
  const std::string& schema = create.table.schema;
  if (!schema.empty() && schema != "pg_temp" && !options_.catalog.FindSchema(schema))
    return Error("3F000", "schema \"" + schema + "\" does not exist", create.table.position);
  CreateTableCommand command;
  command.schema = create.table.schema;
  command.if_not_exists = create.if_not_exists;
  const Status fault = Define(create, command);
  if (!fault.ok()) {
    ASSIGN_OR_RETURN(const bool is_taken, IsTaken(create.table));
    if (!is_taken || !create.if_not_exists) return fault;
  }
  return BoundNode(BoundDdl{std::move(command), {}});
}

Status SchemaBinder::Define(const ParsedCreateTable& create, CreateTableCommand& command) {
  folds_ = false;
  TableDescriptor& table = command.descriptor;
  table.name = create.table.name;
  table.on_commit = create.on_commit;
  ASSIGN_OR_RETURN(table.options, ReadStorageParameters(create.options));
  auto like = create.likes.begin();
  const auto add_likes = [&](size_t column) -> Status {
    for (; like != create.likes.end() && like->column <= column; ++like) RETURN_IF_ERROR(LikeColumns(*like, command));
    return OkStatus();
  };
  for (const ParsedColumnDefinition& parsed : create.columns) {
    RETURN_IF_ERROR(add_likes(size_t(&parsed - create.columns.data())));
    for (const ColumnDescriptor& other : table.columns)
      if (other.name == parsed.name)
        return Error("42701", "column \"" + parsed.name + "\" specified more than once");
    ASSIGN_OR_RETURN(ColumnDescriptor column, ColumnOf(parsed, table.name));
    column.id = table.next_column_id++;
    ASSIGN_OR_RETURN(std::optional<ColumnSequence> sequence, Sequences(*this).OfColumn(parsed, table.name, column));
    if (sequence) {
      sequence->column_id = column.id;
      command.sequences.push_back(std::move(*sequence));
    }
    table.columns.push_back(std::move(column));
  }
  RETURN_IF_ERROR(add_likes(create.columns.size()));
  for (const ParsedColumnDefinition& parsed : create.columns) {
    if (!parsed.generated) continue;
    const auto is_it = [&](const ColumnDescriptor& column) { return column.name == parsed.name; };
    ColumnDescriptor& column = *std::find_if(table.columns.begin(), table.columns.end(), is_it);
    RETURN_IF_ERROR(Generate(*parsed.generated, table, column));
  }
  std::vector<const ParsedConstraint*> constraints;
  for (const ParsedColumnDefinition& parsed : create.columns)
    for (const ParsedConstraint& constraint : parsed.constraints) constraints.push_back(&constraint);
  for (const ParsedConstraint& constraint : create.constraints) constraints.push_back(&constraint);
  using Kind = ParsedConstraint::Kind;
  for (const ParsedConstraint* constraint : constraints) {
    if (constraint->kind != Kind::kPrimaryKey) continue;
    command.choose_key_name = constraint->name.empty() && !constraint->foreign_key.deferrable;
    RETURN_IF_ERROR(AddKey(*constraint, table));
  }
  for (const ParsedConstraint* constraint : constraints) {
    if (constraint->kind == Kind::kUnique) {
      ASSIGN_OR_RETURN(IndexDescriptor index, UniqueIndex(*constraint, table, KeyOf::kNewTable));
      if (!IsRepeated(index, table)) table.indexes.push_back(std::move(index));
    }
    if (constraint->kind == Kind::kForeignKey) {
      ASSIGN_OR_RETURN(command.foreign_keys.emplace_back(), ForeignKeyOf(*constraint));
      command.foreign_keys.back().options.not_valid = false;  // there are no rows that it might not hold for
    }
    if (constraint->kind != Kind::kCheck) continue;
    ASSIGN_OR_RETURN(std::string sql, CheckSql(*constraint->check, table));
    std::string name = constraint->name.empty() ? ChooseCheckName(table, sql) : constraint->name;
    for (const CheckDescriptor& other : table.checks)
      if (other.name == name)
        return Error("42710", "check constraint \"" + name + "\" already exists", constraint->position);
    table.checks.push_back({std::move(name), std::move(sql)});
  }
  if (table.primary_key.empty()) AddRowId(table);
  return OkStatus();
}

StatusOr<BoundNode> SchemaBinder::Rename(const ParsedRename& rename) {
  using Kind = ParsedRename::Kind;
  const TableName name{rename.table.schema, rename.table.name};
  if (rename.kind == Kind::kIndex) {
    AlterIndexCommand command{.index = name, .if_exists = rename.if_exists, .new_name = rename.new_name};
    return BoundNode(BoundDdl{std::move(command), {}});
  }
  RenameCommand command{.table = name, .if_exists = rename.if_exists, .new_name = rename.new_name};
  if (rename.kind == Kind::kConstraint) command.constraint = rename.old_name;
  if (rename.kind == Kind::kColumn) {
    if (IsSystemColumn(rename.old_name))
      return Error("0A000", "cannot rename system column \"" + rename.old_name + "\"");
    if (IsSystemColumn(rename.new_name))
      return Error("42701", "column name \"" + rename.new_name + "\" conflicts with a system column name");
    command.column = rename.old_name;
  }
  return BoundNode(BoundDdl{std::move(command), {}});
}

// PostgreSQL looks at what belongs together once it has seen all of them.
StatusOr<ExplainOptions> StatementBinder::ExplainOptionsOf(const std::vector<ParsedOption>& options) const {
  using Format = ExplainOptions::Format;
  ExplainOptions out;
  std::optional<bool> timing, summary;
  const auto flag = [&](const ParsedOption& option) -> StatusOr<bool> {
    const std::string value = option.has_value ? LowerCase(option.value) : "true";
    if (value == "true" || value == "on" || value == "1") return true;
    if (value == "false" || value == "off" || value == "0") return false;
    return Error("42601", option.name + " requires a Boolean value");
  };
  for (const ParsedOption& option : options) {
    if (option.name == "format") {
      constexpr std::pair<std::string_view, Format> kFormats[] = {
          {"text", Format::kText}, {"json", Format::kJson}, {"xml", Format::kXml}, {"yaml", Format::kYaml}};
      const auto* const found = std::ranges::find(kFormats, option.value, &std::pair<std::string_view, Format>::first);
      if (found == std::end(kFormats)) {
        return Error("22023", "unrecognized value for EXPLAIN option \"format\": \"" + option.value + "\"",
                     option.position);
      }
      out.format = found->second;
      continue;
    }
    constexpr std::pair<std::string_view, bool ExplainOptions::*> kFlags[] = {
        {"analyze", &ExplainOptions::analyze},   {"verbose", &ExplainOptions::verbose},
        {"costs", &ExplainOptions::costs},       {"timing", &ExplainOptions::timing},
        {"summary", &ExplainOptions::summary},   {"buffers", &ExplainOptions::buffers},
        {"settings", &ExplainOptions::settings}, {"wal", &ExplainOptions::wal}};
    const auto* const found =
        std::ranges::find(kFlags, option.name, &std::pair<std::string_view, bool ExplainOptions::*>::first);
    if (found == std::end(kFlags))
      return Error("42601", "unrecognized EXPLAIN option \"" + option.name + "\"", option.position);
    ASSIGN_OR_RETURN(const bool is_on, flag(option));
    out.*found->second = is_on;
    if (option.name == "timing") timing = is_on;
    if (option.name == "summary") summary = is_on;
  }
  if (out.wal && !out.analyze) return Error("22023", "EXPLAIN option WAL requires ANALYZE");
  if (timing.value_or(false) && !out.analyze) return Error("22023", "EXPLAIN option TIMING requires ANALYZE");
  out.summary = summary.value_or(out.analyze);
  return out;
}

StatusOr<BoundNode> StatementBinder::Explain(const ParsedExplain& explain) {
  BoundExplain out;
  ASSIGN_OR_RETURN(out.options, ExplainOptionsOf(explain.options));
  auto inner = std::make_shared<BoundStatement>();
  const auto* const views = std::get_if<ViewStatementPtr>(&explain.statement->node);
  const auto* const table_as = views ? std::get_if<CreateTableAs>(&(*views)->what) : nullptr;
  if (table_as && table_as->query && !out.options.analyze) {
    ASSIGN_OR_RETURN(Output output, Select(*table_as->query, nullptr, Unknowns::kToText));
    inner->node = BoundQuery{std::move(output.root), std::move(output.result)};
  } else {
    ASSIGN_OR_RETURN(inner->node, Node(*explain.statement));
  }
  const bool plannable = std::holds_alternative<BoundQuery>(inner->node) ||
                         std::holds_alternative<BoundInsert>(inner->node) ||
                         std::holds_alternative<BoundUpdate>(inner->node) ||
                         std::holds_alternative<BoundDelete>(inner->node) ||
                         std::holds_alternative<BoundMerge>(inner->node);
  if (!plannable) return UnsupportedError("EXPLAIN of this statement");
  inner->command = CommandName(explain.statement->node);
  inner->uses = uses_;
  out.statement = std::move(inner);
  return BoundNode(std::move(out));
}

}  // namespace orrery::sql
