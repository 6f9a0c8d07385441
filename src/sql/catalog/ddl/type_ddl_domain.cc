// ALTER DOMAIN. Existing rows are checked by queries that the binder has added to the statement
// (BoundDdl::validations).
#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/type_names.h"
#include "sql/catalog/ddl/latest_tables.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {

std::string ChooseName(const TypeDescriptor& type) {
  const std::string wanted = type.name + "_check";
  std::string name = wanted;
  for (int n = 1;; ++n) {
    const auto is_it = [&](const DomainCheck& check) { return check.name == name; };
    if (std::none_of(type.checks.begin(), type.checks.end(), is_it)) return name;
    name = wanted + std::to_string(n);
  }
}

}  // namespace

Status TypeDdl::Apply(const AlterDomain& action) {
  using Kind = AlterDomain::Kind;
  ASSIGN_OR_RETURN(TypeDescriptor* const type, TargetOf(UserTypeKind::kDomain));
  const auto check = std::find_if(type->checks.begin(), type->checks.end(),
                                  [&](const DomainCheck& c) { return c.name == action.constraint; });
  const std::string constraint = "constraint \"" + action.constraint + "\" of domain \"" + type->name + "\"";
  switch (action.kind) {
    case Kind::kSetDefault: type->default_sql = command_.made.default_sql; return OkStatus();
    case Kind::kDropDefault: type->default_sql.reset(); return OkStatus();
    case Kind::kSetNotNull:
      if (!action.constraint.empty() && ddl_.schemas.dialect() == Dialect::k15)
        return UnsupportedError("a named NOT NULL constraint in ALTER DOMAIN under PostgreSQL 15");
      if (check != type->checks.end()) return {Code::kAlreadyExists, "42710", constraint + " already exists"};
      if (!std::exchange(type->not_null, true)) type->not_null_name = action.constraint;
      if (HasNotNullConstraint(*type)) type->not_null_name = type->NotNullName();
      break;
    case Kind::kDropNotNull: type->not_null = false; return OkStatus();
    case Kind::kAddCheck: {
      DomainCheck added = command_.made.checks[0];
      if (added.name.empty()) added.name = ChooseName(*type);
      for (const DomainCheck& other : type->checks) {
        if (other.name != added.name) continue;
        return {Code::kAlreadyExists, "42710",
                "constraint \"" + added.name + "\" for domain \"" + type->name + "\" already exists"};
      }
      ASSIGN_OR_RETURN(const DescriptorId oid, ddl_.scope.NewId(ddl_.context, 1));
      added.oid = uint32_t(oid.value());
      type->checks.push_back(std::move(added));
      break;
    }
    case Kind::kDropConstraint:
      if (check != type->checks.end()) {
        const DescriptorId oid(check->oid);
        type->checks.erase(check);
        return CommentStore(ddl_).ForgetComments(type->id, [&](const CommentId& id) { return id.object == oid; });
      }
      if (HasNotNullConstraint(*type) && type->NotNullName() == action.constraint) {
        type->not_null = false;
        return OkStatus();
      }
      if (!action.if_exists) return {Code::kNotFound, "42704", constraint + " does not exist"};
      ddl_.result.notices.push_back(Skipping("00000", constraint + " does not exist"));
      return OkStatus();
    case Kind::kValidateConstraint:
      if (check == type->checks.end()) return {Code::kNotFound, "42704", constraint + " does not exist"};
      check->not_valid = false;
      break;
  }
  // Nobody may write to such a column by the old rules while its rows are looked at.
  const Oid oid = Oid(type->id.value());
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, LatestTablesOfDatabase(ddl_));
  for (const TablePtr& table : tables) {
    const auto has_it = [&](const ColumnDescriptor& column) { return UsesType(column.type, oid); };
    if (table->is_view() || std::none_of(table->columns().begin(), table->columns().end(), has_it)) continue;
    ASSIGN_OR_RETURN(const TablePtr latest, ddl_.lookup.LoadById(ddl_.context, table->id()));
    if (!latest) continue;  // dropped meanwhile
    RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *latest));
    RETURN_IF_ERROR(ddl_.changes.CheckFresh(ddl_.context, table->id()));
  }
  return OkStatus();
}

}  // namespace orrery::sql
