#include "cache/shared_writes.h"

#include <algorithm>
#include <utility>

#include "cache/command_keys.h"
#include "cache/commands/script_commands.h"
#include "cache/connection.h"
#include "cache/values/strings.h"
#include "orrery/base/knobs.h"

namespace orrery::cache {
namespace {

constexpr size_t kBytesMax = size_t{16} << 10;  // of a request that others may write
constexpr size_t kWritesOfKeyMax = 64;
// These limit how long the writes of other keys can delay a client.
constexpr Duration kLeaderWaitMax = 10ms;  // then a second transaction runs concurrently
// Large transactions nearly always share a key. A concurrent one would time out, and its writes would run singly.
constexpr Duration kLeaderWaitPerWrite = 200us;
constexpr Duration kLockWaitMax = 20ms;
constexpr Duration kWorkTimeMax = 250ms;  // without the commit
constexpr Duration kPauseAfterTimeout = 2s;

std::string QueueName(const Connection& connection, char kind, std::string_view subject) {
  return std::to_string(connection.role()) + kind + char(connection.selected()) + std::string(subject);
}

// The deadline of a context is noticed only between statements, and a row of a collection may be locked too.
Status LimitLockWaits(const runtime::Context& context, SqlLink& link) {
  const std::string text =
      "SELECT pg_catalog.set_config('lock_timeout', '" + std::to_string(kLockWaitMax / 1ms) + "', true)";
  return link.Run(context, text, {}, Rows::Form::kRaw).status();
}

Status RunAll(const runtime::Context& context, Connection& connection, std::span<SharedWrite> writes,
              Protocol protocol) {
  sql::MemoryAccount memory(sql::MemoryPool::kUnlimited, connection.memory().account());
  for (SharedWrite& write : writes) {
    write.reply.clear();
    ReplyWriter reply(write.reply, &memory);
    reply.SetProtocol(protocol);
    const std::vector<std::string_view> words = write.views();
    Call call{.context = context, .connection = connection, .reply = reply, .words = words};
    write.status = RunNested(call, *write.command);
    if (!write.status.ok() && !IsRefusal(write.status)) return write.status;
  }
  return OkStatus();
}

}  // namespace

// The writes of one client. They belong to the leader that has taken the ticket, until that changes its turn.
struct SharedWrites::Ticket {
  enum class Turn : uint8_t {
    kWaits,
    kTaken,
    kLeads,
    kDone,
    kAlone,  // its client has to execute it
  };
  std::vector<SharedWrite> writes;
  Protocol protocol = Protocol::kResp2;
  bool is_brief = false;
  Turn turn = Turn::kWaits;  // guarded by the mutex
  runtime::CondVar wakes;
};

bool SharedWrites::Takes(const Command& command, std::span<const std::string_view> words) {
  if (!command.Has(Command::kWrites) || command.name == "move" || command.name == "sort") return false;
  const bool has_one_key = command.first_key == 1 && (command.last_key == 1 || words.size() == 2);
  if (command.is_script() ? KeysOf(command, words).empty() : !has_one_key || command.Has(Command::kCountAt2))
    return false;
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size() + sizeof(std::string);
  return bytes <= kBytesMax;
}

void SharedWrites::PassOnLocked(const std::string& name, const Ticket& ticket) {
  const auto found = queues_.find(name);
  if (found == queues_.end() || found->second.leader != &ticket) return;
  Queue& queue = found->second;
  if (queue.waiting.empty()) return queues_.erase(found);
  Ticket& next = *queue.waiting.front();
  queue.leader = &next;
  queue.due = MonoTime::Infinite();
  next.turn = Ticket::Turn::kLeads;
  next.wakes.NotifyOne();
  queue.waiting.erase(queue.waiting.begin());
}

void SharedWrites::PassOn(const std::string& name, const Ticket& ticket) {
  const runtime::MutexLock lock(mutex_);
  PassOnLocked(name, ticket);
}

Status SharedWrites::Await(const runtime::Context& context, const std::string& name, const TicketPtr& ticket) {
  using enum Ticket::Turn;
  const runtime::MutexLock lock(mutex_);
  Queue& queue = queues_[name];
  queue.waiting.push_back(ticket);
  if (queue.leader == nullptr) {
    queue.leader = ticket.get();
    PassOnLocked(name, *ticket);
  }
  while (ticket->turn == kWaits || ticket->turn == kTaken) {
    const bool may_take_over = ticket->is_brief && ticket->turn == kWaits;
    if (ticket->wakes.Wait(may_take_over ? context.WithTimeout(kLeaderWaitMax) : context, mutex_).ok()) continue;
    if (ticket->turn == kDone) break;
    const auto found = queues_.find(name);
    if (Status stopped = context.Check(); !stopped.ok()) {
      if (found != queues_.end()) std::erase(found->second.waiting, ticket);
      PassOnLocked(name, *ticket);
      return stopped;
    }
    if (ticket->turn == kWaits && found->second.waiting.front() == ticket &&
        context.runtime().clock().MonoNow() >= found->second.due)
      PassOnLocked(name, *found->second.leader);
  }
  return OkStatus();
}

std::vector<SharedWrites::TicketPtr> SharedWrites::TakeGroup(const std::string& name, const TicketPtr& leader,
                                                             MonoTime now) {
  const size_t writes_max = leader->is_brief ? Knob("redis.shared_writes_max") : kWritesOfKeyMax;
  std::vector<TicketPtr> group = {leader};
  const runtime::MutexLock lock(mutex_);
  const auto found = queues_.find(name);
  if (found == queues_.end()) return group;  // another ticket has taken over, and has finished
  std::vector<TicketPtr>& waiting = found->second.waiting;
  auto end = waiting.begin();
  size_t count = leader->writes.size();
  for (; end != waiting.end() && count < writes_max; ++end) {
    count += (*end)->writes.size();
    (*end)->turn = Ticket::Turn::kTaken;
    group.push_back(std::move(*end));
  }
  waiting.erase(waiting.begin(), end);
  found->second.due = now + kLeaderWaitMax + kLeaderWaitPerWrite * int64_t(count);
  return group;
}

void SharedWrites::Lead(const runtime::Context& context, Connection& connection, const std::string& name,
                        const TicketPtr& leader) {
  const std::vector<TicketPtr> group = TakeGroup(name, leader, context.runtime().clock().MonoNow());
  if (group.size() == 1 && leader->writes.size() == 1) return;
  RequestKeys keys;
  for (const TicketPtr& ticket : group) {
    for (const SharedWrite& write : ticket->writes) {
      const RequestKeys own = KeysOf(*write.command, write.views());
      keys.insert(keys.end(), own.begin(), own.end());
    }
  }
  const runtime::Context limited = leader->is_brief ? context.WithTimeout(kWorkTimeMax) : context;
  Call call{.context = limited, .connection = connection, .reply = connection.reply(), .words = {}};
  const StatusOr<SqlLink*> link = connection.LinkOfKeys(context, keys);
  const auto run_all = [&]() -> Status {
    if (leader->is_brief) {
      RETURN_IF_ERROR(LimitLockWaits(context, **link));
      RETURN_IF_ERROR(ReadIntoHand(call, keys));
    }
    for (const TicketPtr& one : group) RETURN_IF_ERROR(RunAll(limited, connection, one->writes, one->protocol));
    return OkStatus();
  };
  const Status status =
      !link.ok() ? link.status() : connection.InTransaction(context, **link, SqlLink::Mode::kWrite, [&] {
        return KeepInHand(call, **link, keys, run_all, leader->is_brief ? kLockWaitMax : Duration(0));
      });
  if (!status.ok() && leader->is_brief && !limited.Check().ok() && context.Check().ok())
    paused_until_ns_ = (context.runtime().clock().MonoNow() + kPauseAfterTimeout).ns;
  const bool is_unknown = status.sqlstate() == "40003";
  const runtime::MutexLock lock(mutex_);
  for (const TicketPtr& ticket : group) {
    const SharedWrite& first = ticket->writes.front();
    const bool was_stopped = first.command->is_script() && first.status.sqlstate() == "57014";
    ticket->turn = status.ok() || is_unknown || was_stopped ? Ticket::Turn::kDone : Ticket::Turn::kAlone;
    for (SharedWrite& write : ticket->writes) {
      if (is_unknown) write.status = status;
    }
    if (ticket != leader) ticket->wakes.NotifyOne();
  }
  // The next writes of the same key would only wait for the leader's lock.
  if (leader->turn == Ticket::Turn::kDone || leader->is_brief) PassOnLocked(name, *leader);
}

Status SharedWrites::Run(const runtime::Context& context, Connection& connection, const Command& command,
                         std::span<const std::string_view> words) {
  const std::string name = QueueName(connection, 'k', KeysOf(command, words)[0]);
  const auto ticket = std::make_shared<Ticket>();
  ticket->writes.push_back({&command, {words.begin(), words.end()}});
  ticket->protocol = connection.reply().protocol();
  RETURN_IF_ERROR(Await(context, name, ticket));
  if (ticket->turn == Ticket::Turn::kLeads) Lead(context, connection, name, ticket);
  if (ticket->turn == Ticket::Turn::kDone) {
    connection.reply().Append(ticket->writes[0].reply);
    return ticket->writes[0].status;
  }
  Status status = connection.RunCommand(context, words, command, connection.reply());
  PassOn(name, *ticket);
  return status;
}

std::vector<SharedWrite> SharedWrites::RunBrief(const runtime::Context& context, Connection& connection,
                                                DescriptorId table, std::vector<SharedWrite> writes,
                                                absl::FunctionRef<void(std::span<const SharedWrite>)> run_alone) {
  const std::string name = QueueName(connection, 't', ToString(table));
  const auto ticket = std::make_shared<Ticket>();
  ticket->writes = std::move(writes);
  ticket->protocol = connection.reply().protocol();
  ticket->is_brief = true;
  if (context.runtime().clock().MonoNow().ns >= paused_until_ns_.load(std::memory_order_relaxed)) {
    if (const Status waited = Await(context, name, ticket); !waited.ok()) {
      std::vector<SharedWrite> failed;  // a leader may still be executing the ticket
      for (const SharedWrite& write : ticket->writes) failed.push_back({write.command, write.words, "", waited});
      return failed;
    }
    if (ticket->turn == Ticket::Turn::kLeads) Lead(context, connection, name, ticket);
    if (ticket->turn == Ticket::Turn::kDone) return std::move(ticket->writes);
  }
  run_alone(ticket->writes);
  PassOn(name, *ticket);
  return {};
}

}  // namespace orrery::cache
