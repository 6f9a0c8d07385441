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

// The key of the cluster's descriptor, or of a database's. All of them begin with the first.
std::string AccessKey(DescriptorId database = {});
kv::Span AllAccessRecords();

}  // namespace orrery::sql
