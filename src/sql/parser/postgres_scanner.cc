// The filter that the linker puts between PostgreSQL's scanner and its grammar (CMakeLists.txt). It applies the
// dialect, converts numbers to plain decimals, and lets a long parse be cancelled. It runs inside frames of the
// library, so it must not throw: it records an error and ends the text.
#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/stack_limit.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/number_literals.h"
#include "sql/parser/later_keywords.h"
#include "sql/parser/postgres_raw_tree.h"
#include "sql/parser/text_tokens.h"

extern "C" {
#include "gramparse.h"
}

namespace orrery::sql {

int NextPlainToken(core_YYSTYPE* value, int* location, core_yyscan_t scanner) __asm__("__real_core_yylex");
int NextFilteredToken(core_YYSTYPE* value, int* location, core_yyscan_t scanner) __asm__("__wrap_core_yylex");
char EscapedV() __asm__("OrreryEscapedV");              // tools/dev/pg_query.sh makes the scanner call it
bool IsStackTooDeep() __asm__("OrreryIsStackTooDeep");  // likewise, the grammar's recursive functions

namespace {

// The library passes no argument from its caller to its scanner, and its own state is thread-local too.
constinit thread_local ScanState* scan_state = nullptr;

constexpr int kEndOfText = 0;

// Whether FilterToken has to see a token.
constexpr auto kIsFiltered = [] {
  struct KeywordToken {
    std::string_view word;
    int token;
  };
  constexpr KeywordToken kTokens[] = {
#define PG_KEYWORD(word, token, category, label) {word, token},
#include "parser/kwlist.h"
#undef PG_KEYWORD
  };
  std::array<bool, UMINUS + 1> out{};  // UMINUS is the last token of the grammar
  for (const KeywordToken& keyword : kTokens) out.at(size_t(keyword.token)) = IsLaterKeyword(keyword.word);
  for (const int token : {FCONST, PARAM, SQL_COMMENT, C_COMMENT}) out.at(size_t(token)) = true;
  return out;
}();

int FailScan(const Status& error, int location) {
  scan_state->error = error.WithPosition(CharacterPosition(scan_state->text, location));
  return kEndOfText;
}

int FilterNumber(core_YYSTYPE& value, int location) {
  if (IsPlainDecimal(value.str)) return FCONST;
  const NoUnwinding no_unwinding;
  std::optional<std::string> decimal = AsPlainDecimal(value.str);
  if (!decimal) return FailScan({Code::kOutOfRange, "22003", "value overflows numeric format"}, location);
  value.str = scan_state->numbers.emplace_front(*std::move(decimal)).data();
  return FCONST;
}

// PostgreSQL rejects $1a, but libpg_query reads it as $1 and a name.
int FilterParameter(int location) {
  const std::string_view rest = scan_state->text.substr(size_t(location));
  size_t end = 1;
  while (end < rest.size() && rest[end] >= '0' && rest[end] <= '9') ++end;
  if (end == rest.size() || rest[end] == '$' || !IsWordCharacter(rest[end])) return PARAM;
  const NoUnwinding no_unwinding;
  const std::string word(NextTextToken(rest).text);
  return FailScan({Code::kInvalidArgument, "42601", "trailing junk after parameter at or near \"" + word + "\""},
                  location);
}

int FilterToken(int token, core_YYSTYPE& value, int location) {
  if (token == FCONST) return FilterNumber(value, location);
  if (token == PARAM) return FilterParameter(location);
  // The value of a keyword is its spelling in lower case, which is also the value of the identifier.
  const bool is_keyword =
      scan_state->dialect == Dialect::k17 || std::ranges::binary_search(scan_state->later_syntax, size_t(location));
  return is_keyword ? token : IDENT;
}

}  // namespace

ScanScope::ScanScope(ScanState& state) { scan_state = &state; }
ScanScope::~ScanScope() { scan_state = nullptr; }

[[gnu::used]] char EscapedV() { return scan_state->dialect == Dialect::k17 ? '\v' : 'v'; }

[[gnu::used]] bool IsStackTooDeep() {
  const NoUnwinding no_unwinding;
  return CheckStackDepth().sqlstate() == "54001";
}

[[gnu::used]] int NextFilteredToken(core_YYSTYPE* value, int* location, core_yyscan_t scanner) {
  constexpr size_t kStepsPerToken = 256;
  for (;;) {
    const int token = NextPlainToken(value, location, scanner);
    if (MustStop(kStepsPerToken)) return kEndOfText;
    if (size_t(token) >= kIsFiltered.size() || !kIsFiltered[size_t(token)]) return token;
    // The library would skip a comment too, but not when it looks ahead, as from NOT to IN.
    if (token != SQL_COMMENT && token != C_COMMENT) return FilterToken(token, *value, *location);
  }
}

}  // namespace orrery::sql
