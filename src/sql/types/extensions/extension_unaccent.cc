// unaccent: text without accents.
#include <algorithm>

#include "orrery/sql/types/text_search.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/unaccent_rules.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {

std::string WithoutAccents(std::string_view text) {
  std::string plain;
  for (size_t at = 0; at < text.size();) {
    const std::string_view character = text.substr(at, Utf8CharBytes(text.substr(at)));
    at += character.size();
    const auto point = char32_t(Utf8CodePoint(character));
    const auto rule = std::ranges::lower_bound(UnaccentRules(), point, {}, &UnaccentRule::character);
    const bool is_known = character.size() > 1 && rule != UnaccentRules().end() && rule->character == point;
    plain += is_known ? rule->text : character;
  }
  return plain;
}

namespace {

Status Unaccent(EvalContext&, Args a, Datum* out) {
  if (a.size() > 1 && a[0].as_int() != kUnaccentDictionary) return UnsupportedError("unaccent with another dictionary");
  return SetText(WithoutAccents(a.back().as_bytes()), out);
}

constexpr FunctionRow kUnaccentFunctions[] = {
    {14500, "unaccent", "unaccent_dict", "25", 25, 'f', 's', true, false, 0},
    {14502, "unaccent", "unaccent_dict", "3769 25", 25, 'f', 's', true, false, 0, 22},
};

void RegisterUnaccent(EvaluatorTable& table) { table.Add("unaccent_dict", &Unaccent); }

}  // namespace

ExtensionContents UnaccentContents() { return {kUnaccentExtension, kUnaccentFunctions, {}, &RegisterUnaccent}; }

}  // namespace orrery::sql
