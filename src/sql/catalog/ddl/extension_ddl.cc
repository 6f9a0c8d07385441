#include "sql/catalog/ddl/extension_ddl.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/types/extension_needs.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comments.h"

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
  for (const ExtensionDescriptor& extension : after.extensions)
    if ((extension.has_script || IsExtensionOfVersion26(extension.name)) && !ddl_.scope.catalog().has_version_26())
      return AwaitsUpgrade("extension " + extension.name);
  if (!ddl_.scope.catalog().has_composite_keys() &&
      std::ranges::count(after.extensions, "tablefunc", &ExtensionDescriptor::name) > 0)
    return AwaitsUpgrade("extension tablefunc");
  return AccessWriter(ddl_).PublishAccess(*before, std::move(after), before->types());
}

Status ExtensionDdl::Run(const DropExtensions& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  const std::vector<ExtensionDescriptor>& all = access->descriptor().extensions;
  DropRequest request{.cascade = command.cascade};
  for (const std::string& name : command.names) {
    if (name == kFirstExtension) return UnsupportedError("DROP EXTENSION plpgsql");
    const auto found = std::ranges::find_if(
        all, [&](const auto& one) { return one.name == name && one.database == ddl_.scope.database(); });
    if (found == all.end()) {
      const std::string message = "extension \"" + name + "\" does not exist";
      if (!command.if_exists) return {Code::kNotFound, "42704", message};
      ddl_.NoteSkipped("00000", message);
      continue;
    }
    if (!IsOwner(*access, ddl_.scope.role(), found->owner)) return NotOwner("extension", name);
    // Until then, definitions do not say which of their functions belong to an extension.
    if (!ddl_.scope.catalog().has_object_ids()) return AwaitsUpgrade("DROP EXTENSION");
    request.objects.emplace_back(ObjectClass::kExtension, found->id);
    for (const ExtensionDescriptor& other : all) {
      const bool is_dependent = other.database == found->database && RequiredExtension(other.name) == name;
      if (!is_dependent || std::ranges::count(command.names, other.name) > 0) continue;
      if (!command.cascade) {
        return Status(Code::kFailedPrecondition, "2BP01",
                      "cannot drop extension " + name + " because other objects depend on it")
            .WithDetail("extension " + other.name + " depends on extension " + name)
            .WithHint("Use DROP ... CASCADE to drop the dependent objects too.");
      }
      request.objects.emplace_back(ObjectClass::kExtension, other.id);
    }
  }
  return DropObjects(ddl_, request);
}

}  // namespace orrery::sql
