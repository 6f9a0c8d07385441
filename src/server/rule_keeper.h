// RuleKeeper supplies a node's placement policy with the catalog's rules. It reads them only after a sign of change, so
// that an idle catalog stays quiesced: a schema change here, a peer's report of one, or the loss of a peer that may not
// have reported it. Thread-safe.
#pragma once

#include "orrery/kv/client/database.h"
#include "orrery/kv/client/global_spans.h"
#include "orrery/kv/placement/placement.h"

namespace orrery::server {

class RuleKeeper {
 public:
  // The arguments outlive it.
  RuleKeeper(const kv::Membership& membership, const kv::ClusterVersion& version, kv::Database& database,
             kv::MembershipPlacement& placement, kv::GlobalSpans& global_spans)
      : membership_(membership),
        version_(version),
        database_(database),
        placement_(placement),
        global_spans_(global_spans) {}

  void Run(const runtime::Context& context);
  void OnSchemaChange(bool has_placement);
  // The catalog's current rules, without waiting for Run.
  StatusOr<kv::RuleMap> Read(const runtime::Context& context);
  Timestamp changed() const { return {changed_ns_, 0}; }  // for NodeLoad

 private:
  StatusOr<std::shared_ptr<const kv::SpanRules>> Load(const runtime::Context& context);

  const kv::Membership& membership_;
  const kv::ClusterVersion& version_;
  kv::Database& database_;
  kv::MembershipPlacement& placement_;
  kv::GlobalSpans& global_spans_;
  std::atomic<bool> is_outdated_{true};
  std::atomic<bool> has_rules_{true};  // or may have
  std::atomic<int64_t> changed_ns_{0};
};

}  // namespace orrery::server
