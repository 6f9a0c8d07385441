// Indexes: CREATE INDEX, and the constraints that are kept by one.
#include <algorithm>

#include "orrery/sql/binder/routine_binding.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/citext.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/field_collations.h"
#include "orrery/sql/types/inverted_keys.h"
#include "orrery/sql/types/key_search.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/system_types.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/ddl/index_binder.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {

namespace {

constexpr size_t kIndexColumnsMax = 32;

const ColumnDescriptor* ColumnNamed(const TableDescriptor& table, std::string_view name) {
  for (const ColumnDescriptor& column : table.columns)
    if (!column.hidden && column.name == name) return &column;
  return nullptr;
}

Status NoDefaultClass(Oid type, std::string_view method) {
  return Status(Code::kInvalidArgument, "42704",
                "data type " + std::string(TypeName(type)) + " has no default operator class for access method \"" +
                    std::string(method) + "\"")
      .WithHint(
          "You must specify an operator class for the index or define a default operator class for the data type.");
}

// Of a type that IsIndexedType rejects.
Status NoKeyOf(Oid type, std::string_view what) {
  if (type == oid::kJson || type == oid::kJsonpath || IsGeometricOrXml(type)) return NoDefaultClass(type, "btree");
  if (HasNondeterministicField(type)) return UnsupportedError("a nondeterministic collation in an indexed attribute");
  return UnsupportedError(std::string(what) + " " + std::string(TypeName(type)));
}

// The operator classes of btree_gin and bloom only compare scalars, so an ordered index serves them.
StatusOr<bool> HasExtension(const BindContext& context, std::string_view name) {
  CatalogReader& catalog = context.options().catalog;
  ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccess(context.runtime_context()));
  return std::ranges::any_of(access->descriptor().extensions, [&](const ExtensionDescriptor& extension) {
    return extension.name == name && extension.database == catalog.database();
  });
}

std::string_view KindOfKey(const ParsedConstraint& constraint) {
  return constraint.kind == ParsedConstraint::Kind::kPrimaryKey ? "primary key" : "unique";
}

// PostgreSQL's classes for btree. All of them have the order of the type itself here: text is compared by its bytes.
struct OperatorClass {
  std::string_view name;
  Oid type;
  bool is_default = true;
};
constexpr OperatorClass kOperatorClasses[] = {{"bit_ops", oid::kBit},
                                              {"bool_ops", oid::kBool},
                                              {"bpchar_ops", oid::kBpchar},
                                              {"bpchar_pattern_ops", oid::kBpchar, false},
                                              {"bytea_ops", oid::kBytea},
                                              {"char_ops", oid::kChar},
                                              {"cidr_ops", oid::kInet, false},
                                              {"citext_ops", kCitext},
                                              {"date_ops", oid::kDate},
                                              {"float4_ops", oid::kFloat4},
                                              {"float8_ops", oid::kFloat8},
                                              {"inet_ops", oid::kInet},
                                              {"int2_ops", oid::kInt2},
                                              {"int4_ops", oid::kInt4},
                                              {"int8_ops", oid::kInt8},
                                              {"interval_ops", oid::kInterval},
                                              {"jsonb_ops", oid::kJsonb},
                                              {"macaddr8_ops", oid::kMacaddr8},
                                              {"macaddr_ops", oid::kMacaddr},
                                              {"money_ops", oid::kMoney},
                                              {"name_ops", oid::kName},
                                              {"numeric_ops", oid::kNumeric},
                                              {"oid_ops", oid::kOid},
                                              {"pg_lsn_ops", oid::kLsn},
                                              {"text_ops", oid::kText},
                                              {"text_pattern_ops", oid::kText, false},
                                              {"time_ops", oid::kTime},
                                              {"timestamp_ops", oid::kTimestamp},
                                              {"timestamptz_ops", oid::kTimestamptz},
                                              {"timetz_ops", oid::kTimetz},
                                              {"uuid_ops", oid::kUuid},
                                              {"varbit_ops", oid::kVarbit},
                                              {"varchar_ops", oid::kText, false},
                                              {"varchar_pattern_ops", oid::kText, false},
                                              {"xid8_ops", oid::kXid8}};

