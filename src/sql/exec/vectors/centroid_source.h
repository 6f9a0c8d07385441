// A CentroidSource reads the centroids that vector indexes store as rows, for one statement or one task of a job. These
// rows are committed before the index's first entry is computed, and never change. They can therefore be read outside
// the transaction, and cached without invalidation. Not thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

class CentroidTree;
struct Workspace;

class CentroidSource {
 public:
  using Read = std::function<Status(kv::Batch&)>;
  CentroidSource() = default;  // for callers that compute no index entries
  // The workspace has the node's cache, and may be null.
  explicit CentroidSource(Read read, const Workspace* workspace = nullptr)
      : read_(std::move(read)), workspace_(workspace) {}
  // Reads outside any transaction. The arguments must outlive it.
  CentroidSource(const runtime::Context& context, kv::Database& database, const Workspace* workspace = nullptr)
      : CentroidSource([&context, &database](kv::Batch& batch) { return ReadLatest(context, database, batch); },
                       workspace) {}
  static Status ReadLatest(const runtime::Context& context, kv::Database& database, kv::Batch& batch);

  // Null if the index has no such rows. Otherwise it lives as long as this object. XX002 if they are corrupt.
  StatusOr<const CentroidTree*> Find(const Table::Index& index);

 private:
  struct Known {
    std::string key_prefix;
    std::string reference;
    std::shared_ptr<const CentroidTree> tree;
  };

  Read read_;
  const Workspace* workspace_ = nullptr;
  std::vector<Known> known_;
};

}  // namespace orrery::sql
