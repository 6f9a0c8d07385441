// ScriptCache: a node's scripts by their SHA-1, and its idle interpreters. Both are bounded and only in memory; clients
// send a script again after NOSCRIPT. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cache/scripts/interpreter.h"
#include "orrery/cache/resp_server.h"
#include "orrery/runtime/sync.h"

namespace orrery::cache {

// What nodes send each other with runtime::Method::kScripts, and the response to kFind.
struct ScriptMessage {
  enum class Kind : uint8_t { kFind = 0, kStore = 1, kFlush = 2 };
  Kind kind = Kind::kFind;
  std::string text = {};  // of kFind the SHA-1, of kStore the source
  sql::RoleId role = 0;
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, text);
    v(3, role);
  }
};

class ScriptCache {
 public:
  static constexpr sql::RoleId kNoRole = 0;

  explicit ScriptCache(const RespServices& services) : services_(services) {}

  // Null if this node lacks it. `sha` is in lower case. `role` becomes a user of the script.
  ScriptPtr FindHere(std::string_view sha, sql::RoleId role);
  void StoreHere(const ScriptPtr& script, sql::RoleId role);
  // These include the other nodes that respond.
  ScriptPtr Find(const runtime::Context& context, std::string_view sha, sql::RoleId role);
  void Store(const runtime::Context& context, const ScriptPtr& script, sql::RoleId role);
  // Removes the scripts that no other role uses, or all for kNoRole.
  void Flush(const runtime::Context& context, sql::RoleId role);
  StatusOr<std::string> Serve(std::string_view request);

  // An interpreter only ever serves one role, so that a flaw in the sandbox does not expose another role's values.
  Status WithInterpreter(sql::RoleId role, const std::function<Status(Interpreter&)>& use);

 private:
  struct Cached {
    std::list<ScriptPtr>::iterator position;
    std::set<sql::RoleId> users;
  };
  struct Idle {
    sql::RoleId role = 0;
    std::unique_ptr<Interpreter> interpreter;
  };
  std::vector<ScriptMessage> Broadcast(const runtime::Context& context, const ScriptMessage& message);
  void FlushHere(sql::RoleId role);

  const RespServices& services_;
  runtime::Mutex mutex_{"resp scripts"};
  std::list<ScriptPtr> scripts_ ABSL_GUARDED_BY(mutex_);  // the most recently used first, as in idle_
  std::map<std::string_view, Cached> by_sha_ ABSL_GUARDED_BY(mutex_);
  size_t script_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::list<Idle> idle_ ABSL_GUARDED_BY(mutex_);
  uint64_t idle_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::cache