// These are served by ordered or inverted indexes.
bool IsDeclaredMethod(std::string_view method) { return method == "gist" || method == "spgist" || method == "brin"; }

// The operator class of such a method as it is shown: empty if it is a default.
StatusOr<std::string> DeclaredClass(const std::string& name, std::string_view method) {
  const bool is_brin = method == "brin";
  if (is_brin ? name.ends_with("_bloom_ops") || name.ends_with("_minmax_multi_ops")
              : name == "inet_ops" || name == "gist__intbig_ops")
    return QuoteIdentifier(name);
  const bool is_default =
      is_brin ? name.ends_with("_minmax_ops") || name.ends_with("_inclusion_ops")
              : name.starts_with("gist_") || name == "range_ops" || name == "multirange_ops" || name == "text_ops";
  if (name.empty() || is_default) return std::string();
  return Status(Code::kNotFound, "42704",
                "operator class \"" + name + "\" does not exist for access method \"" + std::string(method) + "\"");
}

bool IsVectorMethod(std::string_view method) { return method == "hnsw" || method == "ivfflat"; }

StatusOr<std::string> VectorClass(const std::string& name, std::string_view method, Oid type) {
  if (name.empty() && (BaseTypeOf(type) != kVector || method == "hnsw")) return NoDefaultClass(type, method);
  if (name.empty()) return std::string("vector_l2_ops");
  if (TypeOfVectorClass(name) == BaseTypeOf(type)) return name;
  if (MetricOfClass(name)) {
    return Status(Code::kInvalidArgument, "42804",
                  "operator class \"" + name + "\" does not accept data type " + FormatType({type}));
  }
  return Status(Code::kNotFound, "42704",
                "operator class \"" + name + "\" does not exist for access method \"" + std::string(method) + "\"");
}

// Whose classes serve another type as well.
Oid ClassTypeOf(Oid type) { return type == oid::kVarchar ? oid::kText : type == oid::kCidr ? oid::kInet : type; }

}  // namespace

Status IndexBinder::AddKey(const ParsedConstraint& constraint, TableDescriptor& table) {
  if (!PrimaryKeyColumns(table).empty())
    return context_.Error("42P16", "multiple primary keys for table \"" + table.name + "\" are not allowed",
                          constraint.position);
  if (constraint.foreign_key.deferrable) {
    ASSIGN_OR_RETURN(IndexDescriptor index, UniqueIndex(constraint, table, KeyOf::kNewTable));
    for (ColumnDescriptor& column : table.columns)
      column.not_null |= std::ranges::find(index.parts, column.id, &IndexPart::column_id) != index.parts.end();
    table.indexes.push_back(std::move(index));
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const std::vector<uint32_t> columns, KeyColumns(constraint, table, KeyOf::kNewTable));
  ASSIGN_OR_RETURN(const std::vector<std::string> options, ReadIndexParameters(constraint.options));
  table.primary_key_buckets = BucketsOf(options);
  ASSIGN_OR_RETURN(table.primary_key_included, IncludedInKey(constraint, table));
  table.primary_key_name = constraint.name.empty() ? table.name + "_pkey" : constraint.name;
  for (const uint32_t id : columns) {
    for (ColumnDescriptor& column : table.columns)
      if (column.id == id) column.not_null = true;
    table.primary_key.push_back({.column_id = id});
  }
  return OkStatus();
}

// PostgreSQL finds it out in another place for each kind of key.
Status IndexBinder::NoKeyColumn(const ParsedConstraint& constraint, const std::string& name,
                                const TableDescriptor& table, KeyOf of) const {
  const bool sets_not_null = of == KeyOf::kTable && constraint.kind == ParsedConstraint::Kind::kPrimaryKey;
  if (IsSystemColumn(name)) {
    return context_.Error("0A000", sets_not_null ? "cannot alter system column \"" + name + "\""
                                                 : "index creation on system columns is not supported");
  }
  if (sets_not_null)
    return context_.Error("42703", "column \"" + name + "\" of relation \"" + table.name + "\" does not exist");
  return context_.Error("42703", "column \"" + name + "\" named in key does not exist",
                        of == KeyOf::kNewTable ? constraint.position : -1);
}

