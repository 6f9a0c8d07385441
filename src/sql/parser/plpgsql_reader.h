// PlReader gives the PL/pgSQL parser its tokens, and adds variables and embedded SQL to the program. After the first
// error it stays at the end of the input, so that all loops of the parser end. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/parser/plpgsql.h"

namespace orrery::sql {

struct PlToken {
  enum class Kind : uint8_t { kWord, kQuoted, kString, kSymbol, kEnd };
  Kind kind = Kind::kEnd;
  std::string text;  // a word in lower case, an identifier without its quotes
  size_t begin = 0, end = 0;
  int line = 1;

  bool Is(std::string_view word) const { return (kind == Kind::kWord || kind == Kind::kSymbol) && text == word; }
  bool is_name() const { return kind == Kind::kWord || kind == Kind::kQuoted; }
};

class PlReader {
 public:
  using Words = std::initializer_list<std::string_view>;
  // Declares the signature's variables. `body` must outlive the reader.
  PlReader(std::string_view body, const PlSignature& signature);

  const PlToken& Peek(size_t ahead = 0) const { return tokens_[std::min(next_ + ahead, tokens_.size() - 1)]; }
  const PlToken& Next();
  bool AtEnd() const { return Peek().kind == PlToken::Kind::kEnd; }
  bool At(Words words) const;
  bool Take(std::string_view word);
  void Expect(std::string_view word);
  std::string TakeName();
  std::vector<std::string> TakeDottedName();
  std::string TakeString();
  // The text up to the first of `ends` that is outside parentheses. Does not consume that word.
  std::string TakeText(Words ends);
  std::string Text(size_t begin, size_t end) const { return std::string(body_.substr(begin, end - begin)); }
  size_t position() const { return next_; }
  void Seek(size_t position);

  int TakeExpression(Words ends) { return AddExpression(TakeText(ends)); }
  int AddExpression(const std::string& text);
  int AddQuery(const std::string& text, std::string_view prefix = "");
  int AddVariable(PlVariable variable);
  void AddName(std::string name, int variable);
  int scope() const { return scope_; }
  void set_scope(int scope) { scope_ = scope; }
  PlProgram& program() { return program_; }

  void Fail(const std::string& message, std::string_view sqlstate = "42601");
  void Fail(const Status& status);
  void FailHere(const std::string& message = "syntax error");
  bool ok() const { return status_.ok(); }
  const Status& status() const { return status_; }

 private:
  std::string_view body_;
  Dialect dialect_;
  std::vector<PlToken> tokens_;  // the last one is kEnd
  size_t next_ = 0;
  PlProgram program_;
  int scope_ = kPlNone;
  Status status_;
  PlBudget budget_;  // null if the body is small
};

}  // namespace orrery::sql
