#include "server/api/admin_calls.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "orrery/base/quoting.h"
#include "orrery/runtime/certificate_authority.h"
#include "orrery/runtime/runtime.h"
#include "orrery/v1/admin.pb.h"
#include "server/api/message_rows.h"
#include "server/api/public_status.h"
#include "server/api/sql_statement.h"
#include "server/api/timestamps.h"

namespace orrery::server {
namespace {

class FirstValue final : public Answers {
 public:
  Status Row(std::span<const sql::Datum> values) override {
    is_true_ = values.front().as_bool();
    return OkStatus();
  }
  bool is_true() const { return is_true_; }

 private:
  bool is_true_ = false;
};

// A call that is being served.
class AdminCall {
 public:
  AdminCall(const runtime::Context& context, runtime::RpcCall& call, sql::ClientSession& session,
            const AdminSources& sources, std::string request)
      : context_(context), call_(call), session_(session), sources_(sources), request_(std::move(request)) {}

  Status ListNodes();
  Status ListRanges();
  Status ListEvents();
  Status SetSetting();
  Status CreateUser();
  Status SetPassword();
  Status DropUser();
  Status GrantRole();
  Status ListCertificates();
  Status CancelJob();
  // Whose request says nothing: the rows of a statement are the response's messages.
  template <class Response, class Message>
  Status List(std::string_view statement, Message* (Response::*add)(), const sql::BindParameters& parameters = {}) {
    Response response;
    MessageRows rows([&]() -> google::protobuf::Message& { return *(response.*add)(); });
    RETURN_IF_ERROR(RunStatement(context_, session_, statement, parameters, rows));
    return Answer(response);
  }

 private:
  template <class Request>
  StatusOr<Request> Read() const {
    Request request;
    if (request.ParseFromString(request_)) return request;
    return Status(Code::kInvalidArgument, "08P01", "the request is not a valid " + request.GetTypeName());
  }
  Status Answer(const google::protobuf::Message& response) {
    return call_.Write(context_, response.SerializeAsString());
  }
  template <class Response>
  Status Do(std::string_view statement) {
    Answers none;
    RETURN_IF_ERROR(RunStatement(context_, session_, statement, {}, none));
    return Answer(Response());
  }
  // 42501: the caller is no member of pg_monitor.
  Status CheckMonitors();
  // As much of it as the caller may see.
  StatusOr<StatusResponse> ReadStatus(const StatusRequest& request);