// The columns of PRIMARY KEY (…) and UNIQUE (…), by id.
StatusOr<std::vector<uint32_t>> IndexBinder::KeyColumns(const ParsedConstraint& constraint,
                                                        const TableDescriptor& table, KeyOf of) {
  const bool primary = constraint.kind == ParsedConstraint::Kind::kPrimaryKey;
  std::vector<uint32_t> out;
  const std::vector<std::string>& names = constraint.columns;
  for (auto name = names.begin(); name != names.end(); ++name) {
    const bool is_known = of == KeyOf::kTable || ColumnNamed(table, *name) || IsSystemColumn(*name);
    if (!is_known) return NoKeyColumn(constraint, *name, table, of);
    if (std::find(names.begin(), name, *name) == name) continue;
    return context_.Error(
        "42701", "column \"" + *name + "\" appears twice in " + std::string(KindOfKey(constraint)) + " constraint",
        constraint.position);
  }
  for (const std::string& name : names)
    if (!ColumnNamed(table, name)) return NoKeyColumn(constraint, name, table, of);
  if (primary && of == KeyOf::kTable && !PrimaryKeyColumns(table).empty())
    return context_.Error("42P16", "multiple primary keys for table \"" + table.name + "\" are not allowed");
  for (const std::string& name : names) {
    const ColumnDescriptor* const column = ColumnNamed(table, name);
    if (!IsIndexedType(column->type)) return NoKeyOf(column->type, "a key of type");
    out.push_back(column->id);
  }
  return out;
}

Status IndexBinder::IncludeColumns(std::span<const std::string> names, const TableDescriptor& table,
                                   IndexDescriptor& index) const {
  for (const std::string& name : names) {
    const ColumnDescriptor* const column = ColumnNamed(table, name);
    if (!column) return context_.Error("42703", "column \"" + name + "\" does not exist");
    index.included.push_back(column->id);
  }
  if (index.parts.size() + index.included.size() <= kIndexColumnsMax) return OkStatus();
  return context_.Error("54011", "cannot use more than 32 columns in an index");
}

StatusOr<std::vector<uint32_t>> IndexBinder::IncludedInKey(const ParsedConstraint& constraint,
                                                           const TableDescriptor& table) const {
  IndexDescriptor index;
  RETURN_IF_ERROR(IncludeColumns(constraint.included, table, index));
  return index.included;
}

// The parts that are compared for equality come first, so that rows which may conflict are adjacent.
StatusOr<IndexDescriptor> IndexBinder::ExclusionIndex(const ParsedConstraint& constraint,
                                                      const TableDescriptor& table) {
  const ParsedCreateIndex& create = *constraint.index;
  if (create.method == "gin" || create.method == "brin" || create.method == "bloom")
    return context_.Error("0A000", "access method \"" + create.method + "\" does not support exclusion constraints");
  ASSIGN_OR_RETURN(IndexDescriptor index, IndexOf(create, table));
  const auto has_entries = [](const IndexPart& part) {
    return IsInvertedPart(part) && part.operator_class != "shape_ops";
  };
  if (IsInverted(index)) context_.NeedVersion26();
  if (std::ranges::any_of(index.parts, has_entries) || BucketsOf(index.options) > 0)
    return UnsupportedError("an exclusion constraint with such an index");
  index.constraint = IndexConstraint::kExclusion;
  index.exclusion_deferrable = constraint.foreign_key.deferrable;
  index.initially_deferred = constraint.foreign_key.initially_deferred;
  for (uint32_t i = 0; i < index.parts.size(); ++i) {
    const std::string& name = index.parts[i].exclusion_operator = create.elements[i].exclusion_operator;
    index.parts[i].declared_position = i;
    const Oid type = TypeOfPart(table, index.parts[i]).oid;
    ASSIGN_OR_RETURN(const ResolvedOperator found, ResolveOperator(context_.options().functions, name, type, type));
    const std::string shown = "operator " + name + "(" + std::string(TypeName(found.op->left)) + "," +
                              std::string(TypeName(found.op->right)) + ")";
    const bool has_overlap = found.op->left == kBoxType || found.op->left == kCircleType;
    if (IsInvertedPart(index.parts[i]) && (!has_overlap || name != "&&"))
      return UnsupportedError("an exclusion constraint with the " + shown);
    if (name != "=" && name != "<>" && name != "&&" && name != "-|-")
      return context_.Error("42809", shown + " is not commutative");
    if (name != "=" && index.declared_method.empty())
      return context_.Error("42809", shown + " is not a member of the index's operator family");
  }
  std::stable_partition(index.parts.begin(), index.parts.end(),
                        [](const IndexPart& part) { return part.exclusion_operator == "="; });
  return index;
}

