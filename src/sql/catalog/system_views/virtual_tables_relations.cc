// pg_class, pg_attribute and what hangs on them: rows from the table descriptors.
#include <algorithm>

#include "orrery/sql/catalog/column_tuning.h"
#include "orrery/sql/catalog/exclusions.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/types/administrative_functions.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/system_columns.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/foreign_key_rows.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/partitions/partition_rows.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/system_views/operator_classes.h"
#include "sql/catalog/system_views/shown_privileges.h"
#include "sql/catalog/system_views/shown_types.h"
#include "sql/catalog/system_views/user_routines.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

constexpr Oid kClassOid = 1259;  // pg_class itself
constexpr Oid kConstraintCatalogOid = 2606;
constexpr Oid kAttrdefCatalogOid = 2604;

template <class T>
Datum Vector(Oid element, const std::vector<T>& values) {
  return MakeVector(element, std::vector<int64_t>(values.begin(), values.end()));
}
Datum Int2Array(const std::vector<uint32_t>& values) {
  std::vector<Datum> elements;
  for (const uint32_t value : values) elements.push_back(Datum::Int(value));
  return Array::OfList(oid::kInt2, std::move(elements)).Pack();
}

// The number of the last column that can be seen: dropped ones count.
int64_t VisibleColumns(const Table& table) {
  int64_t last = 0;
  for (const ColumnDescriptor& column : table.columns()) last = column.hidden ? last : int64_t(column.id);
  return last;
}

Datum OptionsArray(const std::vector<std::string>& options) {
  if (options.empty()) return Datum();
  std::vector<Datum> texts;
  for (const std::string& option : options) texts.push_back(Datum::Bytes(option));
  return Array::OfList(oid::kText, std::move(texts)).Pack();
}

Oid IndexOid(const Table::Index& index) { return Oid(index.descriptor.id.value()); }

struct ClassRow {
  Oid oid;
  std::string_view name;
  const Table& table;
  char kind;
  int64_t columns;
  const Access& access;
  const IndexDescriptor* index = nullptr;
  double rows = -1;  // as ANALYZE has counted them; −1: it has not
};

Oid MethodOf(const IndexDescriptor& index) {
  constexpr Oid kGinOid = 2742, kGistOid = 783, kSpGistOid = 4000, kBrinOid = 3580;
  if (index.declared_method == "hnsw") return kHnswOid;
  if (index.declared_method == "bloom") return kBloomOid;
  if (index.declared_method == "ivfflat") return kIvfflatOid;
  if (const std::string& method = index.declared_method; !method.empty())
    return method == "gist" ? kGistOid : method == "brin" ? kBrinOid : method == "spgist" ? kSpGistOid : kGinOid;
  return index.asked_for_hash ? kHashOid : IsInverted(index) ? kGinOid : kBtreeOid;
}

char ReplicaIdentityOf(const TableDescriptor& d) {
  switch (d.replica_identity) {
    case ReplicaIdentity::kFull: return 'f';
    case ReplicaIdentity::kNothing: return 'n';
    case ReplicaIdentity::kIndex: return 'i';
    case ReplicaIdentity::kDefault: break;
  }
  return 'd';
}

// PostgreSQL enforces foreign keys with triggers.
bool HasTriggers(const TableDescriptor& d) {
  return !d.triggers.empty() || !d.foreign_keys.empty() ||
         (!d.referenced_by.empty() && d.kind != RelationKind::kSequence);
}

