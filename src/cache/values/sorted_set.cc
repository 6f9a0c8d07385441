#include "cache/values/sorted_set.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "cache/protocol/float_text.h"

namespace orrery::cache {
namespace {

using Border = SortedRange::Border;

double ScoreAt(const Rows& rows, size_t row, size_t column) {
  return ParseScore(rows.at(row, column).value_or("0")).value_or(0);
}

// As strtod reads it: nothing at all is 0.
std::optional<double> ParseBorder(std::string_view text) {
  const std::string copy(text);
  char* end = nullptr;
  const double value = std::strtod(copy.c_str(), &end);
  return *end != '\0' || std::isnan(value) ? std::nullopt : std::optional(value);
}

std::optional<Border> ScoreBorder(std::string_view text) {
  Border border;
  if (text.starts_with('(')) {
    border.kind = Border::Kind::kExclusive;
    text.remove_prefix(1);
  }
  const auto score = ParseBorder(text);
  if (!score) return std::nullopt;
  border.value = ScoreText(*score);
  return border;
}

std::optional<Border> NameBorder(std::string_view text) {
  if (text == "-") return Border{.kind = Border::Kind::kBeforeAll, .value = {}};
  if (text == "+") return Border{.kind = Border::Kind::kBehindAll, .value = {}};
  if (!text.starts_with('(') && !text.starts_with('[')) return std::nullopt;
  return Border{.kind = text[0] == '(' ? Border::Kind::kExclusive : Border::Kind::kInclusive,
                .value = std::string(text.substr(1))};
}

// A statement's conditions, and the parameters behind the key.
struct Condition {
  std::string text = "key = $1";
  std::vector<Parameter> parameters;
  void Add(std::string_view column, std::string_view operation, const Parameter& parameter) {
    parameters.push_back(parameter);
    text.append(" AND ").append(column).append(operation).append("$" + std::to_string(parameters.size() + 1));
  }
};

// Views `range`.
Condition ConditionOf(const SortedRange& range) {
  using Kind = Border::Kind;
  Condition condition;
  if (range.by == SortedRange::By::kRank) {
    condition.text += " AND score IS NOT NULL";
    return condition;
  }
  const bool is_name = range.by == SortedRange::By::kName;
  const std::string_view column = is_name ? "member" : "score";
  if (is_name) condition.text += " AND position = 0";
  if (range.from.kind == Kind::kBehindAll || range.to.kind == Kind::kBeforeAll) condition.text += " AND false";
  if (range.from.kind == Kind::kInclusive) condition.Add(column, " >= ", {range.from.value, is_name});
  if (range.from.kind == Kind::kExclusive) condition.Add(column, " > ", {range.from.value, is_name});
  if (range.to.kind == Kind::kInclusive) condition.Add(column, " <= ", {range.to.value, is_name});
  if (range.to.kind == Kind::kExclusive) condition.Add(column, " < ", {range.to.value, is_name});
  return condition;
}

StatusOr<int64_t> CountAll(Call& call, const Target& target) { return CountRange(call, target, SortedRange{}); }

}  // namespace

StatusOr<std::map<std::string, double, std::less<>>> ReadScores(Call& call, const Target& target,
                                                                std::span<const std::string_view> members) {
  const std::string array = members.size() == 1 ? "" : ArrayOfValues(target, members);
  const Parameter parameters[] = {{members.size() == 1 ? members[0] : std::string_view(array), true}};
  ASSIGN_OR_RETURN(const Rows* const rows,
                   RunOnItems(call, target, ReadingSql(target, "member, score", members.size()), parameters));
  std::map<std::string, double, std::less<>> scores;
  for (size_t i = 0; i < rows->count(); ++i) scores.emplace(rows->at(i, 0).value_or(""), ScoreAt(*rows, i, 1));
  return scores;
}

Status WriteScores(Call& call, const Target& target, std::span<const ScoredMember> members) {
  constexpr std::string_view kReplace = " ON CONFLICT (key, position, member) DO UPDATE SET score = excluded.score";
  if (members.size() == 1) {
    const std::string score = ScoreText(members[0].score);
    const Parameter parameters[] = {{members[0].member, true}, {score}};
    return RunOnItems(call, target, "INSERT INTO {} (key, member, score) VALUES ($1, $2, $3)" + std::string(kReplace),
                      parameters)
        .status();
  }
  std::vector<std::string_view> names;
  std::string scores = "{";
  for (const ScoredMember& member : members) {
    names.push_back(member.member);
    scores += (scores.size() == 1 ? "" : ",") + ScoreText(member.score);
  }
  scores += "}";
  const std::string array = ArrayOfValues(target, names);
  const Parameter parameters[] = {{array, true}, {scores}};
  return RunOnItems(call, target,
                    "INSERT INTO {} (key, member, score) SELECT $1::text, m, s FROM unnest($2::" +
                        target.table->value_type + "[], $3::float8[]) AS t (m, s)" + std::string(kReplace),
                    parameters)
      .status();
}

Status StoreScored(Call& call, const Target& target, std::vector<ScoredMember> members) {
  RETURN_IF_ERROR(RemoveEntry(call, target).status());
  call.reply.Integer(std::ssize(members));
  if (members.empty()) return OkStatus();
  for (ScoredMember& member : members) member.score += 0.0;  // -0 becomes 0
  return ChangeCollection(call, target, kSortedSetType, IfNone::kCreate, [&](Entry&) -> StatusOr<Left> {
    RETURN_IF_ERROR(WriteScores(call, target, members));
    return Left::kSomething;
  });
}

Status ReadBorders(SortedRange& range, std::string_view from, std::string_view to) {
  if (range.by == SortedRange::By::kRank) {
    const auto first = ParseInteger(from);
    const auto last = ParseInteger(to);
    if (!first || !last) return NotAnInteger();
    range.first = *first;
    range.last = *last;
    return OkStatus();
  }
  const bool is_name = range.by == SortedRange::By::kName;
  auto low = is_name ? NameBorder(from) : ScoreBorder(from);
  auto high = is_name ? NameBorder(to) : ScoreBorder(to);
  if (!low || !high)
    return Refusal(is_name ? "ERR min or max not valid string range item" : "ERR min or max is not a float");
  range.from = std::move(*low);
  range.to = std::move(*high);
  return OkStatus();
}

StatusOr<int64_t> CountRange(Call& call, const Target& target, const SortedRange& range) {
  const Condition condition = ConditionOf(range);
  ASSIGN_OR_RETURN(const Rows* const rows,
                   RunOnItems(call, target, "SELECT count(*) FROM {} WHERE " + condition.text, condition.parameters));
  return ParseInteger(rows->at(0, 0).value_or("0")).value_or(0);
}

StatusOr<std::vector<ScoredMember>> ReadRange(Call& call, const Target& target, const SortedRange& range) {
  std::vector<ScoredMember> members;
  int64_t offset = range.offset;
  int64_t limit = range.limit;
  if (range.by == SortedRange::By::kRank) {
    int64_t first = range.first;
    int64_t last = range.last;
    if (first < 0 || last < -1) {
      ASSIGN_OR_RETURN(const int64_t count, CountAll(call, target));
      first = first < 0 ? std::max<int64_t>(0, first + count) : first;
      last = last < 0 ? last + count : last;
      if (last < 0) return members;
    }
    if (last >= 0 && first > last) return members;
    offset = first;
    limit = last < 0 ? -1 : last - first + 1;
  }
  if (offset < 0 || limit == 0) return members;
  Condition condition = ConditionOf(range);
  const std::string_view direction = range.is_reverse ? " DESC" : "";
  std::string text = "SELECT member, score FROM {} WHERE " + condition.text + " ORDER BY ";
  if (range.by != SortedRange::By::kName) text.append("score").append(direction).append(", ");
  text.append("member").append(direction);
  const std::string limit_text = std::to_string(limit);
  const std::string offset_text = std::to_string(offset);
  const auto add = [&](std::string_view word, const std::string& number) {
    condition.parameters.push_back({number});
    text.append(word).append(std::to_string(condition.parameters.size() + 1));
  };
  if (limit > 0) add(" LIMIT $", limit_text);
  if (offset > 0) add(" OFFSET $", offset_text);
  ASSIGN_OR_RETURN(const Rows* const rows, RunOnItems(call, target, text, condition.parameters));
  for (size_t i = 0; i < rows->count(); ++i)
    members.push_back({std::string(rows->at(i, 0).value_or("")), ScoreAt(*rows, i, 1)});
  return members;
}

StatusOr<std::vector<ScoredMember>> PopScored(Call& call, const Target& target, SortedEnd end, int64_t count) {
  const SortedRange range{.is_reverse = end == SortedEnd::kMost, .first = 0, .last = count - 1, .from = {}, .to = {}};
  std::vector<ScoredMember> popped;
  RETURN_IF_ERROR(ChangeCollection(call, target, kSortedSetType, IfNone::kLeave, [&](Entry&) -> StatusOr<Left> {
    popped.clear();
    if (count == 0) return Left::kSomething;
    ASSIGN_OR_RETURN(popped, ReadRange(call, target, range));
    std::vector<std::string_view> names;
    for (const ScoredMember& member : popped) names.push_back(member.member);
    if (!names.empty()) RETURN_IF_ERROR(RemoveMembers(call, target, names).status());
    return WhatIsLeft(call, target);
  }));
  return popped;
}

void AnswerMembers(ReplyWriter& reply, std::span<const ScoredMember> members, Scores scores) {
  const bool has_pairs = scores == Scores::kShown && reply.protocol() == Protocol::kResp3;
  reply.Array(members.size() * (scores == Scores::kShown && !has_pairs ? 2 : 1));
  for (const ScoredMember& member : members) {
    if (has_pairs) reply.Array(2);
    reply.Bulk(member.member);
    if (scores == Scores::kShown) reply.Double(member.score);
  }
}

}  // namespace orrery::cache
