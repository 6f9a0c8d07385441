#include "sql/parser/explained_ddl.h"

#include "sql/parser/text_tokens.h"

namespace orrery::sql {

StatusOr<std::vector<size_t>> HideExplainOfDdl(std::string& query) {
  std::vector<size_t> offsets;
  std::string_view first, previous;  // of the current statement
  size_t count = 0;
  for (std::string_view rest = query; !rest.empty();) {
    const TextToken token = NextTextToken(rest);
    rest.remove_prefix(token.text.size());
    if (token.kind == TextToken::Kind::kSpace) continue;
    if (count++ == 0) first = token.text;
    const bool is_index = EqualsLower(token.text, "index") || EqualsLower(token.text, "unique");
    const bool is_ddl =
        is_index ? EqualsLower(previous, "create") : EqualsLower(previous, "alter") && EqualsLower(token.text, "table");
    if (is_ddl && EqualsLower(first, "explain")) {
      if (count > 3) return UnsupportedError("EXPLAIN of a schema change with options");
      offsets.push_back(size_t(first.data() - query.data()));
      query.replace(offsets.back(), first.size(), first.size(), ' ');
    }
    previous = token.text;
    if (token.text == ";") count = 0;
  }
  return offsets;
}

}  // namespace orrery::sql
