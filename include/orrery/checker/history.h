// History is the record of a test run: what clients requested and observed, and which faults were active. It is all
// that the checkers need, so a run can be judged again from its file (docs/formats/history.md). Plain data.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"

namespace orrery::checker {

enum class Isolation : uint8_t { kReadCommitted, kRepeatableRead, kSerializable };
// "read-committed", "repeatable-read" and "serializable", in the order of the enumerators.
const std::vector<std::string>& IsolationNames();
const std::string& NameOf(Isolation isolation);
std::optional<Isolation> ParseIsolation(std::string_view name);

// H1: an operation has failed only if it certainly had no effect.
enum class Outcome : uint8_t { kOk, kFailed, kUnknown };

// Each verb belongs to one checker. Its comment describes Step::values.
enum class Verb : uint8_t {
  kAppend,         // an element that is unique within the list
  kReadList,       // the elements in order
  kWrite,          // a value that is unique within the register, and not 0
  kRead,           // the value; 0 before the first write
  kCompareAndSet,  // the old and the new value
  kAdd,            // an element that is unique within the set
  kMembers,        // all elements
  kFork,           // the rows of an insert-only group that one snapshot contains
  kIncrement,      // the counter's new value
  kCounter,        // its value
  kEnter,          // the next ledger number, as read under the lock
  kClaim,          // the row that takes the unique key
  kReference,      // the child row that references the key
  kRemove,         // none: the parent row with this key is deleted
  kBalances,       // all balances, which must add up to the key
  kTakeId,         // none: the key is the transaction's ID, which it also adds to a set
  kStatus,         // the ReportedStatus of the transaction whose ID is the key
  kStamp,          // a cell's new count, and the wall time of the commit's timestamp
  kSnapshot,       // its count, the read's timestamp, its least and greatest age in ms, and its token or 0
  kDraw,           // the values that a sequence returned, in order
};
enum ReportedStatus : int64_t { kReportedAborted, kReportedCommitted, kReportedInProgress, kReportedNull };

struct Step {
  Verb verb = Verb::kRead;
  int64_t key = 0;
  std::vector<int64_t> values;
};
// "append 3 17" or "r 3 [1 5 17]". Long lists are abbreviated.
std::string Describe(const Step& step);

// The name of the operations that run after all clients have stopped and all faults are healed.
inline constexpr std::string_view kAudit = "audit";

// One transaction. Times are nanoseconds since the start of the run, from one monotonic clock (H3).
struct Operation {
  uint32_t workload = 0;  // an index into History::workloads
  uint32_t process = 0;
  uint32_t node = 0;
  Outcome outcome = Outcome::kOk;
  int64_t invoked = 0;
  int64_t completed = 0;
  std::string name;
  std::string result;     // the application's view, such as PAYMENT_FAILED
  std::string error;      // SQLSTATE and message
  std::string violation;  // what an invariant query found
  std::vector<Step> steps;

  bool ok() const { return outcome == Outcome::kOk; }
};

struct WorkloadRecord {
  std::string name;
  Isolation isolation = Isolation::kSerializable;
  Isolation expected = Isolation::kSerializable;  // the level by which it is judged
  std::string not_run;                            // the reason; empty if it ran
};

struct FaultRecord {
  std::string name;
  std::string target;
  int64_t start = 0;
  int64_t end = 0;
  std::string evidence;  // that it took effect (H4); empty if it had none
  std::string not_run;
  uint32_t isolated_node = 0;        // must acknowledge no write in this interval
  bool breaks_clock_bound = false;   // I13: reads may be stale
  std::vector<uint32_t> bystanders;  // T40: the nodes that certainly remain in the majority
  int64_t recovered = 0;             // when all nodes served again
};

struct History {
  std::string title;
  uint64_t seed = 0;
  std::vector<WorkloadRecord> workloads;
  std::vector<FaultRecord> faults;
  std::vector<std::string> failures;  // seen outside of operations, such as the crash of a node
  std::string incomplete;             // why the run ended early
  std::vector<Operation> operations;
  bool lists_all_faults = false;  // the servers had no others
};

// Sorts the operations by completion, as a file has them, so that transaction numbers agree with the file's.
void SortByCompletion(History& history);
void WriteHistory(const History& history, std::ostream& out);
// InvalidArgument with the line number if a line is malformed. A truncated file yields an incomplete history.
StatusOr<History> ReadHistory(std::istream& in);

}  // namespace orrery::checker
