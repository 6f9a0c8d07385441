// What operators and tools ask of a Redis server. INFO: info_commands.cc.
#include <algorithm>

#include "cache/command_keys.h"
#include "cache/commands/command_functions.h"
#include "cache/connection.h"
#include "cache/pattern.h"

namespace orrery::cache {
namespace {

std::vector<std::pair<std::string, std::string>> Settings(const ServerState& state) {
  return {{"appendonly", "no"},
          {"cluster-enabled", state.options.is_cluster ? "yes" : "no"},
          {"databases", std::to_string(kNumberedDatabases)},
          {"maxclients", std::to_string(state.options.clients_max)},
          {"maxmemory", "0"},
          {"maxmemory-policy", "noeviction"},
          {"notify-keyspace-events", ""},
          {"port", state.port()},
          {"proto-max-bulk-len", std::to_string(RequestLimits().string_bytes_max)},
          {"save", ""},
          {"slowlog-log-slower-than", std::to_string(SlowLog::kSlow / 1us)},
          {"timeout", "0"}};
}

bool IsPart(const Command& command) { return command.name.find('|') != std::string_view::npos; }

const Command* FindByName(std::string_view name) {
  const std::string lower = Lowercase(name);
  const auto all = AllCommands();
  const auto found =
      std::find_if(all.begin(), all.end(), [&](const Command& command) { return command.name == lower; });
  return found == all.end() ? nullptr : &*found;
}

std::vector<const Command*> PartsOfCommand(const Command& command) {
  std::vector<const Command*> parts;
  for (const Command& other : AllCommands()) {
    const bool is_its = other.name.starts_with(command.name) && other.name.substr(command.name.size()).starts_with("|");
    if (is_its) parts.push_back(&other);
  }
  return parts;
}

void AppendInfo(ReplyWriter& reply, const Command& command) {
  std::vector<std::string_view> flags;
  if (command.Has(Command::kWrites)) flags.push_back("write");
  if (command.Has(Command::kReads)) flags.push_back("readonly");
  // Cluster clients route a command with this flag by its channel.
  if (command.group == "pubsub" && !command.Has(Command::kHasParts) && !command.name.ends_with("|help"))
    flags.push_back("pubsub");
  if (command.Has(Command::kForAnybody)) flags.push_back("no_auth");
  if (command.Has(Command::kNotInMulti)) flags.push_back("no_multi");
  if (command.Has(Command::kCountAt1) || command.Has(Command::kCountAt2) || command.name.starts_with("xread"))
    flags.push_back("movablekeys");
  reply.Array(10);
  reply.Bulk(command.name);
  reply.Integer(command.arity);
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Simple(flag);
  reply.Integer(command.first_key);
  reply.Integer(command.last_key);
  reply.Integer(command.key_step);
  reply.Set(1);
  reply.Simple("@" + std::string(command.group));
  reply.Set(0);  // tips
  reply.Set(0);  // key specifications
  const auto parts = PartsOfCommand(command);
  reply.Array(parts.size());
  for (const Command* const part : parts) AppendInfo(reply, *part);
}

void AppendDocs(ReplyWriter& reply, const Command& command) {
  const auto parts = PartsOfCommand(command);
  reply.Bulk(command.name);
  reply.Map(parts.empty() ? 2 : 3);
  reply.Bulk("summary");
  reply.Bulk(command.summary);
  reply.Bulk("group");
  reply.Bulk(command.group);
  if (parts.empty()) return;
  reply.Bulk("subcommands");
  reply.Map(parts.size());
  for (const Command* const part : parts) AppendDocs(reply, *part);
}

size_t WholeCommandCount() {
  const auto all = AllCommands();
  return size_t(std::count_if(all.begin(), all.end(), [](const Command& command) { return !IsPart(command); }));
}

// Its entries have values of others' rows.
Status CheckSeesSlowLog(Call& call) {
  const auto access = call.connection.state().services.catalog.FindAccess(call.context);
  RETURN_IF_ERROR(access.status());
  const sql::RoleDescriptor* const role = (*access)->Find(call.connection.role());
  if (role != nullptr && (*access)->IsSuperuser(role->id)) return OkStatus();
  return Refusal("NOPERM the slow log is for superusers");
}

}  // namespace

Status Help(Call& call) {
  const Command* const command = FindByName(call.word(0));
  const auto upper = [](std::string_view text) {
    std::string out(text);
    for (char& c : out) c = c >= 'a' && c <= 'z' ? char(c - 'a' + 'A') : c;
    return out;
  };
  std::vector<const Command*> parts = PartsOfCommand(*command);
  std::stable_partition(parts.begin(), parts.end(), [](const Command* part) { return !part->name.ends_with("|help"); });
  call.reply.Array(1 + 2 * parts.size());
  call.reply.Simple(upper(command->name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (const Command* const part : parts) {
    call.reply.Simple(upper(part->name.substr(command->name.size() + 1)));
    call.reply.Simple("    " + std::string(part->summary) + ".");
  }
  return OkStatus();
}

Status Time(Call& call) {
  const int64_t now_us = call.connection.state().services.runtime.clock().WallNowNs() / 1000;
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(now_us / 1'000'000));
  call.reply.Bulk(std::to_string(now_us % 1'000'000));
  return OkStatus();
}

Status ConfigGet(Call& call) {
  std::vector<std::pair<std::string, std::string>> found;
  for (auto& setting : Settings(call.connection.state())) {
    const bool is_wanted = std::any_of(call.words.begin() + 2, call.words.end(), [&](std::string_view pattern) {
      return MatchesPatternOfNames(pattern, setting.first);
    });
    if (is_wanted) found.push_back(std::move(setting));
  }
  call.reply.Map(found.size());
  for (const auto& [name, value] : found) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  }
  return OkStatus();
}

Status CommandAll(Call& call) {
  call.reply.Array(WholeCommandCount());
  for (const Command& command : AllCommands()) {
    if (!IsPart(command)) AppendInfo(call.reply, command);
  }
  return OkStatus();
}

Status CommandCount(Call& call) {
  call.reply.Integer(int64_t(WholeCommandCount()));
  return OkStatus();
}

Status CommandInfo(Call& call) {
  if (call.words.size() == 2) return CommandAll(call);
  call.reply.Array(call.words.size() - 2);
  for (const std::string_view name : call.words.subspan(2)) {
    if (const Command* const command = FindByName(name)) AppendInfo(call.reply, *command);
    else call.reply.Null();
  }
  return OkStatus();
}

Status CommandDocs(Call& call) {
  std::vector<const Command*> wanted;
  for (const std::string_view name : call.words.subspan(2)) {
    if (const Command* const command = FindByName(name)) wanted.push_back(command);
  }
  for (const Command& command : AllCommands()) {
    if (call.words.size() == 2 && !IsPart(command)) wanted.push_back(&command);
  }
  call.reply.Map(wanted.size());
  for (const Command* const command : wanted) AppendDocs(call.reply, *command);
  return OkStatus();
}

Status CommandGetKeys(Call& call) {
  const auto request = call.words.subspan(2);
  ASSIGN_OR_RETURN(const Command* const command, FindCommand(request));
  const RequestKeys keys = KeysOf(*command, request);
  if (keys.empty() && !command->is_script()) return Refusal("ERR The command has no key arguments");
  call.reply.Array(keys.size());
  for (const std::string_view key : keys) call.reply.Bulk(key);
  return OkStatus();
}

Status SlowLogGet(Call& call) {
  RETURN_IF_ERROR(CheckSeesSlowLog(call));
  constexpr int64_t kDefaultCount = 10;
  int64_t count = kDefaultCount;
  if (call.words.size() > 3) return Refusal("ERR wrong number of arguments for 'slowlog|get' command");
  if (call.words.size() == 3) {
    const auto wanted = ParseInteger(call.word(2));
    if (!wanted || *wanted < -1) return Refusal("ERR count should be greater than or equal to -1");
    count = *wanted;
  }
  const auto requests = call.connection.state().slow_log.Newest(count < 0 ? SIZE_MAX : size_t(count));
  call.reply.Array(requests.size());
  for (const SlowRequest& request : requests) {
    call.reply.Array(6);
    call.reply.Integer(int64_t(request.id));
    call.reply.Integer(request.unix_s);
    call.reply.Integer(request.micros);
    call.reply.Array(request.words.size());
    for (const std::string& word : request.words) call.reply.Bulk(word);
    call.reply.Bulk(request.peer);
    call.reply.Bulk(request.client);
  }
  return OkStatus();
}

Status SlowLogLen(Call& call) {
  call.reply.Integer(int64_t(call.connection.state().slow_log.size()));
  return OkStatus();
}

Status SlowLogReset(Call& call) {
  RETURN_IF_ERROR(CheckSeesSlowLog(call));
  call.connection.state().slow_log.Clear();
  call.reply.Ok();
  return OkStatus();
}

}  // namespace orrery::cache
