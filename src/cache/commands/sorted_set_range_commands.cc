// Sorted sets: stretches of their order, by rank, score or name.
#include <algorithm>
#include <optional>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/protocol/float_text.h"
#include "cache/values/random_elements.h"
#include "cache/values/sorted_set.h"

namespace orrery::cache {
namespace {

using By = SortedRange::By;

enum class Order : uint8_t { kForward, kReverse };
// What the command's name says already; nothing: options say it.
struct RangeForm {
  std::optional<By> by = {};
  std::optional<Order> order = {};
  bool stores = false;
};

struct RangeOptions {
  SortedRange range;
  Scores scores = Scores::kHidden;
  bool has_limit = false;
};

// True: the word was an option, whose own words `i` has moved over.
StatusOr<bool> ReadRangeOption(const Call& call, const RangeForm& form, size_t& i, RangeOptions& options,
                               std::optional<By>& by) {
  if (!form.stores && call.Is(i, "withscores")) {
    options.scores = Scores::kShown;
  } else if (call.Is(i, "limit") && i + 2 < call.words.size()) {
    const auto offset = ParseInteger(call.word(i + 1));
    const auto limit = ParseInteger(call.word(i + 2));
    if (!offset || !limit) return NotAnInteger();
    options.range.offset = *offset;
    options.range.limit = *limit;
    options.has_limit = *limit != -1;
    i += 2;
  } else if (!form.order && !options.range.is_reverse && call.Is(i, "rev")) {
    options.range.is_reverse = true;
  } else if (!by && call.Is(i, "bylex")) {
    by = By::kName;
  } else if (!by && call.Is(i, "byscore")) {
    by = By::kScore;
  } else {
    return false;
  }
  return true;
}

StatusOr<RangeOptions> ReadRangeOptions(const Call& call, const RangeForm& form) {
  RangeOptions options;
  options.range.is_reverse = form.order == Order::kReverse;
  std::optional<By> by = form.by;
  for (size_t i = 4; i < call.words.size(); ++i) {
    ASSIGN_OR_RETURN(const bool is_known, ReadRangeOption(call, form, i, options, by));
    if (!is_known) return SyntaxError();
  }
  options.range.by = by.value_or(By::kRank);
  if (options.has_limit && options.range.by == By::kRank) {
    return Refusal("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (options.scores == Scores::kShown && options.range.by == By::kName)
    return Refusal("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  // From the other end the higher border comes first.
  const bool is_swapped = options.range.is_reverse && options.range.by != By::kRank;
  RETURN_IF_ERROR(ReadBorders(options.range, call.word(is_swapped ? 3 : 2), call.word(is_swapped ? 2 : 3)));
  return options;
}

StatusOr<std::vector<ScoredMember>> ReadRangeOfKey(Call& call, const Target& target, const SortedRange& range) {
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kSortedSetType));
  return entry ? ReadRange(call, target, range) : std::vector<ScoredMember>();
}

Status AnswerRange(Call& call, const RangeForm& form) {
  ASSIGN_OR_RETURN(const RangeOptions options, ReadRangeOptions(call, form));
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  return ReadTogether(call, target, [&]() -> Status {
    ASSIGN_OR_RETURN(const std::vector<ScoredMember> members, ReadRangeOfKey(call, target, options.range));
    AnswerMembers(call.reply, members, options.scores);
    return OkStatus();
  });
}

Status AnswerRangeCount(Call& call, By by) {
  SortedRange range{.by = by, .from = {}, .to = {}};
  RETURN_IF_ERROR(ReadBorders(range, call.word(2), call.word(3)));
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kSortedSetType));
  int64_t count = 0;
  if (entry) {
    ASSIGN_OR_RETURN(count, CountRange(call, target, range));
  }
  call.reply.Integer(count);
  return OkStatus();
}

Status RemoveRange(Call& call, By by) {
  SortedRange range{.by = by, .from = {}, .to = {}};
  RETURN_IF_ERROR(ReadBorders(range, call.word(2), call.word(3)));
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  int64_t removed = 0;
  RETURN_IF_ERROR(ChangeCollection(call, target, kSortedSetType, IfNone::kLeave, [&](Entry&) -> StatusOr<Left> {
    removed = 0;
    ASSIGN_OR_RETURN(const std::vector<ScoredMember> members, ReadRange(call, target, range));
    if (members.empty()) return Left::kSomething;
    std::vector<std::string_view> names;
    for (const ScoredMember& member : members) names.push_back(member.member);
    ASSIGN_OR_RETURN(removed, RemoveMembers(call, target, names));
    return WhatIsLeft(call, target);
  }));
  call.reply.Integer(removed);
  return OkStatus();
}

// How many come before it.
StatusOr<std::optional<int64_t>> RankOf(Call& call, const Target& target, std::string_view member, Order order) {
  const std::string_view names[] = {member};
  ASSIGN_OR_RETURN(const auto scores, ReadScores(call, target, names));
  if (scores.empty()) return std::optional<int64_t>();
  const std::string score = ScoreText(scores.begin()->second);
  const std::string sign = order == Order::kForward ? "<" : ">";
  const Parameter parameters[] = {{member, true}, {score}};
  ASSIGN_OR_RETURN(
      const Rows* const rows,
      RunOnItems(call, target, "SELECT count(*) FROM {} WHERE key = $1 AND score = $3 AND member " + sign + " $2",
                 parameters));
  const int64_t beside = ParseInteger(rows->at(0, 0).value_or("0")).value_or(0);
  SortedRange before{.by = By::kScore, .from = {}, .to = {}};
  before.from.kind =
      order == Order::kForward ? SortedRange::Border::Kind::kBeforeAll : SortedRange::Border::Kind::kExclusive;
  before.to.kind =
      order == Order::kForward ? SortedRange::Border::Kind::kExclusive : SortedRange::Border::Kind::kBehindAll;
  before.from.value = before.to.value = score;
  ASSIGN_OR_RETURN(const int64_t others, CountRange(call, target, before));
  return std::optional(beside + others);
}

Status AnswerRank(Call& call, Order order) {
  const bool with_score = call.words.size() == 4 && Lowercase(call.word(3)) == "withscore";
  if (call.words.size() > 3 && !with_score)
    return Refusal("ERR wrong number of arguments for '" + Lowercase(call.word(0)) + "' command");
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  return ReadTogether(call, target, [&]() -> Status {
    ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kSortedSetType));
    std::optional<int64_t> rank;
    if (entry) {
      ASSIGN_OR_RETURN(rank, RankOf(call, target, call.word(2), order));
    }
    if (!with_score) {
      if (rank) call.reply.Integer(*rank);
      else call.reply.Null();
      return OkStatus();
    }
    if (!rank) {
      call.reply.NullArray();
      return OkStatus();
    }
    ASSIGN_OR_RETURN(const auto scores, ReadScores(call, target, call.words.subspan(2, 1)));
    if (scores.empty()) return InternalError("a member with a rank has no score");
    call.reply.Array(2);
    call.reply.Integer(*rank);
    call.reply.Double(scores.begin()->second);
    return OkStatus();
  });
}

}  // namespace

