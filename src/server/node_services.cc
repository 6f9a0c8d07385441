// What a node answers: to other nodes, to dbctl, to HTTP clients.
#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "orrery/monitoring/lock_survey.h"
#include "orrery/sql/exec/query_engine.h"
#include "server/cluster_id.h"
#include "server/node.h"
#include "server/range_admin.h"
#include "server/residence_provider.h"

namespace orrery::server {

using runtime::Context;
using runtime::Method;

namespace {
constexpr size_t kLocksListedMax = 10'000;
constexpr Duration kListTimeout = 2s;

struct SessionInList {
  sql::ActivityRow row;
  template <class V> void Visit(V& v) { row.Visit(v); v(12, row.database); }
};
struct SessionList {
  std::vector<SessionInList> sessions;
  template <class V> void Visit(V& v) { v(1, sessions); }
};
}  // namespace

// What others ask of, or tell, this node's sessions.
void NodeImpl::RegisterSessionHandlers() {
  runtime_.transport().Serve(Method::kFragment, [this](const Context& c, NodeId from, std::string_view bytes) {
    return from && ready_ ? query_engine_->ServeFragment(c, bytes) : StatusOr<std::string>(Unready());
  });
  auto& transport = runtime_.transport();
  transport.Serve(runtime::Method::kRunningStatement,
                  [this](const Context&, NodeId, std::string_view bytes) -> StatusOr<std::string> {
                    RunningStatementRequest request;
                    RETURN_IF_ERROR(wire::Decode(bytes, request));
                    if (!ready_) return Unready();
                    return wire::Encode(RunningStatementResponse{sessions_->StatementOf(request.pid)});
                  });
  transport.Serve(runtime::Method::kSessionCount,
                  [this](const Context&, NodeId, std::string_view bytes) -> StatusOr<std::string> {
                    SessionCountRequest request;
                    RETURN_IF_ERROR(wire::Decode(bytes, request));
                    if (!ready_) return Unready();
                    return wire::Encode(SessionCountResponse{sessions_->SessionsIn(request.database)});
                  });
  transport.Serve(runtime::Method::kSessionSignal,
                  [this](const Context& c, NodeId, std::string_view bytes) -> StatusOr<std::string> {
                    sql::SessionSignal signal;
                    RETURN_IF_ERROR(wire::Decode(bytes, signal));
                    if (!ready_) return Unready();
                    ASSIGN_OR_RETURN(const bool found, sessions_->Signal(c, signal));
                    return wire::Encode(SessionSignalResponse{uint8_t(found)});
                  });
  transport.Serve(runtime::Method::kActivity,
                  [this](const Context&, NodeId, std::string_view) -> StatusOr<std::string> {
                    if (!ready_) return Unready();
                    SessionList list;
                    for (sql::ActivityRow& row : sessions_->Activity()) list.sessions.push_back({std::move(row)});
                    return wire::Encode(list);
                  });
  transport.Serve(runtime::Method::kCache, [this](const Context& c, NodeId, std::string_view) -> StatusOr<std::string> {
    if (!ready_) return Unready();
    return wire::Encode(ReportCache(c));
  });
  transport.Serve(runtime::Method::kChannels, [this](const Context&, NodeId from, auto bytes) -> StatusOr<std::string> {
    if (!from) return Status(Code::kPermissionDenied, "42501", "only nodes may forward published messages");
    return ready_ && resp_ ? resp_->ServeChannels(bytes) : std::string();
  });
  transport.Serve(runtime::Method::kScripts, [this](const Context&, NodeId from, auto bytes) -> StatusOr<std::string> {
    if (!from) return Status(Code::kPermissionDenied, "42501", "only nodes may exchange scripts");
    return ready_ && resp_ ? resp_->ServeScripts(bytes) : std::string();
  });
  transport.ServeOneWay(runtime::Method::kNotified, [this](const Context&, NodeId, std::string_view bytes) {
    Timestamp committed;
    if (ready_ && wire::Decode(bytes, committed).ok()) sessions_->OnNotified(committed);
  });
}

void NodeImpl::RegisterHandlers() {
  RegisterSessionHandlers();
  RegisterBackupHandlers();
  auto& transport = runtime_.transport();
  transport.Serve(Method::kBootstrap, [this](const Context& c, NodeId, std::string_view bytes) -> StatusOr<std::string> {
    if (IsOutdated()) return UnavailableError("this node's store takes no part, and nothing new begins in it");
    return identity_->HandleBootstrap(c, bytes);
  });
  transport.Serve(runtime::Method::kIntroduction,
                  [this](const Context&, NodeId, std::string_view bytes) { return incarnations_->Handle(bytes); });
  transport.Serve(Method::kJoin, [this](const Context& c, NodeId, std::string_view bytes) { return HandleJoin(c, bytes); });
  transport.Serve(Method::kKvBatch, [this](const Context& c, NodeId, std::string_view bytes) -> StatusOr<std::string> {
    if (!kv_built_) return Unready();
    return kv::ServeKvBatch(*store_, *clock_, c, bytes);
  });
  transport.Serve(Method::kRaftSnapshot, [this](const Context& c, NodeId from, std::string_view bytes) -> StatusOr<std::string> {
    if (!kv_built_) return Unready();
    return store_->HandleSnapshotChunk(c, from, bytes);
  });
  transport.Serve(Method::kGossip, [this](const Context&, NodeId, std::string_view bytes) -> StatusOr<std::string> {
    if (!kv_built_) return Unready();
    return membership_->Handle(bytes);
  });
  transport.Serve(Method::kStoreStatus, [this](const Context& c, NodeId from, std::string_view bytes) {
    return HandleStatus(c, from, bytes);
  });
  transport.Serve(Method::kSqlCancel, [this](const Context& c, NodeId, std::string_view bytes) -> StatusOr<std::string> {
    CancelMessage message;
    if (ready_ && wire::Decode(bytes, message).ok()) sessions_->Cancel(c, message.pid, message.secret);
    return std::string();
  });
  ServeAdministration(runtime::Method::kRangeSplit,
                      [this](const Context& c, NodeId, std::string_view bytes) -> StatusOr<std::string> {
                        RangeSplitRequest request;
                        RETURN_IF_ERROR(wire::Decode(bytes, request));
                        if (!ready_) return Unready();
                        RETURN_IF_ERROR(CheckResidencesExist(c, client_->database(), request.keys));
                        RETURN_IF_ERROR(SplitRangesAt(c, client_->sender(), std::move(request.keys)));
                        return std::string();
                      });
  transport.Serve(runtime::Method::kClock, [this](const Context&, NodeId, std::string_view) -> StatusOr<std::string> {
    return wire::Encode(TellTime());
  });
  ServeAdministration(runtime::Method::kRetireNode,
                      [this](const Context& c, NodeId, std::string_view bytes) -> StatusOr<std::string> {
                        if (!ready_) return Unready();
                        return retirement_->Handle(c, bytes);
                      });
  transport.Serve(runtime::Method::kLockList,
                  [this](const Context&, NodeId, std::string_view bytes) -> StatusOr<std::string> {
                    LockListRequest request;
                    RETURN_IF_ERROR(wire::Decode(bytes, request));
                    if (!kv_built_) return Unready();
                    return wire::Encode(ListOwnLocks(std::min<uint64_t>(request.reports_max, kLocksListedMax)));
                  });
  ServeAdministration(runtime::Method::kEventList,
                      [this](const Context& c, NodeId, std::string_view bytes) { return HandleEventList(c, bytes); });
  transport.ServeOneWay(Method::kRaftMessages, [this](const Context& c, NodeId from, std::string_view bytes) {
    if (!kv_built_) return;
    membership_->NoteHeard(from);
    store_->HandleRaftMessages(c, from, bytes);
  });
  transport.ServeOneWay(Method::kGossip, [this](const Context&, NodeId, std::string_view bytes) {
    if (kv_built_) membership_->Receive(bytes);
  });
}

kv::LockList NodeImpl::ListOwnLocks(size_t row_locks_max) const {
  kv::LockList list = store_->ListLocks(row_locks_max);
  if (ready_) std::ranges::move(catalog_->ListTableLocks(), std::back_inserter(list.locks));
  return list;
}

// Of all nodes. One that does not answer says nothing of its locks.
std::vector<kv::LockReport> NodeImpl::ListLocks(const Context& context) {
  return monitoring::SurveyLocks(context, [&] {
    std::vector<kv::LockList> lists{ListOwnLocks(kLocksListedMax)};
    for (const kv::NodeState& node : membership_->Nodes()) {
      if (node.descriptor.node == self_.node) continue;
      const LockListRequest question{kLocksListedMax};
      LockListResponse& answer = lists.emplace_back();
      if (!node.live) continue;
      const Status asked = runtime::CallMessage(runtime_.transport(), context.WithTimeout(kListTimeout),
                                                node.descriptor.node, runtime::Method::kLockList, question, answer);
      if (!asked.ok()) answer = {};
    }
    return lists;
  });
}

// Each range once, as its leaseholder knows it, if that answers.
std::vector<sql::RangeSize> NodeImpl::ListRangeSizes(const Context& context) {
  std::map<std::string, int64_t> sizes;
  for (const NodeReport& node : status_->Collect(context, {StatusScope::kCluster, 1}).nodes) {
    for (const RangeReport& range : node.ranges) {
      const auto [known, is_new] = sizes.try_emplace(range.descriptor.start, range.live_bytes);
      if (!is_new && range.lease_here != 0) known->second = range.live_bytes;
    }
  }
  std::vector<sql::RangeSize> out;
  out.reserve(sizes.size());
  for (const auto& [start, bytes] : sizes) out.push_back({start, uint64_t(std::max<int64_t>(bytes, 0))});
  return out;
}

// On all other nodes. One that does not answer has none that could go on: its leases run out.
uint64_t NodeImpl::CountSessionsElsewhere(const Context& context, uint64_t database) {
  uint64_t count = 0;
  for (const kv::NodeState& node : membership_->Nodes()) {
    if (!node.live || node.descriptor.node == self_.node) continue;
    SessionCountResponse answer;
    const Status asked =
        runtime::CallMessage(runtime_.transport(), context.WithTimeout(kListTimeout), node.descriptor.node,
                             runtime::Method::kSessionCount, SessionCountRequest{database}, answer);
    if (asked.ok()) count += answer.count;
  }
  return count;
}

std::vector<sql::ActivityRow> NodeImpl::ActivityElsewhere(const Context& context) {
  std::vector<sql::ActivityRow> all;
  for (const kv::NodeState& node : membership_->Nodes()) {
    if (!node.live || node.descriptor.node == self_.node) continue;
    SessionList answer;  // one that does not answer says nothing of its sessions
    const auto bytes = runtime_.transport().Call(context.WithTimeout(kListTimeout), node.descriptor.node,
                                                 runtime::Method::kActivity, "");
    if (!bytes.ok() || !wire::Decode(*bytes, answer).ok()) continue;
    for (SessionInList& session : answer.sessions) all.push_back(std::move(session.row));
  }
  return all;
}

// The sessions of a node that is down are gone.
StatusOr<bool> NodeImpl::SignalSession(const Context& context, NodeId node, const sql::SessionSignal& signal) {
  if (!membership_->IsLive(node) && signal.transaction == 0) return false;  // a wrong guess would abort it
  SessionSignalResponse answer;
  RETURN_IF_ERROR(runtime::CallMessage(runtime_.transport(), context.WithTimeout(kListTimeout), node,
                                       runtime::Method::kSessionSignal, signal, answer));
  return answer.found != 0;
}

ClockAnswer NodeImpl::TellTime() {
  ClockAnswer answer;
  if (const auto id = identity_->identity()) answer.node = id->node;
  answer.wall_ns = runtime_.clock().WallNowNs();
  if (kv_built_) {
    answer.serves = 1;
    answer.time_ns = clock_->PhysicalNowNs();
  } else if (clock_bound_.wall_ns - answer.wall_ns > kTimeFarAhead.count()) {
    answer.time_ns = clock_bound_.wall_ns;  // where it will go on from: the clocks were ahead
  }
  return answer;
}

StatusOr<std::string> NodeImpl::HandleJoin(const Context& context, std::string_view bytes) {
  JoinRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  if (!ready_) return Unready();
  if (const uint32_t understood = kv::UnderstoodBy(request.self); understood < version_.active()) {
    TellTooOld(request.self);
    return kv::TooOldFor(version_.active(), understood);
  }
  const auto id = identity_->identity();
  if (!IsMeant(request.told, id->cluster_id)) {
    log_.Warning("a node asks to join that was not told to: refused", {{"rpc", request.self.rpc_address}, {"told", request.told}});
    return NotMeant(id->cluster_id);
  }
  if (request.self.role == kv::NodeRole::kSql && !version_.IsActive(kv::Feature::kZones)) return SqlNodeNeedsUpgrade();
  JoinResponse response;
  response.cluster_id = id->cluster_id;
  response.cluster_version = version_.active();
  ASSIGN_OR_RETURN(const uint64_t node, client_->database().AllocateIds(context, kv::kNextNodeId, 1));
  response.node = NodeId(node);
  response.store = StoreId(node);  // one store a node: the numbers go together
  for (const auto& state : membership_->Nodes()) response.nodes.push_back(state.descriptor);
  log_.Event("a node joins", {{"joining", response.node}, {"rpc", request.self.rpc_address}});
  return wire::Encode(response);
}

// Any task, also while the node starts: `self_` is settled once KV is built.
monitoring::StatusParts NodeImpl::Parts() {
  monitoring::StatusParts parts;
  parts.store_key = hooks_.store_key();
  const auto id = identity_->identity();
  if (id) parts.cluster_id = id->cluster_id;
  if (kv_built_) {
    parts.self = self_;
    parts.membership = membership_.get();
    parts.store = store_.get();
    parts.ready = ready_;
    if (ready_) parts.sql_connections = sql_->connection_count();
    return parts;
  }
  if (id) parts.self.node = id->node;
  TellAddresses(parts.self);
  parts.self.locality = options_.locality;
  parts.self.role = options_.role;
  parts.self.version = options_.version;
  parts.self.understands = options_.understands;
  return parts;
}

void NodeImpl::RegisterMetrics() {
  RegisterCacheMetrics();
  const auto now = [this](const char* name, const char* help, uint64_t kv::StoreMetrics::*field) {
    metrics_.AddCallbackGauge(name, help, [this, field] { return double(store_->GetMetrics().*field); });
  };
  const auto total = [this](const char* name, const char* help, uint64_t kv::StoreMetrics::*field) {
    metrics_.AddCallbackCounter(name, help, [this, field] { return store_->GetMetrics().*field; });
  };
  now("orrery_kv_ranges", "Replicas on this node.", &kv::StoreMetrics::range_count);
  now("orrery_kv_leases", "Ranges this node serves.", &kv::StoreMetrics::lease_count);
  now("orrery_kv_quiet_replicas", "Quiesced replicas, which have no timers and send no messages.",
      &kv::StoreMetrics::quiet_count);
  total("orrery_kv_commands_applied_total", "Replicated commands applied.", &kv::StoreMetrics::commands_applied);
  total("orrery_kv_commits_together_total", "Transactions over several ranges, in one phase.", &kv::StoreMetrics::commits_together);
  metrics_.AddCallbackCounter("orrery_kv_commits_parallel_total",
                              "Transactions over several ranges whose writes and record left this node together.",
                              [this] { return client_->sender().commits_staged(); });
  total("orrery_kv_loads_ingested_total", "Replicated commands whose rows were ingested as a file.", &kv::StoreMetrics::loads_ingested);
  total("orrery_raft_cycles_total", "Iterations of the Raft Ready loop.", &kv::StoreMetrics::raft_cycles);
  total("orrery_raft_concurrent_cycles_total", "Iterations that began while another was running.",
        &kv::StoreMetrics::raft_cycles_concurrent);
  total("orrery_raft_synced_batches_total", "Synced writes of the log: one may hold entries of many ranges.",
        &kv::StoreMetrics::raft_groups_synced);
  total("orrery_raft_synced_entries_total", "Log entries in those writes.", &kv::StoreMetrics::entries_synced);
  total("orrery_kv_splits_total", "Ranges split.", &kv::StoreMetrics::splits);
  total("orrery_kv_merges_total", "Range merges applied.", &kv::StoreMetrics::merges);
  metrics_.AddCallbackCounter("orrery_kv_allocator_moves_total", "Moves, splits and merges that this node directed.",
                              [this] { return range_moves_.load(); });
  total("orrery_raft_snapshots_sent_total", "Raft snapshots sent.", &kv::StoreMetrics::snapshots_sent);
  total("orrery_raft_snapshots_installed_total", "Raft snapshots installed.", &kv::StoreMetrics::snapshots_installed);
  total("orrery_kv_ambiguous_results_total", "Writes with an unknown outcome.", &kv::StoreMetrics::ambiguous_results);
  total("orrery_kv_lock_waits_total", "Requests that waited for a lock.", &kv::StoreMetrics::lock_waits);
  total("orrery_kv_locks_lost_total", "Locks in memory that ended with their lease.", &kv::StoreMetrics::locks_lost);
  total("orrery_kv_locks_recovered_total", "Locks that new leases got from gateways.",
        &kv::StoreMetrics::locks_recovered);
  total("orrery_kv_loans_made_total", "Follower read leases granted to other nodes.", &kv::StoreMetrics::loans_made);
  total("orrery_kv_loans_recalled_total", "Read leases revoked before a write.", &kv::StoreMetrics::loans_recalled);
  total("orrery_kv_loans_waited_out_total", "Revoked read leases that had to expire.",
        &kv::StoreMetrics::loans_waited_out);
  metrics_.AddCallbackCounter("orrery_kv_reads_lent_total", "Reads by key served under a follower read lease.",
                              [this] { return client_->sender().read_counts().lent; });
  metrics_.AddCallbackCounter("orrery_kv_reads_asked_total", "Reads by key sent to another node's leaseholder.",
                              [this] { return client_->sender().read_counts().asked; });
  total("orrery_kv_garbage_walks_total", "Walks over ranges for old versions.", &kv::StoreMetrics::garbage_walks);
  total("orrery_kv_keys_collected_total", "Keys whose old versions were removed.", &kv::StoreMetrics::keys_collected);
  total("orrery_kv_recounts_total", "Range sizes recomputed after a split or large deletion.",
        &kv::StoreMetrics::recounts);
  total("orrery_kv_audits_total", "Ranges whose replicas were compared.", &kv::StoreMetrics::audits);
  now("orrery_kv_damaged_replicas", "Replicas on this node's disk that are quarantined until they are replaced.",
      &kv::StoreMetrics::damaged_count);
  now("orrery_kv_replica_changes", "Replicas being made, moved or replaced, led from this node.",
      &kv::StoreMetrics::changes_under_way);
  total("orrery_kv_damage_told_total",
        "Requests that failed for unreadable data, as no other replica could serve them.",
        &kv::StoreMetrics::damage_told);
  metrics_.AddCallbackGauge("orrery_sql_connections", "Open client connections.",
                            [this] { return double(sql_->connection_count()); });
  metrics_.AddCallbackGauge("orrery_sql_memory_bytes", "Memory used by statements.",
                            [this] { return double(sql_memory_.used_bytes()); });
  metrics_.AddCallbackGauge("orrery_sql_memory_limit_bytes", "Memory available to all statements (--max-memory).",
                            [this] { return double(sql_memory_.limit_bytes()); });
  metrics_.AddCallbackCounter("orrery_sql_memory_refusals_total", "Memory requests that failed with 53200.",
                              [this] { return sql_memory_.refusal_count(); });
  metrics_.AddCallbackGauge("orrery_build_info", "Always 1; a label has the release.", [] { return 1.0; },
                            {{"version", options_.version}});
  RegisterNodeMetrics();
}

}  // namespace orrery::server
