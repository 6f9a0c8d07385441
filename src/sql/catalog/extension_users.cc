#include "orrery/sql/catalog/extension_users.h"

#include <cctype>
#include <string_view>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/stored_objects.h"

namespace orrery::sql {
uint32_t ExtensionBitsOf(const Access& access, DescriptorId database) {
  uint32_t bits = 0;
  for (const ExtensionDescriptor& extension : access.descriptor().extensions) {
    const BuiltinExtension* const builtin = FindBuiltinExtension(extension.name);
    if (builtin == nullptr || extension.database != database) continue;
    bits |= builtin->bit;
    for (const uint32_t function : extension.immutable_functions) bits |= ImmutableBitOf(function);
  }
  return bits;
}

}  // namespace orrery::sql
