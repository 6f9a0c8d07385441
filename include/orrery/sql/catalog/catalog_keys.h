// The catalog's records that other layers read directly, without a lease or in the past (docs/formats/catalog.md).
#pragma once

#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/keys.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// id → TableDescriptor.
std::string DescriptorKey(DescriptorId id);
kv::Span AllDescriptors();
StatusOr<TableDescriptor> DecodeDescriptor(std::string_view bytes);

// Of the AccessDescriptor.
std::string AccessKey();

}  // namespace orrery::sql
