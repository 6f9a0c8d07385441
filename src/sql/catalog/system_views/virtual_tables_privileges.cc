// Who may do what, as the catalogs show it: privileges and policies, information_schema's views of them.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/types/acl_item.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/shown_expression.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/shown_privileges.h"

namespace orrery::sql {

Datum GrantItems(const std::vector<Grant>& grants) {
  std::vector<Datum> items;
  for (const Grant& grant : grants)
    items.push_back(AclItem{grant.grantee, grant.grantor, grant.privileges, grant.grantable}.Pack());
  return Array::OfList(oid::kAclitem, std::move(items)).Pack();
}

Datum GrantItems(const std::optional<Grants>& grants) { return grants ? GrantItems(grants->list) : Datum(); }

Datum RelationGrants(const Access& access, const Table& relation) {
  if (relation.virtual_table && !relation.is_sequence()) return GrantItems(GrantsInForce(access, relation));
  return GrantItems(relation.descriptor.grants);
}

void ShowBuiltInGrants(const CatalogView& view, BuiltInGrants::Kind kind, size_t acl, std::vector<Row>& rows) {
  if (view.access->descriptor().built_ins.empty()) return;
  for (Row& row : rows) row[acl] = GrantItems(GrantsOfBuiltIn(*view.access, view.database, kind, Oid(row[0].as_int())));
}

bool IsShownTo(const CatalogView& view, const Table& relation, ShownFor rights) {
  const Access& access = *view.access;
  if (view.role == kRoleOid || IsOwner(access, view.role, OwnerOf(relation.descriptor))) return true;
  if (rights == ShownFor::kOwner) return false;
  const Privileges wanted = rights == ShownFor::kAnyPrivilege ? ~Privileges{0} : ~privilege::kSelect;
  if (TablePrivileges(access, view.role, relation).held & wanted) return true;
  return std::any_of(relation.columns().begin(), relation.columns().end(), [&](const ColumnDescriptor& column) {
    return (ColumnPrivileges(access, view.role, relation, column).held & wanted) != 0;
  });
}

namespace {

Datum YesOrNo(bool value) { return Text(value ? "YES" : "NO"); }

// Calls visit(grantor, grantee, privilege, is_grantable) for what concerns the present role.
template <class Visit>
void ForShownGrants(const CatalogView& view, RoleId owner, const std::vector<Grant>& grants, const Visit& visit) {
  const Access& access = *view.access;
  for (const Grant& grant : grants) {
    const bool concerns = grant.grantee == kEverybody || IsOwner(access, view.role, grant.grantee) ||
                          IsOwner(access, view.role, grant.grantor);
    if (!concerns) continue;
    const std::string grantee = grant.grantee == kEverybody ? "PUBLIC" : access.NameOf(grant.grantee);
    // The standard does not know MAINTAIN.
    for (Privileges rest = grant.privileges & ~privilege::kMaintain; rest != 0; rest &= rest - 1) {
      const Privileges one = rest & (~rest + 1);
      const bool grantable = (grant.grantable & one) != 0 || grant.grantee == owner;
      visit(access.NameOf(grant.grantor), grantee, NameOfPrivilege(one), grantable);
    }
  }
}

void TableGrantRows(const CatalogView& view, std::vector<Row>& rows) {
  ForAllTables(view, [&](const Table& table) {
    if (RelationKindLetter(table) == 'm') return;  // the standard does not know them
    ForShownGrants(
        view, OwnerOf(table.descriptor), GrantsInForce(*view.access, table),
        [&](const std::string& grantor, const std::string& grantee, std::string_view privilege, bool may) {
          rows.push_back({Text(grantor), Text(grantee), Text(view.database_name), Text(table.schema_name),
                          Text(table.name()), Text(privilege), YesOrNo(may), YesOrNo(privilege == "SELECT")});
        });
  });
}

void ColumnGrantRows(const CatalogView& view, std::vector<Row>& rows) {
  ForAllTables(view, [&](const Table& table) {
    if (RelationKindLetter(table) == 'm') return;
    for (const ColumnDescriptor& column : table.columns()) {
      if (column.hidden) continue;
      std::vector<Grant> grants = GrantsInForce(*view.access, table);
      for (Grant& grant : grants) grant.privileges &= AllPrivileges(ObjectKind::kColumn);
      if (column.grants) {
        for (const Grant& own : column.grants->list) {
          const auto same = std::find_if(grants.begin(), grants.end(), [&](const Grant& grant) {
            return grant.grantee == own.grantee && grant.grantor == own.grantor;
          });
          if (same == grants.end()) grants.push_back(own);
          else same->privileges |= own.privileges, same->grantable |= own.grantable;
        }
      }
      ForShownGrants(view, OwnerOf(table.descriptor), grants,
                     [&](const std::string& grantor, const std::string& grantee, std::string_view privilege, bool may) {
                       rows.push_back({Text(grantor), Text(grantee), Text(view.database_name), Text(table.schema_name),
                                       Text(table.name()), Text(column.name), Text(privilege), YesOrNo(may)});
                     });
    }
  });
}

// Calls visit(type, its schema, grantor, grantee, is_grantable) for USAGE of the present database's types.
template <class Visit>
void ForTypeGrants(const CatalogView& view, const Visit& visit) {
  for (const TypeDescriptor& type : view.access->types()) {
    const SchemaDescriptor* const schema = view.access->FindSchema(type.schema);
    if (schema == nullptr || (schema->database && schema->database != view.database)) continue;
    const RoleId owner = type.owner == 0 ? kRoleOid : type.owner;
    ForShownGrants(view, owner, GrantsInForce(ObjectKind::kType, owner, type.grants),
                   [&](const std::string& grantor, const std::string& grantee, std::string_view, bool may) {
                     visit(type, *schema, grantor, grantee, may);
                   });
  }
}

void TypeGrantRows(const CatalogView& view, std::vector<Row>& rows) {
  ForTypeGrants(view, [&](const TypeDescriptor& type, const SchemaDescriptor& schema, const std::string& grantor,
                          const std::string& grantee, bool may) {
    if (type.kind == UserTypeKind::kComposite)
      rows.push_back({Text(grantor), Text(grantee), Text(view.database_name), Text(schema.name), Text(type.name),
                      Text("TYPE USAGE"), YesOrNo(may)});
  });
}

// Of domains, and of sequences that somebody was granted something on: as PostgreSQL has it, others are not there.
void UsageRows(const CatalogView& view, std::vector<Row>& rows) {
  ForTypeGrants(view, [&](const TypeDescriptor& type, const SchemaDescriptor& schema, const std::string& grantor,
                          const std::string& grantee, bool may) {
    if (type.kind == UserTypeKind::kDomain)
      rows.push_back({Text(grantor), Text(grantee), Text(view.database_name), Text(schema.name), Text(type.name),
                      Text("DOMAIN"), Text("USAGE"), YesOrNo(may)});
  });
  for (const TablePtr& sequence : view.sequences) {
    if (!sequence->descriptor.grants) continue;
    ForShownGrants(
        view, OwnerOf(sequence->descriptor), GrantsInForce(*sequence),
        [&](const std::string& grantor, const std::string& grantee, std::string_view privilege, bool may) {
          if (privilege != "USAGE") return;
          rows.push_back({Text(grantor), Text(grantee), Text(view.database_name), Text(sequence->schema_name),
                          Text(sequence->name()), Text("SEQUENCE"), Text(privilege), YesOrNo(may)});
        });
  }
}

void DefaultAcl(const CatalogView& view, std::vector<Row>& rows) {
  constexpr char kKinds[] = {'r', 'S', 'f', 'T', 'n'};
  Oid oid = kHashedOids;
  for (const DefaultGrants& d : view.access->descriptor().defaults) {
    const SchemaDescriptor* const schema = d.schema ? view.access->FindSchema(d.schema) : nullptr;
    if (schema != nullptr ? schema->database && schema->database != view.database : !d.CoversDatabase(view.database))
      continue;
    rows.push_back({Datum::Int(oid++), Datum::Int(d.role),
                    Datum::Int(schema != nullptr ? int64_t(d.schema.value()) : 0), Char(kKinds[size_t(d.kind)]),
                    GrantItems(d.grants.list)});
  }
}

// For pg_get_expr, which leaves what has a subquery as it is.
Datum StoredCondition(const CatalogView& view, const Table& table, const std::string& sql) {
  return sql.empty() ? Datum() : Text(IsKeptQuery(sql) ? view.condition(table, sql) : sql);
}
Datum ShownCondition(const CatalogView& view, const Table& table, const std::string& sql) {
  if (sql.empty() || IsKeptQuery(sql)) return StoredCondition(view, table, sql);
  return Text(ShownExpression(view, sql));
}

void Policy(const CatalogView& view, std::vector<Row>& rows) {
  constexpr char kCommands[] = {'*', 'r', 'a', 'w', 'd'};
  for (const TablePtr& table : view.tables) {
    for (const PolicyDescriptor& policy : table->descriptor.policies) {
      std::vector<Datum> roles;
      for (const RoleId role : policy.roles) roles.push_back(Datum::Int(role));
      if (roles.empty()) roles.push_back(Datum::Int(kEverybody));
      rows.push_back({Datum::Int(int64_t(policy.id.value())), Text(policy.name), Datum::Int(TableOid(*table)),
                      Char(kCommands[size_t(policy.command)]), Datum::Bool(!policy.restrictive),
                      Array::OfList(oid::kOid, std::move(roles)).Pack(),
                      StoredCondition(view, *table, policy.using_sql),
                      StoredCondition(view, *table, policy.with_check_sql)});
    }
  }
}

void Policies(const CatalogView& view, std::vector<Row>& rows) {
  constexpr std::string_view kCommands[] = {"ALL", "SELECT", "INSERT", "UPDATE", "DELETE"};
  for (const TablePtr& table : view.tables) {
    for (const PolicyDescriptor& policy : table->descriptor.policies) {
      std::vector<Datum> roles;
      for (const RoleId role : policy.roles) roles.push_back(Datum::Bytes(view.access->NameOf(role)));
      if (roles.empty()) roles.push_back(Datum::Bytes("public"));
      rows.push_back({Text(table->schema_name), Text(table->name()), Text(policy.name),
                      Text(policy.restrictive ? "RESTRICTIVE" : "PERMISSIVE"),
                      Array::OfList(oid::kName, std::move(roles)).Pack(), Text(kCommands[size_t(policy.command)]),
                      ShownCondition(view, *table, policy.using_sql),
                      ShownCondition(view, *table, policy.with_check_sql)});
    }
  }
}

// What the system's own relations and schemas grant from the beginning. Dumps leave that out.
void InitialPrivileges(const CatalogView& view, std::vector<Row>& rows) {
  constexpr Oid kRelations = 1259;
  constexpr Oid kSchemas = 2615;
  const auto add = [&](Oid catalog, Oid object, const Datum& grants) {
    if (!grants.is_null()) rows.push_back({Datum::Int(object), Datum::Int(catalog), Datum::Int(0), Char('i'), grants});
  };
  const auto grants_of = [](RoleId owner) {
    constexpr Privileges kAll = privilege::kUsage | privilege::kCreate;
    return GrantItems(std::vector<Grant>{{owner, owner, kAll, 0}, {kEverybody, owner, privilege::kUsage, 0}});
  };
  for (const TablePtr& table : view.virtual_tables)
    add(kRelations, Oid(table->id().value()), GrantItems(GrantsInForce(*table)));
  const Datum by_superuser = grants_of(kRoleOid);
  const Datum by_owner = grants_of(kDatabaseOwner);
  ForSchemas(view, [&](const SchemaDescriptor& schema) {
    if (IsSystemSchema(schema.schema) || schema.name == "public")
      add(kSchemas, Oid(schema.schema.value()), schema.name == "public" ? by_owner : by_superuser);
  });
}

void Languages(const CatalogView& view, std::vector<Row>& rows) {
  constexpr size_t kLanAcl = 8;
  ShowBuiltInGrants(view, BuiltInGrants::Kind::kLanguage, kLanAcl, rows);
}

constexpr FindingColumn kByPolicyTable[] = {{"polrelid"}};
constexpr FindingColumn kByGrantedTable[] = {{"table_name", FindingColumn::By::kName}};

constexpr RowMaker kPrivilegeMakers[] = {
    {"pg_catalog.pg_init_privs", kTables, &InitialPrivileges},
    {"information_schema.table_privileges", kTables, &TableGrantRows, kByGrantedTable},
    {"information_schema.role_table_grants", kTables, &TableGrantRows, kByGrantedTable},
    {"information_schema.column_privileges", kTables, &ColumnGrantRows, kByGrantedTable},
    {"information_schema.role_column_grants", kTables, &ColumnGrantRows, kByGrantedTable},
    {"information_schema.usage_privileges", kTables, &UsageRows},
    {"information_schema.role_usage_grants", kTables, &UsageRows},
    {"information_schema.udt_privileges", kNoTables, &TypeGrantRows},
    {"information_schema.role_udt_grants", kNoTables, &TypeGrantRows},
    {"pg_catalog.pg_default_acl", kNoTables, &DefaultAcl},
    {"pg_catalog.pg_language", kNoTables, &Languages},
    {"pg_catalog.pg_policy", kTables, &Policy, kByPolicyTable},
    {"pg_catalog.pg_policies", kTables, &Policies},
};

}  // namespace

std::span<const RowMaker> PrivilegeRowMakers() { return kPrivilegeMakers; }

}  // namespace orrery::sql
