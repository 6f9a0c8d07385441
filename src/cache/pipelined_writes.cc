#include "cache/pipelined_writes.h"

#include <algorithm>
#include <utility>

#include "cache/key_locks.h"
#include "orrery/base/knobs.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::cache {
namespace {

constexpr size_t kPipelinedWritesMax = 64;
constexpr size_t kPipelinedBytesMax = size_t{32} << 10;

}  // namespace

bool PipelinedWrites::IsBrief(const Command& command, std::span<const std::string_view> words) {
  static constexpr std::string_view kNames[] = {
      "append", "decr",  "decrby", "del",   "expire",  "expireat", "hdel",      "hincrby", "hmset", "hset",
      "hsetnx", "incr",  "incrby", "lpush", "persist", "pexpire",  "pexpireat", "psetex",  "rpush", "sadd",
      "set",    "setex", "setnx",  "srem",  "unlink",  "xadd",     "zadd",      "zincrby", "zrem"};
  static_assert(std::ranges::is_sorted(kNames));
  return command.Has(Command::kWrites) && std::ranges::binary_search(kNames, command.name) &&
         SharedWrites::Takes(command, words) && Knob("redis.shared_writes_max") > 0;
}

bool PipelinedWrites::Add(const runtime::Context& context, const Command& command,
                          std::span<const std::string_view> words) {
  if (!connection_.is_known() || connection_.transaction().is_open) return false;
  // The command reports what is wrong with its key. An invalid one would fail the statement that reads all keys.
  const StatusOr<Target> target = connection_.Find(context, words[1]);
  if (!target.ok() || !target->is_string() || !sql::CheckText(words[1]).ok()) return false;
  if (target->table != table_) {
    if (!MayLockKeys(connection_, *target->table)) return false;
    Answer(context);
    table_ = target->table;
  }
  if (writes_.size() >= kPipelinedWritesMax || bytes_ >= kPipelinedBytesMax) Answer(context);
  if (writes_.empty()) {
    begun_ = connection_.state().services.runtime.clock().MonoNow();
    connection_.entry().last_ns.store(begun_.ns, std::memory_order_relaxed);
  }
  writes_.push_back({&command, {words.begin(), words.end()}});
  for (const std::string_view word : words) bytes_ += word.size() + sizeof(std::string);
  return true;
}

void PipelinedWrites::Answer(const runtime::Context& context) {
  if (writes_.empty()) return;
  bytes_ = 0;
  const auto run_alone = [&](std::span<const SharedWrite> writes) {
    for (const SharedWrite& write : writes) {
      connection_.AnswerRequest(context, write.views(), write.command);
      if (!connection_.FlushIfLarge(context)) return;
    }
  };
  const std::vector<SharedWrite> done = connection_.state().shared_writes.RunBrief(
      context, connection_, table_->table->id(), std::exchange(writes_, {}), run_alone);
  const Duration took = connection_.state().services.runtime.clock().MonoNow() - begun_;
  for (const SharedWrite& write : done) {
    if (write.status.ok()) connection_.reply().Append(write.reply);
    else connection_.reply().Error(ErrorText(write.status));
    connection_.Note(*write.command, write.views(), took, write.status.ok());
  }
}

}  // namespace orrery::cache
