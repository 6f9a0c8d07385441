#include "orrery/sql/session/session_manager.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/containment.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/session/local_sql.h"
#include "sql/session/contained_session.h"
#include "sql/session/definition_upgrader.h"
#include "sql/session/online/change_job.h"
#include "sql/session/session.h"
#include "sql/session/shared_sessions.h"
#include "sql/session/stats/statistics_keeper.h"
#include "sql/session/teams/storage_survey.h"

namespace orrery::sql {
namespace {

// A superuser must be able to connect and end the sessions of a role that has taken all others.
constexpr uint64_t kReservedSessions = 3;

class SessionManager final : public SessionFactory {
 public:
  SessionManager(const SqlServices& services, const SessionLimits& limits) : shared_(services, limits) {
    if (services.jobs == nullptr) return;
    services.jobs->SetResumer(std::string(kSchemaChangeJobs), [this](const runtime::Context& c, jobs::Job& job) {
      IgnoreError(ResumeJob(c, job), "the job's record has the outcome");
    });
  }
  ~SessionManager() override {
    runtime::MutexLock lock(shared_.mutex);
    ORRERY_ASSERT(shared_.slots.empty(), "sessions end before their manager");
  }

  StatusOr<std::unique_ptr<ClientSession>> Open(const runtime::Context& context, const SessionStart& start) override {
    ASSIGN_OR_RETURN(std::unique_ptr<Session> session, OpenSession(context, start));
    return NewContainedSession(std::move(session));
  }

  StatusOr<std::unique_ptr<Session>> OpenSession(const runtime::Context& context, const SessionStart& start) {
    ASSIGN_OR_RETURN(AccessPtr access, FindLoginAccess(context, start.database));
    ORRERY_ASSERT(!start.is_node || start.role != 0, "a session of the node states its role");
    const RoleDescriptor* const role = start.role != 0 ? access->Find(start.role) : access->Find(start.user);
    const std::string quoted = "role \"" + start.user + "\"";
    if (role == nullptr && start.role != 0)
      return Status(Code::kPermissionDenied, "28000",
                    "role with OID " + std::to_string(start.role) + " does not exist");
    if (role == nullptr) return Status(Code::kPermissionDenied, "28000", quoted + " does not exist");
    if (start.user != role->name) {
      SessionStart named = start;
      named.user = role->name;
      return OpenSession(context, named);
    }
    if (!role->login && !start.is_node) {
      return Status(Code::kPermissionDenied, "28000", quoted + " is not permitted to log in");
    }
    const DatabaseDescriptor* database = access->FindDatabase(start.database);
    if (database == nullptr && start.is_node) database = access->FindDatabase(kDatabaseId);
    if (database == nullptr) {
      return Status(Code::kNotFound, "3D000", "database \"" + start.database + "\" does not exist");
    }
    if (database->refuses_connections && !start.is_node) {
      return Status(Code::kFailedPrecondition, "55000",
                    "database \"" + start.database + "\" is not currently accepting connections");
    }
    const bool is_exempt = role->superuser || start.is_node;
    if (!is_exempt && !(DatabasePrivileges(*access, role->id, database->id).held & privilege::kConnect)) {
      return Status(Code::kPermissionDenied, "42501", "permission denied for database \"" + start.database + "\"")
          .WithDetail("User does not have CONNECT privilege.");
    }
    ASSIGN_OR_RETURN(std::shared_ptr<CancelSlot> slot, NewSlot(context, *role, *database, is_exempt));
    auto session = std::make_unique<Session>(shared_, std::move(slot), context, start);
    RETURN_IF_ERROR(session->ApplyStart(start, std::move(access)));
    return session;
  }

  void Cancel(const runtime::Context& context, int32_t pid, int32_t secret) override {
    NodeId node = NodeOfPid(pid);
    if (node != shared_.services.node) {
      if (shared_.services.cancel_elsewhere) shared_.services.cancel_elsewhere(context, node, pid, secret);
      return;
    }
    const std::shared_ptr<CancelSlot> slot = shared_.Find(pid);
    if (slot && slot->secret() == secret) slot->Cancel();
  }

  uint64_t SessionsIn(uint64_t database) override { return shared_.SessionsIn(database); }
  StatusOr<bool> Signal(const runtime::Context& context, const SessionSignal& signal) override {
    return shared_.Signal(context, signal);
  }

  void OnNotified(Timestamp committed) override { shared_.notifications.OnAnnounced(committed); }

  Status Run(const runtime::Context& context) override {
    runtime::TaskGroup group(context, "sessions");
    if (shared_.services.list_locks) {
      group.Spawn({.name = "deadlocks"},
                  [this](const runtime::Context& c) { return shared_.deadlocks.Run(c, shared_.services.list_locks); });
    }
    group.Spawn({.name = "notifications"}, [this](const runtime::Context& c) {
      return shared_.notifications.Run(c, shared_.services.tell_notified);
    });
    group.Spawn({.name = "storage quotas"},
                [this](const runtime::Context& c) { return SurveyStorage(c, shared_.services, *shared_.teams); });
    group.Spawn({.name = "outcomes"}, [this](const runtime::Context& c) { return shared_.outcomes.Run(c); });
    group.Spawn({.name = "definitions"},
                [this](const runtime::Context& c) { return UpgradeAllDefinitions(c, shared_); });
    if (shared_.services.statistics != nullptr) {
      group.Spawn({.name = "statistics"}, [this](const runtime::Context& c) {
        return KeepStatistics(c, shared_.services, *this, shared_.limits.statistics_tick);
      });
    }
    return group.Join();
  }

