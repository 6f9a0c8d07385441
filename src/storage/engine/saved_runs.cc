#include "orrery/storage/engine/saved_runs.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/storage/store_records.h"

namespace orrery::storage {
namespace {

constexpr std::string_view kSavedRunsName = "deleted_runs";

struct SavedRuns {
  uint64_t sequence = 0;  // Engine::LastSequence after this record is written
  std::vector<DeletedRun> runs;
  template <class V>
  void Visit(V& v) {
    v(1, sequence);
    v(2, runs);
  }
};

}  // namespace

Status SaveDeletedRuns(CachedEngine& engine) {
  const SavedRuns saved{engine.LastSequence() + 1, engine.deleted_runs().All()};
  if (saved.runs.empty()) return OkStatus();
  WriteBatch batch;
  PutLocalRecord(batch, kSavedRunsName, wire::Encode(saved));
  return engine.Write(batch, SyncMode::kSync);
}

// The deletion is synced, because an ingested file can survive a crash without advancing the sequence number.
Status RestoreDeletedRuns(CachedEngine& engine) {
  ASSIGN_OR_RETURN(const std::optional<std::string> record, ReadLocalRecord(engine, kSavedRunsName));
  if (!record) return OkStatus();
  SavedRuns saved;
  RETURN_IF_ERROR(wire::Decode(*record, saved));
  const bool is_current = saved.sequence == engine.LastSequence();
  WriteBatch batch;
  batch.Delete(ColumnFamily::kState, StoreLocalKey(kSavedRunsName));
  RETURN_IF_ERROR(engine.Write(batch, SyncMode::kSync));
  if (is_current) engine.deleted_runs().Restore(saved.runs);
  return OkStatus();
}

}  // namespace orrery::storage
