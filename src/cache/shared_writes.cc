#include "cache/shared_writes.h"

#include <algorithm>
#include <utility>

#include "cache/command_keys.h"
#include "cache/commands/script_commands.h"
#include "cache/connection.h"
#include "cache/values/strings.h"

namespace orrery::cache {
namespace {

constexpr size_t kBytesMax = size_t{16} << 10;  // of a request that others may write
constexpr size_t kTogetherMax = 64;

Status RunTogether(const runtime::Context& context, Connection& connection, const RequestKeys& keys,
                   const std::function<Status()>& run_all) {
  ASSIGN_OR_RETURN(SqlLink* const link, connection.LinkOfKeys(context, keys));
  Call call{.context = context, .connection = connection, .reply = connection.reply(), .words = {}};
  return connection.InTransaction(context, *link, SqlLink::Mode::kWrite,
                                  [&] { return KeepInHand(call, *link, keys, run_all); });
}

}  // namespace

struct SharedWrites::Request {
  enum class Turn : uint8_t {
    kWaits,
    kLeads,  // it writes, for itself and those behind it
    kDone,   // another has written it
    kAlone,  // together it was not possible
  };
  const Command* command = nullptr;
  std::vector<std::string> words;
  Protocol protocol = Protocol::kResp2;
  Turn turn = Turn::kWaits;  // under the mutex, like the rest once it waits
  std::string reply;
  Status status;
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

void SharedWrites::PassOnLocked(const std::string& key) {
  const auto found = written_.find(key);
  if (found->second.empty()) {
    written_.erase(found);
    return;
  }
  Request& next = *found->second.front();
  next.turn = Request::Turn::kLeads;
  next.wakes.NotifyOne();
}

void SharedWrites::PassOn(const std::string& key) {
  runtime::MutexLock lock(mutex_);
  PassOnLocked(key);
}

Status SharedWrites::Await(const runtime::Context& context, const std::string& key, Request& request) {
  runtime::MutexLock lock(mutex_);
  while (request.turn == Request::Turn::kWaits) {
    const Status waited = request.wakes.Wait(context, mutex_);
    if (waited.ok()) continue;
    if (request.turn == Request::Turn::kDone) break;
    const bool leads = request.turn == Request::Turn::kLeads;
    const auto found = written_.find(key);
    if (found != written_.end()) std::erase_if(found->second, [&](const RequestPtr& r) { return r.get() == &request; });
    if (leads) PassOnLocked(key);
    return waited;
  }
  return OkStatus();
}

// A refusal comes before its command has written anything; after any other error nothing of it has happened, and each
// goes its own way. Only a commit of which nobody knows how it ended is an answer to all.
void SharedWrites::Lead(const runtime::Context& context, Connection& connection, const std::string& key,
                        Request& request) {
  Queue together;
  {
    runtime::MutexLock lock(mutex_);
    Queue& queue = written_.find(key)->second;
    const auto end = queue.begin() + std::ptrdiff_t(std::min(queue.size(), kTogetherMax));
    together.assign(std::make_move_iterator(queue.begin()), std::make_move_iterator(end));
    queue.erase(queue.begin(), end);
  }
  std::vector<std::string> replies(together.size());
  std::vector<Status> statuses(together.size());
  RequestKeys keys;
  for (const RequestPtr& one : together) {
    const RequestKeys own = KeysOf(*one->command, std::vector<std::string_view>(one->words.begin(), one->words.end()));
    keys.insert(keys.end(), own.begin(), own.end());
  }
  const auto run_all = [&]() -> Status {
    sql::MemoryAccount memory(sql::MemoryPool::kUnlimited, connection.memory().account());
    for (size_t i = 0; i < together.size(); ++i) {
      replies[i].clear();
      ReplyWriter reply(replies[i], &memory);
      reply.SetProtocol(together[i]->protocol);
      const std::vector<std::string_view> words(together[i]->words.begin(), together[i]->words.end());
      Call call{.context = context, .connection = connection, .reply = reply, .words = words};
      statuses[i] = RunNested(call, *together[i]->command);
      if (!statuses[i].ok() && !IsRefusal(statuses[i])) return statuses[i];
    }
    return OkStatus();
  };
  Status status;
  if (together.size() > 1) {
    status = RunTogether(context, connection, keys, run_all);
  }
  const bool is_unknown = status.sqlstate() == "40003";
  const bool is_done = together.size() > 1 && (status.ok() || is_unknown);
  runtime::MutexLock lock(mutex_);
  for (size_t i = 0; i < together.size(); ++i) {
    Request& written = *together[i];
    const bool was_stopped = written.command->is_script() && statuses[i].sqlstate() == "57014";
    written.turn = is_done || was_stopped ? Request::Turn::kDone : Request::Turn::kAlone;
    written.status = is_unknown ? status : statuses[i];
    written.reply = std::move(replies[i]);
    if (&written != &request) written.wakes.NotifyOne();
  }
  if (request.turn == Request::Turn::kDone) PassOnLocked(key);
}

Status SharedWrites::Run(const runtime::Context& context, Connection& connection, const Command& command,
                         std::span<const std::string_view> words) {
  const std::string key =
      std::to_string(connection.role()) + '\0' + char(connection.selected()) + std::string(KeysOf(command, words)[0]);
  RequestPtr request;
  {
    runtime::MutexLock lock(mutex_);
    const auto [queue, is_first] = written_.try_emplace(key);
    if (!is_first) {
      request = std::make_shared<Request>();
      request->command = &command;
      request->words.assign(words.begin(), words.end());
      request->protocol = connection.reply().protocol();
      queue->second.push_back(request);
    }
  }
  bool leads = !request;
  if (request) {
    RETURN_IF_ERROR(Await(context, key, *request));
    leads = request->turn == Request::Turn::kLeads;
    if (leads) Lead(context, connection, key, *request);
    if (request->turn == Request::Turn::kDone) {
      connection.reply().Append(request->reply);
      return request->status;
    }
  }
  const Status status = connection.RunCommand(context, words, command, connection.reply());
  if (leads) PassOn(key);
  return status;
}

}  // namespace orrery::cache
