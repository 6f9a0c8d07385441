// LIKE and ILIKE: PostgreSQL documentation, section 9.7.1.
#include "orrery/base/work_limits.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/text/patterns.h"
#include "sql/types/text/unicode.h"
#include "sql/types/text/utf8.h"

namespace orrery::sql {
namespace {

Status BadEscape() {
  return Status(Code::kInvalidArgument, "22025", "LIKE pattern must not end with escape character");
}

// Greedy matching with one point of return per '%': linear in practice, quadratic at worst.
StatusOr<bool> Like(std::string_view text, std::string_view pattern) {
  size_t t = 0;
  size_t p = 0;
  size_t retry_text = 0;
  size_t retry_pattern = std::string_view::npos;
  while (true) {
    if (p < pattern.size() && pattern[p] == '%') {
      retry_pattern = ++p;
      retry_text = t;
      continue;
    }
    bool matched = false;
    if (p >= pattern.size()) {
      if (t >= text.size()) return true;
    } else if (t < text.size() && pattern[p] == '_') {
      t += Utf8CharBytes(text.substr(t));
      ++p;
      matched = true;
    } else {
      size_t literal = p;
      if (t < text.size() && pattern[p] == '\\' && ++literal >= pattern.size()) {
        return BadEscape();
      }
      if (t < text.size() && text[t] == pattern[literal]) {
        ++t;
        p = literal + 1;
        matched = true;
      }
    }
    if (matched) continue;
    if (retry_pattern == std::string_view::npos || retry_text >= text.size()) return false;
    constexpr size_t kShortAttemptBytes = 8;
    if (t > retry_text + kShortAttemptBytes) SpendWork(t - retry_text);
    retry_text += Utf8CharBytes(text.substr(retry_text));
    t = retry_text;
    p = retry_pattern;
  }
}

enum class Sense { kMatch, kNoMatch };
using LikeFunction = StatusOr<bool> (*)(std::string_view, std::string_view);
template <LikeFunction kLike, Sense kSense>
Status EvaluateLike(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const bool matched, kLike(a[0].as_bytes(), a[1].as_bytes()));
  *out = Datum::Bool(matched == (kSense == Sense::kMatch));
  return OkStatus();
}

size_t ByteLength(std::string_view bytes) { return bytes.size(); }

// like_escape: the pattern rewritten to use '\' instead of another escape character, which is one byte for bytea.
template <size_t (*kLength)(std::string_view)>
Status LikeEscape(EvalContext&, Args a, Datum* out) {
  const std::string_view pattern = a[0].as_bytes();
  const std::string_view escape = a[1].as_bytes();
  if (kLength(escape) > 1) {
    return Status(Code::kInvalidArgument, "22025", "invalid escape string")
        .WithHint("Escape string must be empty or one character.");
  }
  std::string result;
  for (size_t i = 0; i < pattern.size();) {
    if (!escape.empty() && pattern.substr(i).starts_with(escape)) {
      result += '\\';
      i += escape.size();
      if (i < pattern.size()) result += pattern[i++];
    } else {
      if (pattern[i] == '\\') result += '\\';
      result += pattern[i++];
    }
  }
  *out = Datum::Bytes(result);
  return OkStatus();
}

}  // namespace

StatusOr<bool> MatchLike(std::string_view text, std::string_view pattern) {
  return Like(text, pattern);
}
StatusOr<bool> MatchLikeIgnoringCase(std::string_view text, std::string_view pattern) {
  return Like(ToLowerText(text), ToLowerText(pattern));
}

void RegisterPatternFunctions(EvaluatorTable& table) {
  for (const char* prefix : {"text", "bpchar", "name", "bytea"}) {
    const std::string p(prefix);
    table.Add(p + "like", &EvaluateLike<&MatchLike, Sense::kMatch>);
    table.Add(p + "nlike", &EvaluateLike<&MatchLike, Sense::kNoMatch>);
    if (p == "bytea") continue;
    table.Add(p + "iclike", &EvaluateLike<&MatchLikeIgnoringCase, Sense::kMatch>);
    table.Add(p + "icnlike", &EvaluateLike<&MatchLikeIgnoringCase, Sense::kNoMatch>);
  }
  table.Add("like_escape", &LikeEscape<&Utf8Length>);
  table.Add("like_escape_bytea", &LikeEscape<&ByteLength>);
}

}  // namespace orrery::sql
