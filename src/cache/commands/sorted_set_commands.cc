// Sorted sets: members by name, and the ends of the order.
#include <algorithm>
#include <cmath>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/protocol/float_text.h"
#include "cache/values/sorted_set.h"

namespace orrery::cache {
namespace {

struct AddOptions {
  bool if_new = false;      // NX
  bool if_there = false;    // XX
  bool if_greater = false;  // GT
  bool if_less = false;     // LT
  bool counts_changed = false;
  bool adds = false;  // INCR
  size_t first = 2;   // score
};

StatusOr<AddOptions> ReadAddOptions(const Call& call) {
  AddOptions options;
  for (;; ++options.first) {
    if (call.Is(options.first, "nx")) options.if_new = true;
    else if (call.Is(options.first, "xx")) options.if_there = true;
    else if (call.Is(options.first, "gt")) options.if_greater = true;
    else if (call.Is(options.first, "lt")) options.if_less = true;
    else if (call.Is(options.first, "ch")) options.counts_changed = true;
    else if (call.Is(options.first, "incr")) options.adds = true;
    else break;
  }
  const size_t words = call.words.size() - std::min(call.words.size(), options.first);
  if (words == 0 || words % 2 != 0) return SyntaxError();
  if (options.if_new && options.if_there) return Refusal("ERR XX and NX options at the same time are not compatible");
  if ((options.if_greater && options.if_new) || (options.if_less && options.if_new) ||
      (options.if_greater && options.if_less))
    return Refusal("ERR GT, LT, and/or NX options at the same time are not compatible");
  if (options.adds && words > 2) return Refusal("ERR INCR option supports a single increment-element pair");
  return options;
}

struct AddResult {
  int64_t added = 0;
  int64_t changed = 0;
  std::optional<double> score;  // of the last one; nothing: the options did not allow it
};

// What becomes of a member's score; nothing: it stays.
StatusOr<std::optional<double>> NewScore(const AddOptions& options, std::optional<double> before, double given) {
  if (before ? options.if_new : options.if_there) return std::optional<double>();
  if (!before) return std::optional(given);
  const double after = options.adds ? *before + given : given;
  if (std::isnan(after)) return Refusal("ERR resulting score is not a number (NaN)");
  const bool is_allowed = !(options.if_greater && after <= *before) && !(options.if_less && after >= *before);
  return is_allowed ? std::optional(after) : std::nullopt;
}

StatusOr<AddResult> Add(Call& call, const Target& target, const AddOptions& options,
                        std::span<const ScoredMember> given) {
  AddResult result;
  const IfNone if_none = options.if_there ? IfNone::kLeave : IfNone::kCreate;
  std::vector<std::string_view> names;
  for (const ScoredMember& member : given) names.push_back(member.member);
  RETURN_IF_ERROR(ChangeCollection(call, target, kSortedSetType, if_none, [&](Entry&) -> StatusOr<Left> {
    result = {};
    ASSIGN_OR_RETURN(auto scores, ReadScores(call, target, names));
    std::map<std::string_view, double> written;
    for (const ScoredMember& member : given) {
      const auto found = scores.find(member.member);
      const auto before = found == scores.end() ? std::nullopt : std::optional(found->second);
      ASSIGN_OR_RETURN(result.score, NewScore(options, before, member.score));
      if (!result.score || (before && *result.score == *before)) continue;
      (before ? result.changed : result.added) += 1;
      written[member.member] = scores[member.member] = *result.score;
    }
    std::vector<ScoredMember> members;
    for (const auto& [name, score] : written) members.push_back({std::string(name), score});
    if (!members.empty()) RETURN_IF_ERROR(WriteScores(call, target, members));
    return Left::kSomething;
  }));
  return result;
}

Status PopMembersFrom(Call& call, SortedEnd end) {
  if (call.words.size() > 3) return SyntaxError();
  int64_t count = 1;
  if (call.words.size() == 3) {
    ASSIGN_OR_RETURN(count, CountIn(call.word(2)));
  }
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const std::vector<ScoredMember> popped, PopScored(call, target, end, count));
  if (call.words.size() == 3) {
    AnswerMembers(call.reply, popped, Scores::kShown);
    return OkStatus();
  }
  call.reply.Array(popped.size() * 2);
  for (const ScoredMember& member : popped) {
    call.reply.Bulk(member.member);
    call.reply.Double(member.score);
  }
  return OkStatus();
}

// Of the members from the third word on; nothing: it is not there.
StatusOr<std::vector<std::optional<double>>> ScoresOf(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kSortedSetType));
  const auto names = call.words.subspan(2);
  std::map<std::string, double, std::less<>> scores;
  if (entry) {
    ASSIGN_OR_RETURN(scores, ReadScores(call, target, names));
  }
  std::vector<std::optional<double>> out;
  for (const std::string_view name : names) {
    const auto found = scores.find(name);
    out.push_back(found == scores.end() ? std::nullopt : std::optional(found->second));
  }
  return out;
}

void AnswerScore(ReplyWriter& reply, std::optional<double> score) {
  if (score) reply.Double(*score);
  else reply.Null();
}

}  // namespace

Status ZAdd(Call& call) {
  ASSIGN_OR_RETURN(const AddOptions options, ReadAddOptions(call));
  std::vector<ScoredMember> given;
  for (size_t i = options.first; i < call.words.size(); i += 2) {
    const auto score = ParseScore(call.word(i));
    if (!score) return NotAFloat();
    given.push_back({std::string(call.word(i + 1)), *score});
  }
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const AddResult result, Add(call, target, options, given));
  if (options.adds) AnswerScore(call.reply, result.score);
  else call.reply.Integer(result.added + (options.counts_changed ? result.changed : 0));
  return OkStatus();
}

Status ZIncrBy(Call& call) {
  const auto increment = ParseScore(call.word(2));
  if (!increment) return NotAFloat();
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  const ScoredMember given[] = {{std::string(call.word(3)), *increment}};
  ASSIGN_OR_RETURN(const AddResult result, Add(call, target, {.adds = true}, given));
  AnswerScore(call.reply, result.score);
  return OkStatus();
}

Status ZRem(Call& call) { return AnswerRemoved(call, kSortedSetType); }

Status ZCard(Call& call) { return AnswerCount(call, kSortedSetType); }
Status ZPopMin(Call& call) { return PopMembersFrom(call, SortedEnd::kLeast); }
Status ZPopMax(Call& call) { return PopMembersFrom(call, SortedEnd::kMost); }

Status ZScore(Call& call) {
  ASSIGN_OR_RETURN(const auto scores, ScoresOf(call));
  AnswerScore(call.reply, scores[0]);
  return OkStatus();
}

Status ZMScore(Call& call) {
  ASSIGN_OR_RETURN(const auto scores, ScoresOf(call));
  call.reply.Array(scores.size());
  for (const auto& score : scores) AnswerScore(call.reply, score);
  return OkStatus();
}

}  // namespace orrery::cache
