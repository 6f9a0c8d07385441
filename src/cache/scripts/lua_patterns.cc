// Lua's patterns (section 5.4.1 of its manual). Lua's own matcher recurses without a limit and cannot be interrupted.
// This one backtracks with an explicit stack, and spends the script's budget.
#include <algorithm>
#include <array>
#include <bit>
#include <cctype>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

#include "cache/scripts/lua_libraries.h"

namespace orrery::cache {

namespace {

constexpr size_t kNoMatch = std::string_view::npos;

// Whether %name matches the byte.
bool IsInClass(char name, uint8_t byte) {
  const bool is_negated = name >= 'A' && name <= 'Z';
  const auto result = [&](int test) { return (test != 0) != is_negated; };
  switch (is_negated ? name - 'A' + 'a' : name) {
    case 'a': return result(std::isalpha(byte));
    case 'c': return result(std::iscntrl(byte));
    case 'd': return result(std::isdigit(byte));
    case 'l': return result(std::islower(byte));
    case 'p': return result(std::ispunct(byte));
    case 's': return result(std::isspace(byte));
    case 'u': return result(std::isupper(byte));
    case 'w': return result(std::isalnum(byte));
    case 'x': return result(std::isxdigit(byte));
    case 'z': return (byte == 0) != is_negated;
    default: return uint8_t(name) == byte;
  }
}

// `item` is a character, a dot, a class or a set in brackets.
bool ItemMatches(std::string_view item, uint8_t byte) {
  if (item.size() == 1) return item[0] == '.' || uint8_t(item[0]) == byte;
  if (item[0] == '%') return IsInClass(item[1], byte);
  const bool is_negated = item[1] == '^';
  bool is_found = false;
  for (size_t i = is_negated ? 2 : 1; i + 1 < item.size() && !is_found; ++i) {
    const auto low = uint8_t(item[i]);
    if (low == '%') {
      is_found = IsInClass(item[++i], byte);
      continue;
    }
    if (item[i + 1] == '-' && i + 3 < item.size()) i += 2;
    is_found = low <= byte && byte <= uint8_t(item[i]);
  }
  return is_found != is_negated;
}

class LuaMatcher {
 public:
  // The subject and the pattern are at these stack indexes. A pattern ends at a zero byte.
  LuaMatcher(lua_State* lua, std::pair<int, int> indexes)
      : lua_(lua),
        budget_(LuaBudget::Of(lua)),
        text_(LuaText(lua, indexes.first)),
        pattern_(luaL_checkstring(lua, indexes.second)) {}

  std::string_view text() const { return text_; }
  bool is_literal() const { return pattern_.find_first_of("^$*+?.([%-") == kNoMatch; }
  bool TakeAnchor() {
    const bool is_anchored = pattern_.starts_with('^');
    if (is_anchored) pattern_.remove_prefix(1);
    return is_anchored;
  }
  bool MatchAt(size_t begin) {
    begin_ = begin;
    now_ = {.at = begin};
    choices_.clear();
    while (now_.next < pattern_.size()) {
      budget_.Spend(lua_);
      if (!Advance() && !Backtrack()) return false;
    }
    return true;
  }

  // These describe the last match.
  size_t end() const { return now_.at; }
  std::string_view matched() const { return text_.substr(begin_, end() - begin_); }
  int capture_count() const { return now_.captures; }
  // Without captures, number 0 is the whole match.
  void PushCapture(int number) {
    if (number == 0 && now_.captures == 0) return PushText(lua_, matched());
    if (number >= now_.captures) luaL_error(lua_, "invalid capture index");
    if (IsOpen(number)) luaL_error(lua_, "unfinished capture");
    const auto [begin, size] = captures_[size_t(number)];
    if (size == kNoMatch) lua_pushinteger(lua_, lua_Integer(begin) + 1);
    else PushText(lua_, text_.substr(begin, size));
  }
  int PushCaptures() {
    const int count = std::max(now_.captures, 1);
    luaL_checkstack(lua_, count, "too many captures");
    for (int i = 0; i < count; ++i) PushCapture(i);
    return count;
  }

 private:
  static constexpr size_t kChoicesMax = 1000;
  struct Position {
    size_t at = 0;    // in the text
    size_t next = 0;  // in the pattern
    int captures = 0;
    uint32_t open = 0;  // a bit for each capture that has not been closed
  };
  // A repetition that could match another length.
  struct Choice {
    Position after;
    size_t least = 0;       // a greedy one shrinks to this offset
    std::string_view lazy;  // the item of one that grows instead
  };

  bool IsOpen(int number) const { return (now_.open >> number & 1) != 0; }
  char PatternAt(size_t i) const { return i < pattern_.size() ? pattern_[i] : '\0'; }
  bool Accepts(std::string_view item, size_t at) {
    budget_.Spend(lua_, item.size());
    return at < text_.size() && ItemMatches(item, uint8_t(text_[at]));
  }

