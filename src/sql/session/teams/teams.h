// Teams holds the limits and the usage of each role and each database on one node (docs/design/sharing.md).
// Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/access.h"

namespace orrery::sql {

enum class TeamKind : uint8_t { kRole, kDatabase };
using TeamId = std::pair<TeamKind, uint64_t>;
enum class Resource : uint8_t { kMemory, kTempFiles, kStorage };
inline constexpr uint64_t kDefaultWeight = 100;

struct Team {
  struct Amount {
    std::atomic<uint64_t> used = 0;
    std::atomic<uint64_t> limit = 0;  // 0: none
  };
  Amount& of(Resource resource) { return amounts[size_t(resource)]; }
  uint64_t effective_weight() const { return weight != 0 ? weight.load() : kDefaultWeight; }

  TeamId id;
  std::array<Amount, 3> amounts;
  std::atomic<uint64_t> weight = 0;  // 0: not set
  std::atomic<int64_t> sessions = 0;
  std::atomic<int64_t> paused_ns = 0;
  std::atomic<int64_t> wanted_ns = 0;  // since the shares were last computed
  std::atomic<double> share = 0;       // the long statements that may run at a time, on average; 0: any number

  // Guarded by the mutex of Teams.
  std::string name;
  double demand = 0;  // in CPUs
  MonoTime next_turn;
};
using TeamPtr = std::shared_ptr<Team>;

class Teams {
 public:
  explicit Teams(size_t cpus) : cpus_(double(cpus)) {}

  // Takes the limits from a committed catalog, unless a later one is known.
  void Adopt(const Access& access);
  TeamPtr Find(TeamId id);  // never null
  // 53400, or 53200 for memory.
  Status QuotaError(Team& team, Resource resource);

  bool has_storage_quotas() const { return has_storage_quotas_; }
  // Waits until there are teams with a storage quota, and returns them.
  StatusOr<std::vector<TeamPtr>> AwaitStorageQuotas(const runtime::Context& context);
  Status CheckStorage(RoleId owner, DescriptorId database);

  // The team has run, or has waited to run, for that long.
  void NoteDemand(Team& team, Duration time, MonoTime now);
  // Charges time that a long statement has run, and returns when it may continue.
  MonoTime TakeTurn(Team& team, Duration time, MonoTime now);

 private:
  const TeamPtr& FindLocked(TeamId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ComputeShares(MonoTime now);

  const double cpus_;
  std::atomic<uint64_t> next_version_ = 0;  // of the cluster's catalog
  std::atomic<bool> has_storage_quotas_ = false;
  std::atomic<int64_t> period_start_ns_ = 0;
  runtime::Mutex mutex_{"teams"};
  runtime::CondVar adopted_;
  std::map<TeamId, TeamPtr> teams_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::sql
