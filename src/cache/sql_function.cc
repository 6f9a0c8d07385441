#include "cache/sql_function.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "cache/command_keys.h"
#include "cache/commands/script_commands.h"
#include "cache/connection.h"
#include "cache/namespace_maker.h"
#include "cache/protocol/reply_reader.h"
#include "cache/values/strings.h"
#include "orrery/base/hash.h"
#include "orrery/sql/types/json_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::cache {

namespace {

Status AsSqlError(const Status& status) {
  if (IsRefusal(status)) {
    std::string message(status.message());
    if (!sql::CheckText(message).ok())
      std::ranges::replace_if(
          message, [](char c) { return c < ' ' || c > '~'; }, '?');
    return {Code::kInvalidArgument, "22000", message};
  }
  if (!IsNeedOfTables(status)) return status;
  return {Code::kFailedPrecondition, "55000",
          "the first key of this type in this namespace must be written through the Redis port"};
}

// The recursion is bounded by the depth of a script's result.
Status AppendReplyAsJson(std::string_view& replies, std::string& out) {
  const ReplyPart part = TakeReplyPart(replies);
  if (part.type == '-') return Refusal(part.text);
  if (part.is_null()) {
    out += "null";
  } else if (part.type == ':') {
    out += part.text;
  } else if (part.type == '*') {
    out += '[';
    for (int64_t i = 0; i < part.number; ++i) {
      if (i > 0) out += ',';
      RETURN_IF_ERROR(AppendReplyAsJson(replies, out));
    }
    out += ']';
  } else if (sql::CheckText(part.text).ok()) {
    sql::AppendJsonString(part.text, out);
  } else {
    out += R"({"hex":")" + HexEncode(part.text) + "\"}";
  }
  return OkStatus();
}

// A separate session creates the tables, so that concurrent first calls do not fail. It could wait for the caller's
// transaction, if that has changed roles or schemas.
Status EnsureNamespace(const runtime::Context& context, Connection& connection) {
  ServerState& state = connection.state();
  ASSIGN_OR_RETURN(const TableShapePtr table, connection.FindNamespace(context));
  if (!table->is_absent) return OkStatus();
  const sql::SessionStart start{.user = connection.user(),
                                .database = table->database,
                                .parameters = {{"statement_timeout", "10s"}},
                                .peer = "unix:node",
                                .role = connection.role()};
  ASSIGN_OR_RETURN(auto session, state.services.sessions.Open(context, start));
  SqlLink link(std::move(session), connection.memory().account());
  return MakeTables(context, connection, link, *table).Annotate("creating table " + table->schema + "." + table->name);
}

Status RunForCaller(const runtime::Context& context, ServerState& state, sql::RedisCall& caller, std::string& json) {
  ASSIGN_OR_RETURN(const Command* const command, FindCommand(caller.words()));
  if (!MayRunNested(*command) || command->name == "select")
    return UnsupportedError("command \"" + std::string(command->name) + "\" in orrery.redis()");
  const bool writes = command->Has(Command::kWrites);
  Connection connection(state, caller, writes ? SqlLink::Mode::kWrite : SqlLink::Mode::kSnapshot);
  const auto lacks_table = [&](std::string_view key) {
    const StatusOr<Target> target = connection.Find(context, key);
    return target.ok() && target->table->is_absent;
  };
  if (writes && std::ranges::any_of(KeysOf(*command, caller.words()), lacks_table))
    RETURN_IF_ERROR(EnsureNamespace(context, connection));
  std::string output;
  ReplyWriter reply(output, &connection.memory().account());
  Call call{.context = context, .connection = connection, .reply = reply, .words = caller.words()};
  ASSIGN_OR_RETURN(SqlLink* const link, connection.LinkOfKeys(context, {}));
  RETURN_IF_ERROR(KeepInHand(call, *link, {}, [&] { return RunNested(call, *command); }));
  constexpr size_t kJsonBytesPerByteMax = 6;
  RETURN_IF_ERROR(connection.memory().account().Charge(kJsonBytesPerByteMax * output.size()));
  std::string_view replies = output;
  return AppendReplyAsJson(replies, json);
}

}  // namespace

StatusOr<std::string> RunFromSql(const runtime::Context& context, ServerState& state, sql::RedisCall& caller) {
  std::string json;
  RETURN_IF_ERROR(AsSqlError(RunForCaller(context, state, caller, json)));
  return json;
}

}  // namespace orrery::cache
