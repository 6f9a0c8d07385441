// SharedWrites lets the clients of a node share transactions, and thus commits. Writes wait in a queue while the one
// before them runs, and the first that has waited then executes all of them on its own connection.
//
// Invariants:
// * Each write takes effect once, between its request and its reply, and those of a client in their order.
// * A write that is refused changes nothing and affects no other. After any other error the transaction has had no
//   effect, and each client executes its writes itself. Only an unknown outcome is reported to all.
// * A queue for different keys takes only brief writes, and gives up instead of waiting long for any of them.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "cache/commands.h"
#include "orrery/base/hash.h"
#include "orrery/base/ids.h"
#include "orrery/runtime/sync.h"

namespace orrery::cache {

struct SharedWrite {
  const Command* command = nullptr;
  std::vector<std::string> words;
  std::string reply = {};  // unless `status` is an error
  Status status = {};
  std::vector<std::string_view> views() const { return {words.begin(), words.end()}; }
};

class SharedWrites {
 public:
  // Whether the request is one for Run: it is short, and writes a single key or is a script, which counts by its first.
  static bool Takes(const Command& command, std::span<const std::string_view> words);
  // Queues behind the writes of the same key, outside a transaction. Replies through connection.reply().
  Status Run(const runtime::Context& context, Connection& connection, const Command& command,
             std::span<const std::string_view> words);
  // Queues behind the brief writes of any key in the namespace. Returns them with their results, or else calls
  // `run_alone` with them and returns none.
  std::vector<SharedWrite> RunBrief(const runtime::Context& context, Connection& connection, DescriptorId table,
                                    std::vector<SharedWrite> writes,
                                    absl::FunctionRef<void(std::span<const SharedWrite>)> run_alone);

 private:
  struct Ticket;
  using TicketPtr = std::shared_ptr<Ticket>;
  struct Queue {
    const Ticket* leader = nullptr;
    MonoTime due;  // from then on a brief ticket need not wait for the leader; infinite until that has taken its group
    std::vector<TicketPtr> waiting;
  };

  // Returns when the ticket leads, or when a leader has dealt with it.
  Status Await(const runtime::Context& context, const std::string& name, const TicketPtr& ticket);
  std::vector<TicketPtr> TakeGroup(const std::string& name, const TicketPtr& leader, MonoTime now);
  // Executes the writes of the waiting tickets with the leader's. A single write is left to its client.
  void Lead(const runtime::Context& context, Connection& connection, const std::string& name, const TicketPtr& leader);
  // If the ticket still leads, the one that has waited longest takes its place.
  void PassOn(const std::string& name, const Ticket& ticket);
  void PassOnLocked(const std::string& name, const Ticket& ticket) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  runtime::Mutex mutex_{"resp shared writes"};
  // By role, numbered database, and key or namespace. Each has a leader.
  absl::flat_hash_map<std::string, Queue, StringHash, StringEq> queues_ ABSL_GUARDED_BY(mutex_);
  std::atomic<int64_t> paused_until_ns_{0};  // writes of different keys are not combined before this MonoTime
};

}  // namespace orrery::cache