Row MakeClassRow(const ClassRow& c) {
  const TableDescriptor& d = c.table.descriptor;
  const bool index = c.kind == 'i';
  const bool view = c.kind == 'v';
  const bool sequence = c.kind == 'S';
  const bool has_rules = view || c.kind == 'm' || (!index && !d.rules.empty());
  const bool is_populated = !d.view.awaits_refresh;
  const auto no = Datum::Bool(false);
  const auto zero = Datum::Int(0);
  const Datum storage = view ? zero : Datum::Int(c.oid);
  const bool has_triggers = HasTriggers(d);
  const Datum row_type = index || c.table.is_sequence() || c.kind == 'c' ? zero : Datum::Int(RowTypeOf(d.id));
  const Datum of_type = index ? zero : Datum::Int(d.of_type);
  const Oid method = index ? MethodOf(*c.index) : view || sequence ? 0 : kHeapOid;
  return MakeRow(Datum::Int(c.oid), Text(c.name), Datum::Int(int64_t(d.schema.value())), row_type, of_type,
                 Datum::Int(OwnerOf(d)), Datum::Int(method), storage, zero, zero, Datum::Float(index ? 0 : c.rows),
                 zero, zero, Datum::Bool(!index && !ShownIndexes(c.table).empty()), no,
                 Char(d.temporary  ? 't'
                      : d.unlogged ? 'u'
                                   : 'p'),
                 Char(c.kind), Datum::Int(c.columns), Datum::Int(index ? 0 : int64_t(d.checks.size())),
                 Datum::Bool(has_rules), Datum::Bool(!index && has_triggers), no, Datum::Bool(!index && d.row_security),
                 Datum::Bool(!index && d.force_row_security), Datum::Bool(is_populated),
                 Char(index || view || c.table.virtual_table ? 'n' : ReplicaIdentityOf(d)), no, zero, zero, zero,
                 index ? Datum() : RelationGrants(c.access, c.table),
                 OptionsArray(index ? c.index->options : d.options), Datum());
}

void Class(const CatalogView& view, std::vector<Row>& rows) {
  ForAllTables(view, [&](const Table& table) {
    const TableSummary* const known = SummaryOf(view, table.id());
    rows.push_back(MakeClassRow({TableOid(table), table.name(), table, RelationKindLetter(table), VisibleColumns(table),
                                 *view.access, nullptr, known == nullptr ? -1 : known->rows}));
    ShowHierarchy(view.relations(), table, nullptr, rows.back());
    for (const Table::Index& index : ShownIndexes(table)) {
      const IndexDescriptor& d = index.descriptor;
      rows.push_back(
          MakeClassRow({IndexOid(index), d.name, table, 'i', int64_t(d.parts.size() + d.included.size()),
                        *view.access, &d}));
      ShowHierarchy(view.relations(), table, &d, rows.back());
    }
  });
  for (const TablePtr& sequence : view.sequences) {
    rows.push_back(MakeClassRow(
        {TableOid(*sequence), sequence->name(), *sequence, 'S', int64_t(sequence->columns().size()), *view.access}));
  }
  AddTypeRelations(view, rows);
}

}  // namespace

Row MakeAttributeRow(Oid relation, std::string_view name, Type type, int64_t number) {
  const TypeInfo* const info = FindType(type.oid);
  const auto no = Datum::Bool(false);
  const auto zero = Datum::Int(0);
  const Oid collation = info == nullptr || !info->has_collation ? 0
                        : type.collation != 0                   ? type.collation
                        : type.oid == oid::kName                ? kCCollation
                                                                : kDefaultCollation;
  const int64_t dimensions = info != nullptr && info->element != oid::kInvalid ? 1 : 0;  // how many was not kept
  return MakeRow(Datum::Int(relation), Text(name), Datum::Int(type.oid), Datum::Int(number < 0 ? 0 : -1),
                 Datum::Int(info ? info->length : -1), Datum::Int(number), Datum::Int(dimensions), Datum::Int(-1),
                 Datum::Int(type.typmod), Datum::Bool(info && info->by_value), Char(info ? info->alignment : 'i'),
                 Char(info ? StorageOfType(*info) : 'p'), NoChar(), no, no, no, NoChar(), NoChar(), no, Datum::Bool(true),
                 zero, Datum::Int(collation), Datum(), Datum(), Datum(), Datum());
}