StatusOr<IndexDescriptor> IndexBinder::UniqueIndex(const ParsedConstraint& constraint, const TableDescriptor& table,
                                                   KeyOf of) {
  const bool deferrable = constraint.foreign_key.deferrable;
  const bool is_primary = constraint.kind == ParsedConstraint::Kind::kPrimaryKey;
  IndexDescriptor index{.name = constraint.name,
                        .unique = !deferrable,
                        .nulls_not_distinct = constraint.nulls_not_distinct,
                        .constraint = is_primary ? IndexConstraint::kPrimaryKey : IndexConstraint::kUnique,
                        .initially_deferred = constraint.foreign_key.initially_deferred};
  ASSIGN_OR_RETURN(const std::vector<uint32_t> columns, KeyColumns(constraint, table, of));
  for (const uint32_t id : columns) index.parts.push_back({.column_id = id});
  for (const std::string& name : constraint.included)
    if (!ColumnNamed(table, name)) return NoKeyColumn(constraint, name, table, of);
  RETURN_IF_ERROR(IncludeColumns(constraint.included, table, index));
  ASSIGN_OR_RETURN(index.options, ReadIndexParameters(constraint.options));
  return index;
}

// UNIQUE twice over the same columns, or over those of the primary key, makes one index in CREATE TABLE, unless the
// second has a name of its own.
bool IndexBinder::IsRepeated(const IndexDescriptor& index, const TableDescriptor& table) {
  if (!index.name.empty() || !index.included.empty() || BucketsOf(index.options) > 0) return false;
  const auto same = [](const auto& a, const auto& b) { return a.column_id == b.column_id; };
  const auto equal = [&](const auto& parts) {
    return std::equal(index.parts.begin(), index.parts.end(), parts.begin(), parts.end(), same);
  };
  return equal(table.primary_key) ||
         std::any_of(table.indexes.begin(), table.indexes.end(), [&](const IndexDescriptor& other) {
           return equal(other.parts) && other.nulls_not_distinct == index.nulls_not_distinct &&
                  other.included.empty() && other.unique == index.unique;
         });
}

