// ~ and the regexp_ functions: PostgreSQL documentation, section 9.7.3.
#include <optional>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/text/collated_functions.h"
#include "sql/types/text/collator.h"
#include "sql/types/text/patterns.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {


// What the functions share: a text, a compiled pattern, and where to go on. Matches do not overlap; an empty one
// is followed by a search one character further.
class Matches {
 public:
  static StatusOr<Matches> Make(const EvalContext& context, const Datum& text, const Datum& pattern,
                                const RegexOptions& options, int64_t start = 1) {
    ASSIGN_OR_RETURN(std::shared_ptr<Regex> regex, CompileRegex(context, pattern.as_bytes(), options));
    return Matches(std::move(regex), text.as_bytes(), start);
  }

  int group_count() const { return regex_->group_count(); }
  std::string_view text() const { return text_; }

  // The groups of the next match, [0] its whole; as many as asked for. Empty if there is none.
  StatusOr<std::span<const RegexGroup>> Next(size_t groups) {
    groups_.assign(std::max<size_t>(groups, 1), {});
    if (at_ > text_.size()) return std::span<const RegexGroup>();
    ASSIGN_OR_RETURN(const bool found, search_.Find(at_, groups_));
    if (!found) {
      at_ = text_.size() + 1;
      return std::span<const RegexGroup>();
    }
    at_ = groups_[0].end;
    if (groups_[0].size() == 0) at_ += at_ < text_.size() ? Utf8CharBytes(text_.substr(at_)) : 1;
    return std::span<const RegexGroup>(groups_);
  }
  // The n-th match, counted from 1.
  StatusOr<std::span<const RegexGroup>> Nth(int64_t n, size_t groups) {
    for (; n > 1; --n) {
      ASSIGN_OR_RETURN(const auto match, Next(1));
      if (match.empty()) return match;
    }
    return Next(groups);
  }

  Datum TextOf(const RegexGroup& group) const {
    return group.matched() ? Datum::Bytes(text_.substr(group.begin, group.size())) : Datum();
  }
  // All groups as text[]; the whole match of a pattern without groups.
  Datum ArrayOf(std::span<const RegexGroup> match) const {
    std::vector<Datum> groups;
    for (size_t i = group_count() == 0 ? 0 : 1; i < match.size(); ++i) groups.push_back(TextOf(match[i]));
    return Array::OfList(oid::kText, std::move(groups)).Pack();
  }

 private:
  Matches(std::shared_ptr<Regex> regex, std::string_view text, int64_t start)
      : regex_(std::move(regex)), text_(text), search_(*regex_, text) {
    if (start > 1) {
      at_ = size_t(start - 1) > Utf8Length(text) ? text.size() + 1 : Utf8Prefix(text, size_t(start - 1));
    }
  }

  std::shared_ptr<Regex> regex_;
  std::string_view text_;
  RegexSearch search_;
  size_t at_ = 0;
  std::vector<RegexGroup> groups_;
};

Status BadValue(std::string_view name, int64_t value) {
  return InvalidParameter("invalid value for parameter \"" + std::string(name) + "\": " + std::to_string(value));
}

// The argument at `index` as option letters; those without 'g' are refused it by name.
StatusOr<RegexOptions> OptionsAt(Args a, size_t index, std::string_view function) {
  ASSIGN_OR_RETURN(const RegexFlags flags, ParseRegexFlags(index < a.size() ? a[index].as_bytes() : ""));
  if (flags.global) {
    Status refused = InvalidParameter(std::string(function) + " does not support the \"global\" option");
    return function == "regexp_match()" ? refused.WithHint("Use the regexp_matches function instead.") : refused;
  }
  return flags.options;
}
int64_t IntOr(Args a, size_t i, int64_t otherwise) { return i < a.size() ? a[i].as_int() : otherwise; }

