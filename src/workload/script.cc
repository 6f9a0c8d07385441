// A workload from the user's SQL, in a format that resembles pgbench's (docs/guide/simulation.md, "Your own SQL").
#include <algorithm>
#include <atomic>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "orrery/base/quoting.h"
#include "orrery/workload/workload.h"

namespace orrery::workload {
namespace {

struct ScriptCommand {
  enum class Kind : uint8_t { kSql, kSqlIntoVariables, kRandom, kUnique, kSleep };
  Kind kind = Kind::kSql;
  std::vector<std::string> tokens;  // of the statement, or the variable's name
  int64_t low = 0;
  int64_t high = 0;
};

struct ScriptSection {
  std::string name;
  int64_t weight = 0;  // 0: an invariant
  std::vector<ScriptCommand> commands;
};

size_t EndOfWord(std::string_view text, size_t at) {
  while (at < text.size() && (absl::ascii_isalnum(text[at]) || text[at] == '_' || uint8_t(text[at]) >= 0x80)) ++at;
  return at;
}

// The length of the token at the start of the text, or npos if it is unterminated. Comments, quoted text and backslash
// commands are single tokens.
size_t TokenLength(std::string_view text) {
  const auto through = [&](std::string_view end, size_t from) {
    const size_t at = text.find(end, from);
    return at == std::string_view::npos ? at : at + end.size();
  };
  if (text.starts_with("--") || text[0] == '\\') return std::min(text.find('\n'), text.size());
  if (text.starts_with("/*")) {
    for (size_t at = 0, depth = 0; at < text.size(); ++at) {
      const std::string_view pair = text.substr(at, 2);
      if (pair == "/*") ++depth;
      if (pair == "*/" && --depth == 0) return at + 2;
      if (pair == "/*" || pair == "*/") ++at;
    }
    return std::string_view::npos;
  }
  if (text.starts_with("E'") || text.starts_with("e'")) {
    for (size_t at = 2; at < text.size(); ++at) {
      if (text[at] == '\\' || text.substr(at, 2) == "''") ++at;
      else if (text[at] == '\'') return at + 1;
    }
    return std::string_view::npos;
  }
  if (text[0] == '\'' || text[0] == '"') return through(text.substr(0, 1), 1);
  if (text.starts_with("::")) return 2;
  const size_t end = EndOfWord(text, 1);
  if (text[0] == '$' && text.substr(end, 1) == "$") return through(text.substr(0, end + 1), end + 1);
  return text[0] == ':' || EndOfWord(text, 0) > 0 ? end : 1;
}

class ScriptParser {
 public:
  StatusOr<std::vector<ScriptSection>> Parse(std::string_view text) {
    int64_t line = 1;
    while (!text.empty()) {
      const size_t length = TokenLength(text);
      const std::string token(text.substr(0, length));
      const Status status = length > text.size() ? InvalidArgumentError("unterminated quote or comment") : Take(token);
      if (!status.ok()) return status.Annotate(absl::StrCat("line ", line));
      line += std::ranges::count(token, '\n');
      text.remove_prefix(length);
    }
    EndStatement(ScriptCommand::Kind::kSql);
    return std::move(sections_);
  }

 private:
  Status Take(const std::string& token) {
    if (token.starts_with("--") || token.starts_with("/*") || absl::ascii_isspace(token[0])) {
      if (!statement_.empty()) statement_.emplace_back(token == "\n" ? "\n" : " ");
    } else if (token.starts_with("\\transaction") || token.starts_with("\\invariant")) {
      return BeginSection(token);
    } else if (sections_.empty()) {
      return InvalidArgumentError("expected \\transaction NAME or \\invariant NAME");
    } else if (token[0] == '\\') {
      return TakeCommand(token);
    } else if (token == ";") {
      EndStatement(ScriptCommand::Kind::kSql);
    } else {
      statement_.push_back(token);
    }
    return OkStatus();
  }

  static std::vector<std::string> WordsOf(const std::string& line) {
    return absl::StrSplit(line.substr(0, line.find("--")), absl::ByAnyChar(" \t\r(),"), absl::SkipEmpty());
  }

  Status BeginSection(const std::string& line) {
    EndStatement(ScriptCommand::Kind::kSql);
    const std::vector<std::string> words = WordsOf(line);
    int32_t weight = 1;
    if (words[0] == "\\invariant" && words.size() > 1) {
      sections_.push_back({.name = std::string(absl::StripAsciiWhitespace(line.substr(words[0].size())))});
    } else if (words[0] == "\\transaction" &&
               (words.size() == 2 || (words.size() == 3 && absl::SimpleAtoi(words[2], &weight) && weight > 0))) {
      sections_.push_back({.name = words[1], .weight = weight});
    } else {
      return InvalidArgumentError("expected \\transaction NAME [WEIGHT] or \\invariant NAME");
    }
    return OkStatus();
  }