// Whether the index of USING INDEX can become the constraint's.
Status IndexBinder::CheckKeyIndex(const ParsedConstraint& constraint, const Table& table) {
  const std::string& name = constraint.using_index;
  const std::string quoted = "\"" + name + "\"";
  const auto refuse = [&](std::string_view sqlstate, const std::string& message) {
    return context_.Error(sqlstate, message, constraint.position);
  };
  const auto of_kind = [&](const std::string& message) {
    return refuse("42809", message).WithDetail("Cannot create a primary key or unique constraint using such an index.");
  };
  const std::vector<IndexDescriptor>& indexes = table.descriptor.indexes;
  const auto index =
      std::find_if(indexes.begin(), indexes.end(), [&](const IndexDescriptor& i) { return i.name == name; });
  const bool is_missing = index == indexes.end();
  if (is_missing && name != table.descriptor.primary_key_name) {
    ASSIGN_OR_RETURN(const DescriptorId other,
                     context_.options().catalog.FindIndex(context_.runtime_context(), table.schema_name, name));
    if (other) return refuse("55000", "index " + quoted + " does not belong to table \"" + table.name() + "\"");
    ASSIGN_OR_RETURN(const TableUse relation,
                     context_.options().catalog.FindTable(context_.runtime_context(), table.schema_name, name));
    if (relation.table) return context_.Error("42809", quoted + " is not an index");
    return refuse("42704", "index " + quoted + " does not exist");
  }
  if (is_missing || index->constraint != IndexConstraint::kNone)
    return refuse("55000", "index " + quoted + " is already associated with a constraint");
  if (!index->unique) return of_kind(quoted + " is not a unique index");
  const bool is_primary = constraint.kind == ParsedConstraint::Kind::kPrimaryKey;
  if (is_primary && index->nulls_not_distinct && context_.options().format.dialect == Dialect::k17)
    return context_.Error("42P16", "primary keys cannot use NULLS NOT DISTINCT indexes");
  const std::vector<IndexPart>& parts = index->parts;
  if (std::any_of(parts.begin(), parts.end(), [](const IndexPart& part) { return part.column_id == 0; }))
    return of_kind("index " + quoted + " contains expressions");
  if (!index->predicate_sql.empty()) return of_kind(quoted + " is a partial index");
  for (size_t i = 0; i < parts.size(); ++i) {
    const uint32_t own = table.columns()[size_t(table.OrdinalOfId(parts[i].column_id))].collation;
    const bool is_collated = parts[i].collation != 0 && parts[i].collation != (own != 0 ? own : kDefaultCollation);
    const bool is_usual = parts[i].direction == ordered::Direction::kAscending && !parts[i].nulls_moved &&
                          parts[i].operator_class.empty() && !is_collated;
    if (is_usual) continue;
    return of_kind("index " + quoted + " column number " + std::to_string(i + 1) +
                   " does not have default sorting behavior");
  }
  return OkStatus();
}

// COLLATE and the operator class.
Status CheckBtreeOperatorClass(std::string_view name) {
  if (std::ranges::count(kOperatorClasses, name, &OperatorClass::name) > 0) return OkStatus();
  return {Code::kInvalidArgument, "42704",
          "operator class \"" + std::string(name) + "\" does not exist for access method \"btree\""};
}

Status IndexBinder::OrderOfPart(const ParsedIndexElement& element, Oid type, IndexPart& part) {
  if (!element.collation.empty()) {
    if (!IsCollatable(type))
      return context_.Error("42804", "collations are not supported by type " + std::string(TypeName(type)));
    ASSIGN_OR_RETURN(part.collation, catalog_.FindCollationNamed(element.collation, -1));
  }
  if (element.operator_class.empty()) return OkStatus();
  const std::string quoted = "operator class \"" + element.operator_class + "\"";
  const auto found = std::find_if(std::begin(kOperatorClasses), std::end(kOperatorClasses),
                                  [&](const OperatorClass& c) { return c.name == element.operator_class; });
  RETURN_IF_ERROR(CheckBtreeOperatorClass(element.operator_class));
  if (found->type != ClassTypeOf(type))
    return context_.Error("42804", quoted + " does not accept data type " + std::string(TypeName(type)));
  if (!found->is_default) part.operator_class = element.operator_class;
  return OkStatus();
}

