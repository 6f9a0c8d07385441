#include "orrery/sql/types/extensions.h"

#include <algorithm>

#include "orrery/sql/types/extension_types.h"
#include "sql/types/extensions/cube.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/isn.h"

namespace orrery::sql {

std::span<const BuiltinExtension> BuiltinExtensions() {
  static constexpr BuiltinExtension kAll[] = {
      {"amcheck", "1.3", "compares indexes with the rows of their tables", kAmcheckExtension},
      {"bloom", "1.0", "the access method bloom, which ordered indexes serve"},
      {"btree_gin", "1.3", "support for indexing common datatypes in GIN"},
      {"btree_gist", "1.7", "support for indexing common datatypes in GiST"},
      {"citext", "1.6", "data type for case-insensitive character strings", kCitextExtension},
      {"cube", "1.5", "points and boxes in many dimensions", kCubeExtension},
      {"earthdistance", "1.1", "distances between places on Earth", kEarthDistanceExtension},
      {"fuzzystrmatch", "1.1", "determine similarities and distance between strings", kFuzzyStringsExtension},
      {"hstore", "1.8", "data type for storing sets of (key, value) pairs", kHstoreExtension},
      {"intarray", "1.5", "functions, operators, and index support for 1-D arrays of integers", kIntarrayExtension},
      {"isn", "1.2", "the standard numbers of books, music, serials and other products", kIsnExtension},
      {"ltree", "1.2", "data type for hierarchical tree-like structures", kLtreeExtension},
      {"pg_stat_statements", "1.10", "statistics of the statements that the cluster has run"},
      {"pg_trgm", "1.6", "text similarity measurement and index searching based on trigrams", kTrigramsExtension},
      {"pgcrypto", "1.3", "cryptographic functions", kCryptoExtension},
      {"pgstattuple", "1.5", "counts and measures the rows of a table", kTupleStatisticsExtension},
      {"plpgsql", "1.0", "PL/pgSQL procedural language"},
      {"tablefunc", "1.0", "pivot tables and walks of hierarchies", kTablefuncExtension},
      {"tsm_system_rows", "1.0", "TABLESAMPLE method which accepts number of rows as a limit", kSystemRowsExtension},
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

static constexpr ExtensionType IsnExtensionType(size_t position) {
  return {kIsnTypes[position].name, IsnTypeOid(position), IsnTypeOid(position) + 1, kFirstIsnFunction, "isn"};
}

std::span<const ExtensionType> ExtensionTypes() {
  static constexpr ExtensionType kAll[] = {{kCitextName, kCitext, kCitextArray, 14510},
                                           {"cube", kCubeType, kCubeType + 1, kCubeMarkFunction},
                                           {"earth", kEarthType, kEarthType + 1, kEarthMarkFunction, "earthdistance"},
                                           {"hstore", kHstore, kHstoreArray, 14710},
                                           {"vector", kVector, kVectorArray, 14810},
                                           {"halfvec", kHalfVector, kHalfVector + 1, 15610, "vector"},
                                           {"ltree", kLtree, kLtree + 1, 14910},
                                           {"lquery", kLquery, kLquery + 1, 14910, "ltree"},
                                           {"ltxtquery", kLtxtquery, kLtxtquery + 1, 14910, "ltree"},
                                           {"query_int", kIntegerQuery, kIntegerQuery + 1, 15110, "intarray"},
                                           IsnExtensionType(0),
                                           IsnExtensionType(1),
                                           IsnExtensionType(2),
                                           IsnExtensionType(3),
                                           IsnExtensionType(4),
                                           IsnExtensionType(5),
                                           IsnExtensionType(6),
                                           IsnExtensionType(7)};
  return kAll;
}

const ExtensionType* FindExtensionType(std::string_view name) {
  const auto all = ExtensionTypes();
  const auto found = std::ranges::find(all, name, &ExtensionType::name);
  return found == all.end() ? nullptr : &*found;
}

std::string_view ExtensionOfType(Oid type) {
  for (const ExtensionType& brought : ExtensionTypes())
    if (brought.has(type)) return brought.extension;
  return {};
}

ExtensionContents SystemRowsContents() {
  static constexpr FunctionRow kRows[] = {
      {kSystemRowsFunction, "system_rows", "system_rows", "20", 20, 'f', 'i', false, false, 0}};
  const auto add = [](EvaluatorTable& table) {
    table.Add("system_rows", [](EvalContext&, Args a, Datum* out) {
      if (!a[0].is_null() && a[0].as_int() >= 0) return SetInt(a[0].as_int(), out);
      return Status(Code::kInvalidArgument, "2202H",
                    a[0].is_null() ? "TABLESAMPLE parameter cannot be null" : "sample size must not be negative");
    });
  };
  return {kSystemRowsExtension, kRows, {}, add};
}

}  // namespace orrery::sql
