#include "class_parser.h"

#include <algorithm>
#include <cctype>
#include <string_view>
#include <utility>

namespace tidy {
namespace {

struct Token {
  std::string_view text;
  int line = 0;
};

// The tokens of a declaration before its body or initializer, without attributes and template arguments. A parameter
// list is reduced to the token "()".
using Head = std::vector<std::string_view>;

bool IsWordCharacter(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }

bool IsWord(std::string_view token) { return !token.empty() && IsWordCharacter(token.front()); }

bool IsMacro(std::string_view token) {
  return token.find('_') != std::string_view::npos && token.front() != '_' &&
         std::ranges::none_of(token, [](char c) { return std::islower(static_cast<unsigned char>(c)) != 0; });
}

bool Contains(const Head& head, std::string_view token) { return std::ranges::find(head, token) != head.end(); }

// Omits preprocessor directives.
std::vector<Token> Tokenize(std::string_view code) {
  std::vector<Token> tokens;
  int line = 1;
  bool in_directive = false;
  for (size_t at = 0, length = 1; at < code.size(); at += length) {
    const char c = code[at];
    length = code.substr(at, 2) == "::" ? 2 : 1;
    while (IsWordCharacter(c) && at + length < code.size() && IsWordCharacter(code[at + length])) ++length;
    if (c == '#') in_directive = true;
    if (c == '\n') {
      ++line;
      in_directive = in_directive && code[at - 1] == '\\';
    }
    if (in_directive || std::isspace(static_cast<unsigned char>(c)) != 0) continue;
    tokens.push_back({code.substr(at, length), line});
  }
  return tokens;
}

// Returns the names in head[from, to). Commas separate them.
std::vector<std::string> Names(const Head& head, size_t from, size_t to) {
  static const Head kKeywords = {"public", "protected", "private", "virtual", "final", "typename"};
  std::vector<std::string> names(1);
  for (size_t i = from; i < to; ++i) {
    if (head[i] == ",") {
      names.emplace_back();
    } else if (!Contains(kKeywords, head[i])) {
      names.back() += head[i];
    }
  }
  return names;
}

class Parser {
 public:
  Parser(const File& file, std::vector<Class>& classes)
      : path_(file.path), tokens_(Tokenize(file.code)), classes_(classes) {}

  // Reads declarations up to and including the brace that closes the scope. `prefix` is empty or ends with "::".
  void ParseScope(const std::string& prefix, std::optional<size_t> owner) {
    while (!AtEnd() && !Accept("}")) ParseDeclaration(prefix, owner);
  }

 private:
  bool AtEnd() const { return next_ == tokens_.size(); }
  std::string_view Peek() const { return AtEnd() ? std::string_view() : tokens_[next_].text; }

  bool Accept(std::string_view text) {
    if (Peek() != text) return false;
    ++next_;
    return true;
  }

  // Skips one token, or everything up to the matching bracket if the token opens one.
  void Skip() {
    for (int depth = 0; !AtEnd();) {
      const std::string_view token = tokens_[next_++].text;
      if (token == "(" || token == "[" || token == "{") ++depth;
      if (token == ")" || token == "]" || token == "}") --depth;
      if (depth <= 0) return;
    }
  }

  void SkipTemplateArguments() {
    for (int depth = 0; !AtEnd() && Peek() != ";";) {
      if (Peek() == "<") ++depth;
      if (Peek() == ">") --depth;
      Skip();
      if (depth == 0) return;
    }
  }

  void SkipStatement() {
    while (!AtEnd() && Peek() != "}" && !Accept(";")) Skip();
  }

  void ReadOperatorName() {
    if (Peek() == "(") Skip();
    while (!AtEnd() && Peek() != "(" && Peek() != ";") ++next_;
  }

  void ReadParentheses(Head& head) {
    static const Head kSpecifiers = {"alignas", "decltype", "noexcept", "explicit", "requires", "__attribute__"};
    const std::string_view first = next_ + 1 < tokens_.size() ? tokens_[next_ + 1].text : "";
    Skip();
    if (first == "*" && !Contains(head, "()")) {
      head.emplace_back("(*)");
    } else if (!head.empty() && !Contains(kSpecifiers, head.back())) {
      head.emplace_back("()");
    } else if (!head.empty()) {
      head.pop_back();
    }
  }

