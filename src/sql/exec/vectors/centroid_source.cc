#include "sql/exec/vectors/centroid_source.h"

#include <optional>

#include "orrery/base/hash.h"
#include "orrery/sql/catalog/centroid_reference.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/workspace.h"
#include "sql/exec/fragments/engine_parts.h"
#include "sql/exec/vectors/centroid_cache.h"
#include "sql/exec/vectors/vector_keys.h"

namespace orrery::sql {
namespace {

Status CorruptCentroids(const Table::Index& index) {
  return Status(Code::kDataLoss, "XX002", "index \"" + index.descriptor.name + "\" has corrupt centroids")
      .WithHint("Please REINDEX it.");
}

// A storage may have begun without the rows, as after CREATE TABLE … LIKE. It then has no entries in their lists.
Status CheckNoTreeLists(const CentroidSource::Read& read, const Table::Index& index) {
  kv::Batch batch;
  batch.Scan({SpanOfVectorList(index, kFirstTreeList).start, SpanOfVectorList(index, kListOfNulls).start});
  batch.max_keys = 1;
  RETURN_IF_ERROR(read(batch));
  return std::get<kv::ScanResponse>(batch.responses[0]).rows.empty() ? OkStatus() : CorruptCentroids(index);
}

StatusOr<CentroidCache::TreePtr> ReadCentroidRows(const CentroidSource::Read& read, const Table::Index& index,
                                                  const CentroidReference& reference) {
  constexpr uint64_t kPageBytes = uint64_t{2} << 20U;
  std::string bytes;
  for (std::optional rest = kv::Span{KeyOfCentroidRow(index, 1), KeyOfCentroidRow(index, UINT32_MAX)};
       rest && bytes.size() < reference.bytes;) {
    kv::Batch batch;
    batch.Scan(*rest);
    batch.max_bytes = kPageBytes;
    RETURN_IF_ERROR(read(batch));
    const auto& page = std::get<kv::ScanResponse>(batch.responses[0]);
    for (auto row = page.rows.Begin(); bytes.size() < reference.bytes && row.Next();) bytes += row.value();
    rest = page.resume;
  }
  if (bytes.empty()) {
    RETURN_IF_ERROR(CheckNoTreeLists(read, index));
    return CentroidCache::TreePtr();
  }
  if (Hash64(bytes) != reference.checksum) return CorruptCentroids(index);
  bytes.shrink_to_fit();
  ASSIGN_OR_RETURN(CentroidTree tree, CentroidTree::Decode(std::move(bytes)));
  return std::make_shared<const CentroidTree>(std::move(tree));
}

}  // namespace

Status CentroidSource::ReadLatest(const runtime::Context& context, kv::Database& database, kv::Batch& batch) {
  constexpr int kReadsMax = 8;  // a clock's uncertainty calls for a later read
  for (int reads = 1;; ++reads) {
    const Status status = database.Read(context, batch);
    if (!IsRetryable(status) || reads == kReadsMax) return ToSqlError(status);
  }
}

StatusOr<const CentroidTree*> CentroidSource::Find(const Table::Index& index) {
  const std::optional<CentroidReference> reference = CentroidReference::Of(index.descriptor);
  if (!reference) return static_cast<const CentroidTree*>(nullptr);
  for (const Known& known : known_)
    if (known.key_prefix == index.key_prefix && known.reference == index.descriptor.centroids) return known.tree.get();
  if (!read_) return InternalError("the entries of a vector index are computed without a source of centroids");
  QueryEngine* const engine = workspace_ != nullptr ? workspace_->engine : nullptr;
  const std::string key = index.descriptor.centroids + index.key_prefix;
  std::optional<CentroidCache::TreePtr> tree = engine != nullptr ? engine->parts().centroids.Find(key) : std::nullopt;
  if (!tree) {
    ASSIGN_OR_RETURN(tree, ReadCentroidRows(read_, index, *reference));
    if (engine != nullptr) engine->parts().centroids.Put(key, *tree);
  }
  known_.push_back({index.key_prefix, index.descriptor.centroids, std::move(*tree)});
  return known_.back().tree.get();
}

}  // namespace orrery::sql