  const runtime::Context& context_;
  runtime::RpcCall& call_;
  sql::ClientSession& session_;
  const AdminSources& sources_;
  const std::string request_;
};

Status AdminCall::CheckMonitors() {
  FirstValue may;
  RETURN_IF_ERROR(RunStatement(context_, session_, "SELECT pg_catalog.pg_has_role('pg_monitor', 'USAGE')", {}, may));
  if (may.is_true()) return OkStatus();
  return Status(Code::kPermissionDenied, "42501", "permission denied for the state of the cluster")
      .WithHint("GRANT pg_monitor TO the user.");
}

StatusOr<StatusResponse> AdminCall::ReadStatus(const StatusRequest& request) {
  RETURN_IF_ERROR(CheckMonitors());
  StatusResponse status = sources_.status(context_, request);
  if (!sources_.hides_row_data) return status;
  FirstValue superuser;
  RETURN_IF_ERROR(RunStatement(context_, session_, "SELECT pg_catalog.current_setting('is_superuser')::pg_catalog.bool",
                               {}, superuser));
  if (!superuser.is_true()) HideRowData(status);
  return status;
}

v1::Node::State StateOf(const NodeReport& node) {
  if (!node.live) return v1::Node::DOWN;
  if (node.draining) return v1::Node::DRAINING;
  if (node.retired) return v1::Node::LEAVING;
  if (node.ready) return v1::Node::READY;
  const bool is_blocked = std::ranges::any_of(node.conditions, [](const auto& c) { return c.blocks != 0; });
  return is_blocked ? v1::Node::BLOCKED : v1::Node::STARTING;
}

Status AdminCall::ListNodes() {
  ASSIGN_OR_RETURN(const StatusResponse status, ReadStatus(StatusRequest{StatusScope::kCluster, 0}));
  v1::ListNodesResponse response;
  response.set_cluster(status.cluster_id);
  for (const NodeReport& report : status.nodes) {
    v1::Node& node = *response.add_nodes();
    node.set_node(report.node.node.value());
    node.set_state(StateOf(report));
    node.set_sql_address(report.node.sql_address);
    node.set_rpc_address(report.node.rpc_address);
    node.set_http_address(report.node.http_address);
    node.set_locality(report.node.locality);
    node.set_version(report.node.version);
    node.set_ranges(report.range_count);
    node.set_leases(report.lease_count);
    node.set_connections(report.sql_connections);
    node.set_uptime_seconds(uint64_t(report.uptime_ns / 1'000'000'000));
    for (const auto& condition : report.conditions) {
      v1::Condition& told = *node.add_conditions();
      told.set_name(condition.name);
      told.set_reason(condition.reason);
    }
  }
  return Answer(response);
}

// Each replica is told of; whose node serves the range knows best.
Status AdminCall::ListRanges() {
  ASSIGN_OR_RETURN(const StatusResponse status, ReadStatus(StatusRequest{StatusScope::kCluster, 1}));
  std::map<std::string_view, std::pair<const RangeReport*, NodeId>> ranges;  // by their start
  for (const NodeReport& node : status.nodes) {
    for (const RangeReport& range : node.ranges) {
      const NodeId leaseholder = range.lease_here ? node.node.node : NodeId();
      auto& [best, holder] = ranges[range.descriptor.start];
      if (best != nullptr && !leaseholder) continue;
      best = &range;
      holder = leaseholder;
    }
  }
  for (const auto& [start, known] : ranges) {
    const RangeReport& report = *known.first;
    v1::Range range;
    range.set_range(report.descriptor.range.value());
    range.set_start(report.descriptor.start);
    range.set_end(report.descriptor.end);
    for (const auto& replica : report.descriptor.replicas) range.add_replicas(replica.node.value());
    range.set_leaseholder(known.second.value());
    range.set_live_bytes(uint64_t(report.live_bytes));
    range.set_live_keys(uint64_t(report.live_count));
    RETURN_IF_ERROR(Answer(range));
  }
  return OkStatus();
}

Status AdminCall::ListEvents() {
  ASSIGN_OR_RETURN(const auto request, Read<v1::ListEventsRequest>());
  const std::string since = std::to_string(request.since().seconds()) + "." +
                            std::to_string(1'000'000'000 + int64_t(request.since().nanos())).substr(1);
  return List(
      "SELECT time, node, severity, event, cause, evidence FROM orrery.events WHERE time >= to_timestamp($1) "
      "ORDER BY time",
      &v1::ListEventsResponse::add_events, {.formats = {}, .values = {since}});
}

Status AdminCall::SetSetting() {
  ASSIGN_OR_RETURN(const auto request, Read<v1::SetSettingRequest>());
  std::string statement = request.user().empty() ? "ALTER ROLE ALL" : "ALTER ROLE " + QuotedName(request.user());
  if (!request.database().empty()) {
    statement = request.user().empty() ? "ALTER DATABASE " + QuotedName(request.database())
                                       : statement + " IN DATABASE " + QuotedName(request.database());
  }
  // Names of extensions have a dot, which parts two names.
  std::string name = QuotedName(request.name());
  if (const size_t dot = request.name().find('.'); dot != std::string::npos)
    name = QuotedName(request.name().substr(0, dot)) + "." + QuotedName(request.name().substr(dot + 1));
  // A string constant would be the name of one schema. A list is therefore parsed as the setting's own value.
  if (absl::EqualsIgnoreCase(request.name(), "search_path") &&
      request.value().find_first_of(",\"") != std::string::npos) {
    Answers none;
    const std::string set = "SELECT pg_catalog.set_config('search_path', " + EscapeStringConstant(request.value());
    RETURN_IF_ERROR(RunStatement(context_, session_, set + ", false)", {}, none));
    return Do<v1::SetSettingResponse>(statement + " SET search_path FROM CURRENT");
  }
  statement += request.has_value() ? " SET " + name + " = " + EscapeStringConstant(request.value()) : " RESET " + name;
  return Do<v1::SetSettingResponse>(statement);
}

Status AdminCall::CreateUser() {
  ASSIGN_OR_RETURN(const auto request, Read<v1::CreateUserRequest>());
  const v1::User& user = request.user();
  std::string statement = "CREATE ROLE " + QuotedName(user.name());
  const std::array<std::pair<bool, std::string_view>, 4> words = {{{user.login(), " LOGIN"},
                                                                   {user.superuser(), " SUPERUSER"},
                                                                   {user.create_role(), " CREATEROLE"},
                                                                   {user.create_database(), " CREATEDB"}}};
  for (const auto& [wanted, word] : words) {
    if (wanted) statement += word;
  }
  if (!request.password().empty()) statement += " PASSWORD " + EscapeStringConstant(request.password());
  for (int i = 0; i < user.member_of_size(); ++i)
    statement += (i == 0 ? " IN ROLE " : ", ") + QuotedName(user.member_of(i));
  return Do<v1::CreateUserResponse>(statement);
}

Status AdminCall::SetPassword() {
  ASSIGN_OR_RETURN(const auto request, Read<v1::SetPasswordRequest>());
  const std::string password = request.password().empty() ? "NULL" : EscapeStringConstant(request.password());
  return Do<v1::SetPasswordResponse>("ALTER ROLE " + QuotedName(request.user()) + " PASSWORD " + password);
}

Status AdminCall::DropUser() {
  ASSIGN_OR_RETURN(const auto request, Read<v1::DropUserRequest>());
  return Do<v1::DropUserResponse>("DROP ROLE " + QuotedName(request.user()));
}

Status AdminCall::GrantRole() {
  ASSIGN_OR_RETURN(const auto request, Read<v1::GrantRoleRequest>());
  const std::string role = QuotedName(request.role()), user = QuotedName(request.user());
  return Do<v1::GrantRoleResponse>(request.revoke() ? "REVOKE " + role + " FROM " + user
                                                    : "GRANT " + role + " TO " + user);
}

Status AdminCall::CancelJob() {
  ASSIGN_OR_RETURN(const auto request, Read<v1::CancelJobRequest>());
  return Do<v1::CancelJobResponse>("SELECT orrery.cancel_job(" + std::to_string(request.job()) + ")");
}

Status AdminCall::ListCertificates() {
  RETURN_IF_ERROR(CheckMonitors());
  v1::ListCertificatesResponse response;
  if (sources_.certificate_folder.empty()) return Answer(response);
  constexpr std::array<std::pair<const char*, const char*>, 2> kFiles = {
      {{"node", "/node.crt"}, {"authority", "/ca.crt"}}};
  for (const auto& [use, file] : kFiles) {
    ASSIGN_OR_RETURN(const std::string pem,
                     context_.runtime().file_system().ReadFile(sources_.certificate_folder + file));
    ASSIGN_OR_RETURN(const runtime::CertificateFacts facts, runtime::ReadCertificate(pem));
    v1::Certificate& told = *response.add_certificates();
    told.set_use(use);
    told.set_subject(facts.subject);
    told.set_issuer(facts.issuer);
    told.set_serial(facts.serial);
    told.set_fingerprint(facts.fingerprint);
    for (const std::string& host : facts.hosts) told.add_hosts(host);
    told.mutable_from()->set_seconds(facts.life.from_s);
    told.mutable_to()->set_seconds(facts.life.to_s);
  }
  return Answer(response);
}

Status ListJobs(AdminCall& call) {
  return call.List(
      "SELECT job, node, kind, url, schedule, state, phase, bytes_done, bytes_total, started, finished, "
      "error FROM orrery.jobs ORDER BY job",
      &v1::ListJobsResponse::add_jobs);
}
Status ListBackupSchedules(AdminCall& call) {
  return call.List(
      "SELECT name, url, next_run, newest_backup, runs, failed_runs, last_error FROM "
      "orrery.backup_schedules ORDER BY name",
      &v1::ListBackupSchedulesResponse::add_schedules);
}
Status ListSettings(AdminCall& call) {
  return call.List(
      "SELECT name, setting AS value, unit, short_desc AS description, source FROM pg_catalog.pg_settings "
      "ORDER BY name",
      &v1::ListSettingsResponse::add_settings);
}
Status ListUsers(AdminCall& call) {
  return call.List(
      "SELECT rolname AS name, rolcanlogin AS login, rolsuper AS superuser, rolcreaterole AS create_role, "
      "rolcreatedb AS create_database, ARRAY(SELECT g.rolname::text FROM pg_catalog.pg_auth_members m JOIN "
      "pg_catalog.pg_roles g ON g.oid = m.roleid WHERE m.member = r.oid ORDER BY 1) AS member_of FROM "
      "pg_catalog.pg_roles r WHERE rolname !~ '^pg_' ORDER BY rolname",
      &v1::ListUsersResponse::add_users);
}

using Method = Status (*)(AdminCall&);
template <Status (AdminCall::*Member)()>
Status Of(AdminCall& call) {
  return (call.*Member)();
}

}  // namespace

Status ServeAdminCall(const runtime::Context& context, runtime::RpcCall& call, sql::ClientSession& session,
                      const AdminSources& sources) {
  static const std::map<std::string_view, Method> kMethods = {
      {"ListNodes", Of<&AdminCall::ListNodes>},
      {"ListRanges", Of<&AdminCall::ListRanges>},
      {"ListJobs", ListJobs},
      {"CancelJob", Of<&AdminCall::CancelJob>},
      {"ListBackupSchedules", ListBackupSchedules},
      {"ListEvents", Of<&AdminCall::ListEvents>},
      {"ListSettings", ListSettings},
      {"SetSetting", Of<&AdminCall::SetSetting>},
      {"ListUsers", ListUsers},
      {"CreateUser", Of<&AdminCall::CreateUser>},
      {"SetPassword", Of<&AdminCall::SetPassword>},
      {"DropUser", Of<&AdminCall::DropUser>},
      {"GrantRole", Of<&AdminCall::GrantRole>},
      {"ListCertificates", Of<&AdminCall::ListCertificates>},
  };
  const std::string_view name = call.method().substr(call.method().rfind('/') + 1);
  const auto method = kMethods.find(name);
  if (method == kMethods.end()) return Status(Code::kUnimplemented, "0A000", "there is no method " + std::string(name));
  ASSIGN_OR_RETURN(auto request, call.Read(context));
  if (!request) return Status(Code::kInvalidArgument, "08P01", "the call has no request");
  AdminCall served(context, call, session, sources, std::move(*request));
  return method->second(served);
}

}  // namespace orrery::server
