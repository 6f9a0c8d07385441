#include "cache/scripts/script_cache.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"
#include "orrery/runtime/transport.h"

namespace orrery::cache {

namespace {

constexpr size_t kCachedScriptBytesMax = size_t{16} << 20;
constexpr uint64_t kIdleInterpreterBytesMax = uint64_t{4} << 20;
constexpr uint64_t kIdleBytesMax = uint64_t{32} << 20;
constexpr Duration kScriptPeerTimeout = 2s;

size_t CachedBytes(const Script& script) { return script.source.size() + 256; }

}  // namespace

ScriptPtr ScriptCache::FindHere(std::string_view sha, sql::RoleId role) {
  const runtime::MutexLock lock(mutex_);
  const auto found = by_sha_.find(sha);
  if (found == by_sha_.end()) return nullptr;
  scripts_.splice(scripts_.begin(), scripts_, found->second.position);
  found->second.users.insert(role);
  return scripts_.front();
}

void ScriptCache::StoreHere(const ScriptPtr& script, sql::RoleId role) {
  const runtime::MutexLock lock(mutex_);
  const auto [cached, is_new] = by_sha_.try_emplace(script->sha);
  cached->second.users.insert(role);
  if (!is_new) return;
  cached->second.position = scripts_.insert(scripts_.begin(), script);
  for (script_bytes_ += CachedBytes(*script); script_bytes_ > kCachedScriptBytesMax; scripts_.pop_back()) {
    script_bytes_ -= CachedBytes(*scripts_.back());
    by_sha_.erase(scripts_.back()->sha);
  }
}

void ScriptCache::FlushHere(sql::RoleId role) {
  const runtime::MutexLock lock(mutex_);
  for (auto at = scripts_.begin(); at != scripts_.end();) {
    std::set<sql::RoleId>& users = by_sha_.at((*at)->sha).users;
    users.erase(role);
    users.erase(kNoRole);
    if (role != kNoRole && !users.empty()) {
      ++at;
      continue;
    }
    script_bytes_ -= CachedBytes(**at);
    by_sha_.erase((*at)->sha);
    at = scripts_.erase(at);
  }
}

std::vector<ScriptMessage> ScriptCache::Broadcast(const runtime::Context& context, const ScriptMessage& message) {
  const std::vector<NodeId> peers = services_.peers ? services_.peers() : std::vector<NodeId>();
  std::vector<ScriptMessage> responses(peers.size());
  runtime::TaskGroup group(context.WithTimeout(kScriptPeerTimeout), "resp scripts");
  for (size_t i = 0; i < peers.size(); ++i) {
    group.Spawn({.name = "resp scripts"}, [&, i](const runtime::Context& c) {
      // A node that is down, or of an older release, has no scripts.
      IgnoreError(
          runtime::CallMessage(c.runtime().transport(), c, peers[i], runtime::Method::kScripts, message, responses[i]),
          "an unreachable node counts as one without the script");
      return OkStatus();
    });
  }
  IgnoreError(group.Join(), "the tasks handle their own errors");
  return responses;
}

ScriptPtr ScriptCache::Find(const runtime::Context& context, std::string_view sha, sql::RoleId role) {
  if (sha.size() != kShaDigits) return nullptr;
  if (ScriptPtr script = FindHere(sha, role)) return script;
  for (const ScriptMessage& response : Broadcast(context, {ScriptMessage::Kind::kFind, std::string(sha)})) {
    if (response.kind != ScriptMessage::Kind::kStore) continue;
    if (const auto script = ParseScript(response.text); script.ok()) StoreHere(*script, role);
  }
  return FindHere(sha, role);
}

void ScriptCache::Store(const runtime::Context& context, const ScriptPtr& script, sql::RoleId role) {
  StoreHere(script, role);
  Broadcast(context, {ScriptMessage::Kind::kStore, script->source, role});
}

void ScriptCache::Flush(const runtime::Context& context, sql::RoleId role) {
  Broadcast(context, {ScriptMessage::Kind::kFlush, "", role});
  FlushHere(role);
}

StatusOr<std::string> ScriptCache::Serve(std::string_view request) {
  ScriptMessage message;
  RETURN_IF_ERROR(wire::Decode(request, message));
  if (message.kind == ScriptMessage::Kind::kFlush) {
    FlushHere(message.role);
  } else if (message.kind == ScriptMessage::Kind::kStore) {
    ASSIGN_OR_RETURN(const ScriptPtr script, ParseScript(message.text));
    StoreHere(script, message.role);
  } else if (const ScriptPtr script = FindHere(message.text, kNoRole)) {
    return wire::Encode(ScriptMessage{ScriptMessage::Kind::kStore, script->source});
  }
  return std::string();
}

Status ScriptCache::WithInterpreter(sql::RoleId role, const std::function<Status(Interpreter&)>& use) {
  std::list<Idle> taken;  // destroyed outside the mutex
  {
    const runtime::MutexLock lock(mutex_);
    if (const auto found = std::ranges::find(idle_, role, &Idle::role); found != idle_.end()) {
      idle_bytes_ -= found->interpreter->used_bytes();
      taken.splice(taken.end(), idle_, found);
    }
  }
  if (taken.empty()) taken.push_back({role, Interpreter::Create(services_.memory)});
  Interpreter& interpreter = *taken.front().interpreter;
  Status status = use(interpreter);
  if (!interpreter.is_reusable() || interpreter.used_bytes() > kIdleInterpreterBytesMax) return status;
  const runtime::MutexLock lock(mutex_);
  idle_bytes_ += interpreter.used_bytes();
  idle_.splice(idle_.begin(), taken);
  while (idle_bytes_ > std::min(kIdleBytesMax, services_.memory.limit_bytes() / 16)) {
    idle_bytes_ -= idle_.back().interpreter->used_bytes();
    taken.splice(taken.end(), idle_, std::prev(idle_.end()));
  }
  return status;
}

}  // namespace orrery::cache
