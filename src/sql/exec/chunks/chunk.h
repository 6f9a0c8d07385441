// A Chunk holds some columns of consecutive rows of a table or index. It began as an original, which was copied from
// the store or is in a file, and has since taken in changes. Immutable once it is shared; a copy shares the values.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/kv/api/span_image.h"
#include "sql/exec/chunks/column_edits.h"
#include "sql/exec/chunks/column_file.h"
#include "sql/exec/fragments/fragment.h"

namespace orrery::sql::columnar {

inline constexpr size_t kChunkRows = 8 * kBatchRows;
inline constexpr size_t kChunkBytes = size_t{3} << 20U;

struct ChunkChanges {
  KvBlock rows;  // a pair for each edit, in key order
  std::vector<RowEdit> edits;
};

struct Chunk {
  kv::Span span;
  std::shared_ptr<const kv::SpanImage> image =
      {};                                      // null: the rows are those of one snapshot, or only the span is known
  kv::ImageMark mark = {};                     // of `changes`
  ColumnFilePtr file = {};                     // of the original; may be null
  std::shared_ptr<const ChunkKeys> keys = {};  // of the original; null until they are loaded from the file
  std::shared_ptr<const ChunkChanges> changes = {};  // to the original; may be null
  std::map<std::string, VectorPtr> columns = {};     // by ColumnIdentity, with the changes applied
  size_t size = 0;
  uint64_t hash = 0;       // of the original's keys and values
  uint64_t row_bytes = 0;  // likewise

  static Chunk OfFile(ColumnFilePtr file);
  uint64_t value_bytes() const;  // of the memory that eviction frees
  uint64_t other_bytes() const;
  // Whether they are in memory or in the file.
  bool HasColumnsOf(const Fragment& fragment) const;
  void DropColumnsExceptOf(const Fragment& fragment);
};
using ChunkPtr = std::shared_ptr<const Chunk>;

// All that a column's values depend on, beside the stored rows. Schema changes therefore need no invalidation.
std::string ColumnIdentity(const ColumnDescriptor& column);
// Of the table's columns that the fragment reads.
std::vector<uint32_t> ScannedOrdinals(const Fragment& fragment);
uint64_t HashRows(const KvBlock& rows, uint64_t seed);

// These three return Unimplemented if they need a value that is stored apart from its row.
// Decodes the columns that the fragment reads, and those of `previous` if there is one.
StatusOr<Chunk> DecodeChunk(const KvBlock& rows, const Fragment& fragment, const Chunk* previous, uint64_t hash_seed);
// Adds columns of the original, by their ordinals.
Status AddOriginalColumns(Chunk& chunk, const Fragment& fragment, const std::map<uint32_t, VectorPtr>& columns);
// Applies differences (span_image.h). It may drop columns that the fragment does not read. Precondition: has its keys.
Status FoldDifferences(Chunk& chunk, const KvBlock& differences, const Fragment& fragment);

// The rows in `span`, as the fragment's scan returns them. Precondition: it has its keys, unless `span` is its own.
std::vector<ColumnBatch> ReadChunk(const Chunk& chunk, const kv::Span& span, const Fragment& fragment);
// False if the minimum and maximum of a column show that a filter or a join drops all rows.
bool MayContribute(const Chunk& chunk, const Fragment& fragment);

}  // namespace orrery::sql::columnar
