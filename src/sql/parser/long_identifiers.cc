#include "orrery/sql/parser/long_identifiers.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

constexpr size_t kIdentifierLengthMax = 63;

// Looks at few bytes: each window of 64 is read from its end up to the first separator.
bool HasLongWord(std::string_view sql) {
  size_t begin = 0;
  while (begin + kIdentifierLengthMax < sql.size()) {
    size_t at = begin + kIdentifierLengthMax + 1;
    while (at > begin && IsWordCharacter(sql[at - 1])) --at;
    if (at == begin) return true;
    begin = at;
  }
  return false;
}

// The name in double quotes at the start of `sql`, which is advanced past it.
std::string TakeQuotedName(std::string_view& sql) {
  std::string name;
  while (true) {
    const size_t end = std::min(sql.find('"', 1), sql.size());
    name += sql.substr(1, end - 1);
    sql.remove_prefix(std::min(end + 1, sql.size()));
    if (!sql.starts_with('"')) return name;
    name += '"';
  }
}

}  // namespace

std::vector<LongIdentifier> FindLongIdentifiers(std::string_view sql) {
  std::vector<LongIdentifier> out;
  if (sql.size() <= kIdentifierLengthMax || (sql.find('"') == std::string_view::npos && !HasLongWord(sql))) return out;
  char before = ' ';
  while (sql.size() > kIdentifierLengthMax) {
    std::string name;
    const char first = sql[0];
    if (first == '"') {
      name = TakeQuotedName(sql);
      if (before == '&') name.clear();  // U&"…": its escapes are longer than its characters
    } else {
      const TextToken token = NextTextToken(sql);
      sql.remove_prefix(token.text.size());
      const bool is_name = token.kind == TextToken::Kind::kWord && first != '$' && (first < '0' || first > '9');
      if (is_name && token.text.size() > kIdentifierLengthMax) name = token.text;
      std::ranges::transform(name, name.begin(), LowerAscii);
    }
    before = first;
    if (name.size() <= kIdentifierLengthMax) continue;
    size_t size = kIdentifierLengthMax;
    while (size > 0 && (uint8_t(name[size]) & 0xC0) == 0x80) --size;  // not within a character
    std::string truncated = name.substr(0, size);
    out.push_back({std::move(name), std::move(truncated)});
  }
  return out;
}

}  // namespace orrery::sql
