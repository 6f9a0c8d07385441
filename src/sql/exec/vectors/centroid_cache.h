// CentroidCache holds the centroids that this node has recently read (centroid_source.h). Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "orrery/runtime/sync.h"
#include "orrery/sql/exec/lru_map.h"
#include "sql/exec/vectors/centroid_tree.h"

namespace orrery::sql {

class CentroidCache {
 public:
  using TreePtr = std::shared_ptr<const CentroidTree>;  // null: the index has no rows of centroids

  std::optional<TreePtr> Find(const std::string& key) {
    const runtime::MutexLock lock(mutex_);
    const auto at = trees_.entries().find(key);
    return at == trees_.entries().end() ? std::nullopt : std::optional(trees_.Use(at));
  }
  void Put(const std::string& key, const TreePtr& tree) {
    const runtime::MutexLock lock(mutex_);
    trees_.Put(key, tree, tree ? tree->bytes().size() : 0);
  }

 private:
  runtime::Mutex mutex_{"centroid cache"};
  columnar::LruMap<TreePtr> trees_ ABSL_GUARDED_BY(mutex_){3 * CentroidTree::kBytesMax};
};

}  // namespace orrery::sql
