#include "orrery/sql/parser/hidden_passwords.h"

#include <algorithm>
#include <cstring>
#include <iterator>

#include "sql/parser/text_tokens.h"

namespace orrery::sql {
namespace {

constexpr std::string_view kHidden = "'********'";
constexpr std::string_view kPassword = "password";
constexpr std::string_view kLdapPassword = "ldapbindpasswd";
constexpr std::string_view kAfterScheme = "://";

template <size_t kCount>
bool IsOneOf(std::string_view word, const std::string_view (&words)[kCount]) {
  return std::any_of(std::begin(words), std::end(words), [&](std::string_view w) { return EqualsLower(word, w); });
}

// Where the next "password" begins, in either case; npos: nowhere. Looks for its rarest letter.
size_t FindPassword(std::string_view text, size_t from) {
  constexpr size_t kBefore = 4;  // letters before the w
  for (size_t at = from + kBefore; at < text.size(); ++at) {
    if (text[at] != 'w' && text[at] != 'W') continue;
    if (EqualsLower(text.substr(at - kBefore, kPassword.size()), kPassword)) return at - kBefore;
  }
  return std::string_view::npos;
}

// A placeholder of format(), unlike the wildcard of LIKE.
bool BeginsPlaceholder(std::string_view text) {
  return text.size() > 1 && text[0] == '%' && std::strchr("LIs123456789", text[1]) != nullptr;
}

bool Mentions(std::string_view text, std::string_view word) {
  for (size_t at = 0; at + word.size() <= text.size(); ++at)
    if (EqualsLower(text.substr(at, word.size()), word)) return true;
  return false;
}

// Whether the constant is a piece of a role's statement, whose password is then in one of the following constants.
bool AwaitsPassword(std::string_view constant) {
  const size_t at = FindPassword(constant, 0);
  if (at == std::string_view::npos) return false;
  const std::string_view rest = constant.substr(at + kPassword.size());
  const size_t next = rest.find_first_not_of(" \t\n'=");
  return next == std::string_view::npos ? !rest.empty() : BeginsPlaceholder(rest.substr(next));
}

// `rest` follows "://". A password that lacks its percent-encoding may contain anything, so the last "@" ends it.
std::string WithoutUrlPassword(std::string_view rest) {
  const size_t colon = rest.find_first_of(":/ \n"), at = rest.substr(0, rest.find('\n')).rfind('@');
  if (at == std::string_view::npos || colon > at || rest[colon] != ':') return std::string(rest);
  return std::string(rest.substr(0, colon)) + ":********" + std::string(rest.substr(at));
}

// The path and query of a webhook are often its only credential.
std::string WithoutUrlPath(std::string rest) {
  const size_t path = rest.find_first_of("/?"), end = std::min(rest.find_first_of("' \n"), rest.size());
  if (path < end) rest.replace(path, end - path, "/********");
  return rest;
}

std::string WithoutUrlSecrets(std::string_view text, bool has_webhooks) {
  std::string out;
  for (size_t begin = 0;;) {
    const size_t end = text.find(kAfterScheme, begin);
    const std::string_view part = text.substr(begin, end - begin);
    const bool is_webhook = has_webhooks && (out.ends_with("http://") || out.ends_with("https://"));
    if (begin == 0) out += part;
    else out += is_webhook ? WithoutUrlPath(WithoutUrlPassword(part)) : WithoutUrlPassword(part);
    if (end == std::string_view::npos) return out;
    out += kAfterScheme;
    begin = end + kAfterScheme.size();
  }
}

bool BeginsSecret(std::string_view text) {
  if (text.empty()) return false;
  if (BeginsPlaceholder(text)) return true;
  if (std::strchr("='$\\", text[0]) != nullptr) return true;
  return std::strchr("eEuU", text[0]) != nullptr && text.size() > 1 && (text[1] == '\'' || text[1] == '&');
}

// Another statement, or what a connection is made with: from "password '" or "password =" on nothing is shown.
size_t ShownOfText(std::string_view text) {
  if (const size_t at = text.find(kLdapPassword); at != text.npos) text = text.substr(0, at + kLdapPassword.size());
  for (size_t at = FindPassword(text, 0); at != std::string_view::npos; at = FindPassword(text, at + 1)) {
    size_t next = at + kPassword.size();
    while (next < text.size() && IsSpaceCharacter(text[next])) ++next;
    if (BeginsSecret(text.substr(next))) return at + kPassword.size();
  }
  return text.size();
}

// Reads statement after statement and knows in each what its constants may be.
class Hider {
 public:
  std::string Hide(std::string_view text) {
    has_webhooks_ = text.find(kAfterScheme) != std::string_view::npos && Mentions(text, "create_change_feed");
    while (!text.empty()) {
      const TextToken token = NextTextToken(text);
      text.remove_prefix(token.text.size());
      if (token.kind == TextToken::Kind::kString) {
        AddConstant(token.text);
        continue;
      }
      if (token.kind == TextToken::Kind::kSpace) {
        AddShown(token.text, "");
        continue;
      }
      if (next_is_secret_ && has_secrets_ && !EqualsLower(token.text, "null")) {
        out_ += kHidden;  // in the wrong quotes, or in none
        next_is_secret_ = false;
        continue;
      }
      out_ += token.text;
      if (token.text == ";") *this = Hider(std::move(out_), has_webhooks_);
      else if (token.kind == TextToken::Kind::kWord) AddWord(token.text);
    }
    return std::move(out_);
  }
  Hider() = default;

