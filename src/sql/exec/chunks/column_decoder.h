// Decodes stored rows into columns. Pure.
#pragma once

#include <span>
#include <vector>

#include "orrery/base/kv_block.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/exec/columnar/vector.h"

namespace orrery::sql::columnar {

// One vector for each ordinal, from the table's rows or from the entries of one of its indexes. Unimplemented if one of
// the values is stored apart from its row.
StatusOr<std::vector<Vector>> DecodeColumns(const KvBlock& rows, const Table& table, uint32_t index,
                                            std::span<const uint32_t> ordinals);

}  // namespace orrery::sql::columnar