namespace {

constexpr size_t kAttStatistics = 3;
constexpr size_t kAttStorage = 11;
constexpr size_t kAttCompression = 12;
constexpr size_t kAttNotNull = 13;
constexpr size_t kAttHasDef = 14;
constexpr size_t kAttHasMissing = 15;
constexpr size_t kAttIdentity = 16;
constexpr size_t kAttGenerated = 17;
constexpr size_t kAttIsLocal = 19;
constexpr size_t kAttInheritCount = 20;
constexpr size_t kAttAcl = 22;
constexpr size_t kAttOptions = 23;

void ShowTuning(const ColumnTuning& tuning, Row& row) {
  if (tuning.statistics) row[kAttStatistics] = Datum::Int(*tuning.statistics);
  if (tuning.storage != 0) row[kAttStorage] = Char(tuning.storage);
  if (tuning.compression != 0) row[kAttCompression] = Char(tuning.compression);
  row[kAttOptions] = OptionsArray(tuning.options);
}

void IndexAttributes(const Table& table, const Table::Index& index, std::vector<Row>& rows) {
  const std::vector<std::string> names = IndexColumnNames(table.descriptor, index.descriptor);
  const std::vector<uint32_t> columns = ColumnsOfIndex(index.descriptor, IndexColumns::kAll);
  for (size_t i = 0; i < names.size(); ++i) {
    const int ordinal = columns[i] == 0 ? -1 : table.OrdinalOfId(columns[i]);
    const Type type =
        ordinal < 0 ? Type{index.descriptor.parts[i].type, -1} : table.columns()[size_t(ordinal)].full_type();
    Row& row = rows.emplace_back(MakeAttributeRow(IndexOid(index), names[i], type, int64_t(i) + 1));
    if (i < index.descriptor.parts.size() && index.descriptor.parts[i].statistics)
      row[kAttStatistics] = Datum::Int(*index.descriptor.parts[i].statistics);
  }
}

// attmissingval: an array of the one value.
Datum MissingValueText(const ColumnDescriptor& column) {
  Datum value;
  const TupleReader reader({{.id = column.id, .type = column.type, .slot = 0}});
  if (!reader.Read(*column.missing, std::span<Datum>(&value, 1)).ok() || value.is_null()) return {};
  const Array array = Array::OfList(oid::kText, {Text(FormatOrElide(column.type, value, FormatContext()))});
  return Text(FormatText(ArrayTypeOf(oid::kText), array.Pack(), FormatContext()));
}

// PostgreSQL keeps a row for each column that is gone, and pg_dump wants the numbers without gaps.
void DroppedAttribute(const Table& table, uint32_t number, std::vector<Row>& rows) {
  constexpr size_t kAttIsDropped = 18;
  const std::string name = "........pg.dropped." + std::to_string(number) + "........";
  Row& row = rows.emplace_back(MakeAttributeRow(TableOid(table), name, {}, number));
  row[kAttStatistics] = Datum::Int(0);
  row[kAttIsDropped] = Datum::Bool(true);
}

void Attribute(const CatalogView& view, std::vector<Row>& rows) {
  ForAllTables(view, [&](const Table& table) {
    uint32_t next = 1;
    for (const ColumnDescriptor& column : table.columns()) {
      if (column.hidden) continue;
      while (next < column.id) DroppedAttribute(table, next++, rows);
      next = column.id + 1;
      Row& row = rows.emplace_back(MakeAttributeRow(TableOid(table), column.name, column.full_type(), column.id));
      row[kAttNotNull] = Datum::Bool(column.not_null);
      row[kAttHasDef] = Datum::Bool(column.default_sql.has_value() && !column.is_identity());
      if (column.is_identity()) row[kAttIdentity] = Char(column.generated == Generated::kIdentityAlways ? 'a' : 'd');
      row[kAttHasMissing] = Datum::Bool(column.missing.has_value());
      if (column.missing) row.back() = MissingValueText(column);
      if (column.generated == Generated::kStored) row[kAttGenerated] = Char('s');
      row[kAttIsLocal] = Datum::Bool(!column.only_inherited);
      row[kAttInheritCount] = Datum::Int(CountInheritedColumn(ParentsAmong(view.relations(), table), column.name));
      row[kAttAcl] = GrantItems(column.grants);
      if (column.tuning) ShowTuning(*column.tuning, row);
    }
    for (const ColumnDescriptor& column : table.descriptor.system_columns) {  // pg_dump reads their privileges here
      Row& row = rows.emplace_back(
          MakeAttributeRow(TableOid(table), column.name, column.full_type(), NumberOfColumnId(column.id)));
      row[kAttNotNull] = Datum::Bool(true);
      row[kAttAcl] = GrantItems(column.grants);
    }
    for (const Table::Index& index : ShownIndexes(table)) IndexAttributes(table, index, rows);
  });
  for (const TablePtr& sequence : view.sequences) {
    for (const ColumnDescriptor& column : sequence->columns()) {
      Row& row = rows.emplace_back(MakeAttributeRow(TableOid(*sequence), column.name, column.full_type(), column.id));
      row[kAttNotNull] = Datum::Bool(true);
    }
  }
  AddTypeAttributes(view, rows);
}

// Calls visit(table, column, oid of the default).
template <class Visit>
void ForAllDefaults(const CatalogView& view, const Visit& visit) {
  for (const TablePtr& table : view.tables) {
    for (const ColumnDescriptor& column : table->columns()) {
      if (HasShownDefault(column))
        visit(*table, column, view.relations().OidOf(HashedObject::kDefault, *table, std::to_string(column.id)));
    }
  }
}

void Attrdef(const CatalogView& view, std::vector<Row>& rows) {
  ForAllDefaults(view, [&](const Table& table, const ColumnDescriptor& column, Oid oid) {
    rows.push_back(
        MakeRow(Datum::Int(oid), Datum::Int(TableOid(table)), Datum::Int(column.id), Text(*column.default_sql)));
  });
}

// The expressions among the parts, as pg_get_expr shows them: with commas.
Datum ExpressionsOf(const IndexDescriptor& index) {
  std::string list;
  for (const IndexPart& part : index.parts)
    if (part.column_id == 0) list += (list.empty() ? "" : ", ") + part.expression_sql;
  return list.empty() ? Datum() : Text(list);
}

Row MakeIndexRow(const Table& table, const Table::Index& index) {
  const IndexDescriptor& d = index.descriptor;
  const std::vector<uint32_t> columns = ColumnsOfIndex(d, IndexColumns::kAll);
  std::vector<Oid> collations, classes, options;
  for (size_t i = 0; i < d.parts.size(); ++i) {
    constexpr Oid kDescending = 1, kNullsFirst = 2;
    const int ordinal = table.OrdinalOfId(d.parts[i].column_id);
    const TypeInfo* const type = FindType(ordinal < 0 ? d.parts[i].type : table.columns()[size_t(ordinal)].type);
    const bool descending = d.parts[i].direction == ordered::Direction::kDescending;
    const Oid asked_for =
        d.parts[i].collation != 0 ? d.parts[i].collation
                          : ordinal < 0               ? d.parts[i].own_collation : table.columns()[size_t(ordinal)].collation;
    collations.push_back(!type || !type->has_collation ? 0 : asked_for != 0 ? asked_for : kDefaultCollation);
    classes.push_back(
        FindOperatorClass(MethodOf(d), d.parts[i].operator_class, TypeOfPart(table.descriptor, d.parts[i]).oid));
    options.push_back((descending ? kDescending : 0) + (descending != d.parts[i].nulls_moved ? kNullsFirst : 0));
  }
  const auto yes = Datum::Bool(true);
  const auto no = Datum::Bool(false);
  return MakeRow(Datum::Int(IndexOid(index)), Datum::Int(TableOid(table)), Datum::Int(int64_t(columns.size())),
                 Datum::Int(int64_t(d.parts.size())), Datum::Bool(d.unique || d.is_deferrable()),
                 Datum::Bool(d.nulls_not_distinct), Datum::Bool(d.constraint == IndexConstraint::kPrimaryKey),
                 Datum::Bool(d.is_exclusion()), Datum::Bool(!d.is_deferrable() && !d.exclusion_deferrable),
                 Datum::Bool(d.marks.clustered), Datum::Bool(d.state == IndexState::kPublic && !d.marks.incomplete),
                 no,  // check_xmin
                 yes, yes, Datum::Bool(d.marks.replica_identity), Vector(oid::kInt2, columns),
                 Vector(oid::kOid, collations), Vector(oid::kOid, classes), Vector(oid::kInt2, options),
                 ExpressionsOf(d), d.predicate_sql.empty() ? Datum() : Text(d.predicate_sql));
}

void Index(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables)
    for (const Table::Index& index : ShownIndexes(*table)) rows.push_back(MakeIndexRow(*table, index));
}

