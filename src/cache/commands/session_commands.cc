// Who speaks, in which protocol; and transactions.
#include <algorithm>

#include "cache/command_keys.h"
#include "cache/commands/command_functions.h"
#include "cache/connection.h"
#include "cache/key_locks.h"
#include "cache/namespace_maker.h"
#include "cache/values/strings.h"

namespace orrery::cache {
namespace {

constexpr size_t kWatchedMax = 1000;

// Of a role that has no password where one is needed, too.
Status AuthenticateAs(Call& call, std::string_view user, std::string_view password) {
  const Status status = call.connection.Authenticate(call.context, user, password);
  // Redis tells no more; the log does.
  const bool is_wrong = status.sqlstate() == "28P01" || status.sqlstate() == "28000";
  return is_wrong && status.message().find("plain text") == std::string_view::npos
             ? Refusal("WRONGPASS invalid username-password pair or user is disabled.")
             : status;
}

struct HelloOptions {
  std::optional<std::pair<std::string_view, std::string_view>> credentials;
  std::optional<std::string_view> name;
};

StatusOr<HelloOptions> ReadHello(const Call& call) {
  HelloOptions options;
  for (size_t i = 2; i < call.words.size();) {
    const size_t left = call.words.size() - i - 1;
    if (call.Is(i, "auth") && left >= 2) {
      options.credentials.emplace(call.word(i + 1), call.word(i + 2));
      i += 3;
    } else if (call.Is(i, "setname") && left >= 1) {
      options.name = call.word(i + 1);
      i += 2;
    } else {
      return Refusal("ERR Syntax error in HELLO option '" + std::string(call.word(i)) + "'");
    }
  }
  return options;
}

// Of a list, set, sorted set or hash, in short.
StatusOr<std::string> SeenElements(const runtime::Context& context, const Target& target) {
  const std::string text =
      "SELECT position, member, value, score FROM " + target.table->items + " WHERE key = $1 ORDER BY position, member";
  ASSIGN_OR_RETURN(const Rows* const rows, target.link->Run(context, text, target.Key(), Rows::Form::kRaw));
  uint64_t hashes[] = {0, 1};
  for (size_t i = 0; i < rows->count() * rows->width(); ++i) {
    const auto value = rows->at(i / rows->width(), i % rows->width());
    for (uint64_t& hash : hashes) hash = Hash64(value.value_or(""), hash + (value ? 1 : 0));
  }
  return std::to_string(hashes[0]) + std::to_string(hashes[1]);
}

// A short value itself, and two hashes of a long one: a connection may watch many keys.
std::string Fingerprint(std::string_view value) {
  constexpr size_t kCopiedBytesMax = 64;
  if (value.size() <= kCopiedBytesMax) return std::string(value);
  return std::to_string(Hash64(value, 0)) + "," + std::to_string(Hash64(value, 1));
}

// What stands under a watched key: another value means that somebody has written it.
StatusOr<std::string> Seen(const runtime::Context& context, Connection& connection, std::string_view key) {
  ASSIGN_OR_RETURN(const Target target, connection.Find(context, key));
  const std::string& text = target.table->read_all;
  ASSIGN_OR_RETURN(const Rows* const rows, target.link->ReadRow(context, text, target.Key(), Rows::Form::kRaw));
  std::string seen;
  for (size_t i = 0; rows->count() > 0 && i < rows->width(); ++i) {
    const auto value = rows->at(0, i);
    seen += value ? "=" + std::to_string(value->size()) + ":" + Fingerprint(*value) : "-";
  }
  if (!target.is_string() || rows->count() == 0 || TypeIn(*rows, 0).empty()) return seen;
  ASSIGN_OR_RETURN(const std::string elements, SeenElements(context, target));
  return seen + elements;
}

// The database whose rows the queued requests are about; nothing: they touch none.
StatusOr<SqlLink*> LinkOf(Call& call, const std::vector<std::vector<std::string>>& requests, bool& writes,
                          RequestKeys& written) {
  SqlLink* link = nullptr;
  for (const auto& request : requests) {
    const std::vector<std::string_view> words(request.begin(), request.end());
    ASSIGN_OR_RETURN(const Command* const command, FindCommand(words));
    writes |= command->Has(Command::kWrites);
    const RequestKeys keys = KeysOf(*command, words);
    if (command->Has(Command::kWrites)) written.insert(written.end(), keys.begin(), keys.end());
    if (link != nullptr || !(command->flags & (Command::kReads | Command::kWrites))) continue;
    ASSIGN_OR_RETURN(link, call.connection.LinkOfKeys(call.context, keys));
  }
  return link;
}

}  // namespace

Status Auth(Call& call) {
  if (call.words.size() > 3) return SyntaxError();
  const std::string_view user = call.words.size() == 3 ? call.word(1) : "default";
  RETURN_IF_ERROR(AuthenticateAs(call, user, call.words.back()));
  call.reply.Ok();
  return OkStatus();
}

Status Hello(Call& call) {
  Connection& connection = call.connection;
  int64_t protocol = int64_t(call.reply.protocol());
  if (call.words.size() > 1) {
    const auto wanted = ParseInteger(call.word(1));
    if (!wanted) return Refusal("ERR Protocol version is not an integer or out of range");
    if (*wanted != 2 && *wanted != 3) return Refusal("NOPROTO unsupported protocol version");
    protocol = *wanted;
  }
  ASSIGN_OR_RETURN(const HelloOptions options, ReadHello(call));
  if (options.credentials) {
    RETURN_IF_ERROR(AuthenticateAs(call, options.credentials->first, options.credentials->second));
  } else if (!connection.EnterAsDefault(call.context).ok()) {
    return Refusal(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH "
        "<user> <pass> option can be used to authenticate the client and select the RESP protocol version at "
        "the same time");
  }
  if (options.name) RETURN_IF_ERROR(SetClientName(connection, *options.name));
  if (protocol == int64_t(Protocol::kResp2)) connection.tracking().Stop();  // which cannot tell it anything
  call.reply.SetProtocol(Protocol(protocol));
  connection.entry().protocol = int(protocol);
  call.reply.Map(7);
  const auto text = [&](std::string_view name, std::string_view value) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  };
  text("server", "redis");
  text("version", kRedisVersion);
  call.reply.Bulk("proto");
  call.reply.Integer(protocol);
  call.reply.Bulk("id");
  call.reply.Integer(int64_t(connection.entry().id));
  text("mode", ModeOf(connection.state()));
  text("role", "master");
  call.reply.Bulk("modules");
  call.reply.Array(0);
  return OkStatus();
}