StatusOr<bool> IsMatch(EvalContext& c, const Datum& text, const Datum& pattern, const RegexOptions& options) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Regex> regex, CompileRegex(c, pattern.as_bytes(), options));
  return RegexSearch(*regex, text.as_bytes()).Find(0, {});
}

enum class Case { kSensitive, kInsensitive };
enum class Sense { kMatch, kNoMatch };
template <Case kCase, Sense kSense>
Status MatchOperator(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const bool matched, IsMatch(c, a[0], a[1], {.ignore_case = kCase == Case::kInsensitive}));
  *out = Datum::Bool(matched == (kSense == Sense::kMatch));
  return OkStatus();
}

Status RegexpLike(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const RegexOptions options, OptionsAt(a, 2, "regexp_like()"));
  ASSIGN_OR_RETURN(const bool matched, IsMatch(c, a[0], a[1], options));
  *out = Datum::Bool(matched);
  return OkStatus();
}

// Appends the replacement, with \1…\9 and \& standing for parts of the match.
void AppendReplacement(std::string_view replacement, std::string_view text, std::span<const RegexGroup> match,
                       std::string& out) {
  for (size_t i = 0; i < replacement.size(); ++i) {
    if (replacement[i] != '\\' || i + 1 >= replacement.size()) {
      out += replacement[i];
      continue;
    }
    const char c = replacement[++i];
    const bool is_digit = c >= '1' && c <= '9';
    if (c == '&' || is_digit) {
      const size_t group = is_digit ? size_t(c - '0') : 0;
      if (group < match.size() && match[group].matched()) out += text.substr(match[group].begin, match[group].size());
    } else {
      if (c != '\\') out += '\\';
      out += c;
    }
  }
}

// Replaces the n-th match from `start` on, all of them if n is 0.
Status Replace(EvalContext& c, Args a, const RegexOptions& options, int64_t start, int64_t n, Datum* out) {
  ASSIGN_OR_RETURN(Matches matches, Matches::Make(c, a[0], a[1], options, start));
  const std::string_view replacement = a[2].as_bytes();
  const size_t groups = replacement.find('\\') == std::string_view::npos ? 1 : 10;
  std::string result;
  size_t copied = 0;
  for (int64_t i = 1;; ++i) {
    ASSIGN_OR_RETURN(const auto match, matches.Next(groups));
    if (match.empty()) break;
    if (n > 0 && i != n) continue;
    result += matches.text().substr(copied, match[0].begin - copied);
    AppendReplacement(replacement, matches.text(), match, result);
    copied = match[0].end;
    if (n > 0) break;
  }
  result += matches.text().substr(copied);
  *out = Datum::Bytes(result);
  return OkStatus();
}

// regexp_replace(text, pattern, replacement, flags).
Status RegexpReplace(EvalContext& c, Args a, Datum* out) {
  const std::string_view letters = a.size() > 3 ? a[3].as_bytes() : "";
  if (!letters.empty() && letters[0] >= '0' && letters[0] <= '9') {
    return InvalidParameter("invalid regular expression option: \"" + std::string(1, letters[0]) + "\"")
        .WithHint(
            "If you meant to use regexp_replace() with a start parameter, cast the fourth argument to integer "
            "explicitly.");
  }
  ASSIGN_OR_RETURN(const RegexFlags flags, ParseRegexFlags(letters));
  return Replace(c, a, flags.options, 1, flags.global ? 0 : 1, out);
}

// regexp_replace(text, pattern, replacement, start, n, flags).
Status RegexpReplaceFrom(EvalContext& c, Args a, Datum* out) {
  const int64_t start = a[3].as_int();
  if (start <= 0) return BadValue("start", start);
  if (a.size() > 4 && a[4].as_int() < 0) return BadValue("n", a[4].as_int());
  ASSIGN_OR_RETURN(const RegexFlags flags, ParseRegexFlags(a.size() > 5 ? a[5].as_bytes() : ""));
  return Replace(c, a, flags.options, start, IntOr(a, 4, 1), out);
}

