// information_schema: the SQL standard's view of tables, columns and constraints, as PostgreSQL's
// information_schema.sql defines it.
#include <algorithm>

#include "orrery/sql/catalog/changeable_views.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/foreign_key_rows.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/shown_privileges.h"
#include "sql/catalog/system_views/shown_types.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

Datum YesNo(bool value) { return Text(value ? "YES" : "NO"); }

void CatalogName(const CatalogView& view, std::vector<Row>& rows) { rows.push_back({DatabaseName(view)}); }

void Schemata(const CatalogView& view, std::vector<Row>& rows) {
  ForSchemas(view, [&](const SchemaDescriptor& schema) {
    const RoleId owner = RightsOf(*view.access, schema.schema).owner;
    const bool shown = IsSchemaOwner(*view.access, view.role, schema.schema) ||
                       (SchemaPrivileges(*view.access, view.role, schema.schema).held & privilege::kCreate) != 0;
    if (!shown) return;
    rows.push_back(
        {DatabaseName(view), Text(schema.name), Text(view.access->NameOf(owner)), Datum(), Datum(), Datum(), Datum()});
  });
}

constexpr int kInsertChange = 8;  // as ChangesOf() says it

int ChangesHere(const CatalogView& view, const Table& table) {
  if (table.virtual_table) return 0;
  return ChangesOf(table, view.functions, [&](DescriptorId id) -> const Table* {
    const Table* const found = view.relations().FindTable(id);
    return found == nullptr || found->is_sequence() || found->virtual_table ? nullptr : found;
  });
}

void Tables(const CatalogView& view, std::vector<Row>& rows) {
  ForAllTables(view, [&](const Table& table) {
    const bool base = RelationKindLetter(table) == 'r';
    if (RelationKindLetter(table) == 'm') return;  // the standard does not know them
    const std::string_view kind = table.descriptor.temporary ? "LOCAL TEMPORARY" : base ? "BASE TABLE" : "VIEW";
    const bool takes_rows = (ChangesHere(view, table) & kInsertChange) != 0;
    const UserType* const type = FindUserType(table.descriptor.of_type);
    rows.push_back({DatabaseName(view), Text(table.schema_name), Text(table.name()), Text(kind), Datum(), Datum(),
                    type ? DatabaseName(view) : Datum(), type ? Text(type->schema) : Datum(),
                    type ? Text(type->name) : Datum(), YesNo(takes_rows), YesNo(type != nullptr), Datum()});
  });
}

// is_identity … identity_cycle.
void SetIdentity(const CatalogView& view, const ColumnDescriptor& column, Row& row) {
  constexpr size_t kFirst = 34;
  row[kFirst] = YesNo(true);
  row[kFirst + 1] = Text(column.generated == Generated::kIdentityAlways ? "ALWAYS" : "BY DEFAULT");
  for (const DescriptorId id : column.sequences) {
    const Table* const sequence = FindSequence(view, id);
    if (!sequence || !sequence->descriptor.sequence.identity) continue;
    const SequenceDescriptor& s = sequence->descriptor.sequence;
    size_t next = kFirst + 2;
    for (const int64_t value : {s.start, s.increment, s.max, s.min}) row[next++] = Text(std::to_string(value));
    row[next] = YesNo(s.cycle);
  }
}

// Stored by OID, shown by name.
Datum DefaultText(const CatalogView& view, const ColumnDescriptor& column) {
  if (!column.default_sql) return Datum();
  return Text(ShownExpression(view, *column.default_sql));
}

// A type that an extension has brought is none of the standard's.
ShownType ShowTypeOf(const CatalogView& view, const ColumnDescriptor& column) {
  ShownType out = ShowType(column.full_type());
  for (const ExtensionDescriptor& extension : view.access->descriptor().extensions) {
    if (ExtensionOfType(column.type) != extension.name || extension.database != view.database) continue;
    if (FindType(column.type)->element == 0) out.name = Text("USER-DEFINED");
    if (const SchemaDescriptor* const schema = view.access->FindSchema(extension.schema))
      out.udt_schema = Text(schema->name);
  }
  return out;
}