Status Ping(Call& call) {
  if (call.words.size() > 2) return Refusal("ERR wrong number of arguments for 'ping' command");
  if (call.connection.channels().is_restricted()) {
    call.reply.Array(2);
    call.reply.Bulk("pong");
    call.reply.Bulk(call.words.size() == 2 ? call.word(1) : "");
    return OkStatus();
  }
  if (call.words.size() == 2) call.reply.Bulk(call.word(1));
  else call.reply.Simple("PONG");
  return OkStatus();
}

Status Echo(Call& call) {
  call.reply.Bulk(call.word(1));
  return OkStatus();
}

Status Quit(Call& call) {
  call.reply.Ok();
  call.connection.Finish();
  return OkStatus();
}

Status ResetAll(Call& call) {
  call.connection.Reset();
  call.reply.Simple("RESET");
  return OkStatus();
}

Status Select(Call& call) {
  ASSIGN_OR_RETURN(const int number, DatabaseIndexIn(call.word(1)));
  call.connection.Select(number);
  call.reply.Ok();
  return OkStatus();
}

Status AclWhoAmI(Call& call) {
  call.reply.Bulk(call.connection.user());
  return OkStatus();
}

Status Multi(Call& call) {
  auto& transaction = call.connection.transaction();
  if (transaction.is_open) return Refusal("ERR MULTI calls can not be nested");
  transaction.is_open = true;
  call.connection.entry().queued = 0;
  call.reply.Ok();
  return OkStatus();
}

