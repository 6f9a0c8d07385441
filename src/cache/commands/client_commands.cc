// CLIENT: who is connected to this node.
#include <algorithm>

#include "cache/commands/command_functions.h"
#include "cache/connection.h"

namespace orrery::cache {
namespace {

std::string FlagsOf(const ClientEntry& entry) {
  const std::string flags =
      std::string(entry.is_subscriber() ? "P" : "") + (entry.is_tracking ? "t" : "") + (entry.queued >= 0 ? "x" : "");
  return flags.empty() ? "N" : flags;
}

// With "laddr" and "fd" and what else clients look for; what has no meaning here is 0.
std::string Described(Connection& connection, ClientEntry& entry) {
  const MonoTime now = connection.state().services.runtime.clock().MonoNow();
  const std::string_view* const command = entry.last_command;
  const int queued = entry.queued;
  runtime::MutexLock lock(entry.mutex);
  std::string out =
      "id=" + std::to_string(entry.id) + " addr=" + entry.peer + " laddr=" + connection.state().address +
      " fd=0 name=" + entry.name + " age=" + std::to_string((now - entry.since) / 1s) +
      " idle=" + std::to_string((now - MonoTime{entry.last_ns}) / 1s) + " flags=" + FlagsOf(entry) +
      " db=" + std::to_string(entry.selected) + " sub=" + std::to_string(entry.subscriptions[Channels::kExact]) +
      " psub=" + std::to_string(entry.subscriptions[Channels::kPattern]) + " ssub=0 multi=" + std::to_string(queued);
  out += " qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd=";
  out += command ? *command : std::string_view("NULL");
  out += " user=" + entry.user + (entry.is_tracking ? " redir=0 resp=" : " redir=-1 resp=");
  return out + std::to_string(entry.protocol) + " lib-name=" + entry.library + " lib-ver=" + entry.library_version;
}

bool HasOnlyPrintable(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c >= '!' && c <= '~'; });
}

// Sessions of other roles are a superuser's to see and end, as in SQL.
StatusOr<bool> SeesAll(Call& call) {
  ASSIGN_OR_RETURN(const sql::AccessPtr access, call.connection.state().services.catalog.FindAccess(call.context));
  const sql::RoleDescriptor* const role = access->Find(call.connection.role());
  return role != nullptr && access->IsSuperuser(role->id);
}

sql::RoleId RoleOf(ClientEntry& entry) {
  runtime::MutexLock lock(entry.mutex);
  return entry.role;
}

std::string UserOf(ClientEntry& entry) {
  runtime::MutexLock lock(entry.mutex);
  return entry.user;
}

struct KillFilter {
  std::optional<uint64_t> id;
  std::string address;
  std::string user;
  bool by_address_alone = false;  // the old form, which answers otherwise
  bool skips_self = true;
  std::optional<bool> is_subscriber;
};

StatusOr<KillFilter> ReadKill(const Call& call) {
  KillFilter filter;
  if (call.words.size() == 3) {
    filter.address = call.word(2);
    filter.by_address_alone = true;
    filter.skips_self = false;
    return filter;
  }
  for (size_t i = 2; i < call.words.size(); i += 2) {
    if (i + 1 == call.words.size()) return SyntaxError();
    const std::string_view value = call.word(i + 1);
    if (call.Is(i, "id")) {
      const auto id = ParseInteger(value);
      if (!id || *id < 1) return Refusal("ERR client-id should be greater than 0");
      filter.id = uint64_t(*id);
    } else if (call.Is(i, "addr")) {
      filter.address = value;
    } else if (call.Is(i, "user")) {
      filter.user = value;
    } else if (call.Is(i, "skipme") && (call.Is(i + 1, "yes") || call.Is(i + 1, "no"))) {
      filter.skips_self = call.Is(i + 1, "yes");
    } else if (call.Is(i, "type") && (call.Is(i + 1, "normal") || call.Is(i + 1, "pubsub"))) {
      filter.is_subscriber = call.Is(i + 1, "pubsub");
    } else {
      return SyntaxError();
    }
  }
  return filter;
}

void End(ClientEntry& entry) {
  entry.is_killed = true;
  runtime::MutexLock lock(entry.mutex);
  if (entry.waker) entry.waker->Wake();
}

}  // namespace

Status SetClientName(Connection& connection, std::string_view name) {
  if (!HasOnlyPrintable(name))
    return Refusal("ERR Client names cannot contain spaces, newlines or special characters.");
  runtime::MutexLock lock(connection.entry().mutex);
  connection.entry().name = name;
  return OkStatus();
}