Status IndexBinder::ClassOfInverted(const ParsedIndexElement& element, Oid type, IndexPart& part) const {
  const std::string_view usual = DefaultInvertedClass(type);
  const std::string& name = element.operator_class;
  const std::string quoted = "operator class \"" + name + "\"";
  part.operator_class = name.empty() ? usual : name;
  if (name.empty()) return usual.empty() ? NoDefaultClass(type, "gin") : OkStatus();
  const InvertedClass of = InvertedClassNamed(name);
  constexpr Oid kShowTrigrams = 14442;  // a function of the extension that has the class
  const FunctionCatalog& functions = context_.options().functions;
  const bool is_missing = name == "gin__int_ops"
                              ? functions.Overloads("icount").empty()
                              : of == InvertedClass::kTrigrams && !functions.FindFunction(kShowTrigrams);
  if (of == InvertedClass::kNone || is_missing)
    return context_.Error("42704", quoted + " does not exist for access method \"gin\"");
  if (TakesInvertedClass(type, of)) return OkStatus();
  return context_.Error("42804", quoted + " does not accept data type " + std::string(TypeName(type)));
}

StatusOr<IndexPart> IndexBinder::IndexPartOf(const ParsedIndexElement& element, std::string_view method,
                                             const TableDescriptor& table) {
  IndexPart part;
  Oid type = 0;
  if (!element.column.empty()) {
    if (IsSystemColumn(element.column))
      return context_.Error("0A000", "index creation on system columns is not supported");
    const ColumnDescriptor* const column = ColumnNamed(table, element.column);
    if (!column) return context_.Error("42703", "column \"" + element.column + "\" does not exist");
    part.column_id = column->id;
    type = column->type;
  } else {
    ASSIGN_OR_RETURN(ExprPtr expr,
                     definitions_.RowExpression(*element.expr, table, DefinitionBinder::kIndexExpression));
    ASSIGN_OR_RETURN(expr, coercer_.KnownType(expr));
    RETURN_IF_ERROR(definitions_.CheckImmutable(*expr, DefinitionBinder::kIndexExpression));
    type = expr->type.oid;
    if (element.expr->kind == ParsedExpr::Kind::kCollate && expr->kind == Expr::Kind::kCast) {  // it is the part's
      part.collation = expr->type.collation & ~kExplicitCollation;
      expr = ExprPtr(expr->args[0]);
    }
    if (expr->kind == Expr::Kind::kColumn) {  // (a) is a
      part.column_id = ColumnNamed(table, expr->name)->id;
    } else {
      part.expression_sql = DefinitionBinder::StoredSql(expr);
      part.type = type;
      part.own_collation = expr->type.collation & ~kExplicitCollation;
    }
  }
  if (method == "gin" && DefaultInvertedClass(type).empty() && IsIndexedType(type) &&
      InvertedClassNamed(element.operator_class) == InvertedClass::kNone) {
    ASSIGN_OR_RETURN(const bool has_classes, HasExtension(context_, "btree_gin"));
    if (has_classes) RETURN_IF_ERROR(OrderOfPart(element, type, part));
    if (has_classes) return part;
  }
  if (method == "gin") {
    RETURN_IF_ERROR(ClassOfInverted(element, type, part));
    return part;
  }
  const std::string& named = element.operator_class;
  const bool is_searched = named == "gist_trgm_ops" || DefaultInvertedClass(type) == "gin_hstore_ops" ||
                           DefaultInvertedClass(type) == "tsvector_ops";
  if (method == "gist" && is_searched) {
    RETURN_IF_ERROR(
        ClassOfInverted({.operator_class = named.starts_with("gist_") ? "gin_" + named.substr(5) : named}, type, part));
    return part;
  }
  const bool is_cube = method == "gist" && (BaseTypeOf(type) == FindExtensionType("cube")->type ||
                                            BaseTypeOf(type) == FindExtensionType("earth")->type);
  if (IsVectorMethod(method) || is_cube || (IsDeclaredMethod(method) && IsGeometricOrXml(type) && type != kXmlType)) {
    ASSIGN_OR_RETURN(part.operator_class,
                     IsVectorMethod(method) ? VectorClass(named, method, type) : std::string("shape_ops"));
    if (IsVectorMethod(method) && BaseTypeOf(type) != kVector) context_.NeedVersion26();
    return part;
  }
  if (!IsIndexedType(type)) return NoKeyOf(type, "an index on type");
  if (const Oid base = ClassTypeOf(BaseTypeOf(type)); method == "bloom" && base != oid::kInt4 && base != oid::kText)
    return NoDefaultClass(type, method);
  if (IsDeclaredMethod(method)) {
    RETURN_IF_ERROR(OrderOfPart({.collation = element.collation}, type, part));
    ASSIGN_OR_RETURN(part.operator_class, DeclaredClass(named, method));
    return part;
  }
  RETURN_IF_ERROR(OrderOfPart(element, type, part));
  if (part.own_collation == kUnclearCollation && part.collation == 0) return UnclearCollation("index expression");
  const bool descending = element.direction == ParsedDirection::kDescending;
  part.direction = descending ? ordered::Direction::kDescending : ordered::Direction::kAscending;
  // PostgreSQL's default: NULL is larger than everything.
  part.nulls_moved = element.nulls == (descending ? ParsedNulls::kLast : ParsedNulls::kFirst);
  return part;
}

