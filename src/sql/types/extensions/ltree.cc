#include "sql/types/extensions/ltree.h"

#include <algorithm>
#include <charconv>
#include <iterator>

#include "orrery/base/work_limits.h"
#include "sql/types/extensions/boolean_query.h"
#include "sql/types/text/unicode.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

constexpr char kStoredHyphen = '/';
constexpr size_t kLtreeLevelsMax = 65535;
constexpr size_t kLqueryWordsMax = 1000;  // a match takes time in proportion to words times labels

Status BadPath(std::string_view type) { return {Code::kInvalidArgument, "42601", std::string(type) + " syntax error"}; }
Status PathTooLong(std::string_view what) {
  return {Code::kResourceExhausted, "54000", std::string(what) + " exceeds the maximum allowed"};
}

LtreeLabels SplitLabels(std::string_view text, char separator) {
  LtreeLabels out;
  for (size_t at = 0; at <= text.size(); at += out.back().size() + 1)
    out.push_back(text.substr(at, text.find(separator, at) - at));
  return out;
}

Status CheckPathLabel(std::string_view label, std::string_view type) {
  constexpr size_t kCharactersMax = 255;
  for (std::string_view rest = label; !rest.empty(); rest.remove_prefix(Utf8CharBytes(rest))) {
    if (rest[0] == '_' || rest[0] == kStoredHyphen) continue;
    if (!IsAlphanumeric(Utf8CodePoint(rest.substr(0, Utf8CharBytes(rest))))) return BadPath(type);
  }
  if (Utf8Length(label) > kCharactersMax) return {Code::kInvalidArgument, "42622", "label string is too long"};
  return label.empty() ? BadPath(type) : OkStatus();
}

// A label followed by modifiers: % for words in any order, @ to ignore case, and * for a prefix.
class LabelPattern {
 public:
  explicit LabelPattern(std::string_view text)
      : label_(text.substr(0, text.find_last_not_of("%@*") + 1)), modifiers_(text.substr(label_.size())) {}

  StatusOr<std::string> Text() const {
    RETURN_IF_ERROR(CheckPathLabel(label_, "lquery"));
    return std::string(label_) + (Has('%') ? "%" : "") + (Has('@') ? "@" : "") + (Has('*') ? "*" : "");
  }

  bool Matches(std::string_view label) const {
    if (!Has('%')) return MatchesWord(label_, label);
    const LtreeLabels words = SplitLabels(label, '_');
    return std::ranges::all_of(SplitLabels(label_, '_'), [&](std::string_view wanted) {
      SpendWork(words.size());
      return wanted.empty() ||
             std::ranges::any_of(words, [&](std::string_view word) { return MatchesWord(wanted, word); });
    });
  }

 private:
  bool Has(char modifier) const { return modifiers_.find(modifier) != std::string_view::npos; }
  bool MatchesWord(std::string_view wanted, std::string_view word) const {
    const auto fits = [&](std::string_view a, std::string_view b) { return Has('*') ? b.starts_with(a) : a == b; };
    return Has('@') ? fits(ToLowerText(wanted), ToLowerText(word)) : fits(wanted, word);
  }

  std::string_view label_;
  std::string_view modifiers_;
};

struct LqueryLevel {
  std::vector<LabelPattern> patterns;  // none: any label
  bool is_negated = false;
  bool has_count = false;
  size_t low = 1;
  size_t high = 1;

  bool Matches(std::string_view label) const {
    return patterns.empty() ||
           is_negated != std::ranges::any_of(patterns, [&](const LabelPattern& one) { return one.Matches(label); });
  }
  std::string CountText() const {
    if (!has_count || (patterns.empty() && low == 0 && high == kLtreeLevelsMax)) return "";
    if (low == high) return "{" + std::to_string(low) + "}";
    return "{" + (low == 0 ? "" : std::to_string(low)) + "," + (high == kLtreeLevelsMax ? "" : std::to_string(high)) +
           "}";
  }
};

// What follows the opening brace.
Status ParseLevelCount(std::string_view text, LqueryLevel& level) {
  if (text.size() < 2 || text.back() != '}' || text.find_first_not_of("0123456789,") != text.size() - 1 ||
      std::ranges::count(text, ',') > 1)
    return BadPath("lquery");
  const LtreeLabels limits = SplitLabels(text.substr(0, text.size() - 1), ',');
  const auto read = [](std::string_view digits, size_t& out) {
    return digits.empty() ||
           (std::from_chars(digits.begin(), digits.end(), out).ec == std::errc() && out <= kLtreeLevelsMax);
  };
  if (!read(limits.front(), level.low) || !read(limits.back(), level.high)) return PathTooLong("a limit of an lquery");
  return level.low <= level.high ? OkStatus() : BadPath("lquery");
}

