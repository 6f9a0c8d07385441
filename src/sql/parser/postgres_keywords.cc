#include <algorithm>
#include <array>
#include <iterator>

#include "orrery/sql/parser/dialect.h"
#include "sql/parser/later_keywords.h"

namespace orrery::sql {

namespace {

// PostgreSQL's header is a list of macro calls in these words.
#define UNRESERVED_KEYWORD 'U'
#define COL_NAME_KEYWORD 'C'
#define TYPE_FUNC_NAME_KEYWORD 'T'
#define RESERVED_KEYWORD 'R'
#define BARE_LABEL true
#define AS_LABEL false
constexpr Keyword kKeywords[] = {
#define PG_KEYWORD(word, token, category, label) {word, category, label},
#include "parser/kwlist.h"
#undef PG_KEYWORD
};

constexpr auto kKeywordsOf15 = [] {
  std::array<Keyword, std::size(kKeywords) - kLaterKeywords.size()> out{};
  std::copy_if(std::begin(kKeywords), std::end(kKeywords), out.begin(),
               [](const Keyword& keyword) { return !IsLaterKeyword(keyword.word); });
  return out;
}();
static_assert(kKeywordsOf15.size() == 460 && kKeywordsOf15.back().word == "zone");

}  // namespace

std::span<const Keyword> Keywords() { return kKeywordsOf15; }

std::span<const Keyword> Keywords(Dialect dialect) { return dialect == Dialect::k17 ? kKeywords : Keywords(); }

}  // namespace orrery::sql
