// The keys and entries of vector indexes (docs/formats/vector_indexes.md). Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "orrery/kv/api/keys.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/types/vector_lists.h"

namespace orrery::sql {

class CentroidTree;

// A list of VectorLists, kListOfNulls, or kFirstTreeList plus a list of the CentroidTree.
using VectorListId = uint32_t;
inline constexpr VectorListId kFirstTreeList = 1U << 31U;

kv::Span SpanOfVectorList(const Table::Index& index, VectorListId list);

// The rows of centroids are numbered from 1.
std::string KeyOfCentroidRow(const Table::Index& index, uint64_t number);
// Whether the key is that of such a row in one of the table's indexes.
bool IsCentroidRow(const Table& table, std::string_view key);

struct VectorEntry {
  std::string list;  // the key part
  std::string code;
};
// `tree` is from CentroidSource::Find.
VectorEntry EntryOfVector(const IndexDescriptor& index, const CentroidTree* tree, const IndexedVector& vector);

}  // namespace orrery::sql
