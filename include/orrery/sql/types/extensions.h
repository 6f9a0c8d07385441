// The extensions that CREATE EXTENSION can make: their functions and operators are a part of the server, and there to
// be called once the extension is created. Constant data.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace orrery::sql {

struct BuiltinExtension {
  std::string_view name;
  std::string_view version;
  std::string_view comment;
  uint32_t bit = 0;  // in BuildFunctionCatalog's `extensions`; 0: it has no functions
};

std::span<const BuiltinExtension> BuiltinExtensions();                // by name
const BuiltinExtension* FindBuiltinExtension(std::string_view name);  // null: there is none

// There from the first day, in pg_catalog, as in a new database of PostgreSQL. It has no functions here.
inline constexpr std::string_view kFirstExtension = "plpgsql";

// Functions of extensions have OIDs from here on, below those of users' objects.
inline constexpr uint32_t kExtensionFunctionOids = 14400;
constexpr bool IsExtensionFunction(uint32_t oid) {
  const bool is_of_halfvec = oid >= 15600 && oid < 15700, is_of_isn = oid >= 16000 && oid < 16384;
  return (oid >= kExtensionFunctionOids && oid < 15200) || is_of_halfvec || is_of_isn;
}
// The bit in BuildFunctionCatalog's `extensions` that makes a stable function of an extension immutable; 0 if it has
// none. Applications declare that of unaccent, in order to index its results.
constexpr uint32_t ImmutableBitOf(uint32_t function) {
  constexpr uint32_t kUnaccent = 14500, kUnaccentWithDictionary = 14502;
  return function == kUnaccent ? 1U << 31 : function == kUnaccentWithDictionary ? 1U << 30 : 0;
}
// Of tsm_system_rows: returns its argument if that is a valid sample size.
inline constexpr uint32_t kSystemRowsFunction = 15190;
// Of isn: while it is on, input may have a wrong check digit.
inline constexpr std::string_view kWeakIsnSetting = "isn.weak";

}  // namespace orrery::sql
