#include "orrery/sql/catalog/table_locks.h"

#include <map>
#include <tuple>

#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/txn_owner.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::sql {
namespace {

std::string TableLockPrefix() {
  constexpr uint64_t kTableLockIndex = 16;  // of the lease table
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, kLeaseTableId.value(), kTableLockIndex);
  return key;
}

TableLockMode WeakModeOf(kv::LockStrength strength) {
  if (strength == kv::LockStrength::kKeyShared) return TableLockMode::kAccessShare;
  return strength == kv::LockStrength::kShared ? TableLockMode::kRowShare : TableLockMode::kRowExclusive;
}

}  // namespace

bool ModesConflict(TableLockMode a, TableLockMode b) {
  constexpr std::string_view kConflicts[] = {".......x", "......xx", "....xxxx", "...xxxxx",
                                             "..xx.xxx", "..xxxxxx", ".xxxxxxx", "xxxxxxxx"};
  return kConflicts[size_t(a) - 1][size_t(b) - 1] == 'x';
}

std::string_view LockModeName(TableLockMode mode) {
  constexpr std::string_view kNames[] = {
      "AccessShareLock", "RowShareLock",          "RowExclusiveLock", "ShareUpdateExclusiveLock",
      "ShareLock",       "ShareRowExclusiveLock", "ExclusiveLock",    "AccessExclusiveLock"};
  return kNames[size_t(mode) - 1];
}

std::string TableLockKey::Encode() const {
  std::string key = TableLockPrefix();
  for (const uint64_t part : {table.value(), uint64_t(kind), uint64_t(mode)}) ordered::AppendUint(key, part);
  return key;
}

std::optional<TableLockKey> TableLockKey::Decode(std::string_view key) {
  const std::string prefix = TableLockPrefix();
  if (!key.starts_with(prefix)) return std::nullopt;
  key.remove_prefix(prefix.size());
  uint64_t parts[3] = {};
  for (uint64_t& part : parts)
    if (!ordered::ReadUint(key, part)) return std::nullopt;
  if (parts[2] == 0 || parts[2] > uint64_t(TableLockMode::kAccessExclusive)) return std::nullopt;
  return TableLockKey{DescriptorId(parts[0]), Kind(parts[1]), TableLockMode(parts[2])};
}

kv::LockStrength ReportedStrength(TableLockMode mode) {
  switch (mode) {
    case TableLockMode::kAccessShare:
    case TableLockMode::kShareUpdateExclusive: return kv::LockStrength::kKeyShared;
    case TableLockMode::kRowExclusive:
    case TableLockMode::kExclusive: return kv::LockStrength::kNoKeyExclusive;
    case TableLockMode::kAccessExclusive: return kv::LockStrength::kExclusive;
    default: return kv::LockStrength::kShared;
  }
}

std::vector<TableLock> TableLocksIn(const std::vector<kv::LockReport>& reports) {
  using enum TableLockKey::Kind;
  std::map<std::tuple<DescriptorId, uint32_t, TableLockMode>, bool> granted;
  for (const kv::LockReport& report : reports) {
    const std::optional<TableLockKey> key = TableLockKey::Decode(report.key);
    if (!key) continue;
    const uint32_t pid = kv::OwnerOf(report.txn.id);
    // A strong mode has its KV lock while it still waits for the holders of weak modes.
    if (key->kind == kWanted) granted[{key->table, pid, key->mode}] = false;
    if (report.granted == 0) continue;
    if (key->kind == kUsers) granted.try_emplace({key->table, pid, WeakModeOf(report.strength)}, true);
    if (key->kind == kJob) granted.try_emplace({key->table, pid, TableLockMode::kShareUpdateExclusive}, true);
    if (key->kind == kHeld && report.durability == kv::LockDurability::kReplicated)
      granted.try_emplace({key->table, IsWeak(key->mode) ? 0 : pid, key->mode}, true);
  }
  std::vector<TableLock> locks;
  for (const auto& [lock, is_granted] : granted)
    locks.push_back({std::get<0>(lock), std::get<1>(lock), std::get<2>(lock), is_granted});
  return locks;
}

}  // namespace orrery::sql