  Head ReadHead() {
    static const Head kEnds = {";", "{", "}", "="};
    static const Head kAccess = {"public", "protected", "private"};
    Head head;
    while (!AtEnd()) {
      const std::string_view token = Peek();
      const bool in_member_initializers = Contains(head, "()") && Contains(head, ":");
      if (token == "{" && in_member_initializers && IsWord(head.back())) {
        Skip();
        head.emplace_back("{}");
      } else if (Contains(kEnds, token)) {
        break;
      } else if (token == "(") {
        ReadParentheses(head);
      } else if (token == "<") {
        SkipTemplateArguments();
      } else if (token == "[" || token == "template") {
        Skip();
      } else if (IsMacro(token)) {
        Skip();
        if (Peek() == "(") Skip();
      } else if (Accept("operator")) {
        ReadOperatorName();
        head.push_back(token);
      } else if (head.size() == 1 && Contains(kAccess, head.front()) && Accept(":")) {
        head.clear();
      } else {
        head.push_back(token);
        ++next_;
      }
    }
    return head;
  }

  void ParseDeclaration(const std::string& prefix, std::optional<size_t> owner) {
    static const Head kClassKeys = {"class", "struct", "union"};
    const Head head = ReadHead();
    const auto key = std::ranges::find_first_of(head, kClassKeys);
    if (Contains(head, "using")) {
      ParseAlias(head, prefix, owner);
    } else if (Contains(head, "()")) {
      ParseFunction(head, owner);
    } else if (Contains(head, "namespace") && Accept("{")) {
      const std::string name = Names(head, head.front() == "inline" ? 2 : 1, head.size()).front();
      ParseScope(name.empty() ? prefix : prefix + name + "::", std::nullopt);
    } else if (Contains(head, "extern") && Accept("{")) {
      ParseScope(prefix, std::nullopt);
    } else if (key != head.end() && !Contains(head, "enum") && Accept("{")) {
      ParseClass(Head(key + 1, head.end()), prefix, owner);
    } else if (Peek() == "{") {
      Skip();
    } else {
      if (owner && Contains(head, "friend")) {
        const size_t name = key == head.end() ? 1 : key - head.begin() + 1;
        classes_[*owner].friends.push_back(Names(head, name, head.size()).front());
      }
      SkipStatement();
    }
  }

  Class& AddClass(std::string name) {
    Class& added = classes_.emplace_back();
    added.name = std::move(name);
    added.path = path_;
    added.line = tokens_[next_ - 1].line;
    return added;
  }

  void ParseClass(const Head& head, const std::string& prefix, std::optional<size_t> owner) {
    const size_t colon = std::ranges::find(head, ":") - head.begin();
    const std::string name = Names(head, 0, colon).front();
    Class& added = AddClass(prefix + (name.empty() ? "(unnamed)" : name));
    added.enclosing = owner;
    if (colon < head.size()) added.bases = Names(head, colon + 1, head.size());
    ParseScope(added.name + "::", classes_.size() - 1);
  }

  void ParseAlias(const Head& head, const std::string& prefix, std::optional<size_t> owner) {
    const bool renames = Accept("=");
    const Head target = renames ? ReadHead() : Head(head.begin() + 1, head.end());
    // In a class, a using-declaration names a member of a base and not a new type.
    if (renames || !owner) {
      Class& added = AddClass(prefix + std::string(head.back()));
      added.is_alias = true;
      added.bases = Names(target, 0, target.size());
    }
    SkipStatement();
  }

  void ParseFunction(const Head& head, std::optional<size_t> owner) {
    static const Head kNotMethods = {"friend", "typedef", "static_assert", "(*)"};
    const bool deleted = Accept("=") && Peek() == "delete";
    if (Peek() == "{") {
      Skip();
    } else {
      SkipStatement();
    }
    if (!owner || deleted || std::ranges::find_first_of(head, kNotMethods) != head.end()) return;
    const std::string_view name = Contains(head, "~") ? "~" : *(std::ranges::find(head, "()") - 1);
    classes_[*owner].methods.push_back({std::string(name), Contains(head, "override") || Contains(head, "final")});
  }

  const std::string path_;
  const std::vector<Token> tokens_;
  std::vector<Class>& classes_;
  size_t next_ = 0;
};

}  // namespace

void ParseClasses(const File& file, std::vector<Class>& classes) { Parser(file, classes).ParseScope("", std::nullopt); }

}  // namespace tidy