Status IndexBinder::IndexMethod(const ParsedCreateIndex& create, IndexDescriptor& index) const {
  const std::string& method = create.method;
  if (method.empty() || method == "btree") return OkStatus();
  ASSIGN_OR_RETURN(const bool is_bloom, method == "bloom" ? HasExtension(context_, method) : StatusOr<bool>(false));
  if (IsDeclaredMethod(method) || IsVectorMethod(method) || is_bloom) index.declared_method = method;
  else if (method != "hash" && method != "gin")
    return context_.Error("42704", "access method \"" + method + "\" does not exist");
  const auto cannot = [&](const std::string& what) {
    return context_.Error("0A000", "access method \"" + method + "\" does not support " + what);
  };
  if (create.unique) return cannot("unique indexes");
  if (!create.included.empty() && !method.ends_with("gist")) return cannot("included columns");
  if (create.elements.size() > 1 && method != "gist" && method != "brin" && method != "gin" && !is_bloom)
    return cannot("multicolumn indexes");
  for (const ParsedIndexElement& element : create.elements) {
    if (element.direction != ParsedDirection::kDefault) return cannot("ASC/DESC options");
    if (element.nulls != ParsedNulls::kDefault) return cannot("NULLS FIRST/LAST options");
  }
  index.asked_for_hash = method == "hash";
  return OkStatus();
}

StatusOr<BoundNode> IndexBinder::CreateIndex(const ParsedCreateIndex& create) {
  ASSIGN_OR_RETURN(const TableUse use, context_.options().catalog.FindTableForChange(
                                           context_.runtime_context(), create.table.schema, create.table.name));
  if (!use.table) return catalog_.NoTableToChange(create.table);
  if (use.table->virtual_table)
    return context_.Error("42501", "permission denied: \"" + use.table->name() + "\" is a system catalog");
  if (use.table->is_view())
    return context_.Error("42809", "cannot create index on relation \"" + use.table->name() + "\"")
        .WithDetail("This operation is not supported for views.");
  const TableDescriptor& table = use.table->descriptor;
  if (create.concurrently && table.is_partitioned())
    return context_.Error("0A000", "cannot create index on partitioned table \"" + table.name + "\" concurrently");
  context_.mode().folds = false;
  ASSIGN_OR_RETURN(IndexDescriptor index, IndexOf(create, table));
  // During an upgrade, the index keeps the order of its type, which older nodes maintain.
  const RoutineUses* const uses = context_.options().routine_uses;
  const bool is_upgraded = uses == nullptr || uses->has_version_22;
  if (is_upgraded && create.method.ends_with("gist") && !IsInverted(index) && BucketsOf(index.options) == 0)
    for (IndexPart& part : index.parts) part.by_length = HasLengthKey(TypeOfPart(table, part).oid);
  return BoundNode(BoundDdl{AlterTableCommand{.table = {use.table->schema_name, table.name, create.table.only},
                                              .actions = {AddIndexCommand{std::move(index), create.if_not_exists}}},
                            {}});
}

