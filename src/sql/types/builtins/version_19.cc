#include "orrery/sql/types/version_19.h"

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_search.h"

namespace orrery::sql {

bool IsTypeOfVersion19(Oid type) {
  type = BaseTypeOf(type);
  if (ElementTypeOf(type) != oid::kInvalid) type = BaseTypeOf(ElementTypeOf(type));
  return IsGeometricOrXml(type) || type == kTsVector || type == kTsQuery || type == kRegconfig ||
         type == kRegdictionary;
}

bool IsExtensionOfVersion19(std::string_view name) {
  return name == "vector" || name == "ltree" || name == "intarray" || name == "tsm_system_rows";
}

Status AwaitsUpgrade(std::string_view what) {
  return {Code::kFailedPrecondition, "55000", std::string(what) + " has to wait until the upgrade is finalized"};
}

}  // namespace orrery::sql
