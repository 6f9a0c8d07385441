// Statements without their constants, for pg_stat_statements. Pure functions, linear in the text.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace orrery::sql {

// Equal for texts that differ only in constants, parameters, the length of lists of these, comments, white space and
// the case of words.
uint64_t Fingerprint(std::string_view text);

// Replaces constants with $n, numbered after the statement's own parameters. A long result ends in "...".
std::string WithoutConstants(std::string_view text, size_t bytes_max);

}  // namespace orrery::sql
