// SCAN, KEYS and DBSIZE: over the keys of one table, in the order of its primary key.
#include <algorithm>

#include "cache/commands/command_functions.h"
#include "cache/pattern.h"
#include "cache/slots.h"
#include "cache/values/random_place.h"
#include "cache/values/strings.h"
#include "orrery/cache/key_name.h"

namespace orrery::cache {
namespace {

constexpr size_t kPageRows = 1000;  // of KEYS; and the most that one SCAN looks at
constexpr int64_t kDefaultCount = 10;

// Whose keys a pattern is about, and how these are written.
struct Scanned {
  TableShapePtr table;
  SqlLink* link = nullptr;
  std::string prefix;       // "public.users:"; of the default namespace: nothing
  std::string begins_with;  // what all wanted keys have behind the prefix, as far as it is known
  std::vector<bool> slots;  // ListedSlots: a cluster client combines the results of all nodes
  bool Lists(std::string_view key) const { return slots.empty() || slots[size_t(SlotOf(key))]; }
  bool is_string() const { return table->kind == TableShape::Kind::kStrings; }
};

StatusOr<Scanned> FindScanned(Call& call, std::string_view pattern) {
  const std::string literal = LiteralPrefix(pattern);
  ASSIGN_OR_RETURN(const KeyPlace place, call.connection.Place(call.context, literal));
  const std::optional<RowKey>& row = place.row;
  const std::string& database = place.database;
  Scanned scanned;
  ASSIGN_OR_RETURN(scanned.slots, ListedSlots(call));
  ASSIGN_OR_RETURN(scanned.link, call.connection.LinkTo(call.context, database));
  ASSIGN_OR_RETURN(scanned.table, row ? call.connection.FindTable(call.context, database, row->schema, row->table)
                                      : call.connection.FindNamespace(call.context));
  if (row) scanned.prefix = TablePrefix(row->database, row->schema, row->table);
  scanned.begins_with = row ? row->rest : literal;
  return scanned;
}

// The next rows behind `last`, the key columns first.
StatusOr<const Rows*> ReadPage(Call& call, const Scanned& scanned, const std::vector<std::string>& last, size_t count) {
  const TableShape& table = *scanned.table;
  const std::string key = QuotedList(table.key);
  const bool narrows = last.empty() && scanned.is_string() && !scanned.begins_with.empty();
  std::string text = "SELECT " + key + (scanned.is_string() ? ", expires_at" : "") + (table.has_types ? ", type" : "") +
                     " FROM " + table.from + " AS t";
  std::vector<Parameter> parameters;
  if (narrows) {
    text += " WHERE " + key + " >= $1";
    parameters.push_back({scanned.begins_with});
  }
  for (size_t i = 0; i < last.size(); ++i) {
    text += (i == 0 ? " WHERE (" + key + ") > ($" : ", $") + std::to_string(i + 1);
    parameters.push_back({last[i]});
  }
  const std::string limit = std::to_string(count);
  parameters.push_back({limit});
  if (!last.empty()) text += ")";
  if (!table.expiry.empty()) text += (parameters.size() > 1 ? " AND " : " WHERE ") + table.LivesOn();
  text += " ORDER BY " + key + " LIMIT $" + std::to_string(parameters.size());
  return scanned.link->Run(call.context, text, parameters, scanned.is_string() ? Rows::Form::kRaw : Rows::Form::kText);
}

struct Wanted {
  std::string_view pattern;
  std::string_view type = {};  // empty: any
};

std::string_view TypeOfRow(const Scanned& scanned, const Rows& rows, size_t row) {
  if (!scanned.is_string()) return "hash";
  const std::string_view type = TypeIn(rows, row);
  return type.empty() ? "string" : type;
}

std::string KeyOf(const Scanned& scanned, const Rows& rows, size_t row) {
  std::string key = scanned.prefix;
  if (scanned.is_string()) return key.append(rows.at(row, 0).value_or(""));
  for (size_t i = 0; i < scanned.table->key.size(); ++i)
    key += (i == 0 ? "" : ":") + EncodePart(rows.at(row, i).value_or(""));
  return key;
}

// Writes those keys of the page that match, and are of that type if one is named. False: none can follow.
bool AppendMatches(Call& call, const Scanned& scanned, const Rows& rows, const Wanted& wanted, size_t& matches) {
  const int64_t now_us = call.connection.WallNowUs();
  for (size_t i = 0; i < rows.count(); ++i) {
    const bool narrows = scanned.is_string() && !scanned.begins_with.empty();
    if (narrows && !rows.at(i, 0)->starts_with(scanned.begins_with)) return false;
    if (scanned.is_string() && !IsAlive(rows, i, 1, now_us)) continue;
    if (!wanted.type.empty() && wanted.type != TypeOfRow(scanned, rows, i)) continue;
    const std::string key = KeyOf(scanned, rows, i);
    if (!scanned.Lists(key) || !MatchesPattern(wanted.pattern, key)) continue;
    call.reply.Bulk(key);
    ++matches;
  }
  return true;
}

std::vector<std::string> LastKey(const Scanned& scanned, const Rows& rows) {
  std::vector<std::string> last;
  for (size_t i = 0; i < scanned.table->key.size(); ++i) last.emplace_back(rows.at(rows.count() - 1, i).value_or(""));
  return last;
}

// In the first row; 0 if it is none, or below.
uint64_t NumberAt(const Rows& rows, size_t column) {
  const auto text = rows.count() > 0 ? rows.at(0, column) : std::nullopt;
  return uint64_t(std::max<int64_t>(0, ParseInteger(text.value_or("0")).value_or(0)));
}

StatusOr<int64_t> CountListedKeys(Call& call, const Scanned& scanned) {
  int64_t count = 0;
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *scanned.link, SqlLink::Mode::kSnapshot, [&]() -> Status {
    const int64_t now_us = call.connection.WallNowUs();
    count = 0;
    for (std::vector<std::string> last;;) {
      ASSIGN_OR_RETURN(const Rows* const rows, ReadPage(call, scanned, last, kPageRows));
      for (size_t i = 0; i < rows->count(); ++i)
        if (IsAlive(*rows, i, 1, now_us) && scanned.Lists(KeyOf(scanned, *rows, i))) ++count;
      if (rows->count() < kPageRows) return OkStatus();
      last = LastKey(scanned, *rows);
    }
  }));
  return count;
}

