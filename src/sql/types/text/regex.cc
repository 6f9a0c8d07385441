#include "sql/types/text/regex.h"

#include <algorithm>

#include "sql/types/text/string_helpers.h"
#include "sql/types/text/unicode.h"

namespace orrery::sql {
namespace {

// Steps that each byte of a text adds to what is allowed.
constexpr int64_t kBudgetPerByte = 1'000;

bool EqualText(std::string_view a, std::string_view b, const ParsedRegex& regex) {
  if (!regex.ignore_case) return a == b;
  if (regex.letters == LetterSet::kUnicode) return ToLowerText(a) == ToLowerText(b);
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return AsciiLower(x) == AsciiLower(y); });
}

}  // namespace

Regex::Regex(ParsedRegex parsed)
    : parsed_(std::move(parsed)),
      alphabet_(parsed_.sets),
      looks_(parsed_.looks.size()),
      forward_(parsed_.part_count),
      backward_(parsed_.part_count) {}

StatusOr<std::shared_ptr<Regex>> Regex::Compile(std::string_view pattern, const RegexOptions& options) {
  ASSIGN_OR_RETURN(ParsedRegex parsed, ParseRegex(pattern, options));
  std::shared_ptr<Regex> regex(new Regex(std::move(parsed)));
  ASSIGN_OR_RETURN(regex->finder_,
                   RegexAutomaton::Make(*regex->parsed_.root->language, RegexAutomaton::Direction::kForward,
                                        RegexAutomaton::Start::kFloating, regex->parsed_, regex->alphabet_));
  for (size_t i = 0; i < regex->looks_.size(); ++i) {
    // Read against its direction, a look-around's automaton passes all places where it holds.
    const RegexLook& look = regex->parsed_.looks[i];
    const auto direction = look.ahead ? RegexAutomaton::Direction::kBackward : RegexAutomaton::Direction::kForward;
    ASSIGN_OR_RETURN(regex->looks_[i], RegexAutomaton::Make(*look.language, direction, RegexAutomaton::Start::kFloating,
                                                            regex->parsed_, regex->alphabet_));
  }
  return regex;
}

StatusOr<RegexAutomaton*> Regex::Automaton(const RegexPart& part, RegexAutomaton::Direction direction) {
  auto& slot = (direction == RegexAutomaton::Direction::kForward ? forward_ : backward_)[part.id];
  if (slot == nullptr) {
    ASSIGN_OR_RETURN(
        slot, RegexAutomaton::Make(*part.language, direction, RegexAutomaton::Start::kAnchored, parsed_, alphabet_));
  }
  return slot.get();
}

RegexSearch::RegexSearch(Regex& regex, std::string_view text, int64_t budget) : regex_(regex) {
  subject_.text = text;
  subject_.budget = budget + kBudgetPerByte * int64_t(text.size());
  if (!regex_.looks_.empty()) EvaluateLooks();
}

void RegexSearch::EvaluateLooks() {
  const size_t size = subject_.text.size();
  // All have their place from the start; those that a look-around contains are filled before it.
  subject_.looks.assign(regex_.looks_.size(), std::vector<bool>(size + 1));
  for (size_t i = 0; i < regex_.looks_.size(); ++i) {
    const RegexLook& look = regex_.parsed_.looks[i];
    std::vector<bool> holds(size + 1, look.negative);
    regex_.looks_[i]->Scan(subject_, look.ahead ? size : 0, look.ahead ? 0 : size, [&](size_t position) {
      holds[position] = !look.negative;
      return true;
    });
    subject_.looks[i] = std::move(holds);
  }
}

template <class F>
void RegexSearch::Scan(const RegexPart& part, Direction direction, size_t from, size_t limit, F&& accept) {
  const auto automaton = regex_.Automaton(part, direction);
  if (!automaton.ok()) {
    failure_ = automaton.status();
    subject_.budget = 0;
    return;
  }
  (*automaton)->Scan(subject_, from, limit, accept);
}

bool RegexSearch::Matches(const RegexPart& part, size_t begin, size_t end) {
  bool matches = false;
  Scan(part, Direction::kForward, begin, end, [&](size_t at) {
    matches = at == end;
    return true;
  });
  return matches;
}

