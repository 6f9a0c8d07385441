// A recovery takes each range as its surviving replica has it, so range 1, the catalog and the rows may be of different
// times. These functions keep that from doing further harm later (docs/design/zones.md#salvage). They are thread-safe.
#pragma once

#include <cstdint>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/store/salvage.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {
class Database;
}

namespace orrery::server {

// What the lost part of the catalog may have defined, as far as one store's rows show it. docs/formats/storage.md.
struct RecentRows {
  struct Storage {
    DescriptorId id;
    uint64_t last_column = 0;
    template <class V>
    void Visit(V& v) {
      v(1, id);
      v(2, last_column);
    }
  };
  std::vector<Storage> storages;
  template <class V>
  void Visit(V& v) {
    v(1, storages);
  }
};

// What every recovery changes in range 1.
kv::SalvagedRecords RecordsOfRecovery();

// Adds the rows of `reader` that may be newer than the catalog. `replicas` are those that the recovery uses, on all
// stores. Corrupt data is skipped.
Status AddRecentRows(const storage::Reader& reader, const std::vector<kv::SurvivingReplica>& replicas,
                     RecentRows& rows);

// Before the node starts sessions or erases spans. Afterwards no ID or column number that is in use is assigned again,
// and no span of an existing table is due to be erased. It may be repeated.
Status RepairCatalog(const runtime::Context& context, kv::Database& database, const RecentRows& rows);

}  // namespace orrery::server
