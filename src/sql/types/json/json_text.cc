#include "orrery/sql/types/json_text.h"

#include "sql/types/json/json_lexer.h"

namespace orrery::sql {

Status JsonTooDeep() {
  return Status(Code::kResourceExhausted, "54001", "stack depth limit exceeded")
      .WithHint("JSON may have " + std::to_string(kJsonDepthMax) + " arrays and objects within each other.");
}

// Goes from token to token. What may come next follows from where the parser stands and from the innermost array or
// object that is open, so that no function calls itself.
class JsonParser {
 public:
  JsonParser(JsonText& out, JsonText::Strings strings)
      : out_(out), lexer_(out.text_, strings == JsonText::Strings::kUnescaped) {}

  Status Run() {
    RETURN_IF_ERROR(Advance());
    while (true) {
      RETURN_IF_ERROR(Value());
      RETURN_IF_ERROR(Close());
      if (open_.empty()) break;
    }
    if (lexer_.token() != JsonToken::kEnd) return Unexpected("Expected end of input");
    return OkStatus();
  }

 private:
  using Kind = JsonNode::Kind;

  Status Advance() { return lexer_.Advance(); }
  Status Unexpected(std::string_view expected) const { return lexer_.Unexpected(expected); }

  void Add(Kind kind) {
    JsonNode& node = out_.nodes_.emplace_back();
    node.kind = kind;
    node.begin = uint32_t(lexer_.token_begin());
    node.end = uint32_t(lexer_.token_end());
    node.next = uint32_t(out_.nodes_.size());
    if ((kind != Kind::kString && kind != Kind::kKey) || !lexer_.has_escapes()) return;
    out_.places_.emplace_back(out_.unescaped_.size(), lexer_.unescaped().size());
    out_.unescaped_ += lexer_.unescaped();
    node.count = uint32_t(out_.places_.size());
  }

  // A value, up to the first scalar or empty container within it.
  Status Value() {
    while (true) {
      switch (lexer_.token()) {
        case JsonToken::kString: Add(Kind::kString); return Advance();
        case JsonToken::kNumber: Add(Kind::kNumber); return Advance();
        case JsonToken::kTrue: Add(Kind::kTrue); return Advance();
        case JsonToken::kFalse: Add(Kind::kFalse); return Advance();
        case JsonToken::kNull: Add(Kind::kNull); return Advance();
        case JsonToken::kArrayBegin:
          RETURN_IF_ERROR(Open(Kind::kArray));
          if (lexer_.token() == JsonToken::kArrayEnd) return OkStatus();
          break;
        case JsonToken::kObjectBegin:
          RETURN_IF_ERROR(Open(Kind::kObject));
          if (lexer_.token() == JsonToken::kObjectEnd) return OkStatus();
          if (lexer_.token() != JsonToken::kString) return Unexpected("Expected string or \"}\"");
          RETURN_IF_ERROR(Key());
          break;
        default: return Unexpected("Expected JSON value");
      }
      ++out_.nodes_[open_.back()].count;
    }
  }

  Status Open(Kind kind) {
    if (open_.size() >= kJsonDepthMax) return JsonTooDeep();
    open_.push_back(uint32_t(out_.nodes_.size()));
    Add(kind);
    return Advance();
  }

  Status Key() {
    if (lexer_.token() != JsonToken::kString) return Unexpected("Expected string");
    Add(Kind::kKey);
    RETURN_IF_ERROR(Advance());
    if (lexer_.token() != JsonToken::kColon) return Unexpected("Expected \":\"");
    return Advance();
  }

  // Ends what ends here. Afterwards either nothing is open, or the next value begins.
  Status Close() {
    while (!open_.empty()) {
      JsonNode& node = out_.nodes_[open_.back()];
      const bool is_array = node.kind == Kind::kArray;
      if (lexer_.token() == JsonToken::kComma && node.count > 0) {
        ++node.count;
        RETURN_IF_ERROR(Advance());
        return is_array ? OkStatus() : Key();
      }
      if (lexer_.token() != (is_array ? JsonToken::kArrayEnd : JsonToken::kObjectEnd)) {
        return Unexpected(is_array ? "Expected \",\" or \"]\"" : "Expected \",\" or \"}\"");
      }
      node.end = uint32_t(lexer_.token_end());
      node.next = uint32_t(out_.nodes_.size());
      open_.pop_back();
      RETURN_IF_ERROR(Advance());
    }
    return OkStatus();
  }

  JsonText& out_;
  JsonLexer lexer_;
  std::vector<uint32_t> open_;  // numbers of the arrays and objects around the present token
};

StatusOr<JsonText> JsonText::Parse(std::string_view text, Strings strings) {
  JsonText out;
  out.text_ = text;
  RETURN_IF_ERROR(JsonParser(out, strings).Run());
  return out;
}

std::string_view JsonText::String(const JsonNode& node) const {
  if (node.count == 0) return text_.substr(node.begin + 1, node.end - node.begin - 2);
  const auto& [begin, size] = places_[node.count - 1];
  return std::string_view(unescaped_).substr(begin, size);
}

void AppendJsonString(std::string_view text, std::string& out) {
  constexpr std::string_view kLetters = "\b\f\n\r\t\"\\";
  constexpr std::string_view kEscapes = "bfnrt\"\\";
  constexpr std::string_view kHex = "0123456789abcdef";
  out += '"';
  size_t copied = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (uint8_t(c) >= ' ' && c != '"' && c != '\\') continue;
    out += text.substr(copied, i - copied);
    copied = i + 1;
    out += '\\';
    if (const size_t known = kLetters.find(c); known != std::string_view::npos) {
      out += kEscapes[known];
    } else {
      out += "u00";
      out += kHex[uint8_t(c) >> 4];
      out += kHex[uint8_t(c) & 15];
    }
  }
  out += text.substr(copied);
  out += '"';
}

}  // namespace orrery::sql
