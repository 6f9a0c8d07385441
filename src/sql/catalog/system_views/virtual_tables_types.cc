// pg_type, pg_enum and what else the catalogs tell of types that users make.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/shown_expression.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/ddl/enum_numbers.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/system_views/shown_privileges.h"
#include "sql/catalog/system_views/shown_types.h"
#include "sql/catalog/system_views/virtual_tables.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {

constexpr Oid kArraySubscriptHandler = 6179;
constexpr Oid kArrayTypanalyze = 3816;

// Those of the present database.
std::vector<TypeDescriptor> TypesOf(const CatalogView& view) {
  std::vector<TypeDescriptor> types;
  for (const TypeDescriptor& type : view.access->types()) {
    if (!IsWanted(view, Oid(type.id.value()), type.name) && !IsWanted(view, Oid(type.array.value()), type.array_name))
      continue;
    const SchemaDescriptor* const schema = view.access->FindSchema(type.schema);
    const bool is_temporary = view.temporary != nullptr && view.temporary->id == type.schema;
    if (is_temporary || (schema != nullptr && (!schema->database || schema->database == view.database)))
      types.push_back(type);
  }
  return types;
}

Datum Number(uint64_t value) { return Datum::Int(int64_t(value)); }
Datum OwnerOf(const TypeDescriptor& type) { return Datum::Int(type.owner == 0 ? kRoleOid : type.owner); }
// What both the type and its array type have.
Row MakeTypeRow(const TypeDescriptor& type, const TypeInfo& info) {
  const auto zero = Datum::Int(0);
  const char storage = info.length == -1 ? 'x' : 'p';
  return {Number(info.oid),
          Text(info.name),
          Number(type.schema.value()),
          OwnerOf(type),
          Datum::Int(info.length),
          Datum::Bool(info.by_value),
          Char(info.kind),
          Char(info.category),
          Datum::Bool(false),
          Datum::Bool(true),
          Char(','),
          zero,
          zero,
          zero,
          Number(info.array_oid),
          Number(info.input),
          Number(info.output),
          Number(info.receive),
          Number(info.send),
          zero,
          zero,
          zero,
          Char(info.alignment),
          Char(storage),
          Datum::Bool(false),
          zero,
          Datum::Int(-1),
          zero,
          Datum::Int(info.has_collation ? 100 : 0),
          Datum(),
          Datum(),
          Datum()};
}
constexpr size_t kTypRelid = 11, kTypSubscript = 12, kTypElem = 13, kTypAnalyze = 21, kTypNotNull = 24,
                 kTypBaseType = 25, kTypTypmod = 26, kTypNdims = 27, kTypCollation = 28, kTypDefaultBin = 29,
                 kTypDefault = 30, kTypAcl = 31;

// Those that extensions have brought.
void ExtensionTypes(const CatalogView& view, std::vector<Row>& rows) {
  for (const ExtensionDescriptor& extension : view.access->descriptor().extensions) {
    if (extension.database != view.database) continue;
    TypeDescriptor type;
    type.schema = extension.schema;
    type.owner = extension.owner;
    for (const ExtensionType& brought : sql::ExtensionTypes()) {
      if (brought.extension != extension.name) continue;
      rows.push_back(MakeTypeRow(type, *FindType(brought.type)));
      Row& array = rows.emplace_back(MakeTypeRow(type, *FindType(brought.array)));
      array[kTypElem] = Number(brought.type);
      array[kTypSubscript] = Number(kArraySubscriptHandler);
      array[kTypAnalyze] = Number(kArrayTypanalyze);
    }
  }
}

void AddArrayType(const TypeDescriptor& type, const UserType& made, std::vector<Row>& rows) {
  Row& array = rows.emplace_back(MakeTypeRow(type, made.array));
  array[kTypElem] = Number(made.info.oid);
  array[kTypSubscript] = Number(kArraySubscriptHandler);
  array[kTypAnalyze] = Number(kArrayTypanalyze);
}

