// RowRestore coordinates the span work of a restore: it loads the rows of the restored storages, and reads them back.
// Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "backup/restore_progress.h"
#include "backup/restored_rows.h"
#include "orrery/runtime/sync.h"

namespace orrery::backup {

// One storage on its way.
struct StorageCopy {
  explicit StorageCopy(const sql::RestoredStorage& restored)
      : storage(restored), read(*restored.table), translated(read), stored(read) {}

  sql::RestoredStorage storage;
  StorageTotals read;        // from the backup
  StorageTotals translated;  // what this attempt has written, if the storage has a translator
  StorageTotals stored;      // after RowRestore::ReadBack
};

struct RestoreSource {
  Repository& repository;
  const Place& place;
  const std::vector<Manifest>& chain;
  Timestamp to;
};

class RowRestore {
 public:
  // All must outlive it. `copies` are ordered by `from_prefix`.
  RowRestore(const runtime::Context& context, const ServiceDeps& deps, const RestoreSource& source,
             std::vector<StorageCopy>& copies)
      : context_(context), deps_(deps), source_(source), copies_(copies), coordinator_(deps.database, deps.workers) {}

  // Loads what `progress` lacks of the backup's `spans`. Without `progress` it only reads. `observer` gets no phase.
  Status Load(const std::vector<kv::Span>& spans, RestoreProgress* progress, const Observer& observer);
  // `pace` is called after each block.
  Status ReadBack(const std::function<void()>& pace);

 private:
  using Prefix = std::string sql::RestoredStorage::*;
  // The copies whose `prefix` overlaps the spans, in its order.
  std::vector<RowTarget> TargetsIn(const std::vector<kv::Span>& spans, Prefix prefix) const;
  RestoreSpec SpecOf(const std::vector<kv::Span>& spans) const;
  bool IsWithinTranslated(const std::string& key) const;
  std::vector<jobs::SpanPiece> Cut(const std::vector<kv::Span>& spans, uint64_t piece_bytes) const;
  std::vector<jobs::SpanPiece> Divide(const std::vector<kv::Span>& spans) const;
  // Spreads the new storages over the nodes, and chooses each piece's nodes by where its rows go.
  void ChooseNodes(std::vector<jobs::SpanPiece>& pieces) const;
  Status AddSums(const std::vector<TableTotals>& sums, StorageTotals StorageCopy::*totals);

  const runtime::Context& context_;
  const ServiceDeps& deps_;
  const RestoreSource source_;
  std::vector<StorageCopy>& copies_;
  const jobs::SpanCoordinator coordinator_;
  bool is_dry_run_ = false;
  bool is_resumed_ = false;
  runtime::Mutex mutex_{"row_restore"};  // guards the totals `read` and `stored` while pieces run
};

}  // namespace orrery::backup
