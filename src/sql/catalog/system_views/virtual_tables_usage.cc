// pg_shdepend, and the views of information_schema that say what uses a column or a type.
#include <optional>
#include <set>
#include <vector>

#include "orrery/sql/catalog/granted_columns.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/system_columns.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {
namespace {

// Adds the rows of pg_shdepend. Roles that exist from the start have none, as in PostgreSQL.
class RoleDependencies {
 public:
  // The OIDs of the system catalogs.
  enum Class : Oid {
    kType = 1247,
    kFunction = 1255,
    kRelation = 1259,
    kRole = 1260,
    kDatabase = 1262,
    kLanguage = 2612,
    kSchema = 2615,
    kExtension = 3079,
    kPolicy = 3256,
    kCollation = 3456,
  };
  struct Object {
    DescriptorId database;
    Class catalog = kRelation;
    uint64_t id = 0;
    int64_t column = 0;
  };

  explicit RoleDependencies(std::vector<Row>& rows) : rows_(rows) {}

  void Add(const Object& object, RoleId role, char kind) {
    if (role < kFirstUserDescriptorId) return;
    rows_.push_back({Datum::Int(int64_t(object.database.value())), Datum::Int(object.catalog),
                     Datum::Int(int64_t(object.id)), Datum::Int(object.column), Datum::Int(kRole), Datum::Int(role),
                     Char(kind)});
  }

  void AddOwned(const Object& object, RoleId owner, const std::optional<Grants>& grants = std::nullopt) {
    if (object.column == 0) Add(object, owner, 'o');
    if (!grants) return;
    std::set<RoleId> roles;
    for (const Grant& grant : grants->list) roles.insert({grant.grantee, grant.grantor});
    roles.erase(owner);
    for (const RoleId role : roles) Add(object, role, 'a');
  }

  void AddRelation(DescriptorId database, const TableDescriptor& relation) {
    AddOwned({database, kRelation, relation.id.value()}, OwnerOf(relation), relation.grants);
    for (const ColumnDescriptor* const column : GrantableColumns(relation)) {
      AddOwned({database, kRelation, relation.id.value(), NumberOfColumnId(column->id)}, OwnerOf(relation),
               column->grants);
    }
    for (const PolicyDescriptor& policy : relation.policies) {
      for (const RoleId role : policy.roles) Add({database, kPolicy, policy.id.value()}, role, 'r');
    }
  }

  void AddOthers(const Access& access) {
    const auto database_of = [&](DescriptorId id) {
      const SchemaDescriptor* const schema = access.FindSchema(id);
      return schema != nullptr ? schema->database : DescriptorId();
    };
    for (const DatabaseDescriptor& d : access.databases()) AddOwned({{}, kDatabase, d.id.value()}, d.owner, d.grants);
    for (const SchemaDescriptor& s : access.schemas())
      AddOwned({s.database, kSchema, s.schema.value()}, s.owner, s.grants);
    for (const TypeDescriptor& t : access.types())
      AddOwned({database_of(t.schema), kType, t.id.value()}, t.owner, t.grants);
    const AccessDescriptor& rest = access.descriptor();
    for (const CollationDescriptor& c : rest.collations)
      AddOwned({database_of(c.schema), kCollation, c.id.value()}, c.owner);
    for (const ExtensionDescriptor& e : rest.extensions) AddOwned({e.database, kExtension, e.id}, e.owner);
    constexpr Class kOfBuiltIn[] = {kFunction, kType, kLanguage, kRelation};
    for (const BuiltInGrants& b : rest.built_ins)
      AddOwned({b.database, kOfBuiltIn[int(b.kind)], b.oid}, kRoleOid, b.grants);
  }

 private:
  std::vector<Row>& rows_;
};

void SharedDependencies(const CatalogView& view, std::vector<Row>& rows) {
  RoleDependencies dependencies(rows);
  dependencies.AddOthers(*view.access);
  for (const TablePtr& table : view.tables) dependencies.AddRelation(view.database, table->descriptor);
  for (const TablePtr& sequence : view.sequences) dependencies.AddRelation(view.database, sequence->descriptor);
}

void ColumnColumnUsage(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    if (!IsOwner(*view.access, view.role, OwnerOf(table->descriptor))) continue;
    for (const ColumnDescriptor& column : table->columns()) {
      if (column.generated != Generated::kStored || !column.default_sql) continue;
      for (const uint32_t id : ColumnsOfExpression(table->descriptor, *column.default_sql)) {
        rows.push_back({DatabaseName(view), Text(table->schema_name), Text(table->name()),
                        Text(table->columns()[size_t(table->OrdinalOfId(id))].name), Text(column.name)});
      }
    }
  }
}

constexpr RowMaker kUsageMakers[] = {
    {"pg_catalog.pg_shdepend", kTables, &SharedDependencies},
    {"information_schema.column_column_usage", kTables, &ColumnColumnUsage},
};

}  // namespace

std::span<const RowMaker> UsageRowMakers() { return kUsageMakers; }

}  // namespace orrery::sql