void AddRowType(const Table& table, std::vector<Row>& rows) {
  const UserType* const known = FindUserType(RowTypeOf(table.id()));
  const UserTypePtr fresh = known != nullptr && table.virtual_table ? nullptr : MakeRowType(table);
  if (known == nullptr) RegisterUserType(fresh);  // for format_type
  const UserType& made = fresh ? *fresh : *known;
  const TypeDescriptor type{
      .schema = table.descriptor.schema, .kind = UserTypeKind::kComposite, .owner = table.descriptor.owner};
  rows.emplace_back(MakeTypeRow(type, made.info))[kTypRelid] = Number(table.id().value());
  AddArrayType(type, made, rows);
}

// The relations whose row types, or arrays of them, the reader may want.
std::map<DescriptorId, const Table*> WantedRowTypes(const CatalogView& view) {
  std::map<DescriptorId, const Table*> out;
  const auto add = [&](const RelationEntry* found) {
    if (found != nullptr && !found->table->is_sequence()) out.emplace(found->table->id(), found->table.get());
  };
  for (const Datum& value : view.wanted) {
    if (value.kind() == Datum::Kind::kBytes) {
      const std::string_view name = value.as_bytes();
      std::ranges::for_each(view.relations().FindNamed(name), add);
      if (name.starts_with('_')) std::ranges::for_each(view.relations().FindNamed(name.substr(1)), add);
    } else if (!value.is_null() && value.as_int() >= kFirstUserOid) {
      for (const Oid array : {0, 1})
        add(view.relations().Find(Oid(RelationOfRowType(Oid(value.as_int()) + array).value())));
    }
  }
  return out;
}

void Types(const CatalogView& view, std::vector<Row>& rows) {
  ShowBuiltInGrants(view, BuiltInGrants::Kind::kType, kTypAcl, rows);
  ExtensionTypes(view, rows);
  for (const TypeDescriptor& type : TypesOf(view)) {
    const UserType* const made = FindUserType(Oid(type.id.value()));
    if (made == nullptr) continue;
    Row& own = rows.emplace_back(MakeTypeRow(type, made->info));
    own[kTypAcl] = GrantItems(type.grants);
    own[kTypRelid] = Number(type.relation.value());
    if (type.kind == UserTypeKind::kDomain) {
      own[kTypNotNull] = Datum::Bool(type.not_null);
      own[kTypBaseType] = Number(type.base);
      own[kTypTypmod] = Datum::Int(type.base_typmod);
      if (type.collation != 0 && type.kind == UserTypeKind::kDomain) own[kTypCollation] = Number(type.collation);
      own[kTypNdims] = Datum::Int(ElementTypeOf(type.base) != oid::kInvalid ? 1 : 0);
      own[kTypDefaultBin] = type.default_sql ? Text(*type.default_sql) : Datum();
      own[kTypDefault] = type.default_sql ? Text(ShownExpression(view, *type.default_sql)) : Datum();
    }
    AddArrayType(type, *made, rows);
  }
  for (const auto& [id, table] : WantedRowTypes(view)) AddRowType(*table, rows);
  // Drivers and ORMs list the domains or enums, which must not cost two rows for each table. Arrays are base types.
  if (!view.wanted.empty() || !(IsWantedKind(view, 'c') || IsWantedKind(view, 'b'))) return;
  for (const TablePtr& table : view.relations().virtual_tables()) AddRowType(*table, rows);
  for (const TablePtr& table : view.relations().tables()) AddRowType(*table, rows);
}

// enumsortorder: the first labels have 1, 2, 3, and one that came between two of them has the number half-way.
void Enums(const CatalogView& view, std::vector<Row>& rows) {
  for (const TypeDescriptor& type : TypesOf(view)) {
    const std::vector<float> orders = SortOrdersOf(type.labels);
    for (size_t i = 0; i < orders.size(); ++i) {
      const EnumLabel& label = type.labels[i];
      rows.push_back({Number(label.oid), Number(type.id.value()), Datum::Float(orders[i]), Text(label.name)});
    }
  }
}

