#include "server/health/measurements.h"

#include <algorithm>

#include "orrery/kv/api/residence.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/session/local_sql.h"

namespace orrery::server {
namespace {

struct ProbeRecord {
  uint64_t count = 0;
  template <class V>
  void Visit(V& v) {
    v(1, count);
  }
};

}  // namespace

Status ProbeWrites(const runtime::Context& context, kv::Database& database, NodeId node) {
  const std::string name = "probe/" + ToString(node);  // docs/formats/keys.md
  const auto count = [](ProbeRecord& record) {
    ++record.count;
    return OkStatus();
  };
  ASSIGN_OR_RETURN(const auto written, services::EditClusterRecord<ProbeRecord>(context, database, name, count));
  ASSIGN_OR_RETURN(const auto read, services::ReadClusterRecord<ProbeRecord>(context, database, name));
  return read.count >= written.count ? OkStatus() : DataLossError("a read has missed a committed write");
}

Status ProbeSession(const runtime::Context& context, sql::SessionFactory& sessions) {
  const auto session = sessions.Open(
      context, sql::NodeSessionStart({.role = sql::kRoleOid,
                                      .database = "postgres",
                                      .purpose = "health probe",
                                      .settings = {{"statement_timeout", "0"}, {"transaction_timeout", "0"}}}));
  if (session.status().sqlstate() == "53300") return OkStatus();  // it has its own condition
  RETURN_IF_ERROR(session.status());
  // A single database or role may be read-only on purpose.
  ASSIGN_OR_RETURN(const std::string is_read_only,
                   sql::LocalSql(context, **session)
                       .Print("SELECT bool_or(CASE WHEN s LIKE 'default_transaction_read_only=%' "
                              "THEN split_part(s, '=', 2)::bool ELSE s ~ '^orrery.(max|exact)_staleness=.*[1-9]' END) "
                              "FROM pg_db_role_setting, unnest(setconfig) s WHERE setdatabase = 0 AND setrole = 0"));
  if (!is_read_only.starts_with('t')) return OkStatus();
  return {Code::kFailedPrecondition, "25006", "a setting of ALTER ROLE ALL makes all sessions read-only"};
}

StatusOr<monitoring::ReplicaCensus> CompareReplicasWithRules(const runtime::Context& context, kv::Database& database,
                                                             const kv::MembershipPlacement& placement) {
  ASSIGN_OR_RETURN(const auto ranges,
                   database.ListRanges(context, {std::string(kv::kMinKey), std::string(kv::kMaxKey)}));
  const std::vector<kv::PlacementNode> nodes = placement.Nodes();
  const auto rules = placement.rules();
  const kv::PlacementRule usual;
  kv::PlacementRule single;
  single.voters = 1;
  monitoring::ReplicaCensus census{.stores = uint64_t(std::ranges::count_if(nodes, &kv::PlacementNode::stays))};
  for (const kv::RangeDescriptor& range : ranges) {
    const auto is_outside = [&](const kv::ReplicaDescriptor& replica) {
      return placement.Residency(range, replica.node) == kv::NodeResidency::kOutside;
    };
    if (kv::ResidenceOfData(range.start) && std::ranges::any_of(range.replicas, is_outside)) ++census.outside;
    if (!kv::LacksReplica(rules ? rules->Find(range.start) : usual, nodes, range)) continue;
    const bool is_single = range.VoterCount() == 1 && !kv::LacksReplica(single, nodes, range);
    ++(is_single ? census.unreplicated : census.lacking);
  }
  return census;
}

}  // namespace orrery::server
