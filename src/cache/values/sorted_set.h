// Members of sorted sets with their scores, as their commands read and write them. Functions of one request.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cache/values/collections.h"

namespace orrery::cache {

struct ScoredMember {
  std::string member;
  double score = 0;
};

// Those that are there.
StatusOr<std::map<std::string, double, std::less<>>> ReadScores(Call& call, const Target& target,
                                                                std::span<const std::string_view> members);
Status WriteScores(Call& call, const Target& target, std::span<const ScoredMember> members);

// Within a transaction: replaces whatever the key has, and replies with the number of members.
Status StoreScored(Call& call, const Target& target, std::vector<ScoredMember> members);

// A stretch of a sorted set.
struct SortedRange {
  enum class By : uint8_t { kRank, kScore, kName };
  struct Border {
    enum class Kind : uint8_t { kInclusive, kExclusive, kBeforeAll, kBehindAll };
    Kind kind = Kind::kInclusive;
    std::string value;  // a number, or a name
  };
  By by = By::kRank;
  bool is_reverse = false;
  // Ranks may count from the end.
  int64_t first = 0;
  int64_t last = -1;
  Border from;
  Border to;
  int64_t offset = 0;
  int64_t limit = -1;  // negative: none
};
// `from` and `to` as ZRANGEBYSCORE takes them: 1.5, (1.5, -inf; and ZRANGEBYLEX: [a, (a, -, +.
Status ReadBorders(SortedRange& range, std::string_view from, std::string_view to);

// In order. Within a transaction if ranks are asked for.
StatusOr<std::vector<ScoredMember>> ReadRange(Call& call, const Target& target, const SortedRange& range);
StatusOr<int64_t> CountRange(Call& call, const Target& target, const SortedRange& range);

enum class SortedEnd : uint8_t { kLeast, kMost };
// So many from that end of the order, the outermost first.
StatusOr<std::vector<ScoredMember>> PopScored(Call& call, const Target& target, SortedEnd end, int64_t count);

enum class Scores : uint8_t { kHidden, kShown };
// In RESP3 members with scores are pairs.
void AnswerMembers(ReplyWriter& reply, std::span<const ScoredMember> members, Scores scores);

}  // namespace orrery::cache
