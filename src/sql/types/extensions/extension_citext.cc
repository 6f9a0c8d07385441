// citext: PostgreSQL's contrib/citext. Its functions over patterns are regexp_functions.cc's.
#include <algorithm>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/citext.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/text/unicode.h"
#include "sql/types/text/utf8.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {

namespace {

std::strong_ordering CompareIgnoringCase(const Datum& a, const Datum& b) {
  const std::string_view x = a.as_bytes();
  const std::string_view y = b.as_bytes();
  const size_t both = std::min(x.size(), y.size());
  const auto lower = [](uint8_t c) { return uint8_t(c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c); };
  size_t at = 0;
  while (at < both && (uint8_t(x[at]) | uint8_t(y[at])) < 0x80 && lower(uint8_t(x[at])) == lower(uint8_t(y[at]))) ++at;
  if (at == both) return x.size() <=> y.size();
  if ((uint8_t(x[at]) | uint8_t(y[at])) < 0x80) return lower(uint8_t(x[at])) <=> lower(uint8_t(y[at]));
  return ToLowerText(x.substr(at)).compare(ToLowerText(y.substr(at))) <=> 0;
}

struct Character {
  std::string_view text;
  uint32_t folded = 0;
};
std::vector<Character> CharactersOf(std::string_view text) {
  std::vector<Character> out;
  while (!text.empty()) {
    const std::string_view character = text.substr(0, Utf8CharBytes(text));
    out.push_back({character, ToLower(Utf8CodePoint(character))});
    text.remove_prefix(character.size());
  }
  return out;
}

// Calls visit(text before it) for each place where `what` is in `text`; the answer is what comes after the last.
template <class Visit>
std::string Split(std::string_view text, std::string_view what, const Visit& visit) {
  const std::vector<Character> in = CharactersOf(text);
  const std::vector<Character> wanted = CharactersOf(what);
  std::string part;
  for (size_t i = 0; i < in.size();) {
    SpendWork(wanted.size());
    const bool is_here = !wanted.empty() && in.size() - i >= wanted.size() &&
                         std::equal(wanted.begin(), wanted.end(), in.begin() + ptrdiff_t(i),
                                    [](const Character& a, const Character& b) { return a.folded == b.folded; });
    if (!is_here) {
      part += in[i++].text;
      continue;
    }
    visit(part);
    part.clear();
    i += wanted.size();
  }
  return part;
}

Status FindText(EvalContext&, Args a, Datum* out) {
  int64_t position = a[1].as_bytes().empty() ? 1 : 0;
  Split(a[0].as_bytes(), a[1].as_bytes(), [&](const std::string& before) {
    if (position == 0) position = int64_t(Utf8Length(before)) + 1;
  });
  *out = Datum::Int(position);
  return OkStatus();
}

Status ReplaceText(EvalContext&, Args a, Datum* out) {
  std::string result;
  result += Split(a[0].as_bytes(), a[1].as_bytes(), [&](const std::string& before) {
    result += before;
    result += a[2].as_bytes();
  });
  return SetText(result, out);
}

// NULL where there is no such part, as PostgreSQL's has it for this type alone.
Status SplitPart(EvalContext&, Args a, Datum* out) {
  std::vector<std::string> parts;
  std::string last = Split(a[0].as_bytes(), a[1].as_bytes(), [&](const std::string& part) { parts.push_back(part); });
  parts.push_back(std::move(last));
  const int64_t wanted = a[2].as_int();
  if (wanted < 1 || wanted > int64_t(parts.size())) {
    *out = Datum();
    return OkStatus();
  }
  return SetText(parts[size_t(wanted - 1)], out);
}

Status Translate(EvalContext&, Args a, Datum* out) {
  const std::vector<Character> from = CharactersOf(a[1].as_bytes());
  const std::vector<Character> to = CharactersOf(a[2].as_bytes());
  std::string result;
  for (const Character& character : CharactersOf(a[0].as_bytes())) {
    SpendWork(from.size());
    const auto found = std::ranges::find(from, character.folded, &Character::folded);
    const auto at = size_t(found - from.begin());
    if (found == from.end()) result += character.text;
    else if (at < to.size()) result += to[at].text;
  }
  return SetText(result, out);
}

Status SameText(EvalContext&, Args a, Datum* out) {
  *out = a[0];
  return OkStatus();
}

constexpr FunctionRow kCitextFunctions[] = {
    {14510, "citext_eq", "citext_eq", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14511, "citext_ne", "citext_ne", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14512, "citext_lt", "citext_lt", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14513, "citext_le", "citext_le", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14514, "citext_gt", "citext_gt", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14515, "citext_ge", "citext_ge", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14516, "citext_cmp", "citext_cmp", "14490 14490", 23, 'f', 'i', true, false, 0},
    {14517, "citext_larger", "citext_larger", "14490 14490", 14490, 'f', 'i', true, false, 0},
    {14518, "citext_smaller", "citext_smaller", "14490 14490", 14490, 'f', 'i', true, false, 0},
    {14519, "max", "aggregate_dummy", "14490", 14490, 'a', 'i', false, false, 0},
    {14520, "min", "aggregate_dummy", "14490", 14490, 'a', 'i', false, false, 0},
    {14521, "texticlike", "texticlike", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14522, "texticnlike", "texticnlike", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14523, "texticregexeq", "texticregexeq", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14524, "texticregexne", "texticregexne", "14490 14490", 16, 'f', 'i', true, false, 0},
    {14525, "texticlike", "texticlike", "14490 25", 16, 'f', 'i', true, false, 0},
    {14526, "texticnlike", "texticnlike", "14490 25", 16, 'f', 'i', true, false, 0},
    {14527, "texticregexeq", "texticregexeq", "14490 25", 16, 'f', 'i', true, false, 0},
    {14528, "texticregexne", "texticregexne", "14490 25", 16, 'f', 'i', true, false, 0},
    {14530, "strpos", "citext_strpos", "14490 14490", 23, 'f', 'i', true, false, 0},
    {14531, "replace", "citext_replace", "14490 14490 14490", 25, 'f', 'i', true, false, 0},
    {14532, "split_part", "citext_split_part", "14490 14490 23", 25, 'f', 'i', true, false, 0},
    {14533, "translate", "citext_translate", "14490 14490 25", 25, 'f', 'i', true, false, 0},
    {14534, "regexp_match", "citext_regexp_match", "14490 14490", 1009, 'f', 'i', true, false, 0},
    {14535, "regexp_match", "citext_regexp_match", "14490 14490 25", 1009, 'f', 'i', true, false, 0},
    {14536, "regexp_replace", "citext_regexp_replace", "14490 14490 25", 25, 'f', 'i', true, false, 0},
    {14537, "regexp_replace", "citext_regexp_replace", "14490 14490 25 25", 25, 'f', 'i', true, false, 0},
    {14538, "regexp_split_to_array", "citext_regexp_split_to_array", "14490 14490", 1009, 'f', 'i', true, false, 0},
    {14539, "regexp_split_to_array", "citext_regexp_split_to_array", "14490 14490 25", 1009, 'f', 'i', true, false, 0},
    // Casts, by functions: what is equal as one type may differ as the other.
    {14540, "citext_to_text", "citext_same", "14490", 25, 'f', 'i', true, false, 0},
    {14541, "citext_to_varchar", "citext_same", "14490", 1043, 'f', 'i', true, false, 0},
    {14542, "citext_to_bpchar", "citext_same", "14490", 1042, 'f', 'i', true, false, 0},
    {14543, "text_to_citext", "citext_same", "25", 14490, 'f', 'i', true, false, 0},
    {14544, "varchar_to_citext", "citext_same", "1043", 14490, 'f', 'i', true, false, 0},
    {14545, "citext", "rtrim1", "1042", 14490, 'f', 'i', true, false, 0},
    {14546, "regexp_matches", "citext_regexp_matches", "14490 14490", 1009, 'f', 'i', true, false, 0, 26},
    {14547, "regexp_matches", "citext_regexp_matches", "14490 14490 25", 1009, 'f', 'i', true, false, 0, 26},
    {14670, "citext_pattern_lt", "citext_lt", "14490 14490", 16, 'f', 'i', true, false, 0, 26},
    {14671, "citext_pattern_le", "citext_le", "14490 14490", 16, 'f', 'i', true, false, 0, 26},
    {14672, "citext_pattern_gt", "citext_gt", "14490 14490", 16, 'f', 'i', true, false, 0, 26},
    {14673, "citext_pattern_ge", "citext_ge", "14490 14490", 16, 'f', 'i', true, false, 0, 26},
};

constexpr OperatorRow kCitextOperators[] = {
    {14550, "=", 14490, 14490, 16, 14510, 14550, 14551, true, true},
    {14551, "<>", 14490, 14490, 16, 14511, 14551, 14550, false, false},
    {14552, "<", 14490, 14490, 16, 14512, 14554, 14555, false, false},
    {14553, "<=", 14490, 14490, 16, 14513, 14555, 14554, false, false},
    {14554, ">", 14490, 14490, 16, 14514, 14552, 14553, false, false},
    {14555, ">=", 14490, 14490, 16, 14515, 14553, 14552, false, false},
    {14556, "~~", 14490, 14490, 16, 14521, 0, 14557, false, false},
    {14557, "!~~", 14490, 14490, 16, 14522, 0, 14556, false, false},
    {14558, "~~*", 14490, 14490, 16, 14521, 0, 14559, false, false},
    {14559, "!~~*", 14490, 14490, 16, 14522, 0, 14558, false, false},
    {14560, "~", 14490, 14490, 16, 14523, 0, 14561, false, false},
    {14561, "!~", 14490, 14490, 16, 14524, 0, 14560, false, false},
    {14562, "~*", 14490, 14490, 16, 14523, 0, 14563, false, false},
    {14563, "!~*", 14490, 14490, 16, 14524, 0, 14562, false, false},
    {14564, "~~", 14490, 25, 16, 14525, 0, 14565, false, false},
    {14565, "!~~", 14490, 25, 16, 14526, 0, 14564, false, false},
    {14566, "~~*", 14490, 25, 16, 14525, 0, 14567, false, false},
    {14567, "!~~*", 14490, 25, 16, 14526, 0, 14566, false, false},
    {14568, "~", 14490, 25, 16, 14527, 0, 14569, false, false},
    {14569, "!~", 14490, 25, 16, 14528, 0, 14568, false, false},
    {14570, "~*", 14490, 25, 16, 14527, 0, 14571, false, false},
    {14571, "!~*", 14490, 25, 16, 14528, 0, 14570, false, false},
    {14674, "~<~", 14490, 14490, 16, 14670, 14676, 14677, false, false},
    {14675, "~<=~", 14490, 14490, 16, 14671, 14677, 14676, false, false},
    {14676, "~>~", 14490, 14490, 16, 14672, 14674, 14675, false, false},
    {14677, "~>=~", 14490, 14490, 16, 14673, 14675, 14674, false, false},
};

constexpr CastRowData kCitextCasts[] = {
    {16, 14490, 2971, 'a', 'f'},    {869, 14490, 730, 'a', 'f'},    {25, 14490, 14543, 'a', 'f'},
    {1042, 14490, 14545, 'a', 'f'}, {1043, 14490, 14544, 'a', 'f'}, {14490, 25, 14540, 'i', 'f'},
    {14490, 1042, 14542, 'a', 'f'}, {14490, 1043, 14541, 'i', 'f'},
};

void RegisterCitext(EvaluatorTable& table) {
  table.AddComparisons<&CompareIgnoringCase>("citext_");
  table.AddLargerSmaller<&CompareIgnoringCase>("citext_");
  table.AddCmp<&CompareIgnoringCase>("citext_cmp");
  table.Add("citext_strpos", &FindText);
  table.Add("citext_replace", &ReplaceText);
  table.Add("citext_split_part", &SplitPart);
  table.Add("citext_translate", &Translate);
  table.Add("citext_same", &SameText);
}

}  // namespace

ExtensionContents CitextContents() {
  return {kCitextExtension, kCitextFunctions, kCitextOperators, &RegisterCitext, kCitextCasts};
}

const TypeForms kCitextForms = {
    .parse = [](std::string_view text, const FormatContext&) -> StatusOr<Datum> { return Datum::Bytes(text); },
    .append_text = [](const Datum& value, std::string& out) { out += value.as_bytes(); },
    .append_binary = [](const Datum& value, std::string& out) { out += value.as_bytes(); },
    .is_valid = [](const Datum&) { return true; },
    .compare = &CompareIgnoringCase,
    .append_key = [](const Datum& value, ordered::Direction direction,
                     std::string& out) { ordered::AppendBytes(out, ToLowerText(value.as_bytes()), direction); },
    .read_key =
        [](std::string_view& in, ordered::Direction direction, Datum& out) {
          std::string bytes;
          if (!ordered::ReadBytes(in, bytes, direction)) return false;
          out = Datum::Bytes(bytes);
          return true;
        },
};

}  // namespace orrery::sql
