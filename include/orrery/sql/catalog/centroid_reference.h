// What IndexDescriptor::centroids holds in place of the centroids if these are stored as rows of the index
// (docs/formats/vector_indexes.md). Pure.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string>

#include "orrery/kv/api/cluster_version.h"
#include "orrery/sql/catalog/schema_objects.h"
#include "orrery/sql/types/vector_lists.h"

namespace orrery::sql {

// From this cluster version on, new centroids are rows, and nodes run parts of each other's searches.
inline constexpr kv::Feature kCentroidRows{26};

struct CentroidReference {
  static constexpr uint64_t kMarker = UINT64_MAX;
  uint64_t vectors = 0;       // when the centroids were chosen
  uint64_t marker = kMarker;  // where the older format has the dimensions
  uint64_t lists = 0;
  uint64_t bytes = 0;
  uint64_t checksum = 0;

  // None if the index has no centroids, or has them in its descriptor.
  static std::optional<CentroidReference> Of(const IndexDescriptor& index) {
    CentroidReference out;
    if (index.centroids.size() != sizeof out) return std::nullopt;
    std::memcpy(&out, index.centroids.data(), sizeof out);
    return out.marker == kMarker ? std::optional(out) : std::nullopt;
  }
  std::string Encode() const { return {reinterpret_cast<const char*>(this), sizeof *this}; }
};

// The lists whose centroids the descriptor holds itself. There is one if it holds none.
inline VectorLists FlatListsOf(const IndexDescriptor& index) {
  return VectorLists(CentroidReference::Of(index) ? std::string_view() : index.centroids);
}

inline uint64_t CountVectorLists(const IndexDescriptor& index) {
  const std::optional<CentroidReference> reference = CentroidReference::Of(index);
  return reference ? reference->lists : FlatListsOf(index).size();
}

}  // namespace orrery::sql
