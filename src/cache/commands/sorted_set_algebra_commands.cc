// ZUNION, ZINTER and ZDIFF, with their forms that store or count. The members of a set count with a score of 1.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/protocol/float_text.h"
#include "cache/values/set_members.h"
#include "cache/values/sorted_set.h"

namespace orrery::cache {

namespace {

using ScoreMap = std::map<std::string, double, std::less<>>;

struct Combination {
  enum class Kind : uint8_t { kUnion, kIntersection, kDifference };
  enum class Aggregate : uint8_t { kSum, kMin, kMax };
  Kind kind = Kind::kUnion;
  bool stores = false;
  bool counts = false;
  std::span<const std::string_view> keys;
  std::vector<double> weights;
  Aggregate aggregate = Aggregate::kSum;
  Scores scores = Scores::kHidden;
  int64_t limit = 0;
};

Status ReadCombinationOptions(const Call& call, Combination& how) {
  const bool has_weights = how.kind != Combination::Kind::kDifference && !how.counts;
  how.weights.assign(how.keys.size(), 1);
  for (size_t i = (how.stores ? 3 : 2) + how.keys.size(); i < call.words.size(); ++i) {
    if (has_weights && call.Is(i, "weights") && i + how.keys.size() < call.words.size()) {
      for (double& weight : how.weights) {
        const auto given = ParseScore(call.word(++i));
        if (!given) return Refusal("ERR weight value is not a float");
        weight = *given;
      }
    } else if (has_weights && call.Is(i, "aggregate")) {
      const auto aggregate = call.Choice(++i, {"sum", "min", "max"});
      if (!aggregate) return SyntaxError();
      how.aggregate = Combination::Aggregate(*aggregate);
    } else if (!how.stores && !how.counts && call.Is(i, "withscores")) {
      how.scores = Scores::kShown;
    } else if (how.counts && call.HasValue(i, "limit")) {
      ASSIGN_OR_RETURN(how.limit, IntegerIn(call.word(++i), 0, "ERR LIMIT can't be negative"));
    } else {
      return SyntaxError();
    }
  }
  return OkStatus();
}

StatusOr<ScoreMap> ReadOperand(Call& call, std::string_view key, sql::MemoryAccount& memory) {
  constexpr size_t kNodeBytes = 128;
  ASSIGN_OR_RETURN(const Target target, FindString(call, key));
  ASSIGN_OR_RETURN(const auto entry, ReadEntry(call, target, EntryLock::kNone));
  ScoreMap members;
  if (!entry) return members;
  if (entry->type != kSetType && entry->type != kSortedSetType) return WrongType();
  ASSIGN_OR_RETURN(const Rows* const rows, RunOnItems(call, target, "SELECT member, score FROM {} WHERE key = $1"));
  for (size_t i = 0; i < rows->count(); ++i) {
    const std::string_view member = rows->at(i, 0).value_or("");
    RETURN_IF_ERROR(memory.Charge(2 * (kNodeBytes + member.size())));  // it is copied into the result
    members.emplace(member, ParseScore(rows->at(i, 1).value_or("1")).value_or(0));
  }
  return members;
}

double ZeroIfNaN(double score) { return std::isnan(score) ? 0 : score; }

ScoreMap CombineOperands(const Combination& how, std::vector<ScoreMap> operands) {
  if (how.kind == Combination::Kind::kDifference) {
    for (const ScoreMap& other : std::span(operands).subspan(1)) {
      for (const auto& [member, score] : other) operands[0].erase(member);
    }
    return std::move(operands[0]);
  }
  // Rounding depends on the order of a sum. Redis begins with the smallest operand.
  std::multimap<size_t, size_t> order;
  for (size_t i = 0; i < operands.size(); ++i) order.emplace(operands[i].size(), i);
  ScoreMap result;
  for (const auto& [size, i] : order) {
    const ScoreMap& operand = operands[i];
    const bool narrows = how.kind == Combination::Kind::kIntersection && i != order.begin()->second;
    if (narrows) std::erase_if(result, [&](const auto& member) { return !operand.contains(member.first); });
    for (const auto& [member, given] : operand) {
      if (narrows && !result.contains(member)) continue;
      const double score = narrows ? given * how.weights[i] : ZeroIfNaN(given * how.weights[i]);
      const auto [found, is_new] = result.emplace(member, score);
      if (is_new) continue;
      double& total = found->second;
      if (how.aggregate == Combination::Aggregate::kSum) total = ZeroIfNaN(total + score);
      else total = how.aggregate == Combination::Aggregate::kMin ? std::min(total, score) : std::max(total, score);
    }
  }
  return result;
}

Status AnswerCombination(Call& call, const Target& first, Combination how) {
  sql::MemoryAccount memory(sql::MemoryPool::kUnlimited, call.connection.memory().account());
  std::vector<ScoreMap> operands(how.keys.size());
  for (size_t i = 0; i < operands.size(); ++i) {
    ASSIGN_OR_RETURN(operands[i], ReadOperand(call, how.keys[i], memory));
  }
  RETURN_IF_ERROR(ReadCombinationOptions(call, how));
  std::vector<ScoredMember> members;
  for (const auto& [member, score] : CombineOperands(how, std::move(operands))) members.push_back({member, score});
  if (how.stores) return StoreScored(call, first, std::move(members));
  std::ranges::stable_sort(members, {}, &ScoredMember::score);
  if (how.counts) call.reply.Integer(std::min(std::ssize(members), how.limit > 0 ? how.limit : INT64_MAX));
  else AnswerMembers(call.reply, members, how.scores);
  return OkStatus();
}

}  // namespace

Status ZCombine(Call& call) {
  const std::string name = Lowercase(call.word(0));
  Combination how;
  if (name.starts_with("zinter")) how.kind = Combination::Kind::kIntersection;
  if (name.starts_with("zdiff")) how.kind = Combination::Kind::kDifference;
  how.stores = name.ends_with("store");
  how.counts = name.ends_with("card");
  const auto rest = call.words.subspan(how.stores ? 2 : 1);
  ASSIGN_OR_RETURN(const int64_t count, IntegerIn(rest[0]));
  if (count < 1) return Refusal("ERR at least 1 input key is needed for '" + name + "' command");
  if (count >= std::ssize(rest)) return SyntaxError();
  how.keys = rest.subspan(1, size_t(count));
  ASSIGN_OR_RETURN(const Target first, FindString(call, how.stores ? call.word(1) : how.keys[0]));
  return (how.stores ? ChangeTogether : ReadTogether)(call, first, [&] { return AnswerCombination(call, first, how); });
}

}  // namespace orrery::cache
