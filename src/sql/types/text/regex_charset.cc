#include "sql/types/text/regex_charset.h"

#include <map>

#include "sql/types/text/unicode_tables.h"

namespace orrery::sql {

static constexpr uint32_t kAsciiMax = 127;

void CharSet::AddOtherCases(LetterSet letters) {
  const size_t count = ranges_.size();
  const uint32_t last_letter = letters == LetterSet::kAscii ? kAsciiMax : kMax;
  for (size_t i = 0; i < count; ++i) {
    const auto [first, last] = ranges_[i];
    for (const auto runs : {RunsToUpper(), RunsToLower()}) {
      auto run = std::ranges::lower_bound(runs, first, {}, &CaseRun::last);
      for (; run != runs.end() && run->first <= last; ++run) {
        const uint32_t skipped = first > run->first ? (first - run->first + run->step - 1) / run->step : 0;
        for (uint32_t c = run->first + skipped * run->step; c <= std::min(last, run->last); c += run->step) {
          const auto other = uint32_t(int64_t(c) + run->shift);
          if (std::max(c, other) <= last_letter) Add(other, other);
        }
      }
    }
  }
}

void CharSet::Normalize() {
  std::sort(ranges_.begin(), ranges_.end());
  std::vector<Range> merged;
  for (const Range& r : ranges_) {
    if (!merged.empty() && r.first <= merged.back().last + 1) {
      merged.back().last = std::max(merged.back().last, r.last);
    } else {
      merged.push_back(r);
    }
  }
  ranges_ = std::move(merged);
}

CharSet CharSet::Complement() const {
  CharSet out;
  uint32_t next = 0;
  for (const Range& r : ranges_) {
    if (r.first > next) out.Add(next, r.first - 1);
    next = r.last + 1;
  }
  if (next <= kMax) out.Add(next, kMax);
  return out;
}

CharSet CharSet::UpTo(uint32_t last) const {
  CharSet out;
  for (const Range& r : ranges_)
    if (r.first <= last) out.Add(r.first, std::min(r.last, last));
  return out;
}

const CharSet* FindCharClass(std::string_view name, LetterSet letters) {
  using Classes = std::map<std::string_view, CharSet>;
  static const auto* const kClasses = [] {
    auto* classes = new Classes;
    const auto add = [&](std::string_view class_name, std::initializer_list<CharClass> members) -> CharSet& {
      CharSet& set = (*classes)[class_name];
      for (const CharClass member : members) {
        for (const CodeRange& r : CodeRangesOf(member)) set.Add(r.first, r.last);
      }
      return set;
    };
    add("alpha", {CharClass::kAlpha});
    add("alnum", {CharClass::kAlpha}).Add('0', '9');
    CharSet& word = add("word", {CharClass::kAlpha});
    word.Add('0', '9');
    word.Add('_', '_');
    add("ascii", {}).Add(0, 127);
    add("blank", {CharClass::kBlank});
    add("cntrl", {CharClass::kCntrl});
    add("digit", {}).Add('0', '9');
    add("graph", {CharClass::kAlpha, CharClass::kPunct}).Add('0', '9');
    add("lower", {CharClass::kLower});
    add("print", {CharClass::kPrint});
    add("punct", {CharClass::kPunct});
    add("space", {CharClass::kSpace});
    add("upper", {CharClass::kUpper});
    CharSet& hexadecimal = add("xdigit", {});
    hexadecimal.Add('0', '9');
    hexadecimal.Add('A', 'F');
    hexadecimal.Add('a', 'f');
    for (auto& [class_name, set] : *classes) set.Normalize();
    return classes;
  }();
  static const auto* const kAsciiClasses = [] {
    auto* classes = new Classes;
    for (const auto& [class_name, set] : *kClasses) (*classes)[class_name] = set.UpTo(kAsciiMax);
    return classes;
  }();
  const Classes& classes = letters == LetterSet::kAscii ? *kAsciiClasses : *kClasses;
  const auto it = classes.find(name);
  return it == classes.end() ? nullptr : &it->second;
}

Alphabet::Alphabet(std::span<const CharSet> sets) {
  starts_ = {0};
  for (const CharSet& set : sets) {
    for (const CharSet::Range& r : set.ranges()) {
      starts_.push_back(r.first);
      starts_.push_back(r.last + 1);
    }
  }
  std::sort(starts_.begin(), starts_.end());
  starts_.erase(std::unique(starts_.begin(), starts_.end()), starts_.end());
  // Which sets an interval is in decides its class.
  std::map<std::vector<bool>, uint32_t> known;
  std::vector<size_t> next(sets.size(), 0);
  std::vector<std::vector<bool>> memberships;
  for (const uint32_t start : starts_) {
    std::vector<bool> in(sets.size());
    for (size_t s = 0; s < sets.size(); ++s) {
      const auto ranges = sets[s].ranges();
      while (next[s] < ranges.size() && ranges[next[s]].last < start) ++next[s];
      in[s] = next[s] < ranges.size() && ranges[next[s]].first <= start;
    }
    const auto [it, fresh] = known.emplace(in, uint32_t(known.size()));
    if (fresh) memberships.push_back(std::move(in));
    classes_.push_back(it->second);
  }
  size_ = known.size();
  members_.resize(sets.size() * size_);
  for (size_t c = 0; c < size_; ++c) {
    for (size_t s = 0; s < sets.size(); ++s) members_[s * size_ + c] = memberships[c][s] ? 1 : 0;
  }
  for (uint32_t c = 0; c < ascii_.size(); ++c) {
    const auto it = std::upper_bound(starts_.begin(), starts_.end(), c);
    ascii_[c] = classes_[size_t(it - starts_.begin()) - 1];
  }
}

}  // namespace orrery::sql