  Status TakeCommand(const std::string& line) {
    using Kind = ScriptCommand::Kind;
    const std::vector<std::string> words = WordsOf(line);
    if (!statement_.empty()) {
      EndStatement(Kind::kSqlIntoVariables);
      if (words.size() == 1 && words[0] == "\\gset") return OkStatus();
      return InvalidArgumentError("a statement ends with a semicolon or with \\gset");
    }
    std::vector<ScriptCommand>& commands = sections_.back().commands;
    int32_t low = 0;
    int32_t high = 0;
    if (words[0] == "\\set" && words.size() == 3 && words[2] == "unique") {
      commands.push_back({Kind::kUnique, {words[1]}});
    } else if (words[0] == "\\set" && words.size() == 5 && words[2] == "random" && absl::SimpleAtoi(words[3], &low) &&
               absl::SimpleAtoi(words[4], &high) && low <= high) {
      commands.push_back({Kind::kRandom, {words[1]}, low, high});
    } else if (words[0] == "\\sleep" && words.size() == 3 && absl::SimpleAtoi(words[1], &low) && low >= 0 &&
               words[2] == "ms") {
      commands.push_back({Kind::kSleep, {}, low});
    } else {
      return InvalidArgumentError(R"(expected \set NAME random(LOW, HIGH), \set NAME unique() or \sleep N ms)");
    }
    return OkStatus();
  }

  void EndStatement(ScriptCommand::Kind kind) {
    if (!statement_.empty()) sections_.back().commands.push_back({kind, std::exchange(statement_, {})});
  }

  std::vector<ScriptSection> sections_;
  std::vector<std::string> statement_;
};

class ScriptWorkload final : public Workload {
 public:
  ScriptWorkload(std::string schema, std::vector<ScriptSection> sections)
      : schema_(std::move(schema)), sections_(std::move(sections)) {
    for (const ScriptSection& section : sections_) total_weight_ += section.weight;
  }

  std::vector<std::string> Setup() const override { return {schema_}; }

  void Transact(Client& client) override {
    auto section = sections_.begin();
    for (int64_t left = client.Random(1, total_weight_); left > section->weight; ++section) left -= section->weight;
    client.Name("\"" + section->name + "\"");
    Variables variables;
    for (const ScriptCommand& command : section->commands) Run(command, client, variables);
    // Constraints and RAISE are how an application's schema refuses a transaction.
    for (const char* prefix : {"23", "P0001"}) client.Tolerate(prefix, "REFUSED");
  }

  std::vector<Invariant> Invariants() const override {
    std::vector<Invariant> invariants;
    for (const ScriptSection& section : sections_) {
      if (section.weight == 0) invariants.push_back({section.name, Expand(section.commands[0], {})});
    }
    return invariants;
  }

 private:
  using Variables = std::map<std::string, std::string>;  // from ":name" to a literal

  static std::string Literal(const std::optional<std::string>& value) {
    if (!value) return "NULL";
    if (int64_t number = 0; absl::SimpleAtoi(*value, &number) && std::to_string(number) == *value) {
      return number < 0 ? "(" + *value + ")" : *value;
    }
    return QuotedText(*value);
  }

  static std::string Expand(const ScriptCommand& command, const Variables& variables) {
    std::string sql;
    for (const std::string& token : command.tokens) {
      const auto variable = variables.find(token);
      sql += variable == variables.end() ? token : variable->second;
    }
    return sql;
  }

  void Run(const ScriptCommand& command, Client& client, Variables& variables) {
    using Kind = ScriptCommand::Kind;
    if (command.kind == Kind::kSleep) return client.Sleep(command.low * 1ms);
    if (command.kind == Kind::kRandom || command.kind == Kind::kUnique) {
      const int64_t value = command.kind == Kind::kRandom ? client.Random(command.low, command.high) : ++last_unique_;
      variables[":" + command.tokens[0]] = Literal(std::to_string(value));
      return;
    }
    const Rows rows = client.Query(Expand(command, variables));
    if (command.kind == Kind::kSql) return;
    if (rows.empty()) return client.Refuse("NO_ROW");
    if (rows.size() > 1) return client.Fail({Code::kInvalidArgument, "21000", "more than one row for \\gset"});
    for (size_t i = 0; i < rows.columns.size(); ++i) variables[":" + rows.columns[i]] = Literal(rows.cells[i]);
  }

  const std::string schema_;
  const std::vector<ScriptSection> sections_;
  int64_t total_weight_ = 0;
  std::atomic<int64_t> last_unique_{0};
};

}  // namespace

StatusOr<std::unique_ptr<Workload>> ParseScript(const ScriptSource& source) {
  ASSIGN_OR_RETURN(std::vector<ScriptSection> sections, ScriptParser().Parse(source.script));
  for (const ScriptSection& section : sections) {
    if (section.commands.empty()) return InvalidArgumentError("\"" + section.name + "\" has no statement");
    if (section.weight == 0 && (section.commands.size() > 1 || section.commands[0].kind != ScriptCommand::Kind::kSql)) {
      return InvalidArgumentError("the invariant \"" + section.name + "\" must be a single query");
    }
  }
  const auto invariants = std::ranges::count(sections, 0, &ScriptSection::weight);
  if (invariants == 0 || invariants == std::ssize(sections)) {
    return InvalidArgumentError("a workload needs at least one \\transaction and one \\invariant");
  }
  return std::make_unique<ScriptWorkload>(source.schema, std::move(sections));
}

}  // namespace orrery::workload