// substring(text from pattern): the first group if there is one, else the match.
Status FirstGroup(Matches matches, Datum* out) {
  const size_t group = matches.group_count() > 0 ? 1 : 0;
  ASSIGN_OR_RETURN(const auto match, matches.Next(group + 1));
  *out = match.empty() ? Datum() : matches.TextOf(match[group]);
  return OkStatus();
}
Status RegexpSubstring(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(Matches matches, Matches::Make(c, a[0], a[1], {}));
  return FirstGroup(std::move(matches), out);
}
// substring(text from pattern for escape).
Status SubstringSimilar(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const std::string similar, TranslateSimilar(a[1].as_bytes(), a[2].as_bytes()));
  ASSIGN_OR_RETURN(Matches matches, Matches::Make(c, a[0], Datum::Bytes(similar), {}));
  return FirstGroup(std::move(matches), out);
}

Status RegexpCount(EvalContext& c, Args a, Datum* out) {
  const int64_t start = IntOr(a, 2, 1);
  if (start <= 0) return BadValue("start", start);
  ASSIGN_OR_RETURN(const RegexOptions options, OptionsAt(a, 3, "regexp_count()"));
  ASSIGN_OR_RETURN(Matches matches, Matches::Make(c, a[0], a[1], options, start));
  int64_t count = 0;
  while (true) {
    ASSIGN_OR_RETURN(const auto match, matches.Next(1));
    if (match.empty()) break;
    ++count;
  }
  *out = Datum::Int(count);
  return OkStatus();
}

Status RegexpMatch(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const RegexOptions options, OptionsAt(a, 2, "regexp_match()"));
  ASSIGN_OR_RETURN(Matches matches, Matches::Make(c, a[0], a[1], options));
  ASSIGN_OR_RETURN(const auto match, matches.Next(size_t(matches.group_count()) + 1));
  *out = match.empty() ? Datum() : matches.ArrayOf(match);
  return OkStatus();
}

// regexp_matches: an array of the rows' arrays, which the binder takes apart.
Status RegexpMatches(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const RegexFlags flags, ParseRegexFlags(a.size() > 2 ? a[2].as_bytes() : ""));
  ASSIGN_OR_RETURN(Matches matches, Matches::Make(c, a[0], a[1], flags.options));
  std::vector<Datum> rows;
  do {
    ASSIGN_OR_RETURN(const auto match, matches.Next(size_t(matches.group_count()) + 1));
    if (match.empty()) break;
    rows.push_back(matches.ArrayOf(match));
  } while (flags.global);
  *out = Array::OfList(FindType(oid::kText)->array_oid, std::move(rows)).Pack();
  return OkStatus();
}

// regexp_split_to_array: empty matches at the ends of the text or right behind a match do not split.
Status RegexpSplit(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const RegexOptions options, OptionsAt(a, 2, "regexp_split_to_array()"));
  ASSIGN_OR_RETURN(Matches matches, Matches::Make(c, a[0], a[1], options));
  const std::string_view text = matches.text();
  std::vector<Datum> parts;
  size_t begin = 0;
  size_t previous_end = 0;
  while (true) {
    ASSIGN_OR_RETURN(const auto match, matches.Next(1));
    if (match.empty()) break;
    const RegexGroup whole = match[0];
    if (whole.begin < text.size() && whole.end > previous_end) {
      parts.push_back(Datum::Bytes(text.substr(begin, whole.begin - begin)));
      begin = whole.end;
    }
    previous_end = whole.end;
  }
  parts.push_back(Datum::Bytes(text.substr(begin)));
  *out = Array::OfList(oid::kText, std::move(parts)).Pack();
  return OkStatus();
}

