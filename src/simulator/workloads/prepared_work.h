// Prepared work: transactions that clients have prepared (PREPARE TRANSACTION) and left, perhaps with their nodes.
// Whoever comes by ends them. None may be lost before that, and a commit must not be refused. A part of the bank's
// clients.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "orrery/kv/client/database.h"
#include "simulator/cluster.h"

namespace orrery::cli {

class PreparedWork {
 public:
  // What became of a transaction; `txn` is null if the answer was lost.
  using OnEnd = std::function<void(uint64_t id, bool committed, const kv::Txn* txn)>;
  PreparedWork(SimCluster& cluster, OnEnd on_end) : cluster_(cluster), on_end_(std::move(on_end)) {}

  // In the place of a commit. If Has(id) after that, `on_end` tells its outcome, once it was left.
  Status Prepare(ClientEnv& env, const runtime::Context& context, uint64_t id, kv::Txn& txn);
  bool Has(uint64_t id) const { return left_.contains(id); }
  void Leave(uint64_t id) { left_.at(id).is_busy = false; }

  // Whether there is one to end.
  bool has_left() const;
  void EndOne(ClientEnv& env);
  // When all faults are over. False: some are still there.
  bool EndAll(ClientEnv& env);

 private:
  struct Left {
    std::string state;  // kv::PreparedState
    int64_t since_ns = 0;
    bool commits = true;
    bool is_certain = false;  // its client was told that it is prepared
    bool is_tried = false;    // somebody has asked for its end
    bool is_busy = true;
  };
  static bool IsFree(const Left& left) { return !left.is_busy; }
  // True: it is over.
  bool End(ClientEnv& env, uint64_t id, Left& left);

  SimCluster& cluster_;
  const OnEnd on_end_;
  std::map<uint64_t, Left> left_;  // by id
};

}  // namespace orrery::cli
