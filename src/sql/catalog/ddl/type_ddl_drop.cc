// DROP TYPE and DROP DOMAIN.
#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/records.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {

Status RequiredType(const std::string& type, const std::string& by, const std::string& hint) {
  const Status status(Code::kFailedPrecondition, "2BP01", "cannot drop type " + type + " because " + by);
  return hint.empty() ? status : status.WithHint(hint);
}

}  // namespace

Status TypeDdl::AddToDrop(const ParsedTypeName& name, const DropTypes& action, DropRequest& request) {
  const std::string& last = name.names.back();
  const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
  const auto missing = [&](const Status& status) -> Status {
    if (!action.if_exists) return status;
    ddl_.result.notices.push_back(Skipping("00000", std::string(status.message())));
    return OkStatus();
  };
  const auto found = ddl_.schemas.FindType(ddl_.context, schema, last);
  if (!found.ok()) return found.status().code() == Code::kNotFound ? missing(found.status()) : found.status();
  const TypeInfo* const built_in = schema.empty() || schema == "pg_catalog" ? FindTypeByName(last) : nullptr;
  if (built_in != nullptr && ExtensionOfType(built_in->oid).empty())
    return RequiredType(std::string(built_in->sql_name), "it is required by the database system", "");
  if (*found == oid::kInvalid) {
    ASSIGN_OR_RETURN(const TableUse use, ddl_.lookup.FindTable(ddl_.context, schema, last));
    if (use.table)
      return RequiredType(last, "table " + last + " requires it", "You can drop table " + last + " instead.");
    return missing(
        {Code::kNotFound, "42704", "type \"" + (schema.empty() ? "" : schema + ".") + last + "\" does not exist"});
  }
  TypeDescriptor* const type = FindById(*found);
  if (type == nullptr) {
    const std::string of = std::string(TypeName(ElementTypeOf(*found)));
    return RequiredType(of + "[]", "type " + of + " requires it", "You can drop type " + of + " instead.");
  }
  if (command_.statement->is_about_domain && type->kind != UserTypeKind::kDomain)
    return {Code::kInvalidArgument, "42809", "\"" + last + "\" is not a domain"};
  if (!IsSchemaOwner(*access_, ddl_.scope.role(), type->schema)) RETURN_IF_ERROR(CheckOwner(*type));
  request.objects.emplace_back(ObjectClass::kType, type->id);
  return OkStatus();
}

Status TypeDdl::Apply(const DropTypes& action) {
  DropRequest request{.cascade = action.cascade};
  for (const ParsedTypeName& name : action.types) RETURN_IF_ERROR(AddToDrop(name, action, request));
  return DropObjects(ddl_, request);
}

}  // namespace orrery::sql
