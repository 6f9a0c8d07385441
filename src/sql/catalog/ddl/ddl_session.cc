// What CatalogTxnImpl does for LOCK TABLE and extensions.
#include <algorithm>

#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/catalog_txn.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

StatusOr<TablePtr> CatalogTxnImpl::LockTable(const runtime::Context& context, std::string_view schema,
                                             std::string_view name, Privileges any) {
  ORRERY_ASSERT(txn_ != nullptr, "CatalogTxn: SetTxn before LockTable");
  ASSIGN_OR_RETURN(TablePtr table, LoadForChange(context, {std::string(schema), std::string(name)}));
  if (!table || table->virtual_table) return table;
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if ((TablePrivileges(*access, role_, *table).held & any) == 0) {  // before others have to wait
    return PermissionDenied(KindName(*table), table->name());
  }
  RETURN_IF_ERROR(LockOut(context, *table));
  TablePtr own;
  const DescriptorId of = table->descriptor.schema;
  if (!OwnChange(of, table->name(), own) && !FindLocked(of, table->name())) locked_.push_back(table);
  return table;
}

Status CatalogTxnImpl::SetExtensions(const runtime::Context& context, const ChangeExtensions& change) {
  ORRERY_ASSERT(txn_ != nullptr, "CatalogTxn: SetTxn before SetExtensions");
  if (!catalog_.has_names()) {
    return {Code::kFailedPrecondition, "55000", "extensions have to wait until every node runs this release"};
  }
  ASSIGN_OR_RETURN(const AccessPtr before, FindAccessForChange(context));
  ASSIGN_OR_RETURN(const DescriptorId id, NewId(context));
  AccessDescriptor after = before->descriptor();
  RETURN_IF_ERROR(change(after.extensions, uint32_t(id.value())));
  for (const ExtensionDescriptor& extension : before->descriptor().extensions) {
    if (std::ranges::find(after.extensions, extension.id, &ExtensionDescriptor::id) != after.extensions.end()) continue;
    RETURN_IF_ERROR(ForgetComments(context, extension.database, [&](const CommentId& comment) {
      return comment.class_oid == kExtensionClass && comment.object.value() == extension.id;
    }));
  }
  return PublishAccess(context, *before, std::move(after), before->roles(), before->types());
}

}  // namespace orrery::sql