// The group that regexp_instr and regexp_substr are asked for. Group 1 of a pattern without groups is the match.
StatusOr<RegexGroup> FindGroup(Matches& matches, int64_t n, int64_t group) {
  if (group > std::max(matches.group_count(), 1)) return RegexGroup();
  if (matches.group_count() == 0) group = 0;
  ASSIGN_OR_RETURN(const auto match, matches.Nth(n, size_t(group) + 1));
  return match.empty() ? RegexGroup() : match[size_t(group)];
}

Status RegexpInstr(EvalContext& c, Args a, Datum* out) {
  const int64_t start = IntOr(a, 2, 1);
  const int64_t n = IntOr(a, 3, 1);
  const int64_t end_option = IntOr(a, 4, 0);
  const int64_t group = IntOr(a, 6, 0);
  if (start <= 0) return BadValue("start", start);
  if (n <= 0) return BadValue("n", n);
  if (end_option != 0 && end_option != 1) return BadValue("endoption", end_option);
  if (group < 0) return BadValue("subexpr", group);
  ASSIGN_OR_RETURN(const RegexOptions options, OptionsAt(a, 5, "regexp_instr()"));
  ASSIGN_OR_RETURN(Matches matches, Matches::Make(c, a[0], a[1], options, start));
  ASSIGN_OR_RETURN(const RegexGroup found, FindGroup(matches, n, group));
  const size_t byte = end_option == 1 ? found.end : found.begin;
  *out = Datum::Int(found.matched() ? int64_t(Utf8Length(matches.text().substr(0, byte))) + 1 : 0);
  return OkStatus();
}

Status RegexpSubstr(EvalContext& c, Args a, Datum* out) {
  const int64_t start = IntOr(a, 2, 1);
  const int64_t n = IntOr(a, 3, 1);
  const int64_t group = IntOr(a, 5, 0);
  if (start <= 0) return BadValue("start", start);
  if (n <= 0) return BadValue("n", n);
  if (group < 0) return BadValue("subexpr", group);
  ASSIGN_OR_RETURN(const RegexOptions options, OptionsAt(a, 4, "regexp_substr()"));
  ASSIGN_OR_RETURN(Matches matches, Matches::Make(c, a[0], a[1], options, start));
  ASSIGN_OR_RETURN(const RegexGroup found, FindGroup(matches, n, group));
  *out = matches.TextOf(found);
  return OkStatus();
}

}  // namespace

StatusOr<RegexFlags> ParseRegexFlags(std::string_view letters) {
  RegexFlags flags;
  RegexOptions& o = flags.options;
  for (size_t i = 0; i < letters.size(); ++i) {
    switch (letters[i]) {
      case 'g': flags.global = true; break;
      // 'e' names the extended expressions, yet PostgreSQL gives the basic ones.
      case 'b':
      case 'e': o.basic = true, o.literal = false; break;
      case 'c': o.ignore_case = false; break;
      case 'i': o.ignore_case = true; break;
      case 'm':
      case 'n': o.dot_stops_at_newline = o.lines = true; break;
      case 'p': o.dot_stops_at_newline = true, o.lines = false; break;
      case 'q': o.literal = true, o.basic = false; break;
      case 's': o.dot_stops_at_newline = o.lines = false; break;
      case 't': o.expanded = false; break;
      case 'w': o.dot_stops_at_newline = false, o.lines = true; break;
      case 'x': o.expanded = true; break;
      default:
        return InvalidParameter("invalid regular expression option: \"" +
                                std::string(letters.substr(i, Utf8CharBytes(letters.substr(i)))) + "\"");
    }
  }
  return flags;
}

