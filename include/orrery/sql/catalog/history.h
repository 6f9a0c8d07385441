// History: how far back a table can be read AS OF SYSTEM TIME. So long its old versions stay, and so long its rows stay
// after DROP TABLE, TRUNCATE or a rewrite: four hours, or what WITH (history_seconds = …) says.
#pragma once

#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/time.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

inline constexpr Duration kUsualHistory = std::chrono::hours(4);  // as kv::StoreOptions::gc_ttl

Duration HistoryOf(const TableDescriptor& table);

struct TableHistory {
  kv::Span storage;
  Duration length;
  DescriptorId table = {};  // none: the storage was given up
  std::vector<DescriptorId> children = {};
};
// Of all tables, and of storages that were given up; by storage.
StatusOr<std::vector<TableHistory>> ListHistories(const runtime::Context& context, kv::Database& database);

// Erases storages that were given up longer ago than their history lasts; if a disk is short of room, all of them.
// Those that somebody reads or has to back up stay.
enum class Room : uint8_t { kEnough, kShort };
Status ClearKeptStorages(const runtime::Context& context, kv::Database& database, Room room);

}  // namespace orrery::sql
