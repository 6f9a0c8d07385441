// PARTITION BY, PARTITION OF, INHERITS, and the actions of ALTER TABLE that link tables.
#include <set>

#include "absl/strings/ascii.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/partition_hash.h"
#include "orrery/sql/types/shown_expression.h"
#include "sql/binder/ddl/ddl_binder.h"
#include "sql/binder/expr/collations.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kStrategyNames[] = {"", "range", "list", "hash"};

Status CheckMergedColumn(const ColumnDescriptor& a, const ColumnDescriptor& b, const std::string& what) {
  const std::string named = what + " \"" + a.name + "\" has a ";
  if (a.type != b.type || a.typmod != b.typmod)
    return Status(Code::kInvalidArgument, "42804", named + "type conflict")
        .WithDetail(FormatType(a.full_type()) + " versus " + FormatType(b.full_type()));
  return a.collation == b.collation ? OkStatus()
                                    : Status(Code::kInvalidArgument, "42P21", named + "collation conflict");
}

Status InheritColumn(const ColumnDescriptor& from, const ParsedCreateTable& create, CreateTableCommand& command) {
  TableDescriptor& table = command.descriptor;
  ColumnDescriptor column{.name = from.name,
                          .type = from.type,
                          .typmod = from.typmod,
                          .not_null = from.not_null,
                          .collation = from.collation,
                          .only_inherited = true};
  if (!from.is_identity()) {
    column.default_sql = from.default_sql;
    column.generated = from.generated;
  }
  const auto earlier = std::ranges::find(table.columns, from.name, &ColumnDescriptor::name);
  if (earlier == table.columns.end()) {
    table.columns.emplace_back(std::move(column)).id = table.next_column_id++;
    return OkStatus();
  }
  command.notices.push_back("merging multiple inherited definitions of column \"" + from.name + "\"");
  RETURN_IF_ERROR(CheckMergedColumn(*earlier, column, "inherited column"));
  if (earlier->generated != column.generated)
    return {Code::kInvalidArgument, "42804", "inherited column \"" + from.name + "\" has a generation conflict"};
  earlier->not_null |= column.not_null;
  if (!earlier->default_sql) earlier->default_sql = column.default_sql;
  const auto overrides = [&](const ParsedColumnDefinition& own) { return own.name == from.name && own.default_value; };
  if (!column.default_sql || IsSameExpression(earlier->default_sql.value_or(""), *column.default_sql) ||
      std::ranges::any_of(create.columns, overrides))
    return OkStatus();
  return Status(Code::kInvalidArgument, "42611", "column \"" + from.name + "\" inherits conflicting default values")
      .WithHint("To resolve the conflict, specify a default explicitly.");
}

}  // namespace

Status DdlBinder::InheritColumns(const ParsedCreateTable& create, CreateTableCommand& command) {
  for (const ParsedTableName& name : create.parents) {
    ASSIGN_OR_RETURN(const TableUse use,
                     context_.options().catalog.FindTableForChange(context_.runtime_context(), name.schema, name.name));
    if (!use.table) return catalog_.NoTableToChange(name);
    const TableDescriptor& parent = use.table->descriptor;
    if (use.table->virtual_table || parent.kind != RelationKind::kTable)
      return context_.Error("42809", "inherited relation \"" + name.name + "\" is not a table or foreign table");
    command.parents.push_back(parent.id);
    for (const ColumnDescriptor& column : parent.columns)
      if (!column.hidden) RETURN_IF_ERROR(InheritColumn(column, create, command));
    if (!create.bound) continue;
    if (!parent.is_partitioned()) return context_.Error("42P17", "\"" + name.name + "\" is not partitioned");
    ASSIGN_OR_RETURN(command.bound, BoundOf(*create.bound, parent));
  }
  return OkStatus();
}

Status DdlBinder::AddOwnColumn(ColumnDescriptor& column, CreateTableCommand& command) const {
  TableDescriptor& table = command.descriptor;
  const auto inherited = std::ranges::find(table.columns, column.name, &ColumnDescriptor::name);
  if (inherited == table.columns.end()) {
    column.id = table.next_column_id++;
    table.columns.push_back(column);
    return OkStatus();
  }
  if (!inherited->only_inherited)
    return context_.Error("42701", "column \"" + column.name + "\" specified more than once");
  command.notices.push_back("merging column \"" + column.name + "\" with inherited definition");
  RETURN_IF_ERROR(CheckMergedColumn(*inherited, column, "column"));
  const bool has_value = column.default_sql || column.generated != Generated::kNever;
  const bool overrides = column.generated == Generated::kStored && context_.options().format.dialect == Dialect::k17;
  if (has_value && !overrides && inherited->generated == Generated::kStored)
    return context_.Error("42611",
                          "column \"" + column.name + "\" inherits from generated column but specifies default");
  if (overrides && inherited->generated != Generated::kStored)
    return context_.Error("42611", "child column \"" + column.name + "\" specifies generation expression")
        .WithHint("A child table column cannot be generated unless its parent column is.");
  column.id = inherited->id;
  column.not_null |= inherited->not_null;
  if (!has_value) {
    column.default_sql = inherited->default_sql;
    column.generated = inherited->generated;
  }
  *inherited = column;
  return OkStatus();
}

