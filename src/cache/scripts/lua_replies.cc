// Conversions between replies and Lua values.
#include <cstdint>
#include <string>
#include <string_view>

#include "cache/protocol/float_text.h"
#include "cache/protocol/reply_reader.h"
#include "cache/scripts/lua_libraries.h"

namespace orrery::cache {

namespace {

// Replaces the value on top of the stack by {tag = value}.
void WrapInTable(lua_State* lua, const char* tag) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, tag);
}

void PushAggregate(lua_State* lua, const ReplyPart& head, std::string_view& replies) {
  lua_createtable(lua, head.type == '*' ? int(head.number) : 0, 0);
  for (int64_t i = 1; i <= head.number; ++i) {
    if (head.type == '*') lua_pushinteger(lua, i);
    else PushReply(lua, replies);
    if (head.type == '~') lua_pushboolean(lua, 1);
    else PushReply(lua, replies);
    lua_rawset(lua, -3);
  }
  if (head.type != '*') WrapInTable(lua, head.type == '%' ? "map" : "set");
}

class ResultEncoder {
 public:
  ResultEncoder(lua_State* lua, ScriptProtocols protocols, LuaBuffer& out)
      : lua_(lua), protocols_(protocols), out_(out) {}

  void Pop(int depth) {
    const int top = lua_gettop(lua_);
    if (depth > kLuaNestingMax || lua_checkstack(lua_, 6) == 0)
      LuaBudget::Of(lua_).Abort(lua_, {Code::kResourceExhausted, "54001", "the script's result is nested too deeply"});
    const int type = lua_type(lua_, -1);
    const bool is_true = lua_toboolean(lua_, -1) != 0;
    if (type == LUA_TSTRING) Writer(lua_objlen(lua_, -1)).Bulk(LuaText(lua_, -1));
    else if (type == LUA_TNUMBER) Writer().Integer(TruncateNumber(lua_tonumber(lua_, -1)));
    else if (type == LUA_TTABLE) Table(depth + 1);
    else if (type == LUA_TBOOLEAN && protocols_.script == Protocol::kResp3) Writer().Boolean(is_true);
    else if (type == LUA_TBOOLEAN && is_true) Writer().Integer(1);
    else Writer().Null();
    lua_settop(lua_, top - 1);
  }

 private:
  ReplyWriter Writer(size_t bytes = 0) {
    constexpr size_t kFramingBytes = 64;
    ReplyWriter writer(out_.Reserve(bytes + kFramingBytes));
    writer.SetProtocol(protocols_.client);
    return writer;
  }

  void Line(char type) {
    out_.Append(type);
    for (const char c : std::string_view(lua_tostring(lua_, -1))) out_.Append(c == '\r' || c == '\n' ? ' ' : c);
    out_.Append("\r\n");
  }

  void Table(int depth) {
    if (PushField(lua_, "err", LUA_TSTRING)) return Line('-');
    if (PushField(lua_, "ok", LUA_TSTRING)) return Line('+');
    if (PushField(lua_, "double", LUA_TNUMBER)) return Writer().Double(lua_tonumber(lua_, -1));
    if (PushField(lua_, "big_number", LUA_TSTRING))
      return protocols_.client == Protocol::kResp3 ? Line('(') : Pop(depth);
    if (Verbatim()) return;
    if (PushField(lua_, "map", LUA_TTABLE)) return Pairs('%', depth);
    if (PushField(lua_, "set", LUA_TTABLE)) return Pairs('~', depth);
    int count = 0;
    for (lua_rawgeti(lua_, -1, 1); !lua_isnil(lua_, -1); lua_rawgeti(lua_, -1, ++count + 1)) lua_pop(lua_, 1);
    lua_pop(lua_, 1);
    LuaBudget::Of(lua_).Spend(lua_, size_t(count));
    Writer().Array(size_t(count));
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(lua_, -1, i);
      Pop(depth);
    }
  }

  bool Verbatim() {
    const int top = lua_gettop(lua_);
    if (PushField(lua_, "verbatim_string", LUA_TTABLE) && PushField(lua_, "format", LUA_TSTRING)) {
      std::string format(LuaText(lua_, -1).substr(0, 3));
      format.resize(3, ' ');
      lua_pop(lua_, 1);
      if (PushField(lua_, "string", LUA_TSTRING)) {
        Writer(lua_objlen(lua_, -1)).Verbatim(LuaText(lua_, -1), format);
        return true;
      }
    }
    lua_settop(lua_, top);
    return false;
  }

  void Pairs(char type, int depth) {
    LuaBudget::Of(lua_).Check(lua_);
    size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1)) ++count;
    if (type == '%') Writer().Map(count);
    else Writer().Set(count);
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pushvalue(lua_, -2);
      Pop(depth);
      if (type == '%') Pop(depth);
      else lua_pop(lua_, 1);
    }
  }

  lua_State* const lua_;
  const ScriptProtocols protocols_;
  LuaBuffer& out_;
};

}  // namespace

void PushTagged(lua_State* lua, const char* tag, std::string_view text) {
  PushText(lua, text);
  WrapInTable(lua, tag);
}

bool PushField(lua_State* lua, const char* name, int type) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

void PushReply(lua_State* lua, std::string_view& replies) {
  luaL_checkstack(lua, 4, "a reply");
  const ReplyPart part = TakeReplyPart(replies);
  if (part.is_null()) return part.type == '_' ? lua_pushnil(lua) : lua_pushboolean(lua, 0);
  switch (part.type) {
    case '+': return PushTagged(lua, "ok", part.text);
    case '-': return PushTagged(lua, "err", part.text);
    case ':': return lua_pushnumber(lua, double(part.number));
    case '$': return PushText(lua, part.text);
    case '#': return lua_pushboolean(lua, int(part.text == "t"));
    case ',': lua_pushnumber(lua, ParseScore(part.text).value_or(0)); return WrapInTable(lua, "double");
    case '=':
      PushTagged(lua, "string", part.text.substr(4));
      PushText(lua, part.text.substr(0, 3));
      lua_setfield(lua, -2, "format");
      return WrapInTable(lua, "verbatim_string");
    default: return PushAggregate(lua, part, replies);
  }
}

// The collector could otherwise remove entries of a weak table after they were counted.
void PopReply(lua_State* lua, ScriptProtocols protocols, LuaBuffer& out) {
  const bool is_table = lua_istable(lua, -1);
  if (is_table) lua_gc(lua, LUA_GCSTOP, 0);
  ResultEncoder(lua, protocols, out).Pop(0);
  if (is_table) lua_gc(lua, LUA_GCRESTART, 0);
}

}  // namespace orrery::cache
