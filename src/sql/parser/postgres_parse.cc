// Parses a query string with libpg_query, after hiding the syntax that its grammar does not have.
#include <algorithm>
#include <optional>

#include "orrery/base/work_limits.h"
#include "orrery/sql/parser/as_of.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/parsed_names.h"
#include "sql/parser/database_flags.h"
#include "sql/parser/explained_ddl.h"
#include "sql/parser/later_clauses.h"
#include "sql/parser/later_keywords.h"
#include "sql/parser/postgres_raw_tree.h"
#include "sql/parser/postgres_tree.h"
#include "sql/parser/range_statements.h"
#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

Status CheckQuery(std::string_view query, const ParserLimits& limits) {
  if (query.size() > limits.query_bytes_max)
    return Status(Code::kResourceExhausted, "54000",
                  "query of " + std::to_string(query.size()) + " bytes exceeds the limit of " +
                      std::to_string(limits.query_bytes_max) + " bytes");
  if (query.find('\0') != std::string_view::npos)
    return Status(Code::kInvalidArgument, "22021", "invalid byte sequence for encoding \"UTF8\": 0x00");
  return OkStatus();
}

// At each "/*" within a comment, the scanner reads all following characters of operators, and cannot be interrupted.
Status CheckCommentNesting(std::string_view query) {
  constexpr size_t kRereadBytesMax = 500'000'000;
  constexpr std::string_view kOfOperators = "~!@#^&|`?+-*/%<>=";
  if (query.find("/*") == std::string_view::npos) return OkStatus();
  size_t openings = 0, reread = 0;
  while (!query.empty() && reread <= kRereadBytesMax) {
    const TextToken token = NextTextToken(query);
    query.remove_prefix(token.text.size());
    for (size_t i = 0; i < (token.text.starts_with("/*") ? token.text.size() : 1); ++i) {
      if (kOfOperators.find(token.text[i]) == std::string_view::npos) openings = 0;
      else if (token.text.substr(i).starts_with("/*")) ++openings;
      reread += openings;
    }
  }
  if (reread <= kRereadBytesMax) return OkStatus();
  return Status(Code::kResourceExhausted, "54001", "comments are nested too deeply");
}

bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

void SetSpan(const ::RawStmt* raw, ParsedStatement& out) {
  const std::string& text = *out.source;
  size_t begin = raw->stmt_location > 0 ? size_t(raw->stmt_location) : 0;
  if (begin > text.size()) begin = text.size();
  size_t end = raw->stmt_len > 0 ? begin + size_t(raw->stmt_len) : text.size();
  if (end > text.size()) end = text.size();
  while (begin < end && IsBlank(text[begin])) ++begin;
  while (end > begin && (IsBlank(text[end - 1]) || text[end - 1] == ';')) --end;
  out.begin = begin;
  out.size = end - begin;
}

// Nested statements speak of the same source.
void ShareSource(ParsedStatement& statement) {
  const auto share = [&](const ParsedStatement& nested) {
    auto& target = const_cast<ParsedStatement&>(nested);  // not yet published
    target.source = statement.source;
    target.dialect = statement.dialect;
    target.begin = statement.begin;
    target.size = statement.size;
    ShareSource(target);
  };
  if (auto* explain = std::get_if<ParsedExplain>(&statement.node)) share(*explain->statement);
  if (auto* prepare = std::get_if<ParsedPrepare>(&statement.node)) share(*prepare->statement);
  if (auto* cursor = std::get_if<ParsedDeclareCursor>(&statement.node)) share(*cursor->query);
  if (auto* names = std::get_if<NameStatementPtr>(&statement.node)) {
    if (const auto* schema = std::get_if<CreateSchema>(&(*names)->action))
      for (const auto& element : schema->elements) share(*element);
  }
}

// What the grammar has not seen of BEGIN and SET TRANSACTION. That of a query is looked for again when it is planned.
void AddAsOf(const std::vector<AsOfClause>& clauses, ParsedStatement& statement) {
  for (const AsOfClause& clause : clauses) {
    const bool is_here = clause.begin >= statement.begin && clause.begin < statement.begin + statement.size;
    if (!is_here || !clause.is_mode) continue;
    const ParsedOption mode{std::string(kAsOfMode), clause.time, true, int(clause.begin)};
    auto* const transaction = std::get_if<ParsedTransaction>(&statement.node);
    auto* const set = std::get_if<ParsedSet>(&statement.node);
    if (transaction) {
      transaction->modes.push_back(mode);
    } else if (set && set->kind == ParsedSet::Kind::kTransaction) {
      set->modes.push_back(mode);
    } else {
      statement.node = ParsedUnsupported{UnsupportedError("AS OF SYSTEM TIME in SET")};
      return;
    }
  }
}