Status DdlBinder::PartitionColumnOptions(const ParsedColumnDefinition& parsed, TableDescriptor& table) {
  const auto column = std::ranges::find(table.columns, parsed.name, &ColumnDescriptor::name);
  if (column == table.columns.end()) return context_.Error("42703", "column \"" + parsed.name + "\" does not exist");
  const bool is_generated = column->generated == Generated::kStored;
  const bool may_override = is_generated && context_.options().format.dialect == Dialect::k17;
  if (parsed.identity || (parsed.generated && !may_override) || (parsed.default_value && is_generated))
    return context_.Error(
        "0A000", std::string(parsed.identity ? "identity" : "generated") + " columns are not supported on partitions");
  column->not_null |= parsed.not_null;
  if (!parsed.default_value) return OkStatus();
  StatusOr<std::string> sql = definitions_.DefaultSql(parsed.default_value, *column);
  if (definitions_.Postpones(*parsed.default_value, sql.status())) return OkStatus();
  ASSIGN_OR_RETURN(column->default_sql, std::move(sql));
  return OkStatus();
}

Status DdlBinder::PartitionBy(const ParsedCreateTable& create, TableDescriptor& table) {
  constexpr size_t kPartsMax = 32;
  const auto* const name = std::ranges::find(kStrategyNames, absl::AsciiStrToLower(create.strategy));
  if (name == std::end(kStrategyNames))
    return context_.Error("22023", "unrecognized partitioning strategy \"" + create.strategy + "\"");
  table.strategy = PartitionStrategy(name - std::begin(kStrategyNames));
  if (create.partition_key.size() > kPartsMax)
    return context_.Error("54011", "cannot partition using more than 32 columns");
  if (table.strategy == PartitionStrategy::kList && create.partition_key.size() > 1)
    return context_.Error("42P17", "cannot use \"list\" partition strategy with more than one column");
  for (const ParsedIndexElement& element : create.partition_key) {
    if (!element.expr && std::ranges::count(table.columns, element.column, &ColumnDescriptor::name) == 0)
      return context_.Error("42703", "column \"" + element.column + "\" named in partition key does not exist");
    ASSIGN_OR_RETURN(const IndexPart part, indexes_.IndexPartOf(element, "btree", table));
    if (!element.collation.empty() || !part.operator_class.empty()) context_.NeedVersion26();
    if (part.collation != 0 && NondeterministicCollation(TypeOfPart(table, part).collation) != 0)
      return UnsupportedError("a nondeterministic collation in a partition key");
    bool reads_column = false;
    for (const ColumnDescriptor& column : table.columns) {
      if (!UsesColumn(SqlOfPart(table, part), column.name)) continue;
      if (column.generated == Generated::kStored)
        return context_.Error("42P17", "cannot use generated column in partition key");
      reads_column = true;
    }
    if (!reads_column) return context_.Error("42P17", "cannot use constant expression as partition key");
    const Oid type = TypeOfPart(table, part).oid;
    if (std::ranges::count(TypesWithin(type), oid::kRecord, RepresentedAs) > 0)
      return UnsupportedError("partitioning by type " + std::string(TypeName(type)));
    const uint32_t own = part.column_id != 0 ? TypeOfPart(table, part).collation : part.own_collation;
    if (table.strategy == PartitionStrategy::kRange && ElementTypeOf(type) != oid::kInvalid && IsCollatable(type) &&
        SortsByRules(part.collation != 0 ? part.collation
                     : own != 0          ? own
                                         : context_.options().collation))
      return UnsupportedError("range partitioning by an array with an ICU collation");
    if (table.strategy == PartitionStrategy::kHash && !HasPartitionHash(type))
      return UnsupportedError("hash partitioning by type " + std::string(TypeName(type)));
    if (table.strategy == PartitionStrategy::kHash && IsPartitionHashOfVersion26(type)) context_.NeedVersion26();
    table.partition_key.push_back(part);
  }
  return OkStatus();
}