  std::vector<ActivityRow> Activity() override { return shared_.Activity(); }
  std::vector<TimestampUs> SnapshotTimes() override { return shared_.SnapshotTimes(); }
  std::string StatementOf(int32_t pid) override { return shared_.StatementOf(pid); }
  void OnError(const Status& error) override { shared_.metrics.Failed(error); }

 private:
  // With the objects of the named database, or those of `postgres` if there is none.
  StatusOr<AccessPtr> FindLoginAccess(const runtime::Context& context, std::string_view name) const {
    const SqlServices& services = shared_.services;
    for (DescriptorId id = kDatabaseId;;) {  // a third round needs a concurrent change of the name
      auto found =
          services.login_access ? services.login_access(context, id) : services.catalog.FindAccessIn(context, id);
      if (!found.ok()) return ToSqlError(found.status());
      const DatabaseDescriptor* const database = (*found)->FindDatabase(name);
      const DescriptorId wanted = database != nullptr ? database->id : kDatabaseId;
      if (std::exchange(id, wanted) == wanted) return found;
    }
  }

  Status ResumeJob(const runtime::Context& context, jobs::Job& job) {
    ChangePayload payload;
    RETURN_IF_ERROR(wire::Decode(job.record().payload, payload));
    ASSIGN_OR_RETURN(const AccessPtr access, shared_.services.catalog.FindAccessIn(context, kDatabaseId));
    const DatabaseDescriptor* const database = access->FindDatabase(payload.database);
    // The job resolves no names itself. It evaluates the table's expressions as their owner.
    const SessionStart start = NodeSessionStart({.role = kRoleOid,
                                                 .database = database != nullptr ? database->name : "postgres",
                                                 .purpose = "schema change",
                                                 .search_path = NodeSession::SearchPath::kConfigured,
                                                 .settings = {{"lock_timeout", "0"}}});
    ASSIGN_OR_RETURN(const auto session, OpenSession(context, start));
    Status status;
    const Status failure = Contain([&] { status = session->ResumeJob(job); });
    if (!failure.ok()) session->Abandon(failure);
    return failure.ok() ? status : failure;
  }

  // An exempt session is subject only to the limit of the node.
  StatusOr<std::shared_ptr<CancelSlot>> NewSlot(const runtime::Context& context, const RoleDescriptor& role,
                                                const DatabaseDescriptor& database, bool is_exempt) {
    int32_t secret = int32_t(context.runtime().random().Next());
    runtime::MutexLock lock(shared_.mutex);
    if (shared_.slots.size() >= shared_.limits.sessions_max) {
      return Status(Code::kResourceExhausted, "53300", "sorry, too many clients already")
          .WithDetail(shared_.limits.sessions_max_reason);
    }
    const uint64_t reserved = std::min<uint64_t>(kReservedSessions, shared_.limits.sessions_max / 4);
    if (!is_exempt && shared_.slots.size() + reserved >= shared_.limits.sessions_max) {
      return Status(Code::kResourceExhausted, "53300",
                    "remaining connection slots are reserved for non-replication superuser connections")
          .WithDetail(shared_.limits.sessions_max_reason);
    }
    if (role.sessions_max && !is_exempt) {
      const auto is_its = [&](const auto& entry) { return entry.second->role() == role.id; };
      const auto open = uint64_t(std::count_if(shared_.slots.begin(), shared_.slots.end(), is_its));
      if (open >= *role.sessions_max) {
        return Status(Code::kResourceExhausted, "53300", "too many connections for role \"" + role.name + "\"");
      }
    }
    if (database.sessions_max && !is_exempt) {
      const auto is_in_it = [&](const auto& entry) { return entry.second->database() == database.id; };
      const auto open = uint64_t(std::count_if(shared_.slots.begin(), shared_.slots.end(), is_in_it));
      if (open >= *database.sessions_max) {
        return Status(Code::kResourceExhausted, "53300", "too many connections for database \"" + database.name + "\"");
      }
    }
    constexpr int32_t kCounterMax = (1 << kPidCounterBits) - 1;
    // The pid must be a positive int32: node ids beyond 11 bits share numbers, and then cancel by forwarding.
    int32_t node_bits = int32_t((shared_.services.node.value() & 0x7ff) << kPidCounterBits);
    int32_t pid = 0;
    do {
      shared_.next_counter = shared_.next_counter >= kCounterMax ? 1 : shared_.next_counter + 1;
      pid = node_bits | shared_.next_counter;
    } while (shared_.slots.contains(pid));
    auto slot = std::make_shared<CancelSlot>(context, pid, secret, role.id, database.id);
    shared_.slots.emplace(pid, slot);
    return slot;
  }

  SharedSessions shared_;
};

}  // namespace

std::unique_ptr<SessionFactory> NewSessionManager(const SqlServices& services, const SessionLimits& limits) {
  return std::make_unique<SessionManager>(services, limits);
}

}  // namespace orrery::sql
