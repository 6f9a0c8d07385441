// cjson.encode and cjson.decode, with that library's default settings. The library itself allocates outside the
// script's budget, and exits the process if that fails. Strings are bytes, and need not be UTF-8.
#include <unicode/utf16.h>
#include <unicode/utf8.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cache/scripts/lua_libraries.h"

namespace orrery::cache {

namespace {

constexpr std::string_view kJsonEscaped = "\"\\/\b\f\n\r\t";
constexpr std::string_view kJsonEscapes = "\"\\/bfnrt";

void CannotEncode(lua_State* lua, int index, const char* reason) {
  luaL_error(lua, "Cannot serialise %s: %s", luaL_typename(lua, index), reason);
}

void EncodeJsonString(std::string_view text, LuaBuffer& out) {
  constexpr std::string_view kHex = "0123456789abcdef";
  out.Append('"');
  for (const char c : text) {
    const auto byte = uint8_t(c);
    if (const size_t i = kJsonEscaped.find(c); i != std::string_view::npos) out.Reserve(2) += {'\\', kJsonEscapes[i]};
    else if (byte < ' ' || byte == 0x7f) out.Reserve(6) += {'\\', 'u', '0', '0', kHex[byte >> 4], kHex[byte & 15]};
    else out.Append(c);
  }
  out.Append('"');
}

std::string JsonNumber(lua_State* lua, int index) {
  const double number = lua_tonumber(lua, index);
  if (!std::isfinite(number)) CannotEncode(lua, index, "must not be NaN or Inf");
  char digits[32];
  return {digits, std::to_chars(digits, digits + sizeof digits, number, std::chars_format::general, 14).ptr};
}

// The highest index of the table on top of the stack; 0 if it is an object.
int JsonArrayLength(lua_State* lua) {
  constexpr double kSparseLengthMax = 10;
  double highest = 0;
  double count = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    const double index = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    if (index < 1 || std::floor(index) != index) {
      lua_pop(lua, 2);
      return 0;
    }
    highest = std::max(highest, index);
    ++count;
  }
  if (highest > std::max(2 * count, kSparseLengthMax)) CannotEncode(lua, -1, "excessively sparse array");
  return int(highest);
}

void PopJson(lua_State* lua, int depth, LuaBuffer& out);

void EncodeJsonTable(lua_State* lua, int depth, LuaBuffer& out) {
  if (depth > kLuaNestingMax || lua_checkstack(lua, 4) == 0)
    luaL_error(lua, "Cannot serialise, excessive nesting (%d)", depth);
  LuaBudget::Of(lua).Check(lua);  // even an emptied table can take long to traverse
  if (const int length = JsonArrayLength(lua); length > 0) {
    for (int i = 1; i <= length; ++i) {
      out.Append(i == 1 ? '[' : ',');
      lua_rawgeti(lua, -1, i);
      PopJson(lua, depth, out);
    }
    return out.Append(']');
  }
  out.Append('{');
  std::string_view separator;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; separator = ",") {
    out.Append(separator);
    if (lua_type(lua, -2) == LUA_TNUMBER) EncodeJsonString(JsonNumber(lua, -2), out);
    else if (lua_type(lua, -2) == LUA_TSTRING) EncodeJsonString(LuaText(lua, -2), out);
    else CannotEncode(lua, -2, "table key must be a number or string");
    out.Append(':');
    PopJson(lua, depth, out);
  }
  out.Append('}');
}

void PopJson(lua_State* lua, int depth, LuaBuffer& out) {
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING: EncodeJsonString(LuaText(lua, -1), out); break;
    case LUA_TNUMBER: out.Append(JsonNumber(lua, -1)); break;
    case LUA_TBOOLEAN: out.Append(lua_toboolean(lua, -1) != 0 ? "true" : "false"); break;
    case LUA_TTABLE: EncodeJsonTable(lua, depth + 1, out); break;
    case LUA_TNIL:
    case LUA_TLIGHTUSERDATA: out.Append("null"); break;
    default: CannotEncode(lua, -1, "type not supported");
  }
  lua_pop(lua, 1);
}

class JsonDecoder {
 public:
  explicit JsonDecoder(lua_State* lua) : lua_(lua), text_(luaL_checkstring(lua, 1)) {}

  void PushDocument() {
    Scan();
    PushValue(0);
    Scan();
    Expect("T_END", "the end");
  }

 private:
  void Fail(const char* wanted) {
    luaL_error(lua_, "Expected %s but found %s at character %d", wanted, token_.data(), int(token_at_) + 1);
  }
  void Expect(std::string_view token, const char* wanted) {
    if (token_ != token) Fail(wanted);
  }
  bool Take(std::string_view word) {
    const bool is_next = text_.substr(at_).starts_with(word);
    if (is_next) at_ += word.size();
    return is_next;
  }

