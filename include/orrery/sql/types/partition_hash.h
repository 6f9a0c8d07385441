// The hash that assigns rows to hash partitions. It equals PostgreSQL's, because dumps load each partition directly.
#pragma once

#include <span>

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

bool HasPartitionHash(Oid type);
bool IsPartitionHashOfVersion26(Oid type);
// Precondition: all types have one.
uint64_t PartitionHash(std::span<const Oid> types, std::span<const Datum> values);

}  // namespace orrery::sql