struct ScanOptions {
  std::string pattern = "*";
  int64_t count = kDefaultCount;
  std::string type;  // empty: any
};

StatusOr<ScanOptions> ReadScanOptions(const Call& call) {
  ScanOptions options;
  for (size_t i = 2; i < call.words.size(); i += 2) {
    if (i + 1 == call.words.size()) return SyntaxError();
    if (call.Is(i, "count")) {
      const auto count = ParseInteger(call.word(i + 1));
      if (!count) return NotAnInteger();
      if (*count < 1) return SyntaxError();
      options.count = *count;
    } else if (call.Is(i, "match")) {
      options.pattern = call.word(i + 1);
    } else if (call.Is(i, "type")) {
      options.type = Lowercase(call.word(i + 1));
    } else {
      return SyntaxError();
    }
  }
  return options;
}

}  // namespace

Status Scan(Call& call) {
  const auto cursor = ParseCursor(call.word(1));
  if (!cursor) return Refusal("ERR invalid cursor");
  ASSIGN_OR_RETURN(const ScanOptions options, ReadScanOptions(call));
  ASSIGN_OR_RETURN(const Scanned scanned, FindScanned(call, options.pattern));
  CursorTable& cursors = call.connection.state().cursors;
  ScanPosition position{.table = scanned.table->database + "." + scanned.table->from, .last = {}};
  if (*cursor != 0) {
    auto kept = cursors.Find(*cursor);
    // Of another node, or too old; else of another table.
    if (!kept || kept->table != position.table) return Refusal("ERR invalid cursor");
    position = std::move(*kept);
  }
  call.reply.Array(2);
  const size_t mark = call.reply.mark();
  size_t matches = 0;
  const bool has_type =
      scanned.is_string() ? scanned.table->has_types || options.type == "string" : options.type == "hash";
  bool goes_on = options.type.empty() || has_type;
  if (goes_on) {
    const size_t count = size_t(std::min<int64_t>(options.count, kPageRows));
    ASSIGN_OR_RETURN(const Rows* const rows, ReadPage(call, scanned, position.last, count));
    goes_on = AppendMatches(call, scanned, *rows, {options.pattern, options.type}, matches) && rows->count() == count;
    if (goes_on) position.last = LastKey(scanned, *rows);
  }
  call.reply.WrapArray(mark, matches);
  const std::string next = std::to_string(goes_on ? cursors.Keep(std::move(position)) : 0);
  call.reply.InsertBulk(mark, next);
  return OkStatus();
}

