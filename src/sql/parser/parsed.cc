#include <algorithm>

#include "orrery/sql/parser/parser.h"

namespace orrery::sql {

ParsedExpr::ParsedExpr() = default;
ParsedExpr::ParsedExpr(Kind k, int at) : kind(k), position(at) {}
ParsedExpr::~ParsedExpr() = default;

ParsedSelect::~ParsedSelect() {
  for (std::unique_ptr<ParsedSelect> rest = std::move(left); rest;) rest = std::move(rest->left);
}

int CharacterPosition(std::string_view query, int byte_offset) {
  if (byte_offset < 0 || size_t(byte_offset) > query.size()) return 0;
  int characters = 1;
  for (int i = 0; i < byte_offset; ++i) characters += (uint8_t(query[size_t(i)]) & 0xC0) != 0x80;
  return characters;
}

std::string QuoteIdentifier(std::string_view name) {
  const auto is_plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; };
  bool plain = !name.empty() && !(name[0] >= '0' && name[0] <= '9') && std::all_of(name.begin(), name.end(), is_plain);
  // Keywords stand in the order of the alphabet; those without any reservation may be names.
  const auto before = [](const Keyword& keyword, std::string_view word) { return keyword.word < word; };
  const auto known = std::lower_bound(Keywords().begin(), Keywords().end(), name, before);
  if (known != Keywords().end() && known->word == name) plain = plain && known->category == 'U';
  if (plain) return std::string(name);
  std::string out = "\"";
  for (const char c : name) {
    if (c == '"') out.push_back('"');
    out.push_back(c);
  }
  return out + "\"";
}

}  // namespace orrery::sql