StatusOr<std::shared_ptr<Regex>> CompileRegex(const EvalContext& context, std::string_view pattern,
                                              const RegexOptions& given) {
  RegexOptions options = given;
  if (!context.argument_types.empty() && IsCollated(context.argument_types[0])) {
    const Oid collation = CollationOfType(context.argument_types[0]);
    if (collation == kUnclearCollation) return UnclearCollation("regular expression");
    if (KnowsAsciiAlone(collation)) options.letters = LetterSet::kAscii;
  }
  if (context.cache == nullptr) return Regex::Compile(pattern, options);
  std::string key;
  for (const bool option : {options.ignore_case, options.dot_stops_at_newline, options.lines, options.expanded,
                            options.literal, options.basic, options.letters == LetterSet::kAscii}) {
    key += option ? '1' : '0';
  }
  key += pattern;
  auto& known = context.cache->rep().patterns;
  if (const auto it = known.find(key); it != known.end()) return it->second;
  ASSIGN_OR_RETURN(std::shared_ptr<Regex> regex, Regex::Compile(pattern, options));
  if (known.size() >= EvalCache::Rep::kEntriesMax) known.clear();
  known.emplace(std::move(key), regex);
  return regex;
}

// Of citext: as if the flags said "i", unless they say "c". Without flags there are kArguments.
template <Evaluator kEvaluate, size_t kArguments>
static Status IgnoringCase(EvalContext& c, Args a, Datum* out) {
  std::string flags(a.size() > kArguments ? a[kArguments].as_bytes() : "");
  if (flags.find('c') == std::string::npos) flags += 'i';
  std::vector<Datum> all(a.begin(), a.begin() + ptrdiff_t(kArguments));
  all.push_back(Datum::Bytes(flags));
  return kEvaluate(c, all, out);
}

void RegisterRegexpFunctions(EvaluatorTable& table) {
  table.Add("citext_regexp_match", &IgnoringCase<&RegexpMatch, 2>);
  table.Add("citext_regexp_matches", &IgnoringCase<&RegexpMatches, 2>);
  table.Add("citext_regexp_split_to_array", &IgnoringCase<&RegexpSplit, 2>);
  table.Add("citext_regexp_replace", &IgnoringCase<&RegexpReplace, 3>);
  for (const char* prefix : {"text", "bpchar", "name"}) {
    const std::string p(prefix);
    table.Add(p + "regexeq", &MatchOperator<Case::kSensitive, Sense::kMatch>);
    table.Add(p + "regexne", &MatchOperator<Case::kSensitive, Sense::kNoMatch>);
    table.Add(p + "icregexeq", &MatchOperator<Case::kInsensitive, Sense::kMatch>);
    table.Add(p + "icregexne", &MatchOperator<Case::kInsensitive, Sense::kNoMatch>);
  }
  for (const char* suffix : {"", "_no_start", "_no_flags"}) {
    table.Add("regexp_count" + std::string(suffix), &RegexpCount);
  }
  for (const char* suffix : {"", "_no_start", "_no_n", "_no_endoption", "_no_flags", "_no_subexpr"}) {
    table.Add("regexp_instr" + std::string(suffix), &RegexpInstr);
  }
  for (const char* suffix : {"", "_no_start", "_no_n", "_no_flags", "_no_subexpr"}) {
    table.Add("regexp_substr" + std::string(suffix), &RegexpSubstr);
  }
  for (const char* suffix : {"", "_no_flags"}) {
    table.Add("regexp_match" + std::string(suffix), &RegexpMatch);
    table.Add("regexp_matches" + std::string(suffix), &RegexpMatches);
    table.Add("regexp_split_to_array" + std::string(suffix), &RegexpSplit);
    table.Add("regexp_like" + std::string(suffix), &RegexpLike);
  }
  for (const char* suffix : {"", "_no_n", "_no_flags"}) {
    table.Add("textregexreplace_extended" + std::string(suffix), &RegexpReplaceFrom);
  }
  table.Add("textregexreplace", &RegexpReplace);
  table.Add("textregexreplace_noopt", &RegexpReplace);
  table.Add("textregexsubstr", &RegexpSubstring);
  table.Add("sql_substring_2074", &SubstringSimilar);
}

}  // namespace orrery::sql