Status ClientId(Call& call) {
  call.reply.Integer(int64_t(call.connection.entry().id));
  return OkStatus();
}

Status ClientGetName(Call& call) {
  std::string name;
  {
    runtime::MutexLock lock(call.connection.entry().mutex);
    name = call.connection.entry().name;
  }
  if (name.empty()) call.reply.Null();
  else call.reply.Bulk(name);
  return OkStatus();
}

Status ClientSetName(Call& call) {
  RETURN_IF_ERROR(SetClientName(call.connection, call.word(2)));
  call.reply.Ok();
  return OkStatus();
}

Status ClientSetInfo(Call& call) {
  const bool is_name = call.Is(2, "lib-name");
  if (!is_name && !call.Is(2, "lib-ver")) return Refusal("ERR Unrecognized option '" + std::string(call.word(2)) + "'");
  if (!HasOnlyPrintable(call.word(3))) {
    return Refusal("ERR " + Lowercase(call.word(2)) + " cannot contain spaces, newlines or special characters.");
  }
  ClientEntry& entry = call.connection.entry();
  runtime::MutexLock lock(entry.mutex);
  (is_name ? entry.library : entry.library_version) = call.word(3);
  call.reply.Ok();
  return OkStatus();
}

Status ClientInfo(Call& call) {
  call.reply.Verbatim(Described(call.connection, call.connection.entry()) + "\n");
  return OkStatus();
}

Status ClientList(Call& call) {
  std::vector<uint64_t> ids;  // empty: all
  bool is_of_others = false;  // replicas: there are none
  if (call.words.size() == 4 && call.Is(2, "type")) {
    constexpr std::string_view kNone[] = {"master", "replica", "slave"};
    is_of_others = std::ranges::any_of(kNone, [&](std::string_view type) { return call.Is(3, type); });
    if (!is_of_others && !call.Is(3, "normal") && !call.Is(3, "pubsub"))
      return Refusal("ERR Unknown client type '" + std::string(call.word(3)) + "'");
  } else if (call.words.size() > 3 && call.Is(2, "id")) {
    for (size_t i = 3; i < call.words.size(); ++i) {
      const auto id = ParseInteger(call.word(i));
      if (!id || *id < 1) return Refusal("ERR Invalid client ID");
      ids.push_back(uint64_t(*id));
    }
  } else if (call.words.size() > 2) {
    return SyntaxError();
  }
  ASSIGN_OR_RETURN(const bool sees_all, SeesAll(call));
  std::string lines;
  for (const ClientEntryPtr& entry : call.connection.state().clients.List()) {
    if (is_of_others || (!ids.empty() && std::ranges::find(ids, entry->id) == ids.end())) continue;
    if (call.Is(2, "type") && call.Is(3, "pubsub") != entry->is_subscriber()) continue;
    if (sees_all || RoleOf(*entry) == call.connection.role()) lines += Described(call.connection, *entry) + "\n";
  }
  call.reply.Verbatim(lines);
  return OkStatus();
}

// No client is ever sent away to save memory.
Status ClientNoEvict(Call& call) {
  if (!call.Is(2, "on") && !call.Is(2, "off")) return SyntaxError();
  call.reply.Ok();
  return OkStatus();
}

Status ClientKill(Call& call) {
  ASSIGN_OR_RETURN(const KillFilter filter, ReadKill(call));
  ASSIGN_OR_RETURN(const bool sees_all, SeesAll(call));
  int64_t count = 0;
  for (const ClientEntryPtr& entry : call.connection.state().clients.List()) {
    const bool is_self = entry->id == call.connection.entry().id;
    if ((is_self && filter.skips_self) || (filter.id && *filter.id != entry->id)) continue;
    if (filter.is_subscriber && *filter.is_subscriber != entry->is_subscriber()) continue;
    if (!filter.address.empty() && filter.address != entry->peer) continue;
    if (!filter.user.empty() && filter.user != UserOf(*entry)) continue;
    if (!sees_all && RoleOf(*entry) != call.connection.role()) continue;
    ++count;
    if (is_self) call.connection.Finish();
    else End(*entry);
  }
  if (!filter.by_address_alone) call.reply.Integer(count);
  else if (count == 0) return Refusal("ERR No such client");
  else call.reply.Ok();
  return OkStatus();
}

}  // namespace orrery::cache