StatusOr<IndexDescriptor> IndexBinder::IndexOf(const ParsedCreateIndex& create, const TableDescriptor& table) {
  IndexDescriptor index;
  index.name = create.name;
  index.unique = create.unique;
  index.nulls_not_distinct = create.nulls_not_distinct;
  RETURN_IF_ERROR(IndexMethod(create, index));
  if (create.elements.size() > kIndexColumnsMax)
    return context_.Error("54011", "cannot use more than 32 columns in an index");
  ASSIGN_OR_RETURN(index.options, ReadIndexParameters(create.options, create.method));
  if (create.where) {
    ASSIGN_OR_RETURN(const ExprPtr bound,
                     definitions_.RowExpression(*create.where, table, DefinitionBinder::kIndexPredicate));
    ASSIGN_OR_RETURN(const ExprPtr predicate, coercer_.CoerceBool(bound, "WHERE"));
    RETURN_IF_ERROR(definitions_.CheckImmutable(*predicate, DefinitionBinder::kIndexPredicate));
    index.predicate_sql = DefinitionBinder::StoredSql(predicate);
  }
  // Columns are looked up last, as in PostgreSQL.
  index.parts.resize(create.elements.size());
  for (const bool columns : {false, true}) {
    for (size_t i = 0; i < create.elements.size(); ++i) {
      if (create.elements[i].column.empty() == columns) continue;
      ASSIGN_OR_RETURN(index.parts[i], IndexPartOf(create.elements[i], create.method, table));
    }
  }
  RETURN_IF_ERROR(IncludeColumns(create.included, table, index));
  if (create.method == "gin" && !std::ranges::all_of(index.parts, IsInvertedPart)) index.declared_method = "gin";
  return index;
}

StatusOr<BoundNode> IndexBinder::AlterIndex(const ParsedAlterIndex& alter) {
  if (!alter.attached.name.empty()) {
    return BoundNode(BoundDdl{LinkTablesCommand{LinkTablesCommand::Kind::kAttachIndex,
                                                {alter.index.schema, alter.index.name},
                                                {alter.attached.schema, alter.attached.name}},
                              {}});
  }
  AlterIndexCommand command{.index = {alter.index.schema, alter.index.name}, .if_exists = alter.if_exists};
  for (const ParsedAlterIndex::Change& change : alter.changes) {
    command.column = change.column;
    command.column_number = change.column_number;
    command.statistics = change.statistics;
    if (std::ranges::count(change.options, "buckets", &ParsedOption::name) > 0)
      return UnsupportedError("changing the buckets of an index").WithHint("Create a new index and drop this one.");
    if (change.reset) {
      for (const ParsedOption& option : change.options) command.options.push_back(option.name);
      continue;
    }
    ASSIGN_OR_RETURN(const std::vector<std::string> set, ReadIndexParameters(change.options));
    command.options.insert(command.options.end(), set.begin(), set.end());
  }
  return BoundNode(BoundDdl{std::move(command), {}});
}

StatusOr<BoundNode> IndexBinder::Reindex(const ParsedReindex& reindex) const {
  using Kind = ParsedReindex::Kind;
  if (reindex.kind == Kind::kSchema && !context_.options().catalog.FindSchema(reindex.name))
    return context_.Error("3F000", "schema \"" + reindex.name + "\" does not exist");
  if (reindex.kind == Kind::kDatabase && !reindex.name.empty() &&
      !catalog_.CheckDatabase({.catalog = reindex.name, .schema = "", .name = ""}).ok())
    return context_.Error("0A000", "can only reindex the currently open database");
  ReindexCommand command;
  const TableName name{reindex.relation.schema, reindex.relation.name};
  if (reindex.kind == Kind::kIndex) command.index = name;
  if (reindex.kind == Kind::kTable) command.table = name;
  if (reindex.kind == Kind::kSchema) command.table.schema = reindex.name;
  return BoundNode(BoundDdl{std::move(command), {}});
}

}  // namespace orrery::sql
