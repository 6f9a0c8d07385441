// Changes of databases and schemas, and comments: what their statements share.
#include "sql/catalog/ddl/naming.h"

namespace orrery::sql {

Status NoSuchDatabase(std::string_view name) {
  return {Code::kNotFound, "3D000", "database \"" + std::string(name) + "\" does not exist"};
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const NameStatementPtr& statement, DdlResult& result) {
  RETURN_IF_ERROR(CheckHasNames());
  Naming naming(*this, context, *statement, result);
  return std::visit([&](const auto& action) { return naming.Run(action); }, statement->action);
}

}  // namespace orrery::sql