Status Keys(Call& call) {
  ASSIGN_OR_RETURN(const Scanned scanned, FindScanned(call, call.word(1)));
  const size_t mark = call.reply.mark();
  size_t matches = 0;
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *scanned.link, SqlLink::Mode::kSnapshot, [&]() -> Status {
    call.reply.Rewind(mark);
    matches = 0;
    for (std::vector<std::string> last;;) {
      ASSIGN_OR_RETURN(const Rows* const rows, ReadPage(call, scanned, last, kPageRows));
      if (!AppendMatches(call, scanned, *rows, {call.word(1)}, matches) || rows->count() < kPageRows) return OkStatus();
      last = LastKey(scanned, *rows);
    }
  }));
  call.reply.WrapArray(mark, matches);
  return OkStatus();
}

// One of those behind a place chosen at random between the first key and the last: any may come, not all as often.
Status RandomKey(Call& call) {
  constexpr size_t kLooked = 100;
  ASSIGN_OR_RETURN(Scanned scanned, FindScanned(call, "*"));
  const std::string& from = scanned.table->from;
  ASSIGN_OR_RETURN(const Rows* rows,
                   scanned.link->Run(call.context, "SELECT min(key), max(key) FROM " + from + " AS t", {}));
  runtime::Random& random = call.connection.state().services.runtime.random();
  scanned.begins_with = RandomBetween(random, rows->at(0, 0).value_or(""), rows->at(0, 1).value_or(""));
  std::vector<std::string> found;
  for (int look = 0; look < 2 && found.empty(); ++look) {
    ASSIGN_OR_RETURN(rows, ReadPage(call, scanned, {}, kLooked));
    for (size_t i = 0; i < rows->count(); ++i) {
      if (IsAlive(*rows, i, 1, call.connection.WallNowUs())) found.emplace_back(rows->at(i, 0).value_or(""));
    }
    scanned.begins_with.clear();  // nothing behind it: from the beginning
  }
  if (found.empty()) call.reply.Null();
  else call.reply.Bulk(found[random.Below(found.size())]);
  return OkStatus();
}

// Of the default namespace, exactly.
Status DbSize(Call& call) {
  ASSIGN_OR_RETURN(const Scanned scanned, FindScanned(call, "*"));
  if (!scanned.slots.empty()) {
    ASSIGN_OR_RETURN(const int64_t count, CountListedKeys(call, scanned));
    call.reply.Integer(count);
    return OkStatus();
  }
  const std::string text =
      "SELECT count(*) FROM " + scanned.table->from + " AS t WHERE expires_at IS NULL OR expires_at > now()";
  ASSIGN_OR_RETURN(const Rows* const rows, scanned.link->Run(call.context, text, {}));
  call.reply.Integer(int64_t(NumberAt(*rows, 0)));
  return OkStatus();
}

StatusOr<KeyCounts> EstimateKeys(Call& call) {
  constexpr uint64_t kCountedMax = 10'000;
  const ServerState& state = call.connection.state();
  ASSIGN_OR_RETURN(SqlLink* const link, call.connection.LinkTo(call.context, state.options.database));
  ASSIGN_OR_RETURN(const TableShapePtr table, call.connection.FindNamespace(call.context));
  if (table->is_absent) return KeyCounts();
  const std::string text = "SELECT count(*), count(expires_at) FROM (SELECT expires_at FROM " + table->from +
                           " AS t WHERE expires_at IS NULL OR expires_at > now() LIMIT " + std::to_string(kCountedMax) +
                           ") AS counted";
  ASSIGN_OR_RETURN(const Rows* rows, link->Run(call.context, text, {}));
  KeyCounts counts{.all = NumberAt(*rows, 0), .that_end = NumberAt(*rows, 1)};
  if (counts.all < kCountedMax) return counts;
  const Parameter parameters[] = {{table->from}};
  ASSIGN_OR_RETURN(
      rows,
      link->Run(call.context, "SELECT reltuples::bigint FROM pg_class WHERE oid = $1::text::regclass", parameters));
  const uint64_t estimated = std::max(NumberAt(*rows, 0), kCountedMax);
  return KeyCounts{.all = estimated, .that_end = estimated / kCountedMax * counts.that_end};
}

}  // namespace orrery::cache
