#include "cache/commands/script_commands.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/cleanup/cleanup.h"
#include "cache/command_keys.h"
#include "cache/commands/command_functions.h"
#include "cache/connection.h"
#include "cache/values/strings.h"
#include "orrery/base/stack_limit.h"
#include "orrery/cache/key_name.h"

namespace orrery::cache {

namespace {

constexpr Duration kScriptTimeMax = 5s;
// A command that waits for a lock or for a new leaseholder must not use up the script's time.
constexpr Duration kCountedCommandTimeMax = 100ms;

// One attempt of a script.
class ConnectionHost final : public ScriptHost {
 public:
  ConnectionHost(Call& call, SqlLink::Mode mode)
      : call_(call),
        mode_(mode),
        entry_(call.connection.entry()),
        clock_(call.connection.state().services.runtime.clock()),
        deadline_(clock_.MonoNow() + kScriptTimeMax),
        memory_(sql::MemoryPool::kUnlimited, call.connection.memory().account()) {
    entry_.script = ClientEntry::ScriptState::kRunning;
  }
  ~ConnectionHost() override { entry_.script = ClientEntry::ScriptState::kNone; }
  ConnectionHost(const ConnectionHost&) = delete;
  ConnectionHost& operator=(const ConnectionHost&) = delete;

  StatusOr<std::string_view> RunCommand(std::span<const std::string_view> words, Protocol protocol) override {
    ASSIGN_OR_RETURN(const Command* const command, Admit(words));
    reply_.Rewind(0);
    reply_.SetProtocol(protocol);
    Call nested{.context = call_.context, .connection = call_.connection, .reply = reply_, .words = words};
    call_.connection.tracking().NoteKeys(call_.context, *command, words);
    const MonoTime begun = clock_.MonoNow();
    const Status status = RunNested(nested, *command);
    const Duration took = clock_.MonoNow() - begun;
    deadline_ = deadline_ + std::max(Duration(0), took - kCountedCommandTimeMax);
    call_.connection.state().UseOf(*command).Add(took, status.ok());
    RETURN_IF_ERROR(status);
    return std::string_view(output_);
  }

  Status Poll() override {
    if (entry_.is_killed || entry_.script == ClientEntry::ScriptState::kKilled)
      return {Code::kAborted, "57014", "the script was killed"};
    if (clock_.MonoNow() > deadline_)
      return {Code::kAborted, "57014", "the script exceeded its time limit of 5 seconds"};
    RETURN_IF_ERROR(CheckCommandTime(call_.context));
    return call_.context.Check();
  }

  void Log(std::string_view message) override {
    constexpr int kLinesMax = 10;
    constexpr size_t kLineBytesMax = 1024;
    const auto& log = call_.connection.state().services.log_script;
    if (log && logged_lines_++ < kLinesMax) log(call_.connection.user(), message.substr(0, kLineBytesMax));
  }

 private:
  StatusOr<const Command*> Admit(std::span<const std::string_view> words) {
    const StatusOr<const Command*> found = FindCommand(words);
    if (!found.ok() && found.status().message().starts_with("ERR unknown")) return found;
    if (!found.ok()) return Refusal("ERR Wrong number of args calling Redis command from script");
    const Command& command = **found;
    if (!MayRunNested(command) || command.group == "scripting")
      return Refusal("ERR This Redis command is not allowed from script");
    const bool writes_in_redis = command.name == "publish" || command.name == "pfcount";
    if (mode_ == SqlLink::Mode::kSnapshot && (command.Has(Command::kWrites) || writes_in_redis))
      return Refusal("ERR Write commands are not allowed from read-only scripts.");
    // A script can pass one large string many times, and the command copies each.
    size_t bytes = 0;
    for (const std::string_view word : words) bytes += word.size();
    if (int64_t(bytes) > RequestLimits().string_bytes_max)
      return Refusal("ERR a script's command must not be longer than 64 MiB");
    RETURN_IF_ERROR(memory_.Resize(request_bytes_, bytes));
    return found;
  }