Status ZRange(Call& call) { return AnswerRange(call, {}); }
Status ZRevRange(Call& call) { return AnswerRange(call, {By::kRank, Order::kReverse}); }
Status ZRangeByScore(Call& call) { return AnswerRange(call, {By::kScore, Order::kForward}); }
Status ZRevRangeByScore(Call& call) { return AnswerRange(call, {By::kScore, Order::kReverse}); }
Status ZRangeByLex(Call& call) { return AnswerRange(call, {By::kName, Order::kForward}); }
Status ZRevRangeByLex(Call& call) { return AnswerRange(call, {By::kName, Order::kReverse}); }

Status ZCount(Call& call) { return AnswerRangeCount(call, By::kScore); }
Status ZLexCount(Call& call) { return AnswerRangeCount(call, By::kName); }

Status ZRemRangeByRank(Call& call) { return RemoveRange(call, By::kRank); }
Status ZRemRangeByScore(Call& call) { return RemoveRange(call, By::kScore); }
Status ZRemRangeByLex(Call& call) { return RemoveRange(call, By::kName); }

Status ZRank(Call& call) { return AnswerRank(call, Order::kForward); }
Status ZRevRank(Call& call) { return AnswerRank(call, Order::kReverse); }

Status ZRangeStore(Call& call) {
  const Call as_range{call.context, call.connection, call.reply, call.words.subspan(1)};
  ASSIGN_OR_RETURN(const RangeOptions options, ReadRangeOptions(as_range, {.stores = true}));
  ASSIGN_OR_RETURN(const Target to, FindString(call, call.word(1)));
  return ChangeTogether(call, to, [&]() -> Status {
    ASSIGN_OR_RETURN(const Target from, FindString(call, call.word(2)));
    ASSIGN_OR_RETURN(std::vector<ScoredMember> members, ReadRangeOfKey(call, from, options.range));
    return StoreScored(call, to, std::move(members));
  });
}

Status ZRandMember(Call& call) {
  ASSIGN_OR_RETURN(const RandomChoice choice, ReadRandomChoice(call, "withscores"));
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const std::vector<ScoredMember> members, ReadRangeOfKey(call, target, {}));
  AnswerRandomElements(call, choice, members.size(), [&](size_t i) {
    call.reply.Bulk(members[i].member);
    if (choice.shows_values) call.reply.Double(members[i].score);
  });
  return OkStatus();
}

}  // namespace orrery::cache
