#include "sql/catalog/ddl/extension_ddl.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "orrery/sql/catalog/extension_users.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/dependency_locks.h"

namespace orrery::sql {

Status ExtensionDdl::SetExtensions(const CatalogTxn::ChangeExtensions& change) {
  if (!ddl_.scope.catalog().has_names()) {
    return {Code::kFailedPrecondition, "55000", "extensions have to wait until every node runs this release"};
  }
  ASSIGN_OR_RETURN(const AccessPtr before, AccessWriter(ddl_).FindAccessForChange());
  ASSIGN_OR_RETURN(const DescriptorId id, ddl_.scope.NewId(ddl_.context));
  AccessDescriptor after = before->descriptor();
  RETURN_IF_ERROR(change(after.extensions, uint32_t(id.value())));
  for (const ExtensionDescriptor& extension : after.extensions)
    if (IsExtensionOfVersion19(extension.name) && !ddl_.scope.catalog().has_partitions())
      return AwaitsUpgrade("extension " + extension.name);
  for (const ExtensionDescriptor& extension : before->descriptor().extensions) {
    if (std::ranges::find(after.extensions, extension.id, &ExtensionDescriptor::id) != after.extensions.end()) continue;
    // The caller has found no dependents, but another transaction may be creating one.
    RETURN_IF_ERROR(DependencyLocks(ddl_).Exclude(DescriptorId(extension.id)));
    ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl_.lookup.ListTables(ddl_.context));
    if (const std::vector<std::string> users = UsersOfExtension(extension, tables); !users.empty())
      return StillNeeded("extension " + extension.name, {}).WithDetail(users[0]);
    RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(extension.database, [&](const CommentId& comment) {
      return comment.class_oid == kExtensionClass && comment.object.value() == extension.id;
    }));
  }
  return AccessWriter(ddl_).PublishAccess(*before, std::move(after), before->roles(), before->types());
}

}  // namespace orrery::sql
