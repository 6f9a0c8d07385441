// Keys of inverted indexes (GIN): several of each value, one for each part that a query may ask for
// (docs/design/indexes.md, "Inverted indexes"). Most are hashes: who finds a row by one tests the condition itself.
// Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// PostgreSQL's operator classes for "gin". The names are stored in descriptors. kDeclared stands for those of
// vectors and shapes, which answer no condition. Vector indexes have keys of their own (vector_lists.h).
enum class InvertedClass : uint8_t { kNone, kArray, kJsonb, kJsonbPaths, kTrigrams, kHstore, kLexemes, kDeclared };
InvertedClass InvertedClassNamed(std::string_view operator_class);
// Its class for a type, "" if there is none: array_ops, jsonb_ops.
std::string_view DefaultInvertedClass(Oid type);
// Whether an index on that type may have the class.
bool TakesInvertedClass(Oid type, InvertedClass of);

// Of a value that is not NULL: ascending, each once. The first, an empty one, is that of all values.
std::vector<std::string> InvertedKeys(InvertedClass of, const Datum& value);

// `column op value`: the function that makes of `value` a key, bytea, which all values have that pass; NULL: none
// passes. Null: the class does not answer the operator. `&&` and `?|` require an array of one element that is not
// NULL.
const Function* InvertedKeyFunction(InvertedClass of, std::string_view op);

// In an index of several columns, each key begins with the position of its column.
std::string KeyInColumn(size_t position, std::string_view key);
const Function& KeyInColumnFunction();  // (bytea, int4)
// The key of a scalar that is not NULL in such an index.
std::string InvertedKeyOfScalar(Oid type, const Datum& value);
const Function& InvertedKeyOfScalarFunction();  // (any, oid of the column's type)

}  // namespace orrery::sql
