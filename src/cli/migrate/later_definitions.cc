#include "cli/migrate/later_definitions.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace orrery::cli {
namespace {

constexpr size_t kAbsent = std::string::npos;

// Replaces what is inside of quotes, and of parentheses below the list of columns, with dots.
std::string OutlineOfStatement(std::string text) {
  char quote = 0;
  int depth = 0;
  for (char& c : text) {
    if (c == quote) quote = 0;
    else if (quote == 0 && (c == '\'' || c == '"')) quote = c;
    if (quote == 0 && c == ')') --depth;
    const bool is_hidden = quote != 0 || depth > 1;
    if (quote == 0 && c == '(') ++depth;
    if (is_hidden) c = '.';
  }
  return text;
}

// Divides the text between `begin` and `end` where its outline has the separator.
std::vector<std::string> ItemsOfList(const std::string& text, size_t begin, size_t end, const std::string& separator) {
  const std::string outline = OutlineOfStatement(text);
  std::vector<std::string> items;
  for (size_t at = begin; at < end;) {
    const size_t next = std::min(outline.find(separator, at), end);
    items.push_back(text.substr(at, next - at));
    at = next + separator.size();
  }
  return items;
}

// Unlike IS NOT NULL, this accepts a composite value with null fields.
std::string NotNullCheck(const std::string& column) { return "CHECK (" + column + " IS DISTINCT FROM NULL)"; }

// A stored column has the same values as a virtual one of PostgreSQL 18.
void StoreVirtualColumns(AdaptedDefinition& out) {
  std::string& statement = out.text;
  constexpr std::string_view kGenerated = " GENERATED ALWAYS AS (", kStored = " STORED";
  const std::string outline = OutlineOfStatement(statement);
  for (size_t at = outline.size(); (at = outline.rfind(kGenerated, at - 1)) != std::string::npos;) {
    const size_t end = outline.find(')', at) + 1;
    if (end == 0 || outline.compare(end, kStored.size(), kStored) == 0) continue;
    statement.insert(end, kStored);
    out.changes.emplace_back("a virtual column will be stored", statement.substr(0, outline.find(" (")));
  }
}

// NOT NULL of an inherited column is dumped as a table constraint. With NO INHERIT, only a check has the same effect.
void AdaptNotNullInTable(AdaptedDefinition& out) {
  constexpr std::string_view kIndent = "    ", kNotNull = " NOT NULL ", kNoInherit = " NO INHERIT";
  const std::string statement = out.text, outline = OutlineOfStatement(statement);
  const size_t open = outline.find(" (\n"), close = outline.find("\n)"), name = outline.find("TABLE ");
  if (close == kAbsent || open >= close) return;
  const std::string table = statement.substr(name, std::min(open, outline.find(" OF ")) - name);
  std::vector<std::string> kept;
  std::string added;
  for (std::string item : ItemsOfList(statement, open + 3, close, ",\n")) {
    const std::string line = OutlineOfStatement("(" + item).substr(1);
    const size_t at = line.find(kNotNull), after = at + kNotNull.size();
    if (at == kAbsent) {
      kept.push_back(item);
      continue;
    }
    const bool is_constraint = at < kIndent.size() || line.starts_with("    CONSTRAINT ");
    const size_t start = is_constraint ? after : kIndent.size();
    const std::string column = item.substr(start, line.find(' ', start) - start);
    const size_t no_inherit = line.find(kNoInherit, at);
    if (no_inherit != kAbsent) {
      absl::StrAppend(&added, " ALTER ", table, " ADD ", NotNullCheck(column), " NO INHERIT;");
      out.changes.emplace_back("NOT NULL NO INHERIT will be a check", table.substr(table.find(' ') + 1) + "." + column);
      const size_t first = std::min(at, line.find(" CONSTRAINT "));
      item.erase(first, no_inherit + kNoInherit.size() - first);
    } else if (is_constraint) {
      absl::StrAppend(&added, " ALTER ", table, " ALTER ", column, " SET NOT NULL;");
    }
    if (!is_constraint) kept.push_back(item);
  }
  if (added.empty()) return;
  out.text =
      absl::StrCat(statement.substr(0, open + 3), absl::StrJoin(kept, ",\n"), statement.substr(close), ";", added);
}

// These tune VACUUM, which has nothing to do.
void OmitLaterOptions(AdaptedDefinition& out) {
  const std::string outline = OutlineOfStatement(out.text);
  const size_t with = outline.find("\nWITH ("), close = outline.find(')', with);
  if (close == kAbsent) return;
  std::vector<std::string> options = ItemsOfList(out.text, outline.find('(', with) + 1, close, ", ");
  const size_t omitted = std::erase_if(options, [](const std::string& option) {
    const std::string name = option.substr(0, option.find('='));
    return name.ends_with("autovacuum_vacuum_max_threshold") || name.ends_with("vacuum_max_eager_freeze_failure_rate");
  });
  if (omitted == 0) return;
  out.changes.emplace_back("options of VACUUM were omitted", out.text.substr(0, outline.find_first_of("(\n") - 1));
  out.text.replace(with, close + 1 - with, options.empty() ? "" : "\nWITH (" + absl::StrJoin(options, ", ") + ")");
}

// A key that ends in WITHOUT OVERLAPS is an exclusion constraint that refuses empty ranges. The ordinary key on the
// same columns follows from it, and identifies the rows.
void AdaptTemporalKey(const std::string& table, size_t without, AdaptedDefinition& out) {
  const std::string statement = out.text, outline = OutlineOfStatement(statement);
  const size_t close = outline.find(')', without);
  if (close == kAbsent || outline.find_first_not_of(";\n", close + 1) != kAbsent) return;  // such as DEFERRABLE
  const std::vector<std::string> columns = ItemsOfList(statement, outline.find('(') + 1, without, ", ");
  out.changes.emplace_back("WITHOUT OVERLAPS will be a separate exclusion constraint", table);
  out.text = absl::StrCat(statement.substr(0, without), "); ALTER TABLE ", table, " ADD EXCLUDE USING gist (",
                          absl::StrJoin(columns, " WITH =, "), " WITH &&); ALTER TABLE ", table,
                          " ADD CHECK (NOT pg_catalog.isempty(", columns.back(), ")) NO INHERIT");
}

void AdaptAddedConstraint(AdaptedDefinition& out) {
  constexpr std::string_view kAdd = "\n    ADD CONSTRAINT ", kNotNull = " NOT NULL ";
  const std::string statement = out.text, outline = OutlineOfStatement(statement);
  const size_t add = outline.find(kAdd);
  if (add == kAbsent) return;
  const size_t name = add + kAdd.size(), kind = outline.find(' ', name), last_word = outline.rfind(' ', add) + 1;
  const std::string table = statement.substr(last_word, add - last_word);
  if (outline.find(" NOT ENFORCED", name) != kAbsent) {
    out.changes.emplace_back("a constraint that is not enforced was omitted",
                             statement.substr(name, kind - name) + " on " + table);
    out.text.clear();
  } else if (const size_t without = outline.find(" WITHOUT OVERLAPS)", name); without != kAbsent) {
    AdaptTemporalKey(table, without, out);
  } else if (kind != kAbsent && outline.compare(kind, kNotNull.size(), kNotNull) == 0) {  // it is NOT VALID
    const size_t column = kind + kNotNull.size(), end = outline.find(' ', column);
    if (end == kAbsent) return;
    out.text = absl::StrCat(statement.substr(0, kind + 1), NotNullCheck(statement.substr(column, end - column)),
                            statement.substr(end));
  }
}

// An identity requires NOT NULL, which may have become a check.
void RequireNotNullOfIdentity(AdaptedDefinition& out) {
  constexpr std::string_view kAlter = "ALTER TABLE ";
  const size_t add = OutlineOfStatement(out.text).find(" ADD GENERATED ");
  if (add == kAbsent) return;
  const std::string column = out.text.substr(kAlter.size(), add - kAlter.size());
  out.text =
      absl::StrCat("ALTER TABLE ", column.starts_with("ONLY ") ? "" : "ONLY ", column, " SET NOT NULL; ", out.text);
}

}  // namespace

AdaptedDefinition AdaptDefinition(const std::string& statement) {
  AdaptedDefinition out{statement};
  if (statement.starts_with("ALTER TABLE ")) {
    AdaptAddedConstraint(out);
    RequireNotNullOfIdentity(out);
  }
  if (statement.starts_with("CREATE MATERIALIZED VIEW ")) OmitLaterOptions(out);
  if (!statement.starts_with("CREATE TABLE ") && !statement.starts_with("CREATE UNLOGGED TABLE ")) return out;
  OmitLaterOptions(out);
  StoreVirtualColumns(out);
  AdaptNotNullInTable(out);
  return out;
}

}  // namespace orrery::cli
