#include "kv/replica/prepared_load.h"

#include <string>
#include <utility>

#include "kv/replica/command_effects.h"
#include "orrery/base/knobs.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/keys.h"
#include "orrery/storage/load.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv {

bool HoldsRows(std::string_view version_key) {
  constexpr uint64_t kRowsIndex = 1;  // docs/formats/rows.md
  std::string key;
  Timestamp ts;
  if (!storage::DecodeVersionKey(version_key, key, ts) || !key.starts_with(kTableDataStart)) return true;
  std::string_view rest = std::string_view(key).substr(kTableDataStart.size());
  uint64_t storage_id = 0;
  uint64_t index = 0;
  return !ordered::ReadUint(rest, storage_id) || !ordered::ReadUint(rest, index) || index == kRowsIndex;
}

Status PrepareLoad(ReplicaHost& host, storage::WriteBatch& effects, size_t new_rows, Proposal& proposal) {
  if (!host.limits().IsLargeLoad(effects.expanded_bytes())) return OkStatus();
  if (new_rows == 0 && effects.op_count() < Knob("raft.ingested_changes_min")) return OkStatus();
  auto load = storage::TakeLoad(effects);
  if (!load) return OkStatus();
  Status status;
  const bool all_new = load->row_count == new_rows;
  if (all_new || load->row_count >= Knob("raft.ingested_changes_min")) {
    proposal.command.new_rows = all_new && HoldsRows(load->first_key) ? LoadedVersions::kHot : LoadedVersions::kCold;
  }
  if (proposal.command.new_rows != LoadedVersions::kNone && !host.counters().is_disk_saturated) {
    auto prepared = host.engine().PrepareLoad(load->rows);
    status = prepared.status();
    if (prepared.ok()) proposal.load = std::move(*prepared);
  }
  load->rows.Append(effects);
  effects = std::move(load->rows);
  return status;
}

void SetEffects(ReplicaHost& host, storage::WriteBatch effects, Proposal& proposal) {
  Command& command = proposal.command;
  const bool compresses = command.new_rows != LoadedVersions::kNone && host.HasFeature(kCompressedEffects);
  if (std::optional<std::string> compressed = compresses ? CompressEffects(effects.bytes()) : std::nullopt) {
    command.effects = std::move(*compressed);
    command.is_compressed = true;
    proposal.effects = std::move(effects);
  } else {
    command.effects = std::move(effects).TakeBytes();
  }
}

}  // namespace orrery::kv