Row MakeConstraintRow(Oid oid, std::string_view name, const Table& table, char kind) {
  const auto no = Datum::Bool(false);
  const auto zero = Datum::Int(0);
  const bool is_key = kind == 'p' || kind == 'u' || kind == 'x';
  return MakeRow(Datum::Int(oid), Text(name), Datum::Int(int64_t(table.descriptor.schema.value())), Char(kind), no, no,
                 Datum::Bool(true), Datum::Int(TableOid(table)), zero, Datum::Int(is_key ? oid : 0), zero, zero,
                 Char(' '), Char(' '), Char(' '), Datum::Bool(true), zero, Datum::Bool(is_key), Datum(), Datum(),
                 Datum(), Datum(), Datum(), Datum(), Datum(), Datum());
}
constexpr size_t kConDeferrable = 4;
constexpr size_t kConValidated = 6;
constexpr size_t kConParent = 10;
constexpr size_t kConIsLocal = 15;
constexpr size_t kConInheritCount = 16;
constexpr size_t kConNoInherit = 17;
constexpr size_t kConKey = 18;
constexpr size_t kConBin = 25;

void Constraint(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    for (const Table::Index& index : ShownIndexes(*table)) {
      const IndexDescriptor& d = index.descriptor;
      if (d.constraint == IndexConstraint::kNone) continue;
      const char kind = d.constraint == IndexConstraint::kPrimaryKey ? 'p' : d.is_exclusion() ? 'x' : 'u';
      Row& row = rows.emplace_back(MakeConstraintRow(IndexOid(index), d.name, *table, kind));
      row[kConDeferrable] = Datum::Bool(d.is_deferrable() || d.exclusion_deferrable);
      row[kConParent] = Datum::Int(int64_t(d.marks.parent.value()));
      row[kConIsLocal] = row[kConNoInherit] = Datum::Bool(!d.marks.parent);
      row[kConInheritCount] = Datum::Int(d.marks.parent ? 1 : 0);
      row[kConDeferrable + 1] = Datum::Bool(d.initially_deferred);
      row[kConKey] = Int2Array(ColumnsOfIndex(AsDeclared(d), IndexColumns::kKey));
    }
    for (const CheckDescriptor& check : table->descriptor.checks) {
      const Oid oid = view.relations().OidOf(HashedObject::kCheck, *table, check.name);
      Row& row = rows.emplace_back(MakeConstraintRow(oid, check.name, *table, 'c'));
      row[kConValidated] = Datum::Bool(!check.not_valid);
      row[kConKey] = Int2Array(ColumnsOfExpression(table->descriptor, check.sql));
      row[kConIsLocal] = Datum::Bool(!check.only_inherited);
      row[kConInheritCount] = Datum::Int(CountInheritedCheck(ParentsAmong(view.relations(), *table), check.name));
      row[kConNoInherit] = Datum::Bool(check.no_inherit);
      row[kConBin] = Text(check.sql);
    }
    for (const TriggerDescriptor& trigger : table->descriptor.triggers) {
      if (!trigger.is_constraint) continue;
      Row& row = rows.emplace_back(MakeConstraintRow(trigger.oid, trigger.name, *table, 't'));
      row[kConDeferrable] = Datum::Bool(trigger.deferrable);
      row[kConDeferrable + 1] = Datum::Bool(trigger.initially_deferred);
    }
  }
  AddForeignKeyConstraints(view, rows);
  AddDomainConstraints(view, rows);
}

