#include "sql/catalog/catalog_txn.h"

#include <string_view>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/sql/catalog/id_counter.h"
#include "sql/catalog/ddl/ddl_dispatch.h"
#include "sql/catalog/ddl/extension_ddl.h"
#include "sql/catalog/restore/restore_catalog.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/dependency_graph.h"

namespace orrery::sql {

StatusOr<std::vector<CatalogReader::Comment>> CatalogTxnImpl::ListComments(const runtime::Context& context) {
  return ReadComments(context, scope_, schemas_);
}

StatusOr<std::vector<CatalogReader::Dependency>> CatalogTxnImpl::ListDependencies(const runtime::Context& context) {
  return ReadDependencies(context, scope_);
}

ChangeBasis* CatalogTxnImpl::ExchangeBasis(ChangeBasis* basis) {
  return scope_.catalog().planted() == kv::PlantedBug::kKeepsOutdatedBasis ? nullptr : scope_.ExchangeBasis(basis);
}

Status CatalogTxnImpl::RunDdl(const runtime::Context& context, const DdlCommand& command, DdlResult& result) {
  ORRERY_ASSERT(scope_.txn() != nullptr, "CatalogTxn: SetTxn before RunDdl");
  return DispatchDdl(MakeDdlContext(context, result), command);
}

Status CatalogTxnImpl::Restore(const runtime::Context& context, const RestoreCommand& command, RestoreResult& result) {
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if (access->cluster().is_standby) return {Code::kFailedPrecondition, "25006", "cannot restore into a standby"};
  RETURN_IF_ERROR(AdvanceIdCounter(context, scope_.catalog().db()));
  DdlResult ignored;
  return RestoreCatalog(MakeDdlContext(context, ignored), command, result);
}

Status CatalogTxnImpl::SetAuthenticationRules(const runtime::Context& context, std::string_view rules) {
  ORRERY_ASSERT(scope_.txn() != nullptr, "CatalogTxn: SetTxn before SetAuthenticationRules");
  DdlResult ignored;
  AccessWriter writer(MakeDdlContext(context, ignored));
  return writer.ChangeCluster([&](ClusterDescriptor& after) { after.authentication_rules = rules; });
}

Status CatalogTxnImpl::SetExtensions(const runtime::Context& context, const ChangeExtensions& change) {
  ORRERY_ASSERT(scope_.txn() != nullptr, "CatalogTxn: SetTxn before SetExtensions");
  DdlResult ignored;
  return ExtensionDdl(MakeDdlContext(context, ignored)).SetExtensions(change);
}

void CatalogTxnImpl::LeaveChanges() {
  lookup_.ForgetRelations();
  changes_.LeaveChanges();
}

void CatalogTxnImpl::OnCommitted(const runtime::Context&) {
  lookup_.ForgetRelations();
  changes_.OnCommitted();
}

void CatalogTxnImpl::OnRolledBack(End end) {
  lookup_.ForgetRelations();
  changes_.OnRolledBack(end);
}

void CatalogTxnImpl::RollBackChanges(size_t change_count) {
  lookup_.ForgetRelations();
  changes_.RollBackChanges(change_count);
}

}  // namespace orrery::sql
