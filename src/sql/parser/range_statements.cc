#include "sql/parser/range_statements.h"

#include <algorithm>
#include <initializer_list>

#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

// Reads one statement.
class RangeStatementReader {
 public:
  explicit RangeStatementReader(std::string_view text) : rest_(text) {}

  // Empty if it is another statement.
  std::string Rewrite() {
    if (Take("show")) return Take("ranges") ? RewriteShow() : "";
    const std::string relation = Take("alter") ? TakeRelation() : "";
    if (relation.empty()) return "";
    if (Take("scatter")) return Peek().empty() ? "SELECT orrery.scatter(" + relation + ") AS moved" : "";
    const bool splits = Take("split");
    if (!splits && !Take("unsplit")) return "";
    if (!splits && Take("all")) return Peek().empty() ? "SELECT orrery.unsplit_all(" + relation + ") AS unpinned" : "";
    if (!Take("at") || Peek().empty()) return "";
    return std::string("SELECT orrery.") + (splits ? "split_at(" : "unsplit_at(") + relation +
           ", ROW(split_points.*)::pg_catalog.text) AS key FROM (" + std::string(rest_) + "\n) AS split_points";
  }

 private:
  std::string RewriteShow() {
    std::string query = "SELECT range, start_key, end_key, leaseholder, replicas, bytes, pinned FROM orrery.ranges";
    if (Take("from")) {
      const std::string relation = TakeRelation();
      if (relation.empty()) return "";
      query += " WHERE " + relation + "::pg_catalog.oid OPERATOR(pg_catalog.=) ANY (relations)";
    }
    return Peek().empty() ? query : "";
  }

  std::string_view Peek() {
    while (!rest_.empty()) {
      const TextToken token = NextTextToken(rest_);
      if (token.kind != TextToken::Kind::kSpace) return token.text;
      rest_.remove_prefix(token.text.size());
    }
    return {};
  }

  bool Take(std::string_view word) {
    if (!EqualsLower(Peek(), word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }

  // TABLE or INDEX and a name, as a constant of type regclass.
  std::string TakeRelation() {
    if (!Take("table") && !Take("index")) return "";
    std::string constant = "E'";
    for (;;) {
      const std::string_view part = Peek();
      if (part.empty() || (part[0] != '"' && !IsWordCharacter(part[0]))) return "";
      for (const char c : part) constant.append(c == '\'' || c == '\\' ? 2 : 1, c);
      rest_.remove_prefix(part.size());
      if (rest_.starts_with('"')) continue;  // a doubled quote
      if (!Take(".")) return constant + "'::pg_catalog.regclass";
      constant += '.';
    }
  }

  std::string_view rest_;
};

size_t StatementLength(std::string_view sql) {
  const size_t semicolon = sql.find(';');
  if (semicolon == std::string_view::npos) return sql.size();
  if (semicolon + 1 == sql.size()) return semicolon;  // most texts need no second pass over their tokens
  size_t length = 0;
  while (length < sql.size() && sql[length] != ';') length += NextTextToken(sql.substr(length)).text.size();
  return length;
}

}  // namespace

std::optional<std::string> RewriteRangeStatements(std::string_view sql) {
  std::string out;
  size_t copied = 0;
  for (size_t begin = 0; begin < sql.size();) {
    const size_t length = StatementLength(sql.substr(begin));
    const std::string query = RangeStatementReader(sql.substr(begin, length)).Rewrite();
    if (!query.empty()) {
      out.append(sql.substr(copied, begin - copied)).append(query);
      copied = begin + length;
    }
    begin += length + 1;
  }
  if (copied == 0) return std::nullopt;
  return out.append(sql.substr(copied));
}

}  // namespace orrery::sql
