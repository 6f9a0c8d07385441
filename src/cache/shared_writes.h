// SharedWrites: many clients of a node that write the same key at the same time (a counter, a queue) share
// transactions. Who comes first writes at once; those that come meanwhile would wait for its commit one after the
// other, so the next of them writes for all. Each has its own answer, in the order in which they came. Thread-safe.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "cache/commands.h"
#include "orrery/base/hash.h"
#include "orrery/runtime/sync.h"

namespace orrery::cache {

class SharedWrites {
 public:
  // Whether the request is one for Run: it is short, and writes a single key or is a script, which counts by its first.
  static bool Takes(const Command& command, std::span<const std::string_view> words);
  // Outside of a transaction. Answers through connection.reply().
  Status Run(const runtime::Context& context, Connection& connection, const Command& command,
             std::span<const std::string_view> words);

 private:
  struct Request;
  using RequestPtr = std::shared_ptr<Request>;
  using Queue = std::vector<RequestPtr>;

  // What the request is to do once the writer before it is ready.
  Status Await(const runtime::Context& context, const std::string& key, Request& request);
  void Lead(const runtime::Context& context, Connection& connection, const std::string& key, Request& request);
  // The key's next writer is whoever has waited longest.
  void PassOn(const std::string& key);
  void PassOnLocked(const std::string& key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  runtime::Mutex mutex_{"resp shared writes"};
  // By role and key: those that wait for whoever writes it.
  absl::flat_hash_map<std::string, Queue, StringHash, StringEq> written_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::cache