StatusOr<PartitionValue> DdlBinder::BoundValue(const ParsedExpr& parsed, const TableDescriptor& parent, size_t part) {
  const bool is_range = parent.strategy == PartitionStrategy::kRange;
  if (parsed.kind == ParsedExpr::Kind::kColumn) {
    if (is_range && parsed.names[0] == "minvalue") return PartitionValue{PartitionValue::Kind::kMin};
    if (is_range && parsed.names[0] == "maxvalue") return PartitionValue{PartitionValue::Kind::kMax};
    return context_.Error("0A000", "cannot use column reference in partition bound expression", parsed.position);
  }
  const Type type = TypeOfPart(parent, parent.partition_key[part]);
  ASSIGN_OR_RETURN(ExprPtr expr, definitions_.RowExpression(parsed, {}, {"partition bound", "partition bound"}, type));
  if (expr->type.oid != oid::kUnknown &&
      !CanCast(context_.options().functions, expr->type.oid, type.oid, CastContext::kAssignment)) {
    return context_.Error("42804",
                          "specified value cannot be cast to type " + FormatType({type.oid}) + " for column \"" +
                              SqlOfPart(parent, parent.partition_key[part]) + "\"",
                          parsed.position);
  }
  ASSIGN_OR_RETURN(expr, coercer_.Coerce(expr, type, CastContext::kAssignment));
  ASSIGN_OR_RETURN(const Datum value, context_.EvaluateNow(*expr));
  if (is_range && value.is_null()) return context_.Error("42P17", "cannot specify NULL in range bound");
  return MakePartitionValue(type.oid, value);
}

StatusOr<std::vector<PartitionValue>> DdlBinder::RangeLimit(const std::vector<ParsedExprPtr>& parsed,
                                                            const TableDescriptor& parent, const std::string& word) {
  if (parsed.size() != parent.partition_key.size())
    return context_.Error("42P16", word + " must specify exactly one value per partitioning column");
  std::vector<PartitionValue> out;
  for (const ParsedExprPtr& expr : parsed) {
    ASSIGN_OR_RETURN(PartitionValue value, BoundValue(*expr, parent, out.size()));
    if (!out.empty() && out.back().kind != PartitionValue::Kind::kValue && out.back().kind != value.kind) {
      const std::string limit = out.back().kind == PartitionValue::Kind::kMin ? "MINVALUE" : "MAXVALUE";
      return context_.Error("42804", "every bound following " + limit + " must also be " + limit, expr->position);
    }
    out.push_back(std::move(value));
  }
  return out;
}

StatusOr<PartitionBound> DdlBinder::BoundOf(const ParsedPartitionBound& parsed, const TableDescriptor& parent) {
  PartitionBound out{.is_default = parsed.kind == ParsedPartitionBound::Kind::kDefault};
  const bool is_hash = parent.strategy == PartitionStrategy::kHash;
  if (out.is_default && is_hash)
    return context_.Error("42P16", "a hash-partitioned table may not have a default partition");
  if (out.is_default) return out;
  if (PartitionStrategy(parsed.kind) != parent.strategy)
    return context_.Error(
        "42P16",
        "invalid bound specification for a " + std::string(kStrategyNames[size_t(parent.strategy)]) + " partition",
        parsed.position);
  if (is_hash) {
    if (parsed.modulus <= 0)
      return context_.Error("42P16", "modulus for hash partition must be an integer value greater than zero");
    if (parsed.remainder >= parsed.modulus)
      return context_.Error("42P16", "remainder for hash partition must be less than modulus");
    return PartitionBound{.modulus = uint32_t(parsed.modulus), .remainder = uint32_t(parsed.remainder)};
  }
  if (parent.strategy == PartitionStrategy::kRange) {
    ASSIGN_OR_RETURN(out.values, RangeLimit(parsed.values, parent, "FROM"));
    ASSIGN_OR_RETURN(out.end, RangeLimit(parsed.end, parent, "TO"));
    return out;
  }
  std::set<std::string> seen;
  for (const ParsedExprPtr& expr : parsed.values) {
    ASSIGN_OR_RETURN(PartitionValue value, BoundValue(*expr, parent, 0));
    if (seen.insert(value.tuple).second) out.values.push_back(std::move(value));
  }
  return out;
}

StatusOr<BoundDdl> DdlBinder::LinkTables(const ParsedAlterTable::Command& parsed, const Table& table) {
  using Action = ParsedAlterTable::Kind;
  using Link = LinkTablesCommand::Kind;
  const TableName own{table.schema_name, table.name()};
  const TableName other{parsed.other.schema, parsed.other.name};
  if (parsed.kind == Action::kInherit) return BoundDdl{LinkTablesCommand{Link::kInherit, other, own}, {}};
  if (parsed.kind == Action::kDisinherit) return BoundDdl{LinkTablesCommand{Link::kDisinherit, other, own}, {}};
  if (!table.descriptor.is_partitioned())
    return context_.Error("42P17", "table \"" + table.name() + "\" is not partitioned");
  const auto is_default = [](const ChildTable& child) { return child.bound.is_default; };
  if (parsed.kind == Action::kDetachConcurrently && std::ranges::any_of(table.descriptor.children, is_default))
    return context_.Error("55000", "cannot detach partitions concurrently when a default partition exists");
  if (parsed.kind != Action::kAttach) return BoundDdl{LinkTablesCommand{Link::kDetach, own, other}, {}};
  ASSIGN_OR_RETURN(PartitionBound bound, BoundOf(parsed.bound, table.descriptor));
  return BoundDdl{LinkTablesCommand{Link::kAttach, own, other, std::move(bound)}, {}};
}

}  // namespace orrery::sql
