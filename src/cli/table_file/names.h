// Column names for the headings of a file. Pure functions on UTF-8.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace orrery::cli {

// "Order ID" → order_id. The result may be too long for an identifier.
std::string NameFor(std::string_view heading);

// The identifier for the `number`th column with this name: name, name_2, … It is shortened to fit, before the suffix.
std::string NumberedName(std::string_view name, size_t number);

// Equal for headings that differ only in case, spaces and punctuation.
std::string NameKey(std::string_view heading);

}  // namespace orrery::cli