 private:
  Hider(std::string out, bool has_webhooks) : out_(std::move(out)), has_webhooks_(has_webhooks) {}

  void AddWord(std::string_view word) {
    constexpr std::string_view kVerbs[] = {"create", "alter"};
    constexpr std::string_view kObjects[] = {"role", "user", "group", "server", "subscription"};
    if (count_ == 0) has_verb_ = IsOneOf(word, kVerbs);
    if (count_ == 1) has_secrets_ = has_verb_ && IsOneOf(word, kObjects);
    ++count_;
    // ALTER ROLE … SET name TO 'value'; VALID UNTIL 'time'.
    if (EqualsLower(word, "set")) has_secrets_ = false;
    next_is_secret_ = EqualsLower(word, kPassword);
    next_is_time_ = EqualsLower(word, "until");
  }

  // Constants with nothing but space between them are one.
  void AddConstant(std::string_view constant) {
    if (next_is_secret_ || awaits_password_ || (has_secrets_ && !next_is_time_)) {
      out_ += kHidden;
      if (has_secrets_) next_is_secret_ = false;
      return;
    }
    // What ends it is no part of what is inside.
    const size_t end_bytes = constant.starts_with('$') ? constant.find('$', 1) + 1 : 1;
    const std::string_view end = constant.substr(constant.size() - std::min(end_bytes, constant.size()));
    AddShown(constant.substr(0, constant.size() - end.size()), end);
    awaits_password_ = AwaitsPassword(constant.substr(0, constant.size() - end.size()));
  }
  // A constant or a comment, in which there may be another statement.
  void AddShown(std::string_view text, std::string_view end) {
    const std::string safe = WithoutUrlSecrets(text, has_webhooks_);
    const size_t shown = ShownOfText(safe);
    out_.append(safe, 0, shown);
    if (shown < safe.size()) out_ += " ********";
    out_ += end;
  }

  std::string out_;
  bool has_webhooks_ = false;
  bool awaits_password_ = false;
  size_t count_ = 0;  // of the statement's words
  bool has_verb_ = false;
  bool has_secrets_ = false;  // its constants are, unless it says otherwise
  bool next_is_secret_ = false;
  bool next_is_time_ = false;
};

}  // namespace

bool MayHavePasswords(std::string_view sql) {
  if (sql.find(kLdapPassword) != std::string_view::npos) return true;
  if (FindPassword(sql, 0) != std::string_view::npos || sql.find(kAfterScheme) != std::string_view::npos) return true;
  // A password behind a misspelt word.
  const auto* const begin = std::find_if_not(sql.begin(), sql.end(), IsSpaceCharacter);
  const std::string_view text = sql.substr(size_t(begin - sql.begin()));
  constexpr std::string_view kObjects[] = {"role", "user", "group", "subscription"};
  for (const std::string_view verb : {"create ", "alter "}) {
    if (!EqualsLower(text.substr(0, verb.size()), verb)) continue;
    const std::string_view rest = text.substr(verb.size());
    return IsOneOf(rest.substr(0, rest.find(' ')), kObjects);
  }
  return false;
}

std::string WithoutPasswords(std::string_view sql) { return Hider().Hide(sql); }

Status WithoutPasswords(const Status& error, std::string_view sql) {
  constexpr std::string_view kNear = "at or near \"";
  const std::string_view message = error.message();
  const size_t near = message.find(kNear);
  if (near == std::string_view::npos || !MayHavePasswords(sql)) return error;
  const size_t begin = near + kNear.size();
  const std::string_view token = message.substr(begin, message.rfind('"') - begin);
  if (token.empty() || WithoutPasswords(sql).find(token) != std::string::npos) return error;
  return Status(error.code(), error.sqlstate(), std::string(message.substr(0, begin)) + std::string(kHidden) + "\"")
      .WithFields(error.fields());
}

}  // namespace orrery::sql
