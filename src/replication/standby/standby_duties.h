// A primary's duties are its subscriptions, schedules and archive. A standby stores a copy with each position, and
// takes them over with the writes (docs/design/standby.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup/archive.h"
#include "orrery/backup_jobs/schedule_rules.h"
#include "orrery/replication/subscription_state.h"
#include "orrery/services/data_sources.h"

namespace orrery::replication {

inline constexpr std::string_view kDutiesRecord = "standby_duties";  // docs/formats/keys.md

struct StandbyDuties {
  Timestamp as_of;  // the copy is valid only if this is the standby's position; an earlier release does not update it
  std::vector<SubscriptionState> subscriptions;
  std::vector<SubscribedTables> tables;
  backup::ArchiveSettings archive;
  backup_jobs::BackupSchedules backups, rehearsals;
  std::vector<std::string> immovable;  // descriptions of what depends on the primary's own timestamps
  bool is_fenced = false;
  std::vector<std::string> standbys;
  // Of a source that is no primary itself: the cluster that accepts its writes, and how far it has followed that one.
  std::string upstream;
  Timestamp upstream_position;
  template <class V>
  void Visit(V& v) {
    v(1, as_of);
    v(2, subscriptions);
    v(3, tables);
    v(4, archive);
    v(5, backups);
    v(6, rehearsals);
    v(7, immovable);
    v(8, is_fenced);
    v(9, standbys);
    v(10, upstream);
    v(11, upstream_position);
  }
};

StatusOr<StandbyDuties> ReadDuties(const runtime::Context& context, const services::DataSources& sources, Timestamp at);

// The position of the subscription that all standbys have; unlimited without any. If the publisher retains what
// follows it, the subscription survives a failover. A standby that is five minutes behind no longer counts.
StatusOr<pgoutput::Lsn> PositionOfStandbys(const runtime::Context& context, kv::Database& database,
                                           const SubscriptionState& subscription);

struct DutyList {
  std::vector<std::string> movable, left_behind;
};
// What DutyChange::Take would do with them now.
StatusOr<DutyList> ListDuties(const runtime::Context& context, const services::DataSources& sources,
                              const StandbyDuties& duties);

// Changes this cluster's duties in the transaction that changes its role. The arguments must outlive it.
class DutyChange {
 public:
  DutyChange(const runtime::Context& context, const services::DataSources& sources, kv::Txn& txn)
      : context_(context), sources_(sources), txn_(txn) {}

  // The cluster's own archive, and its schedules of the same names, take precedence. Returns the jobs to launch.
  StatusOr<std::vector<jobs::Record>> Take(const StandbyDuties& duties) const;
  // Moves the archive and the schedules that the new primary also has into the copy, from where Take can return them.
  Status Shed(const StandbyDuties& of_primary) const;
  // No running worker commits afterwards, so none confirms a position that the standby lacks.
  Status InterruptSubscriptions() const;
  Status ForgetSubscriptions() const;

 private:
  const runtime::Context& context_;
  const services::DataSources& sources_;
  kv::Txn& txn_;
};

}  // namespace orrery::replication