  std::string_view TakeItem() {
    size_t last = now_.next;
    if (pattern_[last] == '%') {
      if (++last == pattern_.size()) luaL_error(lua_, "malformed pattern (ends with '%%')");
    } else if (pattern_[last] == '[') {
      last += PatternAt(last + 1) == '^' ? 2 : 1;
      for (const size_t first = last; last == first || PatternAt(last) != ']'; last += PatternAt(last) == '%' ? 2 : 1) {
        if (last >= pattern_.size()) luaL_error(lua_, "malformed pattern (missing ']')");
      }
    }
    const size_t begin = std::exchange(now_.next, last + 1);
    budget_.Spend(lua_, now_.next - begin);
    return pattern_.substr(begin, now_.next - begin);
  }

  bool Advance() {
    const char first = pattern_[now_.next];
    const char second = PatternAt(now_.next + 1);
    if (first == '(') {
      if (now_.captures == LUA_MAXCAPTURES) luaL_error(lua_, "too many captures");
      if (second != ')') now_.open |= 1U << now_.captures;
      captures_[size_t(now_.captures++)] = {now_.at, kNoMatch};
      now_.next += second == ')' ? 2 : 1;
      return true;
    }
    if (first == ')') {
      if (now_.open == 0) return luaL_error(lua_, "invalid pattern capture") != 0;
      const auto number = size_t(std::countr_zero(std::bit_floor(now_.open)));
      captures_[number].second = now_.at - captures_[number].first;
      now_.open -= std::bit_floor(now_.open);
      ++now_.next;
      return true;
    }
    if (first == '$' && second == '\0') {
      ++now_.next;
      return now_.at == text_.size();
    }
    if (first != '%' || (second != 'b' && second != 'f' && (second < '0' || second > '9'))) return Repeat(TakeItem());
    now_.next += 2;
    if (second == 'b') return Balance();
    return second == 'f' ? Frontier() : BackReference(second - '1');
  }

  bool Repeat(std::string_view item) {
    const char how = PatternAt(now_.next);
    if (how != '*' && how != '+' && how != '?' && how != '-') return Accepts(item, now_.at++);
    ++now_.next;
    const size_t least = now_.at + (how == '+' ? 1 : 0);
    const size_t most = how == '?' ? now_.at + 1 : text_.size();
    while (how != '-' && now_.at < most && Accepts(item, now_.at)) ++now_.at;
    if (now_.at < least) return false;
    if (choices_.size() == kChoicesMax) luaL_error(lua_, "pattern too complex");
    choices_.push_back({now_, least, how == '-' ? item : std::string_view()});
    return true;
  }

  bool Backtrack() {
    for (; !choices_.empty(); choices_.pop_back()) {
      Choice& choice = choices_.back();
      size_t& at = choice.after.at;
      if (choice.lazy.empty() ? at == choice.least : !Accepts(choice.lazy, at)) continue;
      at = choice.lazy.empty() ? at - 1 : at + 1;
      now_ = choice.after;
      return true;
    }
    return false;
  }

  bool Balance() {
    if (now_.next + 2 > pattern_.size()) luaL_error(lua_, "unbalanced pattern");
    const char opening = pattern_[now_.next++];
    const char closing = pattern_[now_.next++];
    if (!text_.substr(now_.at++).starts_with(opening)) return false;
    size_t depth = 1;
    for (; depth > 0 && now_.at < text_.size(); ++now_.at) {
      budget_.Spend(lua_);
      if (text_[now_.at] == closing) --depth;
      else if (text_[now_.at] == opening) ++depth;
    }
    return depth == 0;
  }

  bool Frontier() {
    if (PatternAt(now_.next) != '[') luaL_error(lua_, "missing '[' after '%%f' in pattern");
    const std::string_view set = TakeItem();
    const auto has = [&](size_t at) { return ItemMatches(set, at < text_.size() ? uint8_t(text_[at]) : 0); };
    return !has(now_.at - 1) && has(now_.at);
  }

  bool BackReference(int number) {
    if (number < 0 || number >= now_.captures || IsOpen(number)) luaL_error(lua_, "invalid capture index");
    const auto [begin, size] = captures_[size_t(number)];
    if (size == kNoMatch) return false;
    budget_.Spend(lua_, size);
    return text_.substr(std::exchange(now_.at, now_.at + size)).starts_with(text_.substr(begin, size));
  }