Status Discard(Call& call) {
  if (!call.connection.transaction().is_open) return Refusal("ERR DISCARD without MULTI");
  call.connection.transaction() = {};
  call.connection.entry().queued = -1;
  call.reply.Ok();
  return OkStatus();
}

Status Watch(Call& call) {
  auto& transaction = call.connection.transaction();
  if (transaction.is_open) return Refusal("ERR WATCH inside MULTI is not allowed");
  if (transaction.watched.size() + call.words.size() > kWatchedMax) return Refusal("ERR too many watched keys");
  for (const std::string_view key : call.words.subspan(1)) {
    ASSIGN_OR_RETURN(std::string seen, Seen(call.context, call.connection, key));
    transaction.watched_bytes += key.size() + seen.size();
    transaction.watched.push_back({call.connection.selected(), std::string(key), std::move(seen)});
  }
  call.reply.Ok();
  return OkStatus();
}

Status Unwatch(Call& call) {
  call.connection.transaction().watched.clear();
  call.connection.transaction().watched_bytes = 0;
  call.reply.Ok();
  return OkStatus();
}

// One SQL transaction. A request that fails leaves the others alone, as in Redis; one that loses to another transaction
// starts all of them over.
Status Exec(Call& call) {
  Connection& connection = call.connection;
  if (!connection.transaction().is_open) return Refusal("ERR EXEC without MULTI");
  const Connection::Transaction transaction = std::exchange(connection.transaction(), {});
  connection.entry().queued = -1;
  if (transaction.has_failed) return Refusal("EXECABORT Transaction discarded because of previous errors.");
  const int selected = connection.selected();
  // Before the snapshot: of what changes behind it the client hears.
  for (const auto& request : transaction.requests) {
    const std::vector<std::string_view> words(request.begin(), request.end());
    const auto command = FindCommand(words);
    if (!command.ok()) continue;
    connection.tracking().NoteKeys(call.context, **command, words);
    if ((*command)->run != Select) continue;
    if (const auto number = DatabaseIndexIn(words[1]); number.ok()) connection.Select(*number);
  }
  connection.Select(selected);
  bool writes = false;
  RequestKeys written;
  ASSIGN_OR_RETURN(SqlLink * link, LinkOf(call, transaction.requests, writes, written));
  if (link == nullptr && !transaction.watched.empty()) {
    ASSIGN_OR_RETURN(link, connection.LinkTo(call.context, connection.state().options.database));
  }
  const size_t mark = call.reply.mark();
  const auto run = [&](const std::vector<std::string>& request) -> Status {
    const size_t before = call.reply.mark();
    const auto step = [&] { return connection.RunQueued(call.context, request); };
    const Status status = link ? link->InSavepoint(call.context, step) : step();
    if (status.ok()) return status;
    if (SqlLink::WantsAnew(status) || IsNeedOfTables(status)) return status;
    call.reply.Rewind(before);
    call.reply.Error(ErrorText(status));
    return OkStatus();
  };
  const auto body = [&]() -> Status {
    call.reply.Rewind(mark);
    connection.Select(selected);
    if (writes) RETURN_IF_ERROR(LockKeys(call, *link, written, Duration::zero()).status());
    for (const auto& watched : transaction.watched) {
      const auto read = [&] { return Seen(call.context, connection, watched.key); };
      ASSIGN_OR_RETURN(const std::string now, connection.InDatabase(watched.database, read));
      if (now == watched.seen) continue;
      call.reply.NullArray();
      return OkStatus();
    }
    call.reply.Array(transaction.requests.size());
    for (const auto& request : transaction.requests) RETURN_IF_ERROR(run(request));
    return OkStatus();
  };
  if (link == nullptr) return body();
  const SqlLink::Mode mode = writes ? SqlLink::Mode::kWrite : SqlLink::Mode::kSnapshot;
  Status status = connection.InTransaction(call.context, *link, mode, body);
  while (IsNeedOfTables(status)) {
    status = MakeTables(call.context, connection, connection.wanted());
    if (status.ok()) status = connection.InTransaction(call.context, *link, mode, body);
  }
  if (!status.ok()) connection.Select(selected);
  return status;
}

}  // namespace orrery::cache
