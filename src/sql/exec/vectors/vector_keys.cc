#include "sql/exec/vectors/vector_keys.h"

#include <algorithm>
#include <utility>

#include "orrery/base/ordered_encoding.h"
#include "orrery/sql/catalog/centroid_reference.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/exec/vectors/centroid_tree.h"
#include "sql/exec/vectors/residual_code.h"

namespace orrery::sql {
namespace {

std::string KeyPartOfList(VectorListId list) {
  return (list < kFirstTreeList ? "" : KeyOfVectorList(uint16_t(list >> 16U))) + KeyOfVectorList(uint16_t(list));
}

std::string PrefixWithPart(const Table::Index& index, std::string_view part) {
  std::string prefix = index.key_prefix;
  AppendKeyColumn(prefix, oid::kBytea, Datum::Borrowed(part));
  return prefix;
}

}  // namespace

kv::Span SpanOfVectorList(const Table::Index& index, VectorListId list) {
  std::string prefix = PrefixWithPart(index, KeyPartOfList(list));
  std::string end = ordered::PrefixEnd(prefix);
  return {std::move(prefix), std::move(end)};
}

std::string KeyOfCentroidRow(const Table::Index& index, uint64_t number) {
  std::string key = PrefixWithPart(index, "");
  ordered::AppendUint(key, number);
  return key;
}

bool IsCentroidRow(const Table& table, std::string_view key) {
  return std::ranges::any_of(table.indexes, [&](const Table::Index& index) {
    return CentroidReference::Of(index.descriptor) && key.starts_with(PrefixWithPart(index, ""));
  });
}

VectorEntry EntryOfVector(const IndexDescriptor& index, const CentroidTree* tree, const IndexedVector& vector) {
  if (tree == nullptr || tree->dimensions() != vector.values().size())
    return {KeyPartOfList(FlatListsOf(index).ListOf(vector)), vector.Code()};
  const uint32_t list = tree->ListOf(vector.values()).list;
  const bool is_residual = HasResidualCodes(vector.metric(), tree->dimensions());
  return {KeyPartOfList(kFirstTreeList + list),
          is_residual ? ResidualCode(vector.values(), tree->Centroid(list)) : vector.Code()};
}

}  // namespace orrery::sql