  // Reads a token, and pushes its value if it has one. Error messages show the tokens' names.
  void Scan() {
    constexpr std::string_view kMarks = "{}[]:,";
    constexpr std::string_view kNames[] = {"T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN",
                                           "T_ARR_END",   "T_COLON",   "T_COMMA"};
    LuaBudget::Of(lua_).Spend(lua_);
    token_at_ = at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size());
    const int top = lua_gettop(lua_);
    if (at_ == text_.size()) token_ = "T_END";
    else if (kMarks.find(text_[at_]) != std::string_view::npos) token_ = kNames[kMarks.find(text_[at_++])];
    else token_ = Take("\"") ? ScanString() : ScanWord();
    has_value_ = lua_gettop(lua_) > top;
  }

  std::string_view ScanWord() {
    const char first = text_[at_];
    if (Take("true") || Take("false")) {
      lua_pushboolean(lua_, int(first == 't'));
      return "T_BOOLEAN";
    }
    if (Take("null")) {
      lua_pushlightuserdata(lua_, nullptr);
      return "T_NULL";
    }
    char* end = nullptr;
    const double number = std::strtod(&text_[at_], &end);  // Lua strings end with a zero byte
    if (end == &text_[at_] || first == '.') return first == '-' || first == '+' ? "invalid number" : "invalid token";
    at_ = size_t(end - text_.data());
    lua_pushnumber(lua_, number);
    return "T_NUMBER";
  }

  std::optional<uint32_t> TakeCodeUnit() {
    uint32_t unit = 0;
    if (!Take("\\u") || text_.size() - at_ < 4) return std::nullopt;
    const char* const digits = &text_[std::exchange(at_, at_ + 4)];
    return std::from_chars(digits, digits + 4, unit, 16).ptr == digits + 4 ? std::optional(unit) : std::nullopt;
  }

  bool TakeCodePoint(LuaBuffer& out) {
    std::optional<uint32_t> point = TakeCodeUnit();
    if (!point || U16_IS_TRAIL(*point)) return false;
    if (U16_IS_LEAD(*point)) {
      const uint32_t trail = TakeCodeUnit().value_or(0);
      if (!U16_IS_TRAIL(trail)) return false;
      point = U16_GET_SUPPLEMENTARY(*point, trail);
    }
    uint8_t bytes[U8_MAX_LENGTH];
    size_t size = 0;
    U8_APPEND_UNSAFE(bytes, size, *point);
    out.Reserve(size).append(bytes, bytes + size);
    return true;
  }

  std::string_view ScanString() {
    const size_t begin = token_at_;
    LuaBuffer out(lua_);
    while (!Take("\"")) {
      token_at_ = at_;
      if (at_ == text_.size()) return "unexpected end of string";
      if (text_.substr(at_).starts_with("\\u")) {
        if (!TakeCodePoint(out)) return "invalid unicode escape code";
      } else if (Take("\\")) {
        const size_t i = at_ < text_.size() ? kJsonEscapes.find(text_[at_++]) : std::string_view::npos;
        if (i == std::string_view::npos) return "invalid escape code";
        out.Append(kJsonEscaped[i]);
      } else {
        out.Append(text_[at_++]);
      }
    }
    token_at_ = begin;
    PushText(lua_, out.bytes());
    return "T_STRING";
  }

  // Its first token has been read.
  void PushValue(int depth) {
    if (has_value_) return;
    const bool is_object = token_ == "T_OBJ_BEGIN";
    if (!is_object) Expect("T_ARR_BEGIN", "value");
    if (depth == kLuaNestingMax || lua_checkstack(lua_, 4) == 0)
      luaL_error(lua_, "Found too many nested data structures (%d) at character %d", depth + 1, int(at_));
    lua_newtable(lua_);
    Scan();
    for (int index = 1; token_ != (is_object ? "T_OBJ_END" : "T_ARR_END"); ++index) {
      if (index > 1) {
        Expect("T_COMMA", is_object ? "comma or object end" : "comma or array end");
        Scan();
      }
      if (is_object) {
        Expect("T_STRING", "object key string");
        Scan();
        Expect("T_COLON", "colon");
        Scan();
      }
      PushValue(depth + 1);
      if (is_object) lua_rawset(lua_, -3);
      else lua_rawseti(lua_, -2, index);
      Scan();
    }
  }

  lua_State* const lua_;
  const std::string_view text_;
  size_t at_ = 0;
  std::string_view token_;  // a string literal
  size_t token_at_ = 0;
  bool has_value_ = false;
};

int EncodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  LuaBuffer out(lua);
  PopJson(lua, 0, out);
  PushText(lua, out.bytes());
  return 1;
}

int DecodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  JsonDecoder(lua).PushDocument();
  return 1;
}

}  // namespace

void OpenJson(lua_State* lua) {
  const luaL_Reg functions[] = {{"encode", EncodeJson}, {"decode", DecodeJson}, {}};
  luaL_register(lua, "cjson", functions);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  AddUnsupported(lua, {"new", "decode_invalid_numbers", "decode_max_depth", "encode_invalid_numbers",
                       "encode_keep_buffer", "encode_max_depth", "encode_number_precision", "encode_sparse_array"});
}

}  // namespace orrery::cache