  lua_State* const lua_;
  LuaBudget& budget_;
  const std::string_view text_;
  std::string_view pattern_;
  size_t begin_ = 0;
  Position now_;
  std::vector<Choice> choices_;
  std::array<std::pair<size_t, size_t>, LUA_MAXCAPTURES> captures_;  // offset and size; kNoMatch: a position
};

size_t SearchStart(lua_State* lua, std::string_view text) {
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  return size_t(std::clamp<lua_Integer>(start < 0 ? start + std::ssize(text) : start - 1, 0, std::ssize(text)));
}

size_t SearchPattern(LuaMatcher& matcher, size_t start) {
  const size_t last = matcher.TakeAnchor() ? start : matcher.text().size();
  for (size_t at = start; at <= last; ++at) {
    if (matcher.MatchAt(at)) return at;
  }
  return kNoMatch;
}

int PushNoMatch(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int FindPattern(lua_State* lua) {
  LuaMatcher matcher(lua, {1, 2});
  const std::string_view text = matcher.text();
  const size_t start = SearchStart(lua, text);
  if (lua_toboolean(lua, 4) != 0 || matcher.is_literal()) {
    const std::string_view wanted = LuaText(lua, 2);
    // Unlike find, memmem takes linear time.
    const void* const found = memmem(text.data() + start, text.size() - start, wanted.data(), wanted.size());
    if (found == nullptr) return PushNoMatch(lua);
    const lua_Integer offset = static_cast<const char*>(found) - text.data();
    lua_pushinteger(lua, offset + 1);
    lua_pushinteger(lua, offset + std::ssize(wanted));
    return 2;
  }
  const size_t begin = SearchPattern(matcher, start);
  if (begin == kNoMatch) return PushNoMatch(lua);
  lua_pushinteger(lua, lua_Integer(begin) + 1);
  lua_pushinteger(lua, lua_Integer(matcher.end()));
  return 2 + (matcher.capture_count() > 0 ? matcher.PushCaptures() : 0);
}

int MatchPattern(lua_State* lua) {
  LuaMatcher matcher(lua, {1, 2});
  const bool is_found = SearchPattern(matcher, SearchStart(lua, matcher.text())) != kNoMatch;
  return is_found ? matcher.PushCaptures() : PushNoMatch(lua);
}

int NextMatch(lua_State* lua) {
  LuaMatcher matcher(lua, {lua_upvalueindex(1), lua_upvalueindex(2)});
  for (auto at = size_t(lua_tointeger(lua, lua_upvalueindex(3))); at <= matcher.text().size(); ++at) {
    if (!matcher.MatchAt(at)) continue;
    lua_pushinteger(lua, lua_Integer(std::max(matcher.end(), at + 1)));
    lua_replace(lua, lua_upvalueindex(3));
    return matcher.PushCaptures();
  }
  return 0;
}

int IterateMatches(lua_State* lua) {
  for (const int index : {1, 2}) LuaText(lua, index);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, NextMatch, 3);
  return 1;
}

void ExpandTemplate(lua_State* lua, LuaMatcher& matcher, LuaBuffer& out) {
  const std::string_view text = LuaText(lua, 3);
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_escaped = text[i] == '%';
    if (is_escaped) ++i;
    const char c = i < text.size() ? text[i] : '\0';
    if (!is_escaped || c < '0' || c > '9') {
      out.Append(c);
    } else if (c == '0') {
      out.Append(matcher.matched());
    } else {
      matcher.PushCapture(c - '1');
      out.Append(LuaText(lua, -1));
      lua_pop(lua, 1);
    }
  }
}

void AppendReplacement(lua_State* lua, LuaMatcher& matcher, LuaBuffer& out) {
  if (lua_isstring(lua, 3) != 0) return ExpandTemplate(lua, matcher, out);
  if (lua_istable(lua, 3)) {
    matcher.PushCapture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.PushCaptures(), 1);
  }
  if (lua_toboolean(lua, -1) == 0) out.Append(matcher.matched());
  else if (lua_isstring(lua, -1) != 0) out.Append(LuaText(lua, -1));
  else luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  lua_pop(lua, 1);
}

int ReplaceMatches(lua_State* lua) {
  LuaMatcher matcher(lua, {1, 2});
  const std::string_view text = matcher.text();
  const lua_Integer count_max = luaL_optinteger(lua, 4, std::ssize(text) + 1);
  if (lua_isstring(lua, 3) == 0 && !lua_istable(lua, 3) && !lua_isfunction(lua, 3))
    luaL_argerror(lua, 3, "string/function/table expected");
  const size_t last = matcher.TakeAnchor() ? 0 : text.size();
  LuaBuffer out(lua);
  lua_Integer count = 0;
  size_t copied = 0;
  for (size_t at = 0; at <= last && count < count_max; at = std::max(copied, at + 1)) {
    if (!matcher.MatchAt(at)) continue;
    out.Append(text.substr(copied, at - copied));
    AppendReplacement(lua, matcher, out);
    copied = matcher.end();
    ++count;
  }
  out.Append(text.substr(copied));
  PushText(lua, out.bytes());
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace

void OpenPatterns(lua_State* lua) {
  const luaL_Reg functions[] = {{"find", FindPattern},     {"match", MatchPattern},  {"gmatch", IterateMatches},
                                {"gfind", IterateMatches}, {"gsub", ReplaceMatches}, {}};
  luaL_register(lua, "string", functions);
}

}  // namespace orrery::cache
