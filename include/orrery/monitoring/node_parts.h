// What a node shows of itself to its monitor and to requests for its status. Plain data.
#pragma once

#include <cstdint>
#include <string>

#include "orrery/kv/store/store.h"

namespace orrery::kv {
class Membership;
}

namespace orrery::monitoring {

// What a node has of itself: little while it starts, or waits for something.
struct StatusParts {
  kv::NodeDescriptor self;
  std::string cluster_id;
  const kv::Membership* membership = nullptr;  // null: not there yet
  const kv::Store* store = nullptr;            // null: not there yet
  size_t sql_connections = 0;
  bool ready = false;
  std::string store_key = {};
};

// For metrics; 0: not known.
struct NodeUsage {
  uint64_t memory_bytes = 0;     // of the process
  uint64_t disk_free_bytes = 0;  // of the store's disk
  uint64_t disk_used_bytes = 0;  // by whomever
  double cpu_seconds = 0;
  double cpus = 1;
  double system_seconds = 0;  // the part of cpu_seconds in the kernel
  uint64_t memory_bytes_peak = 0;
};

}  // namespace orrery::monitoring
