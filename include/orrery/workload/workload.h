// Workload is a schema, a mix of transactions and their invariants. The same code runs in `dbctl workload`, in `dbctl
// faults` and in the simulator. Transact may be called concurrently.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/workload/client.h"

namespace orrery::workload {

// It holds if the query returns no rows, or the single value true. Being one statement, it may run at any time.
struct Invariant {
  std::string name;
  std::string query;
};

class Workload {
 public:
  virtual ~Workload() = default;
  // The statements that create and fill the tables, to be run in order.
  virtual std::vector<std::string> Setup() const = 0;
  // Runs one transaction of the mix.
  virtual void Transact(Client& client) = 0;
  virtual std::vector<Invariant> Invariants() const { return {}; }
  // Records the final state for the checkers.
  virtual void ReadAll(Client& /*client*/) {}
};

struct WorkloadOptions {
  int64_t scale = 0;     // 0: as few rows as possible, so that transactions conflict
  int64_t first_id = 1;  // of the rows that this run inserts
  char ycsb_mix = 'a';
};

struct WorkloadType {
  std::string_view name;
  std::unique_ptr<Workload> (*create)(const WorkloadOptions&);
  bool is_application = false;  // has a scale, and its invariants suffice to check it
  bool needs_redis = false;
};
std::span<const WorkloadType> WorkloadTypes();
// Null if there is none of this name.
const WorkloadType* FindWorkloadType(std::string_view name);

struct ScriptSource {
  std::string schema;
  std::string script;  // docs/guide/simulation.md, "Your own SQL"
};
// InvalidArgument with the line number if the script is malformed.
StatusOr<std::unique_ptr<Workload>> ParseScript(const ScriptSource& source);

// Creates the client's schema, replacing an existing one, and runs the workload's setup.
void Install(const Workload& workload, Client& client);
// Runs a transaction or, occasionally, checks an invariant.
void Exercise(Workload& workload, Client& client);
// Sets the operation's violation if the invariant does not hold.
void CheckInvariant(const Invariant& invariant, Client& client);
// The last operation of a run: reads the final state and checks all invariants.
void Audit(Workload& workload, Client& client);

}  // namespace orrery::workload