Row ColumnRow(const CatalogView& view, const Table& table, const ColumnDescriptor& column, bool is_updatable) {
  const bool identity =
      column.is_identity();
  const ShownType type = ShowTypeOf(view, column);
  const Precision& p = type.precision;
  const TypeDescriptor* const type_of = view.access->FindType(DescriptorId(column.type));
  const bool is_name = column.type == oid::kName;
  const bool generated = column.generated == Generated::kStored;
  Row row{DatabaseName(view),
          Text(table.schema_name),
          Text(table.name()),
          Text(column.name),
          Datum::Int(column.id),
          identity || generated ? Datum() : DefaultText(view, column),
          YesNo(!column.not_null && !(type_of && type_of->not_null)),
          type.name,
          p.characters,
          p.octets,
          p.digits,
          p.radix,
          p.scale,
          p.datetime,
          IntervalFieldsOf(column.full_type())};
  row.resize(44);
  if (is_name || column.collation != 0) {
    const Collation* const collation = FindCollation(is_name ? kCCollation : column.collation);
    row[19] = DatabaseName(view);  // collation_catalog, _schema, _name: shown where it is not the default one
    row[20] = Text("pg_catalog");
    for (const CollationDescriptor& made : view.access->descriptor().collations) {
      if (made.id.value() == column.collation) row[20] = Text(view.access->FindSchema(made.schema)->name);
    }
    row[21] = Text(collation == nullptr ? "" : collation->name);
  }
  row[25] = DatabaseName(view);  // udt_catalog, _schema, _name
  row[26] = type.udt_schema;
  row[27] = type.udt_name;
  if (const UserType* const domain = FindUserType(column.type);
      domain != nullptr && domain->info.oid == column.type && domain->info.kind == 'd') {
    row[22] = DatabaseName(view);  // domain_catalog, _schema, _name
    row[23] = Text(domain->schema);
    row[24] = Text(domain->name);
  }
  row[32] = Text(std::to_string(column.id));  // dtd_identifier
  row[33] = row[34] = row[40] = YesNo(false);  // is_self_referencing, is_identity, identity_cycle
  row[41] = Text(generated ? "ALWAYS" : "NEVER");  // is_generated
  if (generated) row[42] = DefaultText(view, column);
  row[43] = YesNo(is_updatable);
  if (identity) SetIdentity(view, column, row);
  return row;
}

void Columns(const CatalogView& view, std::vector<Row>& rows) {
  ForAllTables(view, [&](const Table& table) {
    if (RelationKindLetter(table) == 'm') return;
    const bool is_updatable = ChangesHere(view, table) != 0;
    const bool shows_all = view.role == kRoleOid || TablePrivileges(*view.access, view.role, table).held != 0;
    for (const ColumnDescriptor& column : table.columns()) {
      if (column.hidden) continue;
      if (shows_all || ColumnPrivileges(*view.access, view.role, table, column).held != 0)
        rows.push_back(ColumnRow(view, table, column, is_updatable));
    }
  });
}

// PostgreSQL shows NOT NULL as a check constraint of this name.
std::string NotNullName(const Table& table, const ColumnDescriptor& column) {
  return ToString(table.descriptor.schema) + "_" + ToString(table.id()) + "_" + std::to_string(column.id) +
         "_not_null";
}

template <class Visit>
void ForNotNulls(const Table& table, const Visit& visit) {
  for (const ColumnDescriptor& column : table.columns())
    if (column.not_null && !column.hidden) visit(column);
}

// Calls visit(index) for PRIMARY KEY and each UNIQUE.
template <class Visit>
void ForKeys(const Table& table, const Visit& visit) {
  for (const Table::Index& index : ShownIndexes(table))
    if (index.descriptor.constraint != IndexConstraint::kNone && !index.descriptor.is_exclusion())
      visit(index.descriptor);
}

void TableConstraints(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    const auto add = [&](std::string_view name, std::string_view kind, const Datum& nulls_distinct = Datum(),
                         bool deferrable = false, bool deferred = false) {
      rows.push_back({DatabaseName(view), Text(table->schema_name), Text(name), DatabaseName(view),
                      Text(table->schema_name), Text(table->name()), Text(kind), YesNo(deferrable), YesNo(deferred),
                      YesNo(true), nulls_distinct});
    };
    ForKeys(*table, [&](const IndexDescriptor& key) {
      if (key.constraint == IndexConstraint::kPrimaryKey)
        add(key.name, "PRIMARY KEY", Datum(), key.is_deferrable(), key.initially_deferred);
      else add(key.name, "UNIQUE", YesNo(!key.nulls_not_distinct), key.is_deferrable(), key.initially_deferred);
    });
    for (const CheckDescriptor& check : table->descriptor.checks) add(check.name, "CHECK");
    ForNotNulls(*table, [&](const ColumnDescriptor& column) { add(NotNullName(*table, column), "CHECK"); });
  }
  AddForeignKeyTableConstraints(view, rows);
}