void PgTables(const CatalogView& view, std::vector<Row>& rows) {
  ForAllTables(view, [&](const Table& table) {
    if (RelationKindLetter(table) != 'r') return;
    rows.push_back({Text(table.schema_name), Text(table.name()), Text(view.access->NameOf(OwnerOf(table.descriptor))),
                    Datum(), Datum::Bool(!ShownIndexes(table).empty()), Datum::Bool(!table.descriptor.rules.empty()),
                    Datum::Bool(HasTriggers(table.descriptor)), Datum::Bool(table.descriptor.row_security)});
  });
}

void Indexes(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    for (const Table::Index& index : ShownIndexes(*table)) {
      rows.push_back(
          {Text(table->schema_name), Text(table->name()), Text(index.descriptor.name), Datum(),
           Text(IndexDefinition(*table, index.descriptor, TableNaming::kQualified, Parentheses::kAll, *view.names))});
    }
  }
}

// Statistics views that tools join with pg_class: a row a table, nothing counted.
template <size_t kColumns>
void CountedTables(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    if (table->is_view()) continue;
    Row& row = rows.emplace_back(kColumns);
    row[0] = Datum::Int(TableOid(*table));
    row[1] = Text(table->schema_name);
    row[2] = Text(table->name());
  }
}

// The same for each index.
template <size_t kColumns>
void IndexStatistics(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    for (const Table::Index& index : ShownIndexes(*table)) {
      Row& row = rows.emplace_back(kColumns);
      row[0] = Datum::Int(TableOid(*table));
      row[1] = Datum::Int(IndexOid(index));
      row[2] = Text(table->schema_name);
      row[3] = Text(table->name());
      row[4] = Text(index.descriptor.name);
      if (kColumns == 8) row[5] = ScansOf(view.index_scans, index.descriptor.id);  // idx_scan
    }
  }
}

