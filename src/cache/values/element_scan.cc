#include "cache/values/element_scan.h"

#include <algorithm>
#include <utility>

#include "cache/commands/command_functions.h"
#include "cache/pattern.h"
#include "cache/protocol/float_text.h"

namespace orrery::cache {
namespace {

// Short ones come at once, as in Redis.
constexpr int64_t kPageRowsMin = 512;
constexpr int64_t kPageRowsMax = 10'000;

struct ElementScanOptions {
  std::string_view pattern = "*";
  int64_t count = kPageRowsMin;
};

StatusOr<ElementScanOptions> ReadElementScanOptions(const Call& call) {
  ElementScanOptions options;
  for (size_t i = 3; i < call.words.size(); i += 2) {
    if (i + 1 == call.words.size()) return SyntaxError();
    if (call.Is(i, "match")) {
      options.pattern = call.word(i + 1);
    } else if (call.Is(i, "count")) {
      const auto count = ParseInteger(call.word(i + 1));
      if (!count) return NotAnInteger();
      if (*count < 1) return SyntaxError();
      options.count = std::clamp(*count, kPageRowsMin, kPageRowsMax);
    } else {
      return SyntaxError();
    }
  }
  return options;
}

// A cursor of another key says nothing here.
StatusOr<ScanPosition> PositionOf(Call& call, const Target& target, uint64_t cursor) {
  ScanPosition position{.table = target.table->database + "." + target.table->items + ":" + target.parts[0],
                        .last = {}};
  if (cursor == 0) return position;
  auto kept = call.connection.state().cursors.Find(cursor);
  if (!kept || kept->table != position.table) return Refusal("ERR invalid cursor");
  return *std::move(kept);
}

}  // namespace

Status ScanElements(Call& call, const Target& target, std::string_view type) {
  const auto cursor = ParseCursor(call.word(2));
  if (!cursor) return Refusal("ERR invalid cursor");
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, type));
  call.reply.Array(2);
  if (!entry) {
    call.reply.Bulk("0");
    call.reply.Array(0);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const ElementScanOptions options, ReadElementScanOptions(call));
  ASSIGN_OR_RETURN(ScanPosition position, PositionOf(call, target, *cursor));
  const std::string limit = std::to_string(options.count);
  const bool is_first = position.last.empty();
  const Parameter parameters[] = {{is_first ? std::string_view() : std::string_view(position.last[0]), true}, {limit}};
  ASSIGN_OR_RETURN(const Rows* const rows,
                   RunOnItems(call, target,
                              "SELECT member, value, score FROM {} WHERE key = $1 AND position = 0 AND member " +
                                  std::string(is_first ? ">=" : ">") + " $2 ORDER BY member LIMIT $3",
                              parameters));
  const size_t mark = call.reply.mark();
  size_t count = 0;
  for (size_t i = 0; i < rows->count(); ++i) {
    if (!MatchesPattern(options.pattern, rows->at(i, 0).value_or(""))) continue;
    call.reply.Bulk(rows->at(i, 0).value_or(""));
    count += type == kSetType ? 1 : 2;
    if (type == kHashType) call.reply.Bulk(rows->at(i, 1).value_or(""));
    if (type == kSortedSetType) call.reply.Bulk(ScoreText(ParseScore(rows->at(i, 2).value_or("0")).value_or(0)));
  }
  call.reply.WrapArray(mark, count);
  uint64_t next = 0;
  if (int64_t(rows->count()) == options.count) {
    position.last.assign(1, std::string(rows->at(rows->count() - 1, 0).value_or("")));
    next = call.connection.state().cursors.Keep(std::move(position));
  }
  call.reply.InsertBulk(mark, std::to_string(next));
  return OkStatus();
}

Status SScan(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  return ScanElements(call, target, kSetType);
}

Status ZScan(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  return ScanElements(call, target, kSortedSetType);
}

}  // namespace orrery::cache