StatusOr<bool> RegexSearch::Find(size_t from, std::span<RegexGroup> groups) {
  const RegexPart& root = *regex_.parsed_.root;
  const bool has_backrefs = (root.flags & kHasBackref) != 0;
  bool found = false;
  while (!found && from <= subject_.text.size()) {
    // A match begins between the place where none was under way and the first place where one ends.
    size_t begin = from;
    std::optional<size_t> first_end;
    regex_.finder_->Scan(
        subject_, from, subject_.text.size(),
        [&](size_t at) {
          first_end = at;
          return false;
        },
        &begin);
    if (!first_end) break;
    found = groups.empty() && !has_backrefs;
    for (; !found && begin <= *first_end; begin = After(begin)) found = MatchAt(begin, groups);
    from = After(*first_end);
  }
  RETURN_IF_ERROR(failure_);
  if (subject_.budget <= 0) {
    return Status(Code::kResourceExhausted, "2201B", "regular expression failed: regular expression is too complex");
  }
  return found;
}

bool RegexSearch::MatchAt(size_t begin, std::span<RegexGroup> groups) {
  const RegexPart& root = *regex_.parsed_.root;
  const bool shy = (root.flags & kShorter) != 0;
  const bool has_backrefs = (root.flags & kHasBackref) != 0;
  std::vector<size_t> ends;
  Scan(root, Direction::kForward, begin, subject_.text.size(), [&](size_t at) {
    if (!has_backrefs) ends.clear();
    ends.push_back(at);
    return has_backrefs || !shy;
  });
  if (!shy) std::reverse(ends.begin(), ends.end());
  for (const size_t end : ends) {
    groups_.assign(size_t(regex_.group_count()) + 1, {});
    if ((has_backrefs || groups.size() > 1) && !Dissect(root, begin, end)) continue;
    for (size_t i = 0; i < groups.size(); ++i) groups[i] = i < groups_.size() ? groups_[i] : RegexGroup();
    if (!groups.empty()) groups[0] = {begin, end};
    return subject_.budget > 0;
  }
  return false;
}

bool RegexSearch::Dissect(const RegexPart& part, size_t begin, size_t end) {
  if (subject_.budget <= 0) return false;
  bool matches = true;
  if ((part.flags & (kHasGroup | kHasBackref)) != 0) {
    switch (part.kind) {
      case RegexPart::Kind::kRegular: break;
      case RegexPart::Kind::kBackref: matches = MatchesBackref(part, begin, end); break;
      case RegexPart::Kind::kConcat: matches = DissectConcat(part, begin, end); break;
      case RegexPart::Kind::kRepeat: matches = DissectRepeat(part, begin, end); break;
      case RegexPart::Kind::kWrap: matches = Dissect(*part.children[0], begin, end); break;
      case RegexPart::Kind::kAlternate:
        matches = std::any_of(part.children.begin(), part.children.end(), [&](const RegexPartPtr& child) {
          return Matches(*child, begin, end) && Dissect(*child, begin, end);
        });
        break;
    }
  }
  if (matches && part.group != 0) groups_[size_t(part.group)] = {begin, end};
  return matches;
}

std::vector<size_t> RegexSearch::Borders(const RegexPart& part, size_t begin, size_t end) {
  const bool shy = (part.children[0]->flags & kShorter) != 0;
  std::vector<size_t> ends;
  Scan(*part.children[0], Direction::kForward, begin, end, [&](size_t at) {
    ends.push_back(at);
    return true;
  });
  std::vector<size_t> borders;
  Scan(*part.children[1], Direction::kBackward, end, begin, [&](size_t at) {
    while (!ends.empty() && ends.back() > at) ends.pop_back();
    if (!ends.empty() && ends.back() == at) borders.push_back(at);
    // Without back references the first border is as good as the language says.
    return !ends.empty() && (shy || borders.empty() || (part.flags & kHasBackref) != 0);
  });
  if (shy) std::reverse(borders.begin(), borders.end());
  return borders;
}

bool RegexSearch::DissectConcat(const RegexPart& part, size_t begin, size_t end) {
  for (const size_t border : Borders(part, begin, end)) {
    if (subject_.budget <= 0) return false;
    if (Dissect(*part.children[0], begin, border) && Dissect(*part.children[1], border, end)) return true;
    ForgetGroups(*part.children[0]);
  }
  return false;
}

