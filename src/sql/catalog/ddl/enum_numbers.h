// The numbers of an enum's labels. Rows and keys store them and sort by them, so a label's number never changes, and a
// new label has to find room between its neighbours. Pure functions; labels are given in their order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "orrery/sql/catalog/type_descriptor.h"

namespace orrery::sql {

// The number for a new label in front of labels[place], or after all of them. Nothing if there is no room.
std::optional<int64_t> NumberForLabel(std::span<const EnumLabel> labels, size_t place);

// pg_enum.enumsortorder of each label, as PostgreSQL would have assigned it: distinct and ascending.
std::vector<float> SortOrdersOf(std::span<const EnumLabel> labels);

}  // namespace orrery::sql