void SetPrecision(const Precision& p, Row& row, size_t characters, size_t digits) {
  row[characters] = p.characters;
  row[characters + 1] = p.octets;
  row[digits] = p.digits;
  row[digits + 1] = p.radix;
  row[digits + 2] = p.scale;
  row[digits + 3] = p.datetime;
}

Datum Database(const CatalogView& view) { return Text(view.database_name); }
Datum SchemaOf(const CatalogView& view, const TypeDescriptor& type) {
  const SchemaDescriptor* const schema = view.access->FindSchema(type.schema);
  return Text(schema != nullptr ? schema->name : view.temporary->name);
}

void Domains(const CatalogView& view, std::vector<Row>& rows) {
  for (const TypeDescriptor& type : TypesOf(view)) {
    if (type.kind != UserTypeKind::kDomain) continue;
    const ShownType shown = ShowType({Oid(type.id.value()), -1});
    Row& row = rows.emplace_back(27);
    row[0] = Database(view);
    row[1] = SchemaOf(view, type);
    row[2] = Text(type.name);
    row[3] = type.base >= kFirstUserOid ? Text("USER-DEFINED") : Text(TypeName(type.base));
    SetPrecision(shown.precision, row, 4, 12);
    row[18] = type.default_sql ? Text(ShownExpression(view, *type.default_sql)) : Datum();
    row[19] = Database(view);  // udt_catalog, _schema, _name
    row[20] = shown.udt_schema;
    row[21] = shown.udt_name;
    row[26] = Text("1");  // dtd_identifier
  }
}

void DomainConstraints(const CatalogView& view, std::vector<Row>& rows) {
  for (const TypeDescriptor& type : TypesOf(view))
    for (const DomainCheck& check : type.checks)
      rows.push_back({Database(view), SchemaOf(view, type), Text(check.name), Database(view), SchemaOf(view, type),
                      Text(type.name), Text("NO"), Text("NO")});
}

void UserDefinedTypes(const CatalogView& view, std::vector<Row>& rows) {
  for (const TypeDescriptor& type : TypesOf(view)) {
    if (type.kind != UserTypeKind::kComposite) continue;
    Row& row = rows.emplace_back(29);
    row[0] = Database(view);
    row[1] = SchemaOf(view, type);
    row[2] = Text(type.name);
    row[3] = Text("STRUCTURED");
    row[4] = Text("YES");
  }
}

void Attributes(const CatalogView& view, std::vector<Row>& rows) {
  for (const TypeDescriptor& type : TypesOf(view)) {
    for (size_t i = 0; i < type.attributes.size(); ++i) {
      const TypeAttribute& attribute = type.attributes[i];
      if (attribute.dropped) continue;
      const ShownType shown = ShowType({attribute.type, attribute.typmod});
      Row& row = rows.emplace_back(31);
      row[0] = Database(view);
      row[1] = SchemaOf(view, type);
      row[2] = Text(type.name);
      row[3] = Text(attribute.name);
      row[4] = Datum::Int(int64_t(i) + 1);
      row[6] = Text("YES");
      row[7] = shown.name;
      SetPrecision(shown.precision, row, 8, 16);
      row[22] = Database(view);  // attribute_udt_catalog, _schema, _name
      row[23] = shown.udt_schema;
      row[24] = shown.udt_name;
      row[29] = Text(std::to_string(i + 1));  // dtd_identifier
      row[30] = Text("NO");
    }
  }
}

void Ranges(const CatalogView& view, std::vector<Row>& rows) {
  for (const RangeType& type : RangeTypes())
    rows.push_back({Datum::Int(type.range), Datum::Int(type.element), Datum::Int(type.multirange), Datum::Int(0),
                    Datum::Int(type.operator_class), Datum::Int(type.canonical), Datum::Int(type.difference)});
  for (const TypeDescriptor& type : TypesOf(view)) {
    if (type.kind != UserTypeKind::kRange) continue;
    // A restored database has new OIDs for its routines.
    const RoutinePtr routine = FindRoutine(*view.access, type.difference);
    const bool has_difference = type.difference < kFirstUserOid || (routine && routine->database == view.database);
    const Oid collation = type.collation != 0 ? type.collation : kDefaultCollation;
    rows.push_back({Number(type.id.value()), Number(type.base), Number(type.counterpart.value()),
                    Number(FindType(type.base)->has_collation ? collation : 0), Number(OperatorClassOf(type.base)),
                    Number(0), Number(has_difference ? type.difference : 0)});
  }
}

