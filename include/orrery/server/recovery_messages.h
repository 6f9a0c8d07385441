// What `dbctl dr` asks of the nodes that survived a disaster (docs/formats/admin_messages.md). Plain data.
#pragma once

#include "orrery/base/hash.h"
#include "orrery/kv/store/salvage.h"
#include "orrery/runtime/transport.h"

namespace orrery::server {

struct StoredTable {
  std::string name;  // database.schema.table
  kv::Span span;
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, span);
  }
};

struct SurvivorReport {
  std::string cluster_id;
  kv::StoreSurvey store;
  std::vector<kv::NodeDescriptor> known_nodes;
  std::vector<StoredTable> tables;  // empty without a replica of the catalog
  bool in_recovery_mode = false;
  template <class V>
  void Visit(V& v) {
    v(1, cluster_id);
    v(2, store);
    v(3, known_nodes);
    v(4, tables);
    v(5, in_recovery_mode);
  }
};

inline uint64_t FingerprintOf(const SurvivorReport& report) {
  return Hash64(report.cluster_id + wire::Encode(report.store));
}

// Every step may be repeated. All but kSurvey need `dbserver start --recovery`, and return an empty report.
struct RecoveryRequest {
  enum class Step : uint8_t {
    kSurvey = 0,
    kSave = 1,     // copies the store; fails if it has changed since the plan
    kRewrite = 2,  // applies `ranges` to the saved state
    kStart = 3,    // leaves recovery mode
    kUndo = 4,     // sets the store aside, and returns to the saved state
  };
  Step step = Step::kSurvey;
  std::string new_cluster_id;  // also identifies the recovery
  std::vector<kv::SalvagedRange> ranges;
  std::vector<kv::NodeDescriptor> survivors;
  uint64_t fingerprint = 0;  // of the report that the plan was made from
  template <class V>
  void Visit(V& v) {
    v(1, step);
    v(2, new_cluster_id);
    v(3, ranges);
    v(4, survivors);
    v(5, fingerprint);
  }
};

}  // namespace orrery::server
