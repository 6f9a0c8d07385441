#include "cache/client_memory.h"

#include <memory>
#include <utility>

#include "orrery/base/ignore_error.h"

namespace orrery::cache {
namespace {

// A connection that holds less is never disconnected, and takes no shared mutex.
constexpr uint64_t kStalledBytesMin = uint64_t{64} << 10;

// An account keeps up to twice its usage drawn from the pool, unless it is emptied. A stalled one must not.
void ReturnSurplus(sql::MemoryAccount& account) {
  const uint64_t used = account.used_bytes();
  account.Release(used);
  IgnoreError(account.Charge(used), "the account held these bytes before");
}

}  // namespace

ClientMemory::ClientMemory(ServerState& state, ClientEntryPtr entry)
    : state_(state), entry_(std::move(entry)), account_(sql::MemoryPool::kUnlimited, &state.services.memory) {}

Status ClientMemory::Send(const runtime::Context& context, runtime::ByteStream& stream, std::string_view replies) {
  if (account_.used_bytes() < kStalledBytesMin) return stream.Write(context, replies);
  ReturnSurplus(account_);
  const runtime::Context::Cancellable writing = context.WithCancel();
  const StalledClients::Wait wait(state_.stalled_clients, account_.used_bytes(), [&] {
    Disconnect();
    writing.Cancel();
  });
  return stream.Write(writing.context, replies);
}

void ClientMemory::OnIdle() {
  if (account_.used_bytes() < kStalledBytesMin) return;
  ReturnSurplus(account_);
  idle_.emplace(state_.stalled_clients, account_.used_bytes(), [this] { Disconnect(); });
}

void ClientMemory::Disconnect() const {
  state_.evicted_clients.Add();
  entry_->is_killed = true;
  const runtime::MutexLock lock(entry_->mutex);
  if (entry_->waker) entry_->waker->Wake();
}

}  // namespace orrery::cache
