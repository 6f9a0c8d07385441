#include "orrery/sql/types/extensions.h"

#include <algorithm>

#include "orrery/sql/types/extension_types.h"
#include "sql/types/extensions/extension_contents.h"

namespace orrery::sql {

std::span<const BuiltinExtension> BuiltinExtensions() {
  static constexpr BuiltinExtension kAll[] = {
      {"btree_gin", "1.3", "support for indexing common datatypes in GIN"},
      {"btree_gist", "1.7", "support for indexing common datatypes in GiST"},
      {"citext", "1.6", "data type for case-insensitive character strings", kCitextExtension},
      {"fuzzystrmatch", "1.1", "determine similarities and distance between strings", kFuzzyStringsExtension},
      {"hstore", "1.8", "data type for storing sets of (key, value) pairs", kHstoreExtension},
      {"pg_stat_statements", "1.10", "statistics of the statements that the cluster has run"},
      {"pg_trgm", "1.6", "text similarity measurement and index searching based on trigrams", kTrigramsExtension},
      {"pgcrypto", "1.3", "cryptographic functions", kCryptoExtension},
      {"plpgsql", "1.0", "PL/pgSQL procedural language"},
      {"unaccent", "1.1", "text search dictionary that removes accents", kUnaccentExtension},
      {"uuid-ossp", "1.1", "generate universally unique identifiers (UUIDs)", kUuidExtension},
      {"vector", "0.8.0", "vector data type and ivfflat and hnsw access methods", kVectorExtension},
  };
  return kAll;
}

const BuiltinExtension* FindBuiltinExtension(std::string_view name) {
  const auto all = BuiltinExtensions();
  const auto found = std::ranges::find(all, name, &BuiltinExtension::name);
  return found == all.end() ? nullptr : &*found;
}

std::span<const ExtensionType> ExtensionTypes() {
  static constexpr ExtensionType kAll[] = {{kCitextName, kCitext, kCitextArray, 14510},
                                           {"hstore", kHstore, kHstoreArray, 14710},
                                           {"vector", kVector, kVectorArray, 14810}};
  return kAll;
}

const ExtensionType* FindExtensionType(std::string_view name) {
  const auto all = ExtensionTypes();
  const auto found = std::ranges::find(all, name, &ExtensionType::name);
  return found == all.end() ? nullptr : &*found;
}

}  // namespace orrery::sql
