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

ScriptPtr ScriptCache::FindHere(std::string_view sha) {
  const runtime::MutexLock lock(mutex_);
  const auto found = by_sha_.find(sha);
  if (found == by_sha_.end()) return nullptr;
  scripts_.splice(scripts_.begin(), scripts_, found->second);
  return scripts_.front();
}

void ScriptCache::StoreHere(const ScriptPtr& script) {
  const runtime::MutexLock lock(mutex_);
  if (by_sha_.contains(script->sha)) return;
  by_sha_.emplace(script->sha, scripts_.insert(scripts_.begin(), script));
  for (script_bytes_ += CachedBytes(*script); script_bytes_ > kCachedScriptBytesMax; scripts_.pop_back()) {
    script_bytes_ -= CachedBytes(*scripts_.back());
    by_sha_.erase(scripts_.back()->sha);
  }
}

void ScriptCache::FlushHere() {
  const runtime::MutexLock lock(mutex_);
  by_sha_.clear();
  scripts_.clear();
  script_bytes_ = 0;
}

std::vector<ScriptMessage> ScriptCache::Broadcast(const runtime::Context& context, const ScriptMessage& message) {
  const std::vector<NodeId> peers = services_.peers ? services_.peers() : std::vector<NodeId>();
  std::vector<ScriptMessage> responses(peers.size());
  runtime::TaskGroup group(context.WithTimeout(kScriptPeerTimeout), "resp scripts");
  for (size_t i = 0; i < peers.size(); ++i) {
    group.Spawn({.name = "resp scripts"}, [&, i](const runtime::Context& c) {
      // A node that is down, or of an older release, has no scripts.
      IgnoreError(runtime::CallMessage(c.runtime().transport(), c, peers[i], kScriptsMethod, message, responses[i]),
                  "an unreachable node counts as one without the script");
      return OkStatus();
    });
  }
  IgnoreError(group.Join(), "the tasks handle their own errors");
  return responses;
}

ScriptPtr ScriptCache::Find(const runtime::Context& context, std::string_view sha) {
  if (sha.size() != kShaDigits) return nullptr;
  if (ScriptPtr script = FindHere(sha)) return script;
  for (const ScriptMessage& response : Broadcast(context, {ScriptMessage::Kind::kFind, std::string(sha)})) {
    if (response.kind != ScriptMessage::Kind::kStore) continue;
    if (const auto script = ParseScript(response.text); script.ok()) StoreHere(*script);
  }
  return FindHere(sha);
}

void ScriptCache::Store(const runtime::Context& context, const ScriptPtr& script) {
  StoreHere(script);
  Broadcast(context, {ScriptMessage::Kind::kStore, script->source});
}

void ScriptCache::Flush(const runtime::Context& context) {
  Broadcast(context, {ScriptMessage::Kind::kFlush});
  FlushHere();
}

StatusOr<std::string> ScriptCache::Serve(std::string_view request) {
  ScriptMessage message;
  RETURN_IF_ERROR(wire::Decode(request, message));
  if (message.kind == ScriptMessage::Kind::kFlush) {
    FlushHere();
  } else if (message.kind == ScriptMessage::Kind::kStore) {
    ASSIGN_OR_RETURN(const ScriptPtr script, ParseScript(message.text));
    StoreHere(script);
  } else if (const ScriptPtr script = FindHere(message.text)) {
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
