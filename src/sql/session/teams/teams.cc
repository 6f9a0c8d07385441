#include "sql/session/teams/teams.h"

#include <algorithm>
#include <cmath>

#include "orrery/sql/catalog/team_settings.h"
#include "sql/session/teams/team_parameters.h"

namespace orrery::sql {
namespace {

constexpr std::array<std::string_view, 3> kQuotaNames = {kMemoryQuota, kTempFileQuota, kStorageQuota};
constexpr Duration kSharePeriod = 50ms;
constexpr double kDemandKept = 0.8;   // in each period
constexpr double kIdleDemand = 0.01;  // of all CPUs; a team that wants less limits no other
constexpr Duration kTurnWaitMax = 5s;

}  // namespace

const TeamPtr& Teams::FindLocked(TeamId id) {
  TeamPtr& team = teams_[id];
  if (!team) {
    team = std::make_shared<Team>();
    team->id = id;
  }
  return team;
}

TeamPtr Teams::Find(TeamId id) {
  const runtime::MutexLock lock(mutex_);
  return FindLocked(id);
}

void Teams::Adopt(const Access& access) {
  if (access.cluster().version < next_version_) return;
  const runtime::MutexLock lock(mutex_);
  if (access.cluster().version < next_version_) return;
  std::map<TeamId, TeamPtr> present;
  bool has_storage_quotas = false;
  const auto adopt = [&](const TeamPtr& team, const auto& descriptor) {
    team->name = descriptor.name;
    team->weight = TeamNumber(descriptor.settings, kTeamWeight);
    for (size_t i = 0; i < kQuotaNames.size(); ++i)
      team->amounts[i].limit = TeamNumber(descriptor.settings, kQuotaNames[i]);
    if (team->of(Resource::kStorage).limit != 0) has_storage_quotas = true;
    else team->of(Resource::kStorage).used = 0;  // it is no longer measured
    present[team->id] = team;
  };
  for (const RoleDescriptor& role : access.roles()) adopt(FindLocked({TeamKind::kRole, role.id}), role);
  for (const DatabaseDescriptor& database : access.databases())
    adopt(FindLocked({TeamKind::kDatabase, database.id.value()}), database);
  std::erase_if(teams_,
                [&](const auto& entry) { return !present.contains(entry.first) && entry.second->sessions == 0; });
  has_storage_quotas_ = has_storage_quotas;
  next_version_ = access.cluster().version + 1;
  if (has_storage_quotas) adopted_.NotifyAll();
}

Status Teams::QuotaError(Team& team, Resource resource) {
  const runtime::MutexLock lock(mutex_);
  const Team::Amount& amount = team.of(resource);
  const std::string subject = (team.id.first == TeamKind::kRole ? "role \"" : "database \"") + team.name + "\"";
  return Status(Code::kResourceExhausted, resource == Resource::kMemory ? "53200" : "53400",
                subject + " exceeds " + std::string(kQuotaNames[size_t(resource)]) + " (" +
                    std::to_string(amount.limit >> 20) + "MB)")
      .WithHint("The view orrery.team_usage shows what is in use. A superuser can raise the quota.");
}

StatusOr<std::vector<TeamPtr>> Teams::AwaitStorageQuotas(const runtime::Context& context) {
  const runtime::MutexLock lock(mutex_);
  while (!has_storage_quotas_) RETURN_IF_ERROR(adopted_.Wait(context, mutex_));
  std::vector<TeamPtr> limited;
  for (const auto& [id, team] : teams_)
    if (team->of(Resource::kStorage).limit != 0) limited.push_back(team);
  return limited;
}

Status Teams::CheckStorage(RoleId owner, DescriptorId database) {
  if (!has_storage_quotas_) return OkStatus();
  for (const TeamPtr& team : {Find({TeamKind::kRole, owner}), Find({TeamKind::kDatabase, database.value()})}) {
    const Team::Amount& stored = team->of(Resource::kStorage);
    if (stored.limit != 0 && stored.used > stored.limit) return QuotaError(*team, Resource::kStorage);
  }
  return OkStatus();
}

void Teams::NoteDemand(Team& team, Duration time, MonoTime now) {
  team.wanted_ns.fetch_add(time.count(), std::memory_order_relaxed);
  if (now.ns - period_start_ns_ >= kSharePeriod.count()) ComputeShares(now);
}

// Each active team claims what it wants, up to its part by weight. A team's share is what the others do not claim.
void Teams::ComputeShares(MonoTime now) {
  const runtime::MutexLock lock(mutex_);
  const auto elapsed = double(now.ns - period_start_ns_);
  if (elapsed < double(kSharePeriod.count())) return;
  period_start_ns_ = now.ns;
  const double kept = std::pow(kDemandKept, elapsed / double(kSharePeriod.count()));
  std::vector<Team*> active;
  double weights = 0;
  for (const auto& [id, team] : teams_) {
    team->demand = std::max(team->demand * kept, std::min(double(team->wanted_ns.exchange(0)) / elapsed, cpus_));
    if (team->demand < kIdleDemand * cpus_) {
      team->share = 0;
      continue;
    }
    active.push_back(team.get());
    weights += double(team->effective_weight());
  }
  const auto claim = [&](const Team& team) {
    return std::min(team.demand, cpus_ * double(team.effective_weight()) / weights);
  };
  double unclaimed = cpus_;
  for (const Team* const team : active) unclaimed -= claim(*team);
  for (Team* const team : active) team->share = active.size() > 1 ? claim(*team) + std::max(unclaimed, 0.0) : 0;
}

MonoTime Teams::TakeTurn(Team& team, Duration time, MonoTime now) {
  const double share = team.share;
  if (share == 0) return now;
  const runtime::MutexLock lock(mutex_);
  const MonoTime start = std::max(team.next_turn, MonoTime{now.ns - time.count()});
  team.next_turn = std::min(start + Duration(int64_t(double(time.count()) / share)), now + kTurnWaitMax);
  return team.next_turn;
}

}  // namespace orrery::sql