constexpr FindingColumn kByType[] = {{"oid", FindingColumn::By::kBuiltIn},
                                     {"typname", FindingColumn::By::kBuiltIn},
                                     {"typtype", FindingColumn::By::kKind}};

constexpr RowMaker kTypeMakers[] = {
    {"pg_catalog.pg_range", kNoTables, &Ranges},
    {"pg_catalog.pg_type", kNoTables, &Types, kByType},
    {"pg_catalog.pg_enum", kNoTables, &Enums},
    {"information_schema.domains", kNoTables, &Domains},
    {"information_schema.domain_constraints", kNoTables, &DomainConstraints},
    {"information_schema.user_defined_types", kNoTables, &UserDefinedTypes},
    {"information_schema.attributes", kNoTables, &Attributes},
};

}  // namespace

void AddTypeRelations(const CatalogView& view, std::vector<Row>& rows) {
  const auto no = Datum::Bool(false);
  const auto zero = Datum::Int(0);
  for (const TypeDescriptor& type : TypesOf(view)) {
    if (type.kind != UserTypeKind::kComposite) continue;
    const auto attributes = Datum::Int(int64_t(type.attributes.size()));
    rows.push_back({Number(type.relation.value()),
                    Text(type.name),
                    Number(type.schema.value()),
                    Number(type.id.value()),
                    zero,
                    OwnerOf(type),
                    zero,
                    zero,
                    zero,
                    zero,
                    Datum::Float(-1),
                    zero,
                    zero,
                    no,
                    no,
                    Char('p'),
                    Char('c'),
                    attributes,
                    zero,
                    no,
                    no,
                    no,
                    no,
                    no,
                    Datum::Bool(true),
                    Char('n'),
                    no,
                    zero,
                    zero,
                    zero,
                    Datum(),
                    Datum(),
                    Datum()});
  }
}

void AddTypeAttributes(const CatalogView& view, std::vector<Row>& rows) {
  constexpr size_t kIsDropped = 18;
  for (const TypeDescriptor& type : TypesOf(view)) {
    for (size_t i = 0; i < type.attributes.size(); ++i) {
      const TypeAttribute& a = type.attributes[i];
      const int64_t number = int64_t(i) + 1;
      const std::string name = a.dropped ? "........pg.dropped." + std::to_string(number) + "........" : a.name;
      const Type shown = a.dropped ? Type{oid::kInvalid, -1} : Type{a.type, a.typmod, a.collation};
      rows.push_back(MakeAttributeRow(Oid(type.relation.value()), name, shown, number));
      rows.back()[kIsDropped] = Datum::Bool(a.dropped);
    }
  }
}

void AddDomainConstraints(const CatalogView& view, std::vector<Row>& rows) {
  const auto no = Datum::Bool(false);
  const auto zero = Datum::Int(0);
  for (const TypeDescriptor& type : TypesOf(view)) {
    std::vector<DomainCheck> checks = type.checks;
    if (type.not_null && view.dialect() == Dialect::k17) checks.push_back({NotNullOid(type.id), type.NotNullName()});
    for (const DomainCheck& check : checks) {
      Row& row = rows.emplace_back(Row{Number(check.oid), Text(check.name), Number(type.schema.value()), Char('c'), no,
                                       no, Datum::Bool(!check.not_valid), zero, Number(type.id.value()), zero, zero,
                                       zero, Char(' '), Char(' '), Char(' '), Datum::Bool(true), zero, no});
      row.resize(26);
      if (check.sql.empty()) row[3] = Char('n');
      else row[25] = Text(check.sql);
    }
  }
}

std::span<const RowMaker> TypeRowMakers() { return kTypeMakers; }

}  // namespace orrery::sql