StatusOr<std::vector<LqueryLevel>> ParseLqueryLevels(std::string_view text) {
  if (size_t(std::ranges::count(text, '.') + std::ranges::count(text, '|')) >= kLqueryWordsMax)
    return PathTooLong("number of lquery items");
  std::vector<LqueryLevel> levels;
  for (const std::string_view item : SplitLabels(text, '.')) {
    const std::string_view words = item.substr(0, item.find('{'));
    LqueryLevel& level = levels.emplace_back(LqueryLevel{{}, item.starts_with('!'), words.size() < item.size()});
    if (level.has_count || words == "*") {
      level.low = 0;
      level.high = kLtreeLevelsMax;
    }
    if (level.has_count) RETURN_IF_ERROR(ParseLevelCount(item.substr(words.size() + 1), level));
    if (words == "*") continue;
    for (const std::string_view word : SplitLabels(words.substr(level.is_negated ? 1 : 0), '|'))
      level.patterns.emplace_back(word);
  }
  return levels;
}

StatusOr<Datum> ParseLquery(std::string_view text) {
  ASSIGN_OR_RETURN(const std::vector<LqueryLevel> levels, ParseLqueryLevels(text));
  std::string out;
  for (const LqueryLevel& level : levels) {
    out.append(out.empty() ? "" : ".").append(level.is_negated ? "!" : "").append(level.patterns.empty() ? "*" : "");
    for (const LabelPattern& pattern : level.patterns) {
      ASSIGN_OR_RETURN(const std::string word, pattern.Text());
      out.append(&pattern == level.patterns.data() ? "" : "|").append(word);
    }
    out += level.CountText();
  }
  return Datum::Bytes(out);
}

StatusOr<Datum> ParseLtxtquery(std::string_view text) {
  ASSIGN_OR_RETURN(const BooleanQuery query, BooleanQuery::Parse(text));
  return query.Text([](std::string_view word) {
    const auto standard = LabelPattern(word).Text();
    return standard.ok() ? std::optional(*standard) : std::nullopt;
  });
}

// Binary input has no dialect, and accepts hyphens.
template <StatusOr<Datum> (*kParse)(std::string_view)>
constexpr TypeForms FormsOfPathText(bool is_ordered) {
  constexpr auto kParseLatest = +[](std::string_view text) { return kParse(StoredFormOfPath(text, Dialect::k17)); };
  TypeForms forms = FormsOfStandardText<kParseLatest>(is_ordered);
  forms.parse = [](std::string_view text, const FormatContext& format) {
    return kParse(StoredFormOfPath(text, format.dialect));
  };
  forms.append_text = &AppendPathText;
  forms.append_binary = [](const Datum& value, std::string& out) { AppendPathText(value, out.append(1, '\1')); };
  return forms;
}

}  // namespace

std::string StoredFormOfPath(std::string_view text, Dialect dialect) {
  std::string out(text);
  for (char& c : out) {
    if (c == kStoredHyphen) c = '-';
    else if (c == '-' && dialect == Dialect::k17) c = kStoredHyphen;
  }
  return out;
}

void AppendPathText(const Datum& value, std::string& out) {
  std::ranges::replace_copy(value.as_bytes(), std::back_inserter(out), kStoredHyphen, '-');
}

LtreeLabels LabelsOfPath(std::string_view path) { return path.empty() ? LtreeLabels() : SplitLabels(path, '.'); }

StatusOr<Datum> ParseLtree(std::string_view text) {
  if (size_t(std::ranges::count(text, '.')) >= kLtreeLevelsMax) return PathTooLong("number of ltree labels");
  for (const std::string_view label : LabelsOfPath(text)) RETURN_IF_ERROR(CheckPathLabel(label, "ltree"));
  return Datum::Bytes(text);
}

StatusOr<bool> MatchesLquery(std::string_view path, std::string_view query) {
  ASSIGN_OR_RETURN(const std::vector<LqueryLevel> levels, ParseLqueryLevels(query));
  const LtreeLabels labels = LabelsOfPath(path);
  // ends[i]: how many of the prefixes with fewer than i labels match the levels so far.
  std::vector<size_t> ends(labels.size() + 2, 1);
  ends[0] = 0;
  std::vector<size_t> next(ends.size());
  for (const LqueryLevel& level : levels) {
    for (size_t i = 0, run = 0; i <= labels.size(); ++i) {
      SpendWork(level.patterns.size() + 1);
      run = i > 0 && level.Matches(labels[i - 1]) ? std::min(run + 1, level.high) : 0;
      next[i + 1] = next[i] + (run >= level.low && ends[i - level.low + 1] > ends[i - run] ? 1 : 0);
    }
    ends.swap(next);
  }
  return ends.back() > ends[labels.size()];
}

StatusOr<bool> MatchesLtxtquery(std::string_view path, std::string_view query) {
  ASSIGN_OR_RETURN(const BooleanQuery parsed, BooleanQuery::Parse(query));
  const LtreeLabels labels = LabelsOfPath(path);
  return parsed.Holds([&](std::string_view word) {
    SpendWork(labels.size());
    return std::ranges::any_of(labels, [&](std::string_view label) { return LabelPattern(word).Matches(label); });
  });
}

const TypeForms kLtreeForms = FormsOfPathText<ParseLtree>(true);
const TypeForms kLqueryForms = FormsOfPathText<ParseLquery>(false);
const TypeForms kLtxtqueryForms = FormsOfPathText<ParseLtxtquery>(false);

}  // namespace orrery::sql
