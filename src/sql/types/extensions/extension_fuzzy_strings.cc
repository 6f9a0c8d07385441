// fuzzystrmatch: how far apart two words are.
#include <algorithm>
#include <vector>

#include "sql/types/errors.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {

namespace {

constexpr size_t kSoundexLetters = 4;

bool IsAsciiLetter(char c) { return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z'); }
char UpperLetter(char c) { return c >= 'a' && c <= 'z' ? char(c - 'a' + 'A') : c; }

// Letters that sound alike have one digit, vowels and the silent ones 0.
char DigitOf(char letter) {
  constexpr std::string_view kDigits = "01230120022455012623010202";
  return IsAsciiLetter(letter) ? kDigits[size_t(UpperLetter(letter) - 'A')] : letter;
}

// Empty if there is no letter.
std::string SoundexOf(std::string_view word) {
  while (!word.empty() && !IsAsciiLetter(word[0])) word.remove_prefix(1);
  if (word.empty()) return "";
  std::string code(1, UpperLetter(word[0]));
  for (size_t i = 1; i < word.size() && code.size() < kSoundexLetters; ++i) {
    if (!IsAsciiLetter(word[i]) || DigitOf(word[i]) == DigitOf(word[i - 1]) || DigitOf(word[i]) == '0') continue;
    code += DigitOf(word[i]);
  }
  code.resize(kSoundexLetters, '0');
  return code;
}

Status Soundex(EvalContext&, Args a, Datum* out) { return SetText(SoundexOf(a[0].as_bytes()), out); }

Status Difference(EvalContext&, Args a, Datum* out) {
  std::string first = SoundexOf(a[0].as_bytes());
  std::string second = SoundexOf(a[1].as_bytes());
  first.resize(kSoundexLetters, '\0');
  second.resize(kSoundexLetters, '\0');
  int64_t same = 0;
  for (size_t i = 0; i < kSoundexLetters; ++i) same += first[i] == second[i];
  *out = Datum::Int(same);
  return OkStatus();
}

struct EditCosts {
  int64_t insertion = 1;
  int64_t deletion = 1;
  int64_t substitution = 1;
};

StatusOr<std::vector<std::string_view>> CharactersOf(std::string_view text) {
  constexpr size_t kCharactersMax = 255;
  std::vector<std::string_view> out;
  while (!text.empty()) {
    const size_t bytes = Utf8CharBytes(text);
    out.push_back(text.substr(0, bytes));
    text.remove_prefix(bytes);
    if (out.size() > kCharactersMax) {
      return InvalidParameter("levenshtein argument exceeds maximum length of " + std::to_string(kCharactersMax) +
                              " characters");
    }
  }
  return out;
}

// Row by row of the table of distances between beginnings of the two.
StatusOr<int64_t> DistanceOf(std::string_view from, std::string_view to, const EditCosts& costs) {
  ASSIGN_OR_RETURN(const std::vector<std::string_view> source, CharactersOf(from));
  ASSIGN_OR_RETURN(const std::vector<std::string_view> target, CharactersOf(to));
  std::vector<int64_t> above(source.size() + 1);
  std::vector<int64_t> row(source.size() + 1);
  for (size_t i = 0; i <= source.size(); ++i) above[i] = int64_t(i) * costs.deletion;
  for (size_t j = 1; j <= target.size(); ++j) {
    row[0] = int64_t(j) * costs.insertion;
    for (size_t i = 1; i <= source.size(); ++i) {
      const int64_t replaced = above[i - 1] + (source[i - 1] == target[j - 1] ? 0 : costs.substitution);
      row[i] = std::min({above[i] + costs.insertion, row[i - 1] + costs.deletion, replaced});
    }
    std::swap(row, above);
  }
  return above[source.size()];
}

EditCosts EditCostsOf(Args a) {
  if (a.size() < 5) return {};
  return {.insertion = a[2].as_int(), .deletion = a[3].as_int(), .substitution = a[4].as_int()};
}

Status Levenshtein(EvalContext&, Args a, Datum* out) {
  return SetInt(DistanceOf(a[0].as_bytes(), a[1].as_bytes(), EditCostsOf(a)), out);
}

// Beyond the limit, which stands last, only that it is beyond is told.
Status LevenshteinUpTo(EvalContext&, Args a, Datum* out) {
  const int64_t limit = a.back().as_int();
  ASSIGN_OR_RETURN(const int64_t distance, DistanceOf(a[0].as_bytes(), a[1].as_bytes(), EditCostsOf(a)));
  *out = Datum::Int(limit >= 0 && distance > limit ? limit + 1 : distance);
  return OkStatus();
}

constexpr FunctionRow kFuzzyFunctions[] = {
    {14420, "levenshtein", "levenshtein", "25 25", 23, 'f', 'i', true, false, 0},
    {14421, "levenshtein", "levenshtein_with_costs", "25 25 23 23 23", 23, 'f', 'i', true, false, 0},
    {14422, "levenshtein_less_equal", "levenshtein_less_equal", "25 25 23", 23, 'f', 'i', true, false, 0},
    {14423, "levenshtein_less_equal", "levenshtein_less_equal_with_costs", "25 25 23 23 23 23", 23, 'f', 'i', true,
     false, 0},
    {14424, "soundex", "soundex", "25", 25, 'f', 'i', true, false, 0},
    {14425, "text_soundex", "soundex", "25", 25, 'f', 'i', true, false, 0},
    {14426, "difference", "difference", "25 25", 23, 'f', 'i', true, false, 0},
    {14427, "metaphone", "metaphone", "25 23", 25, 'f', 'i', true, false, 0},
    {14428, "dmetaphone", "dmetaphone", "25", 25, 'f', 'i', true, false, 0},
    {14429, "dmetaphone_alt", "dmetaphone_alt", "25", 25, 'f', 'i', true, false, 0},
};

void RegisterFuzzyStrings(EvaluatorTable& table) {
  table.Add("levenshtein", &Levenshtein);
  table.Add("levenshtein_with_costs", &Levenshtein);
  table.Add("levenshtein_less_equal", &LevenshteinUpTo);
  table.Add("levenshtein_less_equal_with_costs", &LevenshteinUpTo);
  table.Add("soundex", &Soundex);
  table.Add("difference", &Difference);
}

}  // namespace

ExtensionContents FuzzyStringsContents() {
  return {kFuzzyStringsExtension, kFuzzyFunctions, {}, &RegisterFuzzyStrings};
}

}  // namespace orrery::sql
