// RelationCache: the relations of all databases as this node last read them, decoded, and until when statements may go
// by that without another look.
//
// It is good for as long as the node's hold on roles and rights was when it was read (access_cache.h): until then
// everybody who commits a change of a relation tells the node before his client hears of it. What is read later decodes
// only the descriptors that have changed. Thread-safe.
#pragma once

#include <functional>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/access.h"
#include "sql/catalog/access/access_cache.h"
#include "sql/catalog/relations.h"

namespace orrery::sql {

// By id; dropped ones are left out.
struct StoredRelations {
  struct Entry {
    uint64_t hash = 0;  // of the record
    TablePtr table;
  };
  std::vector<Entry> entries;
};
using StoredRelationsPtr = std::shared_ptr<const StoredRelations>;
using NameOfSchema = std::function<std::string(DescriptorId)>;

// Whose relations are wanted, and by whose names.
struct RelationScope {
  uint64_t access_version = 0;
  DescriptorId database;
  DescriptorId temporary;  // the session's own schema; zero: none
  NameOfSchema name_of;
  std::function<bool(const TableDescriptor&)> includes;
};
// Those of the scope.
RelationsPtr SelectRelations(const StoredRelations& stored, const RelationScope& scope,
                             std::span<const TablePtr> virtual_tables);

class RelationCache {
 public:
  // All must outlive it.
  RelationCache(runtime::Runtime& runtime, kv::Database& db, const AccessCache& access)
      : runtime_(runtime), db_(db), access_(access) {}

  // As of now. `may_keep`: whether every node tells of its changes, which older releases do not.
  StatusOr<RelationsPtr> Find(const runtime::Context& context, const RelationScope& scope, bool may_keep,
                              std::span<const TablePtr> virtual_tables);
  // As `run` reads them.
  StatusOr<StoredRelationsPtr> Read(const runtime::Context& context, const RunBatch& run, const NameOfSchema& name_of);
  // Somebody has changed one.
  void Forget();

  // A period in which no change of a relation was committed. What a snapshot of that period shows is still current.
  struct QuietPeriod {
    Timestamp start;
    MonoTime end;
    uint64_t forgotten = 0;
  };
  // Returns `period` if it still lasts, and otherwise one that starts now.
  QuietPeriod Continue(const QuietPeriod& period);

 private:
  struct Selected {
    uint64_t access_version = 0;
    DescriptorId database;
    DescriptorId temporary;
    RelationsPtr relations;
  };
  StatusOr<StoredRelationsPtr> FindStored(const runtime::Context& context, const NameOfSchema& name_of, bool may_keep);

  runtime::Runtime& runtime_;
  kv::Database& db_;
  const AccessCache& access_;
  runtime::Mutex mutex_{"relation_cache"};
  StoredRelationsPtr known_ ABSL_GUARDED_BY(mutex_);        // what was read last
  MonoTime until_ ABSL_GUARDED_BY(mutex_);                  // it is as of now until then
  uint64_t forgotten_ ABSL_GUARDED_BY(mutex_) = 0;          // how often
  std::vector<Selected> selected_ ABSL_GUARDED_BY(mutex_);  // of `known_`
};

}  // namespace orrery::sql