StatusOr<std::vector<ParsedStatement>> ParseStatements(std::string_view query, const ParserLimits& limits,
                                                       Dialect dialect) {
  const std::optional<std::string> rewritten = RewriteRangeStatements(query);
  if (rewritten) query = *rewritten;
  auto source = std::make_shared<const std::string>(query);
  ASSIGN_OR_RETURN(const std::vector<AsOfClause> as_of, FindAsOf(query));
  const std::string without_as_of = as_of.empty() ? "" : WithoutAsOf(query, as_of);
  const std::string& text = as_of.empty() ? *source : without_as_of;
  std::optional<RawTree> tried(std::in_place, text, dialect);
  std::vector<size_t> explained;
  if (!tried->ok()) {
    std::string without_explain = text;
    ASSIGN_OR_RETURN(explained, HideExplainOfDdl(without_explain));
    if (!explained.empty()) tried.emplace(without_explain, dialect);
    const bool may_be_later = !tried->ok() && dialect == Dialect::k15;
    const std::vector<size_t> later = may_be_later ? FindLaterSyntax(without_explain) : std::vector<size_t>();
    if (!later.empty()) tried.emplace(without_explain, dialect, later);
  }
  const RawTree& raw = *tried;
  if (!raw.ok()) return NameLaterClause(text, raw.status());
  std::vector<ParsedStatement> out;
  for (int i = 0; i < list_length(raw.statements()); ++i) {
    const auto* statement = static_cast<const ::RawStmt*>(list_nth(raw.statements(), i));
    ParsedStatement& parsed = out.emplace_back();
    parsed.source = source;
    parsed.dialect = dialect;
    SetSpan(statement, parsed);
    PostgresTree tree(*source, std::string_view(*source).substr(parsed.begin, parsed.size), limits);
    parsed.node = tree.Statement(statement->stmt);
    if (!limits.in_routine && explained.empty() && tree.status().ok())
      parsed.node = AlterDatabaseOr(std::move(parsed.node));
    parsed.parameter_count = limits.in_routine ? 0 : tree.parameter_count();  // there, $1 is a variable
    const auto explain = std::ranges::lower_bound(explained, parsed.begin);
    if (explain != explained.end() && *explain < parsed.begin + parsed.size && tree.status().ok()) {
      auto inner = std::make_unique<ParsedStatement>();
      inner->node = std::move(parsed.node);
      parsed.node = ParsedExplain{std::move(inner), {}};
    }
    ShareSource(parsed);
    if (!as_of.empty()) AddAsOf(as_of, parsed);
    // Errors of the text itself end the whole query string; what we do not support, only its statement.
    if (!tree.status().ok() && tree.status().code() != Code::kUnimplemented) return tree.status();
  }
  tried.reset();  // the library parses one text at a time
  for (ParsedStatement& parsed : out) {
    const auto* const show = std::get_if<ParsedShow>(&parsed.node);
    if (show == nullptr || show->name != "jobs") continue;
    ASSIGN_OR_RETURN(std::vector<ParsedStatement> select, Parse("TABLE orrery.jobs", limits));
    parsed.node = std::move(select[0].node);
  }
  return out;
}

}  // namespace

StatusOr<std::vector<ParsedStatement>> Parse(std::string_view query, const ParserLimits& limits) {
  return Parse(query, limits, Dialect::k15);
}

StatusOr<std::vector<ParsedStatement>> Parse(std::string_view query, const ParserLimits& limits, Dialect dialect) {
  constexpr size_t kShortQueryBytes = size_t{16} << 10;
  RETURN_IF_ERROR(CheckQuery(query, limits));
  // The catalog takes an error in a stored text for a property of that text.
  if (query.size() <= kShortQueryBytes || limits.is_stored) return ParseStatements(query, limits, dialect);
  RETURN_IF_ERROR(CheckCommentNesting(query));
  return InterruptibleValue(query.size(), [&] { return ParseStatements(query, limits, dialect); });
}

StatusOr<ParsedExprPtr> ParseExpression(std::string_view text, const ParserLimits& limits) {
  const std::string query = "SELECT " + std::string(text);
  ParserLimits stored = limits;
  stored.is_stored = true;
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> statements, Parse(query, stored));
  auto* select = statements.size() == 1 ? std::get_if<ParsedSelectPtr>(&statements[0].node) : nullptr;
  if (!select || (*select)->targets.size() != 1 || !(*select)->from.empty())
    return Status(Code::kInvalidArgument, "42601", "not an expression: " + std::string(text));
  return std::move((*select)->targets[0].expr);
}

}  // namespace orrery::sql
