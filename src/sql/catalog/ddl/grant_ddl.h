// GrantDdl: GRANT, REVOKE and default privileges, as PostgreSQL's aclchk.c runs them. For one
// statement.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_grants.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

class GrantDdl {
 public:
  GrantDdl(const DdlContext& ddl, AccessPtr access) : ddl_(ddl), access_(std::move(access)) {}

  Status Run(const GrantPrivileges& statement);
  Status Run(const ChangeDefaultPrivileges& statement);
  Status Run(const ChangeObjectOwner& statement);

 private:
  // What the statement says, once names and kinds are understood.
  struct Change {
    bool revoke = false;
    bool option = false;
    bool cascade = false;
    bool all = false;  // ALL PRIVILEGES
    Privileges privileges = 0;
    std::vector<GrantedPrivilege> of_columns;
    std::vector<RoleId> grantees;
  };
  // An object while its grants change.
  struct Object {
    ObjectKind kind = ObjectKind::kTable;
    RoleId owner = 0;
    std::string_view kind_name;  // "table", for errors
    std::string name;
    std::string column;  // empty: the object itself
    const Table* relation = nullptr;
  };
  StatusOr<Change> Read(const GrantPrivileges& statement, ObjectKind kind) const;
  StatusOr<std::vector<TablePtr>> Relations(const GrantPrivileges& statement);
  Status ChangeRelation(const Change& change, const TablePtr& table, GrantTarget target);
  Status ChangeColumns(const Change& change, const Table& table, Privileges of_table, TableDescriptor& after);
  // `beside`: grants that count for who may grant, but do not change (a column's table's).
  Status Apply(const Change& change, Privileges privileges, const Object& object, const std::vector<Grant>& beside,
               std::vector<Grant>& grants);
  StatusOr<Privileges> Grantable(const Change& change, Privileges privileges, const Object& object,
                                 const std::vector<Grant>& all, const Grantor& grantor);
  Status ChangeSchemas(const GrantPrivileges& statement);
  // grant_ddl_objects.cc: functions, languages and types.
  Status ChangeObjects(const GrantPrivileges& statement);
  Status ChangeBuiltIn(const Change& change, BuiltInGrants::Kind kind, const GrantedObject& object);
  Status ChangeCatalog(const Change& change, Privileges privileges, const Table& table);
  Status StoreBuiltIn(const BuiltInGrants& changed);
  Status ChangeUserRoutines(const Change& change, const GrantPrivileges& statement);
  Status ChangeType(const Change& change, const GrantPrivileges& statement, const GrantedObject& object);
  Status ChangeDatabase(const GrantPrivileges& statement);
  Status ChangeOwnerOfDatabase(const ChangeObjectOwner& statement);

  const DdlContext ddl_;
  const AccessPtr access_;
  const RoleResolver roles_{*access_, ddl_.scope.role()};
};

}  // namespace orrery::sql
