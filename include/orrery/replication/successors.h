// The standbys and migration targets that can be promoted in this cluster's place (docs/design/operations.md).
#pragma once

#include <string>
#include <vector>

#include "orrery/services/data_sources.h"

namespace orrery::replication {

struct Successor {
  std::string id;
  std::string database;     // empty: it follows the whole cluster
  std::string application;  // the name with which it connects
  int64_t contact = 0;      // changes whenever it shows that it still follows
  bool operator==(const Successor&) const = default;
};

// Omits those of a cluster or database that refuses writes for longer than a pause, and a former primary.
StatusOr<std::vector<Successor>> ListSuccessors(const runtime::Context& context, kv::Database& database,
                                                sql::Catalog& catalog);

}  // namespace orrery::replication
