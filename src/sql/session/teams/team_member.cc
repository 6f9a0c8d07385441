#include "sql/session/teams/team_member.h"

#include <algorithm>
#include <utility>

#include "orrery/base/work_limits.h"
#include "orrery/runtime/runtime.h"

namespace orrery::sql {
namespace {

// A session that holds little may exceed a memory quota, so that its team can still read and delete.
constexpr uint64_t kSmallSessionBytes = uint64_t{4} << 20;
constexpr uint64_t kQuotaGraceBytes = uint64_t{16} << 20;

constexpr Duration kLongStatement = 2ms;
constexpr Duration kTimeSlice = 4ms;
constexpr Duration kChargeMax = 500ms;      // of one slice, which may have waited for the client
constexpr Duration kRequestDemand = 250us;  // includes the network and the wait for a thread, which are not measured
constexpr Duration kPauseStep = 50ms;
constexpr int kCostOfWriting = 3;  // a large write also delays the commits of others, and causes compaction later

}  // namespace

TeamMember::~TeamMember() {
  for (const TeamPtr& team : own_)
    if (team) --team->sessions;
}

void TeamMember::Join(const RoleDescriptor& role, DescriptorId database) {
  own_ = {teams_.Find({TeamKind::kRole, role.id}), teams_.Find({TeamKind::kDatabase, database.value()})};
  for (const TeamPtr& team : own_) ++team->sessions;
  Adopt(role);
  is_paced_ = WorkLimits::Exist();
}

void TeamMember::Adopt(const RoleDescriptor& role) { is_limited_ = own_[0] != nullptr && !role.superuser; }

Status TeamMember::Use::CheckLimits(uint64_t bytes) const {
  if (!member_.is_limited_ || bytes == 0) return OkStatus();
  const uint64_t grace = resource_ == Resource::kMemory && held_ + bytes <= kSmallSessionBytes ? kQuotaGraceBytes : 0;
  for (const TeamPtr& team : member_.own_) {
    const Team::Amount& amount = team->of(resource_);
    const uint64_t limit = amount.limit;
    if (limit != 0 && amount.used + bytes > limit + grace) return member_.teams_.QuotaError(*team, resource_);
  }
  return OkStatus();
}

Status TeamMember::Use::Check(uint64_t bytes) const {
  RETURN_IF_ERROR(CheckLimits(bytes));
  const MemoryPool* const pool = member_.pool_;
  if (!member_.is_limited_ || resource_ != Resource::kMemory || pool == nullptr) return OkStatus();
  const bool has_most = member_.own_[0]->of(resource_).used > pool->limit_bytes() / 2;
  if (!has_most || pool->free_bytes() >= bytes + pool->limit_bytes() / 16) return OkStatus();
  return Status(Code::kResourceExhausted, "53200", "out of memory")
      .WithDetail("The sessions of this role hold most of the node's memory, and the rest is reserved for other roles.")
      .WithHint("Run fewer large statements at a time, close cursors, or start the node with a larger --max-memory.");
}

void TeamMember::Use::Add(int64_t bytes) {
  held_ += uint64_t(bytes);
  for (const TeamPtr& team : member_.own_)
    if (team) team->of(resource_).used += uint64_t(bytes);
}

uint64_t TeamMember::Use::spare_bytes() const {
  uint64_t spare = UINT64_MAX;
  if (!member_.is_limited_) return spare;
  for (const TeamPtr& team : member_.own_) {
    const uint64_t half = team->of(resource_).limit / 2;
    if (half != 0) spare = std::min(spare, half - std::min<uint64_t>(half, team->of(resource_).used));
  }
  return spare;
}

TeamMember::Reading TeamMember::Read(const runtime::Context& context) {
  using runtime::WaitEvent;
  const runtime::Activity& waits = *context.activity();
  return {.time = context.runtime().clock().MonoNow(),
          .idle = waits.waited(WaitEvent::kLock) + waits.waited(WaitEvent::kSleep) + waits.waited(WaitEvent::kLease),
          .remote = waits.waited(WaitEvent::kRemote),
          .writing = waits.waited(WaitEvent::kReplication) + waits.waited(WaitEvent::kLatch)};
}

Team& TeamMember::paced_team() const { return *own_[own_[0]->weight == 0 && own_[1]->weight != 0 ? 1 : 0]; }

void TeamMember::StartRequest(const runtime::Context& context) {
  if (is_paced_) settled_ = Read(context);
}

void TeamMember::FinishRequest(const runtime::Context& context) {
  if (is_paced_ && context.activity() != nullptr) Settle(context);
}

void TeamMember::Settle(const runtime::Context& context) {
  const Reading before = std::exchange(settled_, Read(context));
  const auto bounded = [](Duration time) { return std::clamp(time, Duration::zero(), kChargeMax); };
  const Duration wanted = settled_.time - before.time - (settled_.idle - before.idle);
  const Duration writing = settled_.writing - before.writing;
  const Duration ran = bounded(wanted - writing - (settled_.remote - before.remote));
  teams_.NoteDemand(paced_team(), std::max(bounded(wanted), kRequestDemand), settled_.time);
  running_ += ran;
  // Other threads work while a write is replicated. The limit excludes the latency of distant replicas.
  unpaid_ += ran + kCostOfWriting * std::min(bounded(writing), 2 * running_);
  if (running_ >= kLongStatement) turn_ = teams_.TakeTurn(paced_team(), std::exchange(unpaid_, {}), settled_.time);
}

Status TeamMember::Pause(const runtime::Context& context) {
  if (!is_paced_ || context.activity() == nullptr) return OkStatus();
  if (context.runtime().clock().MonoNow() - settled_.time >= kTimeSlice) Settle(context);
  Team& team = paced_team();
  while (turn_ > settled_.time && team.share != 0) {
    const MonoTime start = settled_.time;
    const Status status = context.runtime().scheduler().SleepUntil(context, std::min(turn_, start + kPauseStep));
    settled_ = Read(context);
    team.paused_ns += (settled_.time - start).count();
    teams_.NoteDemand(team, settled_.time - start, settled_.time);
    RETURN_IF_ERROR(status);
  }
  return OkStatus();
}

}  // namespace orrery::sql
