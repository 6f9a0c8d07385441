// TeamMember charges what one session uses to the role that has logged in and to its database. The node's own sessions
// belong to no team. Not thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "orrery/runtime/activity.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/exec/memory_pool.h"
#include "orrery/sql/exec/shared_quota.h"
#include "sql/session/teams/teams.h"

namespace orrery::sql {

class TeamMember {
 public:
  // `pool` may be null.
  TeamMember(Teams& teams, const MemoryPool* pool) : teams_(teams), pool_(pool) {}
  ~TeamMember();
  TeamMember(const TeamMember&) = delete;
  TeamMember& operator=(const TeamMember&) = delete;

  // Before anything is charged. A superuser's usage is counted, but not limited.
  void Join(const RoleDescriptor& role, DescriptorId database);
  // Call when the role may have gained or lost SUPERUSER.
  void Adopt(const RoleDescriptor& role);
  SharedQuota& memory() { return memory_; }
  SharedQuota& temp_files() { return temp_files_; }
  // For what a function allocates while it runs, which is not taken from the pool.
  Status CheckTransient(uint64_t bytes) const { return memory_.CheckLimits(bytes); }

  // A request starts and ends. Each context has the session's Activity.
  void StartRequest(const runtime::Context& context);
  void FinishRequest(const runtime::Context& context);
  void FinishStatement() { running_ = unpaid_ = {}; }
  // Within a request: waits while a long statement is beyond its team's share.
  Status Pause(const runtime::Context& context);

 private:
  class Use final : public SharedQuota {
   public:
    Use(TeamMember& member, Resource resource) : member_(member), resource_(resource) {}
    Status CheckLimits(uint64_t bytes) const;
    Status Check(uint64_t bytes) const override;
    void Add(int64_t bytes) override;
    uint64_t spare_bytes() const override;

   private:
    TeamMember& member_;
    const Resource resource_;
    uint64_t held_ = 0;
  };
  struct Reading {
    MonoTime time;
    Duration idle{0}, remote{0}, writing{0};  // the sums of the session's waits
  };

  static Reading Read(const runtime::Context& context);
  Team& paced_team() const;
  void Settle(const runtime::Context& context);

  Teams& teams_;
  const MemoryPool* const pool_;
  std::array<TeamPtr, 2> own_;  // the role and the database; null before Join
  std::atomic<bool> is_limited_ = false;
  bool is_paced_ = false;
  Use memory_{*this, Resource::kMemory};
  Use temp_files_{*this, Resource::kTempFiles};
  Reading settled_;
  Duration running_{0};  // of the statement, without its waits
  Duration unpaid_{0};
  MonoTime turn_;
};

}  // namespace orrery::sql