  Call& call_;
  const SqlLink::Mode mode_;
  ClientEntry& entry_;
  runtime::Clock& clock_;
  MonoTime deadline_;
  sql::MemoryAccount memory_;
  uint64_t request_bytes_ = 0;
  std::string output_;
  ReplyWriter reply_{output_, &memory_};
  int64_t logged_lines_ = 0;
};

StatusOr<ScriptInput> ReadScriptInput(const Call& call) {
  const auto count = ParseInteger(call.word(2));
  const auto rest = call.words.subspan(3);
  if (!count) return NotAnInteger();
  if (*count > std::ssize(rest)) return Refusal("ERR Number of keys can't be greater than number of args");
  if (*count < 0) return Refusal("ERR Number of keys can't be negative");
  return ScriptInput{rest.first(size_t(*count)), rest.subspan(size_t(*count)),
                     call.connection.state().services.runtime.random().Next()};
}

StatusOr<ScriptPtr> CompileScript(Call& call, std::string_view source) {
  ScriptCache& scripts = call.connection.state().scripts;
  ASSIGN_OR_RETURN(ScriptPtr script, ParseScript(source));
  if (scripts.FindHere(script->sha, call.connection.role())) return script;
  ConnectionHost host(call, SqlLink::Mode::kSnapshot);
  RETURN_IF_ERROR(scripts.WithInterpreter(
      call.connection.role(), [&](Interpreter& interpreter) { return interpreter.Compile(*script, host); }));
  scripts.StoreHere(script, call.connection.role());
  return script;
}

Status AttemptScript(Call& call, const Script& script, const ScriptInput& input, SqlLink::Mode mode) {
  Connection& connection = call.connection;
  connection.SetScriptStart(connection.WallNowUs());
  const absl::Cleanup restore = [&connection, selected = connection.selected()] {
    connection.SetScriptStart(std::nullopt);
    connection.Select(selected);
  };
  ConnectionHost host(call, mode);
  return connection.state().scripts.WithInterpreter(connection.role(), [&](Interpreter& interpreter) {
    return call.reply.IfItFits([&] { return interpreter.Run(script, input, host, call.reply); });
  });
}

// A script's own error is its reply, and what it has written before commits. A returned error undoes everything.
Status RunScript(Call& call, const Script& script, const ScriptInput& input) {
  Connection& connection = call.connection;
  const bool is_read_only = call.Is(0, "eval_ro") || call.Is(0, "evalsha_ro");
  if (is_read_only && script.writes == Script::Writes::kYes)
    return Refusal("ERR Can not execute a script with write flag using *_ro command.");
  const bool writes = !is_read_only && script.writes != Script::Writes::kNo;
  const SqlLink::Mode mode = writes ? SqlLink::Mode::kWrite : SqlLink::Mode::kSnapshot;
  ASSIGN_OR_RETURN(SqlLink* const link, connection.LinkOfKeys(call.context, input.keys));
  const size_t mark = call.reply.mark();
  const size_t messages = connection.channels().deferred_count();
  const auto attempt = [&] {
    call.reply.Rewind(mark);
    return AttemptScript(call, script, input, mode);
  };
  if (connection.state().options.planted == PlantedBug::kScriptInSteps) return attempt();
  Status status = connection.InTransaction(call.context, *link, mode, [&] {
    return KeepInHand(call, *link, writes ? input.keys : input.keys.first(0), attempt);
  });
  if (!status.ok()) connection.channels().DiscardDeferred(messages);
  return status;
}

}  // namespace

bool MayRunNested(const Command& command) {
  constexpr std::string_view kAllowed[] = {"echo", "ping", "select", "blmpop", "bzmpop"};  // these two do not wait then
  constexpr std::string_view kRefused[] = {"bl", "br", "bz", "acl|", "config|"};
  if (std::ranges::count(kAllowed, command.name) > 0) return true;
  return command.group != "connection" && command.group != "transactions" && !command.Has(Command::kNotInMulti) &&
         std::ranges::none_of(kRefused, [&](std::string_view prefix) { return command.name.starts_with(prefix); });
}

// Commands without keys scan or empty the namespace's table, and the triggers of other tables may use it.
Status RunNested(Call& call, const Command& command) {
  RETURN_IF_ERROR(CheckStackDepth());
  const auto run = [&] { return call.connection.RunCommand(call.context, call.words, command, call.reply); };
  if (command.is_script() || !(command.Has(Command::kReads) || command.Has(Command::kWrites))) return run();
  const RequestKeys keys = KeysOf(command, call.words);
  const auto is_row = [&](std::string_view key) { return ParseRowKey(key) && !FindString(call, key).ok(); };
  const bool has_hidden_keys = keys.empty() || command.name == "sort";  // the key of its STORE is not listed
  if (has_hidden_keys || std::ranges::any_of(keys, is_row)) return WithNothingInHand(call, run);
  if (command.run != Del) RETURN_IF_ERROR(RemoveStaleItems(call, keys));
  return run();
}

Status Eval(Call& call) {
  ASSIGN_OR_RETURN(const ScriptInput input, ReadScriptInput(call));
  ASSIGN_OR_RETURN(const ScriptPtr script, CompileScript(call, call.word(1)));
  return RunScript(call, *script, input);
}

Status EvalSha(Call& call) {
  if (call.word(1).size() == kShaDigits) {
    ASSIGN_OR_RETURN(const ScriptInput input, ReadScriptInput(call));
    const ScriptPtr script =
        call.connection.state().scripts.Find(call.context, Lowercase(call.word(1)), call.connection.role());
    if (script) return RunScript(call, *script, input);
  }
  return Refusal("NOSCRIPT No matching script. Please use EVAL.");
}

Status ScriptLoad(Call& call) {
  ASSIGN_OR_RETURN(const ScriptPtr script, CompileScript(call, call.word(2)));
  call.connection.state().scripts.Store(call.context, script, call.connection.role());
  call.reply.Bulk(script->sha);
  return OkStatus();
}

Status ScriptExists(Call& call) {
  call.reply.Array(call.words.size() - 2);
  for (const std::string_view sha : call.words.subspan(2))
    call.reply.Integer(call.connection.state().scripts.Find(call.context, Lowercase(sha), ScriptCache::kNoRole) ? 1
                                                                                                                : 0);
  return OkStatus();
}

Status ScriptFlush(Call& call) {
  if (call.words.size() > (call.Is(2, "sync") || call.Is(2, "async") ? 3 : 2))
    return Refusal("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  ASSIGN_OR_RETURN(const sql::AccessPtr access, call.connection.state().services.catalog.FindAccess(call.context));
  const sql::RoleId role = call.connection.role();
  call.connection.state().scripts.Flush(call.context, access->IsSuperuser(role) ? ScriptCache::kNoRole : role);
  call.reply.Ok();
  return OkStatus();
}

Status ScriptKill(Call& call) {
  bool has_killed = false;
  for (const ClientEntryPtr& client : call.connection.state().clients.List()) {
    const runtime::MutexLock lock(client->mutex);
    auto running = ClientEntry::ScriptState::kRunning;
    if (client->role == call.connection.role())
      has_killed |= client->script.compare_exchange_strong(running, ClientEntry::ScriptState::kKilled);
  }
  if (!has_killed) return Refusal("NOTBUSY No scripts in execution right now.");
  call.reply.Ok();
  return OkStatus();
}

}  // namespace orrery::cache
