#include "sql/parser/later_keywords.h"

#include <initializer_list>
#include <string>
#include <utility>

#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

bool IsAmong(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

class LaterSyntaxFinder {
 public:
  std::vector<size_t> Find(std::string_view text) && {
    constexpr size_t kKeywordBytesMax = 16;
    for (size_t at = 0; at < text.size();) {
      const std::string_view rest = text.substr(at);
      TextToken token = NextTextToken(rest);
      if (rest.starts_with("::") || rest.starts_with(":=")) token.text = rest.substr(0, 2);
      if (token.kind != TextToken::Kind::kSpace) {
        Token next{.text = std::string(token.text.substr(0, kKeywordBytesMax)), .offset = at};
        std::ranges::transform(next.text, next.text.begin(), LowerAscii);
        next.ends_operand = token.kind != TextToken::Kind::kOther || IsAmong(next.text.substr(0, 1), {")", "]", "\""});
        Visit(next);
        before_previous_ = std::exchange(previous_, std::move(next));
      }
      at += token.text.size();
    }
    std::ranges::sort(found_);
    return std::move(found_);
  }

 private:
  struct Token {
    std::string text;  // in lower case
    size_t offset = 0;
    bool ends_operand = false;
  };
  // The arguments of a function such as JSON_OBJECT, or the columns of JSON_TABLE.
  struct Call {
    size_t depth = 0;
    std::vector<size_t> keywords;
    bool has_clause = false;  // something that an ordinary call cannot contain
  };

  void Visit(const Token& token) {
    if (IsKeywordAfterPrevious(token.text)) found_.push_back(token.offset);
    if (token.text == "(" || token.text == "[") return Open(token);
    if (token.text == ")" || token.text == "]") return Close();
    if (!IsInCall()) return;
    Call& call = calls_.back();
    call.has_clause = call.has_clause || StartsClause(token.text);
    const bool is_name = token.text.starts_with("json_") || IsAmong(token.text, {"system_user", "merge_action"});
    if (IsLaterKeyword(token.text) && !is_name) call.keywords.push_back(token.offset);
  }

  bool IsKeywordAfterPrevious(std::string_view word) const {
    const std::string& previous = previous_.text;
    if (word == "json") return previous == "is" || (previous == "not" && before_previous_.text == "is");
    if (word == "scalar") return previous == "json";
    if (word == "keys") return previous == "unique";
    return IsAmong(word, {"source", "target"}) && previous == "by" && before_previous_.text == "matched";
  }

  bool StartsClause(std::string_view word) const {
    if (word == "value") return previous_.ends_operand;
    if (word == "json") return previous_.text == "format";
    return IsAmong(word,
                   {":", "columns", "on", "passing", "quotes", "returning", "select", "table", "with", "without"}) ||
           (word == "values" && previous_.text == "(");
  }

  bool IsInCall() const { return !calls_.empty() && calls_.back().depth == depth_; }

  void Open(const Token& bracket) {
    const bool is_columns = IsInCall() && previous_.text == "columns";
    const bool is_function = previous_.text.starts_with("json") && IsLaterKeyword(previous_.text);
    ++depth_;
    if (bracket.text != "(" || before_previous_.text == ".") return;
    if (previous_.text == "xmlserialize") serialize_depths_.push_back(depth_);
    if (is_function || is_columns) calls_.push_back({depth_, {previous_.offset}, is_columns});
  }

  void Close() {
    if (!serialize_depths_.empty() && serialize_depths_.back() == depth_) {
      if (previous_.text == "indent") found_.push_back(previous_.offset);
      serialize_depths_.pop_back();
    }
    if (IsInCall()) {
      const Call& call = calls_.back();
      if (call.has_clause) found_.insert(found_.end(), call.keywords.begin(), call.keywords.end());
      calls_.pop_back();
    }
    if (depth_ > 0) --depth_;
  }

  Token previous_;
  Token before_previous_;
  size_t depth_ = 0;  // of brackets
  std::vector<Call> calls_;
  std::vector<size_t> serialize_depths_;
  std::vector<size_t> found_;
};

}  // namespace

std::vector<size_t> FindLaterSyntax(std::string_view text) { return LaterSyntaxFinder().Find(text); }

}  // namespace orrery::sql