void KeyColumnUsage(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    ForKeys(*table, [&](const IndexDescriptor& key) {
      int64_t position = 0;
      for (const uint32_t id : ColumnsOfIndex(key, IndexColumns::kKey)) {
        rows.push_back({DatabaseName(view), Text(table->schema_name), Text(key.name), DatabaseName(view),
                        Text(table->schema_name), Text(table->name()),
                        Text(table->columns()[size_t(table->OrdinalOfId(id))].name), Datum::Int(++position), Datum()});
      }
    });
  }
  AddForeignKeyColumnUsage(view, rows);
}

void CheckConstraints(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    const auto add = [&](std::string_view name, std::string_view clause) {
      rows.push_back({DatabaseName(view), Text(table->schema_name), Text(name), Text(clause)});
    };
    for (const CheckDescriptor& check : table->descriptor.checks)
      add(check.name, "(" + ShownExpression(view, check.sql) + ")");
    ForNotNulls(*table, [&](const ColumnDescriptor& column) {
      add(NotNullName(*table, column), column.name + " IS NOT NULL");
    });
  }
  for (const TypeDescriptor& type : view.access->types()) {
    const SchemaDescriptor* const schema = view.access->FindSchema(type.schema);
    if (schema == nullptr || (schema->database && schema->database != view.database)) continue;
    if (!IsOwner(*view.access, view.role, type.owner == 0 ? kRoleOid : type.owner)) continue;
    for (const DomainCheck& check : type.checks)
      rows.push_back({DatabaseName(view), Text(schema->name), Text(check.name),
                      Text("(" + ShownExpression(view, check.sql) + ")")});
  }
}

void ConstraintColumnUsage(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    const auto add = [&](std::string_view constraint, const std::vector<uint32_t>& columns) {
      for (const uint32_t id : columns) {
        const ColumnDescriptor& column = table->columns()[size_t(table->OrdinalOfId(id))];
        rows.push_back({DatabaseName(view), Text(table->schema_name), Text(table->name()), Text(column.name),
                        DatabaseName(view), Text(table->schema_name), Text(constraint)});
      }
    };
    ForKeys(*table, [&](const IndexDescriptor& key) { add(key.name, ColumnsOfIndex(key, IndexColumns::kKey)); });
    for (const CheckDescriptor& check : table->descriptor.checks)
      add(check.name, ColumnsOfExpression(table->descriptor, check.sql));
  }
  AddReferencedColumns(view, rows);
}

void ConstraintTableUsage(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    ForKeys(*table, [&](const IndexDescriptor& key) {
      rows.push_back({DatabaseName(view), Text(table->schema_name), Text(table->name()), DatabaseName(view),
                      Text(table->schema_name), Text(key.name)});
    });
  }
  AddReferencedTables(view, rows);
}

using By = FindingColumn::By;
constexpr FindingColumn kByTable[] = {{"table_name", By::kName}};
constexpr FindingColumn kByTableOrConstraint[] = {{"table_name", By::kName}, {"constraint_name", By::kConstraint}};
constexpr FindingColumn kByUsedTable[] = {{"table_name", By::kNameWithChildren}, {"constraint_name", By::kConstraint}};
constexpr FindingColumn kByConstraintName[] = {{"constraint_name", By::kConstraint}};

constexpr RowMaker kInformationMakers[] = {
    {"information_schema.information_schema_catalog_name", kNoTables, &CatalogName},
    {"information_schema.schemata", kNoTables, &Schemata},
    {"information_schema.tables", kTables, &Tables, kByTable},
    {"information_schema.columns", kTables, &Columns, kByTable},
    {"information_schema.table_constraints", kTables, &TableConstraints, kByTableOrConstraint},
    {"information_schema.key_column_usage", kTables, &KeyColumnUsage, kByTableOrConstraint},
    {"information_schema.check_constraints", kTables, &CheckConstraints, kByConstraintName},
    {"information_schema.constraint_column_usage", kTables, &ConstraintColumnUsage, kByUsedTable},
    {"information_schema.constraint_table_usage", kTables, &ConstraintTableUsage, kByUsedTable},
    {"information_schema.referential_constraints", kTables, &ReferentialConstraints, kByConstraintName},
};

}  // namespace

std::span<const RowMaker> InformationRowMakers() { return kInformationMakers; }

}  // namespace orrery::sql
