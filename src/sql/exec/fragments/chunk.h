// A Chunk holds some columns of consecutive rows of a table or index. Immutable once it is shared.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/api/span_image.h"
#include "sql/exec/fragments/fragment.h"

namespace orrery::sql::columnar {

struct Chunk {
  std::unique_ptr<kv::SpanImage> image;  // null: the rows are those of one reader's snapshot
  std::string keys;                      // one after the other
  std::vector<uint32_t> key_ends;
  std::map<std::string, VectorPtr> columns;  // by ColumnIdentity
  uint64_t hash = 0;                         // of the keys and values
  uint64_t row_bytes = 0;                    // likewise

  size_t size() const { return key_ends.size(); }
  std::string_view KeyAt(size_t row) const;
  size_t LowerBound(std::string_view key) const;
  uint64_t bytes() const;
  // All rows as the fragment's scan returns them. Missing columns have no values.
  ColumnBatch ColumnsOf(const Fragment& fragment) const;
  bool HasColumnsOf(const Fragment& fragment) const;
};
using ChunkPtr = std::shared_ptr<const Chunk>;

// Decodes the columns that the fragment reads, and those of `previous` if there is one. This and ReadChunk return
// Unimplemented if they need a value that is stored apart from its row.
StatusOr<Chunk> DecodeChunk(const KvBlock& rows, const Fragment& fragment, const Chunk* previous, uint64_t hash_seed);
uint64_t HashRows(const KvBlock& rows, uint64_t seed);

// The chunk's rows in `span`, in key order and with the `differences` (span_image.h) applied, which may be empty.
StatusOr<std::vector<ColumnBatch>> ReadChunk(const Chunk& chunk, const kv::Span& span, const KvBlock& differences,
                                             const Fragment& fragment);
// False if the minimum and maximum of a column show that a filter or a join drops all rows.
bool MayContribute(const Chunk& chunk, const Fragment& fragment);

}  // namespace orrery::sql::columnar
