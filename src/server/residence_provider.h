// ResidenceProvider prepares the key interval in which strict tables of certain locations are created
// (docs/design/residency.md). Every step is idempotent, so any node may repeat or complete it. Thread-safe.
#pragma once

#include <string>
#include <vector>

#include "orrery/kv/api/residence.h"
#include "orrery/kv/api/sender.h"
#include "orrery/sql/catalog/catalog.h"
#include "server/rule_keeper.h"

namespace orrery::server {

// Fails with 55000 if a standby follows the cluster, because a strict table would stop it.
Status CheckHasNoStandby(const runtime::Context& context, kv::Database& database, sql::Catalog& catalog);

// Fails if one of the keys lies in a residence that does not exist, whose ranges no node could repair or move.
Status CheckResidencesExist(const runtime::Context& context, kv::Database& database,
                            const std::vector<std::string>& keys);

class ResidenceProvider {
 public:
  // The arguments outlive it.
  ResidenceProvider(kv::Database& database, kv::Sender& sender, const kv::MembershipPlacement& placement,
                    RuleKeeper& rules)
      : database_(database), sender_(sender), placement_(placement), rules_(rules) {}

  // Returns once the residence has its own ranges, and all their replicas are in its locations. 55000 if these have
  // too few nodes.
  StatusOr<kv::ResidenceId> Provide(const runtime::Context& context, const kv::Residence& wanted) const;

 private:
  Status CheckNodes(const kv::Residence& wanted) const;
  StatusOr<kv::ResidenceId> Register(const runtime::Context& context, const kv::Residence& wanted) const;
  // Creates missing borders, and returns whether nothing is left to do.
  StatusOr<bool> Advance(const runtime::Context& context, kv::ResidenceId id, const kv::Residence& wanted) const;

  kv::Database& database_;
  kv::Sender& sender_;
  const kv::MembershipPlacement& placement_;
  RuleKeeper& rules_;
};

}  // namespace orrery::server
