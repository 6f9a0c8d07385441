// Which indexes are inverted (docs/design/indexes.md). Their one key part is a bytea, no column of the table.
#pragma once

#include "orrery/sql/catalog/schema_objects.h"
#include "orrery/sql/types/inverted_keys.h"
#include "orrery/sql/types/vector_lists.h"

namespace orrery::sql {

inline InvertedClass InvertedClassOf(const IndexDescriptor& index) {
  return index.parts.size() == 1 ? InvertedClassNamed(index.parts[0].operator_class) : InvertedClass::kNone;
}
inline bool IsInverted(const IndexDescriptor& index) { return InvertedClassOf(index) != InvertedClass::kNone; }
// Nullopt unless it is a vector index.
inline std::optional<VectorMetric> MetricOf(const IndexDescriptor& index) {
  return index.declared_method.empty() ? std::nullopt : MetricOfClass(index.parts[0].operator_class);
}

}  // namespace orrery::sql