using By = FindingColumn::By;
constexpr FindingColumn kByClass[] = {{"oid"}, {"relname", By::kName}, {"reltype", By::kRowType}};
constexpr FindingColumn kByAttribute[] = {{"attrelid"}};
constexpr FindingColumn kByDefault[] = {{"adrelid"}, {"oid", By::kPart}};
constexpr FindingColumn kByIndex[] = {{"indexrelid"}, {"indrelid"}};
constexpr FindingColumn kByConstraint[] = {{"conrelid"},
                                           {"confrelid", By::kOidWithChildren},
                                           {"conindid", By::kOidWithChildren},
                                           {"oid", By::kPart},
                                           {"conname", By::kConstraint}};
constexpr FindingColumn kByDependency[] = {{"objid", By::kPart}, {"refobjid", By::kNeeded}};
constexpr FindingColumn kByTablename[] = {{"tablename", By::kName}};
constexpr FindingColumn kByTableOrIndex[] = {{"indexname", By::kName}, {"tablename", By::kName}};
constexpr FindingColumn kByCountedTable[] = {{"relid"}, {"relname", By::kName}};
constexpr FindingColumn kByCountedIndex[] = {{"indexrelid"}, {"relid"}, {"relname", By::kName}};

constexpr RowMaker kRelationMakers[] = {
    {"pg_catalog.pg_class", kTables, &Class, kByClass},
    {"pg_catalog.pg_attribute", kTables, &Attribute, kByAttribute},
    {"pg_catalog.pg_attrdef", kTables, &Attrdef, kByDefault},
    {"pg_catalog.pg_index", kTables, &Index, kByIndex},
    {"pg_catalog.pg_constraint", kTables, &Constraint, kByConstraint},
    {"pg_catalog.pg_depend", kDependencies, &PgDepend, kByDependency},
    {"pg_catalog.pg_tables", kTables, &PgTables, kByTablename},
    {"pg_catalog.pg_indexes", kTables, &Indexes, kByTableOrIndex},
    {"pg_catalog.pg_stat_all_indexes", kTables, &IndexStatistics<8>, kByCountedIndex},
    {"pg_catalog.pg_stat_user_indexes", kTables, &IndexStatistics<8>, kByCountedIndex},
    {"pg_catalog.pg_statio_all_indexes", kTables, &IndexStatistics<7>, kByCountedIndex},
    {"pg_catalog.pg_statio_user_indexes", kTables, &IndexStatistics<7>, kByCountedIndex},
    {"pg_catalog.pg_statio_all_tables", kTables, &CountedTables<11>, kByCountedTable},
    {"pg_catalog.pg_statio_user_tables", kTables, &CountedTables<11>, kByCountedTable},
};

}  // namespace

Oid DefaultOperatorClass(Oid type) { return OperatorClassOf(type); }
std::span<const RowMaker> RelationRowMakers() { return kRelationMakers; }

}  // namespace orrery::sql
