// Commands about a key as a whole: another name for it, a copy; and all keys at once.
#include "cache/commands/command_functions.h"
#include "cache/values/strings.h"

namespace orrery::cache {
namespace {

enum class IfThere : uint8_t { kReplace, kLeave };

bool IsSameKey(const Target& a, const Target& b) {
  return a.link == b.link && a.table->schema == b.table->schema && a.table->name == b.table->name && a.parts == b.parts;
}

// Its time to live goes along, and what elements it has. False: there is something of that name already.
StatusOr<bool> PutAs(Call& call, const Target& from, const Target& to, const Entry& entry, IfThere if_there) {
  ASSIGN_OR_RETURN(const auto there, ReadEntry(call, to, EntryLock::kForUpdate));
  if (there && if_there == IfThere::kLeave) return false;
  if (there) RETURN_IF_ERROR(RemoveEntry(call, to).status());
  RETURN_IF_ERROR(ChangeEntry(call, to, EntryLock::kForUpdate, [&](std::optional<Entry>& changed) -> StatusOr<Changed> {
    changed = entry;
    return Changed::kYes;
  }));
  if (entry.is_string()) return true;
  const std::string text =
      "INSERT INTO " + to.table->items +
      " (key, position, member, value, score) SELECT $2::text, position, member, value, score FROM " +
      from.table->items + " WHERE key = $1";
  const Parameter parameters[] = {{from.parts[0], true}, {to.parts[0], true}};
  RETURN_IF_ERROR(to.link->Run(call.context, text, parameters).status());
  return true;
}

StatusOr<Target> FindInDatabase(Call& call, int number, std::string_view key) {
  return call.connection.InDatabase(number, [&] { return FindString(call, key); });
}

enum class Source : uint8_t { kStays, kIsRemoved };

Status CopyKey(Call& call, const Target& to, IfThere if_there, Source source) {
  ASSIGN_OR_RETURN(const Target from, FindString(call, call.word(1)));
  if (IsSameKey(from, to)) return Refusal("ERR source and destination objects are the same");
  bool is_copied = false;
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *from.link, SqlLink::Mode::kWrite, [&]() -> Status {
    ASSIGN_OR_RETURN(const auto entry, ReadEntry(call, from, EntryLock::kForUpdate));
    is_copied = false;
    if (!entry) return OkStatus();
    ASSIGN_OR_RETURN(is_copied, PutAs(call, from, to, *entry, if_there));
    return is_copied && source == Source::kIsRemoved ? RemoveEntry(call, from).status() : OkStatus();
  }));
  call.reply.Integer(is_copied);
  return OkStatus();
}

// Only namespaces: tables are for SQL to empty.
Status FlushDatabases(Call& call, int first, int last) {
  const bool is_known_word =
      call.words.size() == 1 || (call.words.size() == 2 && (call.Is(1, "sync") || call.Is(1, "async")));
  if (!is_known_word) return SyntaxError();
  Connection& connection = call.connection;
  ASSIGN_OR_RETURN(SqlLink* const link, connection.LinkTo(call.context, connection.state().options.database));
  std::string tables;
  std::vector<std::string> deletions;
  for (int number = first; number <= last; ++number) {
    const auto find = [&] { return connection.FindNamespace(call.context); };
    ASSIGN_OR_RETURN(const TableShapePtr table, connection.InDatabase(number, find));
    if (!table->takes_writes) return ReadOnly();
    if (table->is_absent) continue;
    if (!connection.is_in_transaction()) {
      tables += ", " + table->from + (table->has_types ? ", " + table->items : "");
      continue;
    }
    // After TRUNCATE, the transaction's next command could wait for its lock on the table.
    deletions.push_back("DELETE FROM " + table->from);
    if (table->has_types) deletions.push_back("DELETE FROM " + table->items);
  }
  for (const std::string& text : deletions) RETURN_IF_ERROR(link->Run(call.context, text, {}).status());
  if (!tables.empty()) RETURN_IF_ERROR(link->Run(call.context, "TRUNCATE" + tables.substr(1), {}).status());
  call.reply.Ok();
  return OkStatus();
}

StatusOr<bool> RenameKey(Call& call, IfThere if_there) {
  ASSIGN_OR_RETURN(const Target from, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const Target to, FindString(call, call.word(2)));
  const bool is_same = IsSameKey(from, to);
  bool is_renamed = false;
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *from.link, SqlLink::Mode::kWrite, [&]() -> Status {
    ASSIGN_OR_RETURN(const auto entry, ReadEntry(call, from, EntryLock::kForUpdate));
    if (!entry) return Refusal("ERR no such key");
    is_renamed = is_same && if_there == IfThere::kReplace;
    if (is_same) return OkStatus();
    ASSIGN_OR_RETURN(is_renamed, PutAs(call, from, to, *entry, if_there));
    return is_renamed ? RemoveEntry(call, from).status() : OkStatus();
  }));
  return is_renamed;
}

StatusOr<IfThere> ReadCopyOptions(const Call& call, int& database) {
  IfThere if_there = IfThere::kLeave;
  for (size_t i = 3; i < call.words.size(); ++i) {
    if (call.Is(i, "replace")) {
      if_there = IfThere::kReplace;
    } else if (call.Is(i, "db") && i + 1 < call.words.size()) {
      ASSIGN_OR_RETURN(database, DatabaseIndexIn(call.word(++i)));
    } else {
      return SyntaxError();
    }
  }
  return if_there;
}

}  // namespace

Status Rename(Call& call) {
  RETURN_IF_ERROR(RenameKey(call, IfThere::kReplace).status());
  call.reply.Ok();
  return OkStatus();
}

Status RenameNx(Call& call) {
  ASSIGN_OR_RETURN(const bool is_renamed, RenameKey(call, IfThere::kLeave));
  call.reply.Integer(is_renamed);
  return OkStatus();
}

Status Copy(Call& call) {
  int database = call.connection.selected();
  ASSIGN_OR_RETURN(const IfThere if_there, ReadCopyOptions(call, database));
  ASSIGN_OR_RETURN(const Target to, FindInDatabase(call, database, call.word(2)));
  return CopyKey(call, to, if_there, Source::kStays);
}

Status Move(Call& call) {
  ASSIGN_OR_RETURN(const int database, DatabaseIndexIn(call.word(2)));
  ASSIGN_OR_RETURN(const Target to, FindInDatabase(call, database, call.word(1)));
  return CopyKey(call, to, IfThere::kLeave, Source::kIsRemoved);
}

Status FlushDb(Call& call) { return FlushDatabases(call, call.connection.selected(), call.connection.selected()); }
Status FlushAll(Call& call) { return FlushDatabases(call, 0, kNumberedDatabases - 1); }

}  // namespace orrery::cache
