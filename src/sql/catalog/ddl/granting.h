// CatalogTxnImpl::Granting: GRANT, REVOKE and default privileges, as PostgreSQL's aclchk.c runs them. For one
// statement.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_grants.h"
#include "sql/catalog/catalog_txn.h"

namespace orrery::sql {

class CatalogTxnImpl::Granting {
 public:
  Granting(CatalogTxnImpl& txn, const runtime::Context& context, AccessPtr access, DdlResult& result)
      : txn_(txn), context_(context), access_(std::move(access)), result_(result) {}

  Status Run(const GrantPrivileges& statement);
  Status Run(const ChangeDefaultPrivileges& statement);
  Status Run(const ChangeObjectOwner& statement);
  Status Run(const ChangePolicy& statement);  // ddl_policy.cc
  Status Run(const DropPolicy& statement);

  StatusOr<RoleId> Find(const ParsedRoleName& role) const;
  // 42501 unless the acting role could become the other one.
  Status CheckMember(RoleId role) const;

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
    std::string column;          // empty: the object itself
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
  // ddl_grant_objects.cc: functions, languages and types.
  Status ChangeObjects(const GrantPrivileges& statement);
  Status ChangeBuiltIn(const Change& change, BuiltInGrants::Kind kind, const GrantedObject& object);
  Status ChangeType(const Change& change, const GrantPrivileges& statement, const GrantedObject& object);
  StatusOr<TablePtr> TableOfPolicy(const ParsedTableName& name);  // null: there is none
  StatusOr<std::vector<RoleId>> RolesOfPolicy(const std::vector<ParsedRoleName>& names);
  Status ChangeDatabase(const GrantPrivileges& statement);
  Status ChangeOwnerOfDatabase(const ChangeObjectOwner& statement);
  void Warn(std::string_view sqlstate, std::string message);

  CatalogTxnImpl& txn_;
  const runtime::Context& context_;
  const AccessPtr access_;
  DdlResult& result_;
};

}  // namespace orrery::sql
