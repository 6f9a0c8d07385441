// ChunkReader gets the rows of one fragment at its snapshot, chunk by chunk: from the cache or a column file with the
// changes since, from a fresh image, or else from a plain scan. Thread-safe; a morsel belongs to one task.
#pragma once

#include <memory>
#include <string>

#include "sql/exec/chunks/chunk.h"

namespace orrery::sql::columnar {

// The work for one piece. It passes through the methods below in their order, and each may shorten its span.
struct Morsel {
  kv::Span span;
  uint64_t number = 0;
  ChunkPtr cached = {};
  std::shared_ptr<const kv::SpanImage> image = {};  // a fresh one, which replaces `cached`
  KvBlock rows = {};                                // of the image or the scan
  KvBlock differences = {};
  bool is_read = false;  // its span has been scanned
};

class ChunkReader {
 public:
  // The references must outlive it.
  ChunkReader(QueryEngine& engine, const Fragment& fragment, const kv::BatchHeader& header);

  bool IsLeaseholder(std::string_view key) const;
  // Finds the end of one chunk. The next morsel of the span cannot begin before this returns.
  Status Delimit(const runtime::Context& context, Morsel& morsel);
  Status Validate(const runtime::Context& context, Morsel& morsel);
  // Does not wait for other tasks. The result has the fragment's columns if it MayContribute. It is null if a column
  // file could not be read: the morsel must then be validated again. Unimplemented if a value is stored apart.
  StatusOr<ChunkPtr> Materialize(Morsel& morsel, FragmentWork& work);
  // Has a column file built for a materialized chunk, if it needs one.
  void OrderFile(const runtime::Context& context, const Morsel& morsel, const Chunk& chunk);

 private:
  Timestamp read_ts() const { return header_.txn ? header_.txn->read_ts : header_.ts; }
  bool UsesCache() const;
  kv::ImageSource::Limits LimitsOf(const Morsel& morsel) const;
  kv::ImageSource::Limits LimitsWithSlack(const Morsel& morsel) const;
  Status FindLeaseholder(const runtime::Context& context, const std::string& key);
  bool Capture(const runtime::Context& context, const kv::Span& span, kv::ImageSource::Limits limits, Morsel& morsel);
  bool MakeUsable(const runtime::Context& context, Morsel& morsel);
  Status OpenFile(const runtime::Context& context, Morsel& morsel);
  Status Scan(const runtime::Context& context, const kv::ScanBase* base, Morsel& morsel);
  StatusOr<ChunkPtr> Decode(Morsel& morsel);
  StatusOr<ChunkPtr> LoadFromFile(const ChunkPtr& chunk, bool needs_keys, FragmentWork& work);

  const QueryEngineOptions& node_;
  QueryEngine::Parts& parts_;
  const Fragment& fragment_;
  const kv::BatchHeader& header_;
};

}  // namespace orrery::sql::columnar
