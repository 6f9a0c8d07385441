#include "cache/client_wait.h"

#include "cache/connection.h"
#include "cache/row_keys.h"

namespace orrery::cache {
namespace {

// The tracker knows the client by another number, too, if it keeps copies.
constexpr uint64_t kWaits = uint64_t{1} << 62;

}  // namespace

ClientWait::Next ClientWait::AfterMiss(const Call& call, std::span<const std::string_view> keys, Duration timeout) {
  if (connection_.is_in_transaction()) return Next::kGiveUp;
  const MonoTime now = connection_.state().services.runtime.clock().MonoNow();
  if (!is_on()) {
    const auto command = FindCommand(call.words);
    if (!command.ok()) return Next::kGiveUp;
    command_ = *command;
    words_.assign(call.words.begin(), call.words.end());
    deadline_ = timeout > Duration(0) ? std::optional(now + timeout) : std::nullopt;
    const ClientEntryPtr entry = connection_.shared_entry();
    const auto wake = [entry] {
      runtime::MutexLock lock(entry->mutex);
      if (entry->waker) entry->waker->Wake();
    };
    connection_.state().services.tracker->Join(entry->id | kWaits, wake);
    connection_.state().waiting_clients.Set(entry->id, {.wake = wake, .deadline = deadline_});
  }
  if (deadline_ && now >= *deadline_) return Next::kGiveUp;
  if (is_listening_) return Next::kWait;
  Listen(call, keys);
  return Next::kLookAgain;
}

// Where the node has no replica it hears nothing, and looks from time to time.
void ClientWait::Listen(const Call& call, std::span<const std::string_view> keys) {
  const RespServices& services = connection_.state().services;
  const uint64_t id = connection_.entry().id;
  services.tracker->Take(id | kWaits);
  bool hears_all = true;
  for (const std::string_view key : keys) {
    const StatusOr<Target> target = connection_.Find(call.context, key);
    const bool has_row = target.ok() && target->table->table != nullptr;
    const auto row = has_row ? RowKeyOf(*target->table->table, target->parts) : std::nullopt;
    if (row) services.tracker->Track(id | kWaits, *row, key);
    hears_all = hears_all && row && services.follows(*row);
  }
  connection_.state().waiting_clients.SetLooks(id, !hears_all);
  is_listening_ = true;
}

Status ClientWait::RunAgain(const runtime::Context& context) {
  is_listening_ = false;
  const std::vector<std::string_view> words(words_.begin(), words_.end());
  const size_t mark = connection_.reply().mark();
  const Status status = connection_.RunCommand(context, words, *command_, connection_.reply());
  if (status.ok() && connection_.reply().mark() == mark) return OkStatus();
  End();
  return status;
}

void ClientWait::End() {
  if (!is_on()) return;
  command_ = nullptr;
  is_listening_ = false;
  const uint64_t id = connection_.entry().id;
  connection_.state().services.tracker->Leave(id | kWaits);
  connection_.state().waiting_clients.Remove(id);
}

}  // namespace orrery::cache