void RegexSearch::ForgetGroups(const RegexPart& part) {
  if (part.group != 0) groups_[size_t(part.group)] = {};
  if ((part.flags & kHasGroup) == 0) return;
  for (const RegexPartPtr& child : part.children) ForgetGroups(*child);
}

bool RegexSearch::MatchesBackref(const RegexPart& part, size_t begin, size_t end) const {
  const RegexGroup& group = groups_[size_t(part.referred)];
  if (!group.matched()) return false;
  if (group.size() == 0 || begin == end) return begin == end && (group.size() == 0 || part.min == 0);
  const size_t count = (end - begin) / group.size();
  if ((end - begin) % group.size() != 0 || count < size_t(part.min) ||
      (part.max != kRepeatForever && count > size_t(part.max))) {
    return false;
  }
  const std::string_view wanted = subject_.text.substr(group.begin, group.size());
  for (size_t at = begin; at < end; at += group.size()) {
    if (!EqualText(subject_.text.substr(at, group.size()), wanted, regex_.parsed_)) return false;
  }
  return true;
}

// Without back references and an upper limit: each repetition goes as far as it prefers among the places from which
// the rest can be matched, and only the last one's groups remain.
void RegexSearch::DissectLastRepetition(const RegexPart& part, size_t begin, size_t end) {
  const RegexPart& child = *part.children[0];
  const bool shy = (child.flags & kShorter) != 0;
  std::vector<bool> goes_on(end - begin + 1);
  Scan(part, Direction::kBackward, end, begin, [&](size_t at) {
    goes_on[at - begin] = true;
    return true;
  });
  while (subject_.budget > 0) {
    size_t next = begin;
    const size_t origin = end + 1 - goes_on.size();
    Scan(child, Direction::kForward, begin, end, [&](size_t at) {
      if (at > begin && goes_on[at - origin]) next = at;
      return next == begin || !shy;
    });
    if (next == end || next == begin) break;
    begin = next;
  }
  Dissect(child, begin, end);
}

std::optional<size_t> RegexSearch::NextEnd(const RegexPart& child, const Repetition& tried, size_t end,
                                           bool may_be_empty, bool is_last) {
  const bool shy = (child.flags & kShorter) != 0;
  std::optional<size_t> found;
  Scan(child, Direction::kForward, tried.begin, end, [&](size_t at) {
    if ((at == tried.begin && !may_be_empty) || (is_last && at != end)) return true;
    if (!tried.end || (shy ? at > *tried.end : at < *tried.end)) found = at;
    return !(shy && found) && !(!shy && tried.end && at >= *tried.end);
  });
  return found;
}

bool RegexSearch::DissectRepeat(const RegexPart& part, size_t begin, size_t end) {
  const RegexPart& child = *part.children[0];
  if (part.min <= 0 && begin == end) {
    // What prefers to be long matches once, with its groups; what prefers to be short does not match at all.
    const bool shy = (child.flags & kShorter) != 0;
    if (shy || !Matches(child, begin, end) || !Dissect(child, begin, end)) ForgetGroups(child);
    return true;
  }
  if (part.max == kRepeatForever && (part.flags & kHasBackref) == 0) {
    DissectLastRepetition(part, begin, end);
    return true;
  }
  const int64_t least = std::max(part.min, 1);
  int64_t most = Characters(begin, end);
  if (part.max != kRepeatForever) most = std::min<int64_t>(most, part.max);
  most = std::max(most, least);
  std::vector<Repetition> done = {{begin, std::nullopt}};
  size_t verified = 0;  // repetitions whose groups are known to fit
  while (!done.empty() && subject_.budget > 0) {
    Repetition& last = done.back();
    const auto count = int64_t(done.size());
    const bool may_be_empty = last.begin == end || (count < least && least - count >= Characters(last.begin, end));
    last.end = NextEnd(child, last, end, may_be_empty, count >= most);
    verified = std::min(verified, done.size() - 1);
    if (!last.end) {
      done.pop_back();
      continue;
    }
    const size_t reached = *last.end;
    if (reached != end || count < least) {
      if (count < most) done.push_back({reached, std::nullopt});
      continue;
    }
    for (; verified < done.size(); ++verified) {
      ForgetGroups(child);
      if (!Dissect(child, done[verified].begin, *done[verified].end)) break;
    }
    if (verified == done.size()) return true;
    done.resize(verified + 1);
  }
  return false;
}

}  // namespace orrery::sql
