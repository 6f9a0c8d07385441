// Turn: which node does what one node at a time has to do about backups: its record of the cluster span says so until
// it expires. Two nodes may do it for a moment, which does no harm: they make the same backup twice. Thread-safe.
#pragma once

#include <cstdint>
#include <string_view>

#include "orrery/base/ids.h"
#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"

namespace orrery::backup_jobs {

inline constexpr std::string_view kBackupTurn = "backup_turn";
struct TurnRecord {
  NodeId node;
  int64_t until_wall_ns = 0;
  template <class V>
  void Visit(V& v) {
    v(1, node);
    v(2, until_wall_ns);
  }
};

class Turn {
 public:
  static constexpr Duration kLength = std::chrono::minutes(1);

  // `database` outlives it.
  Turn(kv::Database& database, NodeId node) : database_(database), node_(node) {}

  // Whether it is this node's. It stays that as long as the node asks more often than kLength. An error: nobody knows.
  StatusOr<bool> Take(const runtime::Context& context);

 private:
  kv::Database& database_;
  const NodeId node_;
};

}  // namespace orrery::backup_jobs
