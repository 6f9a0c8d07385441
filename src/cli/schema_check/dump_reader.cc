#include "cli/schema_check/dump_reader.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <utility>

namespace orrery::cli {

bool DumpReader::HasMore() {
  if (!rest_.empty()) return true;
  if (!std::getline(in_, line_)) return false;
  ++line_number_;
  rest_ = line_ += '\n';
  return true;
}

std::string DumpReader::Take(size_t bytes) {
  std::string taken(rest_.substr(0, bytes));
  rest_.remove_prefix(taken.size());
  return taken;
}

std::string DumpReader::TakeEnclosed(size_t opening_bytes, const std::string& closing, bool has_escapes) {
  std::string token = Take(opening_bytes);
  for (int depth = 1; depth > 0 && HasMore();) {
    const bool is_escape = has_escapes && (rest_[0] == '\\' || rest_.starts_with("''"));
    const bool nests = closing == "*/" && rest_.starts_with("/*");
    const bool closes = !is_escape && rest_.starts_with(closing);
    depth += int{nests} - int{closes};
    token += Take(closes ? closing.size() : is_escape || nests ? 2 : 1);
  }
  return token;
}

std::string DumpReader::TakeToken() {
  const auto is_word = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '_' || c >= 0x80; };
  if (rest_.starts_with("--") || rest_[0] == '\\') return Take(rest_.size());
  if (rest_.starts_with("/*")) return TakeEnclosed(2, "*/", false);
  if (rest_.starts_with("E'") || rest_.starts_with("e'")) return TakeEnclosed(2, "'", true);
  if (rest_[0] == '\'' || rest_[0] == '"') return TakeEnclosed(1, {rest_[0]}, false);
  if (rest_[0] == '$') {
    const auto end = size_t(std::find_if_not(rest_.begin() + 1, rest_.end(), is_word) - rest_.begin());
    return rest_[end] == '$' ? TakeEnclosed(end + 1, std::string(rest_.substr(0, end + 1)), false) : Take(1);
  }
  const auto* const end = std::ranges::find_if_not(rest_, [&](unsigned char c) { return is_word(c) || c == '$'; });
  return Take(std::max<size_t>(1, size_t(end - rest_.begin())));
}

std::optional<DumpStatement> DumpReader::Next() {
  DumpStatement out;
  int depth = 0;  // of parentheses, CASE and BEGIN ATOMIC
  bool has_data = false;
  for (std::string previous; HasMore();) {
    if (out.text.empty()) out.line = line_number_;
    const std::string token = TakeToken();
    if (token[0] == '\\' || (token == ";" && out.text.empty())) continue;
    if (absl::ascii_isspace(uint8_t(token[0])) || token.starts_with("--") || token.starts_with("/*")) {
      if (!out.text.empty()) out.text += token;
      continue;
    }
    if (token == ";" && depth <= 0) break;
    std::string word = absl::AsciiStrToLower(token);
    if (out.text.empty()) out.verb = word;
    out.text += token;
    if (word == "(" || word == "case" || (word == "atomic" && previous == "begin")) ++depth;
    if (word == ")" || word == "end") --depth;
    has_data |= out.verb == "copy" && word == "stdin";
    previous = std::move(word);
  }
  while (has_data && HasMore()) has_data = !std::exchange(rest_, {}).starts_with("\\.");
  if (out.text.empty()) return std::nullopt;
  return out;
}

}  // namespace orrery::cli
