// Regular expressions with PostgreSQL's results: the leftmost match, then the longest or shortest one as the
// pattern prefers, groups by the preferences of its parts. Patterns without back references take time in proportion
// to the text, give or take; others try divisions of the text one by one. Work on one text is bounded.
#pragma once

#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "sql/types/text/regex_automaton.h"
#include "sql/types/text/regex_syntax.h"

namespace orrery::sql {

// Where a group matched, in bytes of the text.
struct RegexGroup {
  static constexpr size_t kNone = std::numeric_limits<size_t>::max();
  size_t begin = kNone;
  size_t end = kNone;
  bool matched() const { return begin != kNone; }
  size_t size() const { return end - begin; }
};

// A compiled pattern. It learns while it matches: one thread at a time.
class Regex {
 public:
  static StatusOr<std::shared_ptr<Regex>> Compile(std::string_view pattern, const RegexOptions& options);
  int group_count() const { return parsed_.group_count; }

 private:
  friend class RegexSearch;
  explicit Regex(ParsedRegex parsed);
  // Automata are made when they are first needed.
  StatusOr<RegexAutomaton*> Automaton(const RegexPart& part, RegexAutomaton::Direction direction);

  ParsedRegex parsed_;
  Alphabet alphabet_;
  std::unique_ptr<RegexAutomaton> finder_;                // of the whole pattern, floating
  std::vector<std::unique_ptr<RegexAutomaton>> looks_;    // one a look-around
  std::vector<std::unique_ptr<RegexAutomaton>> forward_;  // by part
  std::vector<std::unique_ptr<RegexAutomaton>> backward_;
};

// The matches of one pattern in one text. Both outlive it.
class RegexSearch {
 public:
  // `budget`: steps that all searches of this text may take, besides those that its length allows.
  static constexpr int64_t kBudget = 500'000'000;
  RegexSearch(Regex& regex, std::string_view text, int64_t budget = kBudget);

  // Whether there is a match that begins at byte `from` or later; what lies before `from` is seen by assertions.
  // groups[0] becomes the whole match, groups[n] the n-th group; as many as the span has room for, and none cost
  // least. 2201B if the search takes more work than is allowed.
  StatusOr<bool> Find(size_t from, std::span<RegexGroup> groups);

 private:
  using Direction = RegexAutomaton::Direction;

  void EvaluateLooks();
  bool MatchAt(size_t begin, std::span<RegexGroup> groups);
  // Finds the groups of a part that matches [begin, end) as far as its language tells. False: back references differ.
  bool Dissect(const RegexPart& part, size_t begin, size_t end);
  bool DissectConcat(const RegexPart& part, size_t begin, size_t end);
  bool DissectRepeat(const RegexPart& part, size_t begin, size_t end);
  void DissectLastRepetition(const RegexPart& part, size_t begin, size_t end);
  bool MatchesBackref(const RegexPart& part, size_t begin, size_t end) const;
  void ForgetGroups(const RegexPart& part);

  template <class F>
  void Scan(const RegexPart& part, Direction direction, size_t from, size_t limit, F&& accept);
  bool Matches(const RegexPart& part, size_t begin, size_t end);
  // Where the text can be divided between the parts of a concatenation, the preferred place first.
  std::vector<size_t> Borders(const RegexPart& part, size_t begin, size_t end);
  struct Repetition {
    size_t begin = 0;
    std::optional<size_t> end;  // of the last try
  };
  std::optional<size_t> NextEnd(const RegexPart& child, const Repetition& tried, size_t end, bool may_be_empty,
                                bool is_last);
  size_t After(size_t position) const {
    return position < subject_.text.size() ? position + Utf8CharBytes(subject_.text.substr(position)) : position + 1;
  }
  int64_t Characters(size_t begin, size_t end) const {
    return int64_t(Utf8Length(subject_.text.substr(begin, end - begin)));
  }

  Regex& regex_;
  RegexSubject subject_;
  std::vector<RegexGroup> groups_;  // by number; [0] is unused
  Status failure_;
};

}  // namespace orrery::sql
