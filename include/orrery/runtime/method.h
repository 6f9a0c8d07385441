// Every kind of message between nodes. The numbers are part of the wire format and are never reused. A transport
// refuses a second handler for a number, so a node with two methods of one number does not start.
#pragma once

#include <cstdint>

namespace orrery::runtime {

enum class Method : uint16_t {
  kRaftMessages = 1,       // one-way: kv/store, batch of Raft messages of many ranges
  kKvBatch = 2,            // call: kv::BatchRequest → kv::BatchResponse
  kRaftSnapshot = 3,       // call: chunks of a RaftSnapshot
  kGossip = 4,             // one-way and call: kv/cluster membership and liveness exchange
  kJoin = 5,               // call by address: a new node asks for its identity
  kBootstrap = 6,          // call by address: dbctl init
  kStoreStatus = 7,        // call: kv/store statistics for dbctl and views
  kSqlCancel = 8,          // call: a cancel request that belongs to another node
  kDescriptorLease = 9,    // call: sql/catalog asks a node to let go of an old descriptor version
  kDebug = 10,             // call: fault hooks of test builds
  kSignOfLife = 11,        // call: the transport itself returns an empty response
  kRelay = 12,             // call: passes a message around a broken link (relay.h)
  kFragment = 20,          // call: sql/exec runs part of a query where the data is
  kRecovery = 21,          // call: RecoveryRequest → SurvivorReport
  kSequence = 22,          // call: sql/catalog/sequences/sequence_router.h
  kRangeSplit = 32,        // call by address: RangeSplitRequest
  kLockList = 33,          // call: LockListRequest → LockListResponse
  kRunningStatement = 34,  // call: RunningStatementRequest → RunningStatementResponse
  kClock = 35,             // call by address: server/clock_gate.h
  kRetireNode = 36,        // call by address: RetireNodeRequest → RetireNodeResponse
  kSessionSignal = 37,     // call: sql::SessionSignal
  kIntroduction = 38,      // call by address: server/incarnations.h
  kNotified = 39,          // one-way: the Timestamp of a commit with NOTIFY
  kEventList = 40,         // call: EventListRequest → EventListResponse
  kActivity = 41,          // call: returns the sql::ActivityRow of each of the node's sessions
  kSessionCount = 45,      // call: counts the node's sessions in a database
  kAuthority = 50,         // call by address: returns the authority's certificate
  kCertificate = 51,       // call by address: CertificateRequest → CertificateResponse
  kStartJob = 52,          // call by address: StartJobRequest → StartJobResponse
  kJob = 53,               // call: JobRequest → JobReport
  kJobList = 54,           // call: JobListRequest → JobListResponse
  kBackupList = 55,        // call by address: BackupListRequest → BackupListResponse
  kArchive = 56,           // call by address: ArchiveRequest → ArchiveResponse
  kResolveChanges = 57,    // call: ResolveChangesRequest → ResolvedChanges
  kCache = 58,             // call: returns the node's CacheReport
  kRangeCommand = 59,      // call: RangeCommand → RangeCommandResult, from Feature::kRangeMerges on
  kRangeAdmin = 60,        // call: RangeAdminRequest → RangeAdminResponse
  kUpgrade = 61,           // call: kv/cluster/version_keeper.h
  kClaims = 70,            // call: ClaimsRequest → ClaimsResponse
  kClockSurvey = 71,       // call: kv/client/clock_survey.h
  kMonitor = 80,           // call: monitoring/monitor_messages.h
  kHealthReport = 81,      // call: returns the JSON of /api/health
  kChannels = 82,          // call: Redis channels, cache/resp_server.h
  kInheritance = 83,       // call: server/inheritance.h
  kScripts = 84,           // call: Redis scripts, cache/resp_server.h
  kMembership = 88,        // call: server/api/membership_messages.h
  kSpanWork = 97,          // call: jobs/span_workers.h, from Feature::kSpanWork on
  kRangeCheck = 110,       // call: RangeCheckRequest → RangeCheckResponse
};

// Whether the call is frequent enough to use call lanes (docs/design/runtime.md).
constexpr bool UsesCallLane(Method method) { return method == Method::kKvBatch || method == Method::kSequence; }

}  // namespace orrery::runtime
