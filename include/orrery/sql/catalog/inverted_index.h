// Which indexes are inverted (docs/design/indexes.md). Whatever their columns, their one key part is a bytea.
#pragma once

#include <algorithm>

#include "orrery/sql/catalog/schema_objects.h"
#include "orrery/sql/types/inverted_keys.h"
#include "orrery/sql/types/vector_lists.h"

namespace orrery::sql {

// kNone for a scalar, which has one key even in an inverted index.
inline InvertedClass InvertedClassOf(const IndexPart& part) { return InvertedClassNamed(part.operator_class); }
inline bool IsInvertedPart(const IndexPart& part) { return InvertedClassOf(part) != InvertedClass::kNone; }
inline bool IsInverted(const IndexDescriptor& index) { return std::ranges::any_of(index.parts, IsInvertedPart); }
// Nullopt unless it is a vector index.
inline std::optional<VectorMetric> MetricOf(const IndexDescriptor& index) {
  return index.declared_method.empty() ? std::nullopt : MetricOfClass(index.parts[0].operator_class);
}
// The value of a vector index's column as a vector. Precondition: not NULL.
inline Datum VectorFor(const IndexDescriptor& index, const Datum& value) {
  return AsVector(TypeOfVectorClass(index.parts[0].operator_class), value);
}

}  // namespace orrery::sql
