#include "sql/parser/plpgsql_reader.h"

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/parser.h"
#include "sql/parser/text_tokens.h"

namespace orrery::sql {

namespace {

constexpr size_t kPlBodyBytesMax = size_t{16} << 20;
// With the trees and plans that are built from them.
constexpr uint64_t kPlSymbolBytes = 3 * sizeof(PlToken);
constexpr uint64_t kPlWordBytes = kPlSymbolBytes + sizeof(ParsedExpr);
constexpr uint64_t kPlQueryBytes = 2048;
constexpr size_t kPlNameBytesMax = 63;

// Sets the token's kind and text, and returns its size. Precondition: `rest` does not begin with space.
size_t ReadPlToken(std::string_view rest, PlToken& out) {
  const TextToken token = NextTextToken(rest);
  size_t size = token.text.size();
  out.kind = token.kind == TextToken::Kind::kString ? PlToken::Kind::kString : PlToken::Kind::kSymbol;
  for (const std::string_view pair : {":=", "..", "<<", ">>", "::", "=>"})
    if (rest.starts_with(pair)) size = 2;
  out.text = rest.substr(0, size);
  if (token.kind == TextToken::Kind::kWord && (rest[0] < '0' || rest[0] > '9')) {
    out.kind = PlToken::Kind::kWord;
    std::ranges::transform(out.text, out.text.begin(), LowerAscii);
  } else if (rest[0] == '"') {
    out.kind = PlToken::Kind::kQuoted;
    out.text.clear();
    for (size = 1; size < rest.size(); ++size) {
      if (rest[size] == '"' && !rest.substr(++size).starts_with('"')) break;
      out.text += rest[size];
    }
  }
  if (out.is_name() && out.text.size() > kPlNameBytesMax) {
    size_t cut = kPlNameBytesMax;
    while (cut > 0 && (out.text[cut] & 0xC0) == 0x80) --cut;
    out.text.resize(cut);
  }
  return size;
}

}  // namespace

PlProgram::Found PlProgram::Find(int scope, std::span<const std::string> name) const {
  int qualified = kPlNone;
  for (int at = scope; at != kPlNone && !name.empty(); at = names[at].outer) {
    const PlName& entry = names[at];
    if (entry.variable == kPlNone) {
      if (qualified != kPlNone && entry.name == name[0]) return {qualified, 2};
      qualified = kPlNone;
    } else if (name.size() > 1 && entry.name == name[1] && qualified == kPlNone) {
      qualified = entry.variable;
    }
  }
  for (int at = scope; at != kPlNone && !name.empty(); at = names[at].outer) {
    if (names[at].variable != kPlNone && names[at].name == name[0]) return {names[at].variable, 1};
  }
  return {};
}

PlReader::PlReader(std::string_view body, const PlSignature& signature) : body_(body), dialect_(signature.dialect) {
  int line = 1;
  if (body.size() > kPlLargeBodyBytes) budget_ = signature.budget;
  Status charged;
  for (size_t at = 0; at < body.size() && body.size() <= kPlBodyBytesMax && charged.ok();) {
    const TextToken token = NextTextToken(body.substr(at));
    size_t size = token.text.size();
    if (token.kind != TextToken::Kind::kSpace) {
      PlToken& added = tokens_.emplace_back();
      size = ReadPlToken(body.substr(at), added);
      added.begin = at;
      added.end = at + size;
      added.line = line;
      if (budget_) charged = budget_(size + (added.kind == PlToken::Kind::kSymbol ? kPlSymbolBytes : kPlWordBytes));
    }
    line += int(std::ranges::count(body.substr(at, size), '\n'));
    at += size;
  }
  tokens_.push_back({PlToken::Kind::kEnd, "", body.size(), body.size(), line});
  if (body.size() > kPlBodyBytesMax) Fail("the body of a routine cannot exceed 16 MB", "54000");
  AddName(signature.name, kPlNone);
  if (!charged.ok()) Fail(charged);
  for (const std::string& name : signature.parameters) {
    const int variable = AddVariable({.name = name});
    AddName("$" + std::to_string(variable + 1), variable);
  }
  for (const std::string& name : signature.implicit) AddVariable({.name = name});
}

const PlToken& PlReader::Next() {
  const PlToken& token = Peek();
  if (!AtEnd()) ++next_;
  return token;
}

void PlReader::Seek(size_t position) {
  if (ok()) next_ = position;
}

bool PlReader::At(Words words) const {
  return std::ranges::any_of(words, [&](std::string_view word) { return Peek().Is(word); });
}

bool PlReader::Take(std::string_view word) {
  if (!Peek().Is(word)) return false;
  ++next_;
  return true;
}

void PlReader::Expect(std::string_view word) {
  if (!Take(word)) FailHere();
}

std::string PlReader::TakeName() {
  if (!Peek().is_name() || Peek().text.empty()) FailHere();
  return Next().text;
}

std::vector<std::string> PlReader::TakeDottedName() {
  std::vector<std::string> names{TakeName()};
  while (Take(".")) names.push_back(TakeName());
  return names;
}

// Constants on consecutive lines are one.
std::string PlReader::TakeString() {
  if (Peek().kind != PlToken::Kind::kString) FailHere();
  const size_t begin = Peek().begin;
  size_t end = begin;
  while (Peek().kind == PlToken::Kind::kString) end = Next().end;
  const auto constant = ParseExpression(Text(begin, end));
  if (!constant.ok()) Fail(constant.status());
  return constant.ok() ? (*constant)->text : "";
}

std::string PlReader::TakeText(Words ends) {
  const size_t begin = Peek().begin;
  size_t end = begin;
  int parentheses = 0;
  for (; ok() && (parentheses > 0 || !At(ends)); end = Next().end) {
    if (At({"(", "["})) ++parentheses;
    if (At({")", "]"}) && --parentheses < 0) FailHere("mismatched parentheses");
    if (!AtEnd() && !At({";"})) continue;
    if (parentheses > 0) FailHere("mismatched parentheses");
    std::string expected(*ends.begin());
    std::ranges::transform(expected, expected.begin(),
                           [](char c) { return c >= 'a' && c <= 'z' ? char(c - 'a' + 'A') : c; });
    Fail("missing \"" + expected + "\" at end of SQL expression");
  }
  if (begin == end) FailHere("missing expression");
  return Text(begin, end);
}

int PlReader::AddExpression(const std::string& text) {
  const int query = AddQuery(text, "SELECT ");
  program_.queries[query].is_expression = true;
  return query;
}

int PlReader::AddQuery(const std::string& text, std::string_view prefix) {
  program_.queries.push_back({.text = text, .parsed = nullptr, .scope = scope_});
  if (const Status charged = budget_ ? budget_(kPlQueryBytes) : OkStatus(); !charged.ok()) Fail(charged);
  if (ok()) {
    auto parsed = Parse(std::string(prefix) + text, {.in_routine = true}, dialect_);
    if (!parsed.ok()) Fail(parsed.status());
    else if (parsed->size() != 1) FailHere();
    else program_.queries.back().parsed = std::make_shared<ParsedStatement>(std::move(parsed->front()));
  }
  return int(program_.queries.size()) - 1;
}

int PlReader::AddVariable(PlVariable variable) {
  const int number = int(program_.variables.size());
  variable.scope = scope_;
  if (!variable.name.empty()) AddName(variable.name, number);
  program_.variables.push_back(std::move(variable));
  return number;
}

void PlReader::AddName(std::string name, int variable) {
  constexpr size_t kNamesMax = 20000;  // they are searched one by one
  if (program_.names.size() >= kNamesMax) Fail("too many variables and blocks in one routine", "54000");
  program_.names.push_back({std::move(name), variable, scope_});
  scope_ = int(program_.names.size()) - 1;
}

void PlReader::Fail(const std::string& message, std::string_view sqlstate) {
  Fail(Status(Code::kInvalidArgument, sqlstate, message));
}

void PlReader::Fail(const Status& status) {
  if (!ok()) return;
  ErrorFields fields = status.fields();
  fields.position = 0;
  const std::string name = program_.names.empty() ? "" : program_.names[0].name;
  fields.where = "compilation of PL/pgSQL function \"" + name + "\" near line " + std::to_string(Peek().line);
  status_ = status.WithFields(std::move(fields));
  next_ = tokens_.size() - 1;
}

void PlReader::FailHere(const std::string& message) {
  Fail(message + (AtEnd() ? " at end of input" : " at or near \"" + Text(Peek().begin, Peek().end) + "\""));
}

std::string_view StandardBodyOf(std::string_view statement) {
  PlReader in(statement, {});
  bool has_parameters = false;
  for (int depth = 0; !in.AtEnd(); in.Next()) {
    if (in.At({"("})) ++depth;
    if (in.At({")"}) && --depth == 0) has_parameters = true;
    if (depth == 0 && has_parameters && (in.At({"return"}) || (in.At({"begin"}) && in.Peek(1).Is("atomic")))) break;
  }
  return statement.substr(in.Peek().begin);
}

StatusOr<PlProgram> ParseSqlBody(std::string_view body, const PlSignature& signature) {
  PlReader in(body, signature);
  RETURN_IF_ERROR(in.status());
  std::string text(body);
  const auto blank = [&](const PlToken& token) {
    text.replace(token.begin, token.end - token.begin, token.end - token.begin, ' ');
  };
  const bool is_atomic = in.At({"begin"}) && in.Peek(1).Is("atomic");
  for (int i = 0; i < 2 && is_atomic; ++i) blank(in.Next());
  for (bool starts = true; !in.AtEnd();) {
    const PlToken& token = in.Next();
    if (starts && token.Is("return")) text.replace(token.begin, token.text.size(), "SELECT");
    if (is_atomic && in.AtEnd()) blank(token);
    starts = token.Is(";");
  }
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> statements, Parse(text, {.in_routine = true}, signature.dialect));
  PlProgram program = std::move(in.program());
  program.conflict = VariableConflict::kUseColumn;
  const bool has_result = signature.has_outputs || signature.returns == PlSignature::Returns::kValue ||
                          signature.returns == PlSignature::Returns::kSet;
  for (ParsedStatement& parsed : statements) {
    PlStatement& statement = program.block.body.emplace_back();
    statement.kind =
        has_result && &parsed == &statements.back() ? PlStatement::Kind::kResult : PlStatement::Kind::kPerform;
    statement.query = int(program.queries.size());
    statement.line = statement.query + 1;
    if (program.queries.size() < signature.by_ids.size())
      parsed.by_ids = std::make_shared<const std::string>(signature.by_ids[program.queries.size()]);
    const auto shared = std::make_shared<ParsedStatement>(std::move(parsed));
    program.queries.push_back({std::string(shared->text()), shared, in.scope()});
  }
  return program;
}

}  // namespace orrery::sql
