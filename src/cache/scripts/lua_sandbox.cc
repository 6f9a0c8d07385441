// What scripts can reach of Lua's own libraries. Functions that can run unchecked for long, or whose C code overflows
// on extreme arguments, get a guard.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "cache/scripts/lua_libraries.h"

namespace orrery::cache {

extern "C" int luaopen_bit(lua_State* lua);  // NOLINT(readability-identifier-naming)

namespace {

constexpr const char* kProxies = "read-only tables";  // in the registry

int CallGuarded(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

void Guard(lua_State* lua, const char* library, const luaL_Reg& guard) {
  lua_getglobal(lua, library);
  lua_getfield(lua, -1, guard.name);
  lua_pushcclosure(lua, guard.func, 1);
  lua_setfield(lua, -2, guard.name);
  lua_pop(lua, 1);
}

int GuardUnpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(lua, 2, 1);
  const int64_t last = luaL_optint(lua, 3, int(lua_objlen(lua, 1)));
  return last - first >= LUAI_MAXCSTACK ? luaL_error(lua, "too many results to unpack") : CallGuarded(lua);
}

// Calls of a comparison function pass the hook; the built-in comparison does not.
int GuardSort(lua_State* lua) {
  const lua_CFunction less = [](lua_State* running) {
    lua_pushboolean(running, lua_lessthan(running, 1, 2));
    return 1;
  };
  if (lua_istable(lua, 1) && lua_isnoneornil(lua, 2)) {
    lua_settop(lua, 1);
    lua_pushcfunction(lua, less);
  }
  return CallGuarded(lua);
}

// table.insert and table.remove move each index from the position to the length, even those without a value.
template <int kArgumentsWithPosition>
int GuardShift(lua_State* lua) {
  constexpr int64_t kElementsMax = LuaBudget::kBytesMax / 16;
  if (lua_istable(lua, 1) && lua_gettop(lua) >= kArgumentsWithPosition && lua_isnumber(lua, 2) != 0)
    luaL_argcheck(lua, int64_t(lua_objlen(lua, 1)) - luaL_checkint(lua, 2) <= kElementsMax, 2,
                  "position out of bounds");
  return CallGuarded(lua);
}

int GuardToHex(lua_State* lua) {
  constexpr double kDigitsMax = 8;
  if (lua_gettop(lua) >= 2) {
    const double digits = luaL_checknumber(lua, 2);
    lua_pushnumber(lua, std::isnan(digits) ? 0 : std::clamp(digits, -kDigitsMax, kDigitsMax));
    lua_replace(lua, 2);
  }
  return CallGuarded(lua);
}

// The collector's settings would outlive the script.
int GuardCollector(lua_State* lua) {
  const char* const options[] = {"collect", "count", "step", nullptr};
  luaL_checkoption(lua, 1, "collect", options);
  lua_settop(lua, 1);
  return CallGuarded(lua);
}

// Scripts expect the error of redis.call as a string.
int GuardProtectedCall(lua_State* lua) {
  const int count = CallGuarded(lua);
  LuaBudget::Of(lua).Check(lua);
  if (lua_toboolean(lua, 1) == 0 && lua_istable(lua, -1) && PushField(lua, "err", LUA_TSTRING)) lua_replace(lua, -2);
  return count;
}

int RepeatText(lua_State* lua) {
  const std::string_view text = LuaText(lua, 1);
  const auto count = size_t(std::clamp<int64_t>(TruncateNumber(luaL_checknumber(lua, 2)), 0, INT32_MAX));
  const size_t size = text.size() * count;
  LuaBuffer buffer(lua);
  std::string& out = buffer.Reserve(size);
  if (size > 0) out = text;
  while (out.size() < size) out.append(out, 0, size - out.size());
  PushText(lua, out);
  return 1;
}

int LoadString(lua_State* lua) {
  const std::string_view source = LuaText(lua, 1);
  if (LoadSource(lua, source, luaL_optstring(lua, 2, source.data())) == 0) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int RefuseWrite(lua_State* lua) { return luaL_error(lua, "Attempt to modify a readonly table"); }
int RefuseGlobal(lua_State* lua) {
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", luaL_checkstring(lua, 2));
}
int RefuseFunction(lua_State* lua) {
  return luaL_error(lua, "function '%s' is not supported", lua_tostring(lua, lua_upvalueindex(1)));
}

void HideMetatable(lua_State* lua) {
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
}

// Replaces the table on top of the stack by an empty one that reads from it.
void ReplaceByProxy(lua_State* lua) {
  lua_newtable(lua);
  lua_newtable(lua);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, RefuseWrite);
  lua_setfield(lua, -2, "__newindex");
  HideMetatable(lua);
  lua_setmetatable(lua, -2);
  lua_replace(lua, -2);
  lua_getfield(lua, LUA_REGISTRYINDEX, kProxies);
  lua_pushvalue(lua, -2);
  lua_rawseti(lua, -2, int(lua_objlen(lua, -2)) + 1);
  lua_pop(lua, 1);
}

}  // namespace

void AddUnsupported(lua_State* lua, std::initializer_list<const char*> names) {
  for (const char* const name : names) {
    lua_pushstring(lua, name);
    lua_pushcclosure(lua, RefuseFunction, 1);
    lua_setfield(lua, -2, name);
  }
}

void OpenSandbox(lua_State* lua) {
  for (const lua_CFunction open : {luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_bit}) {
    lua_pushcfunction(lua, open);
    lua_call(lua, 0, 0);
  }
  // The finalizer of a newproxy would run without hooks.
  for (const char* const name : {"dofile", "loadfile", "print", "getfenv", "setfenv", "newproxy"}) {
    lua_pushnil(lua);
    lua_setglobal(lua, name);
  }
  lua_register(lua, "loadstring", LoadString);
  lua_getglobal(lua, "_G");
  AddUnsupported(lua, {"load"});  // its reader can make the collector free what the parser uses
  lua_getglobal(lua, "string");
  AddUnsupported(lua, {"dump"});
  lua_pushcfunction(lua, RepeatText);
  lua_setfield(lua, -2, "rep");
  Guard(lua, "_G", {"unpack", GuardUnpack});
  Guard(lua, "_G", {"collectgarbage", GuardCollector});
  Guard(lua, "_G", {"pcall", GuardProtectedCall});
  Guard(lua, "table", {"sort", GuardSort});
  Guard(lua, "table", {"insert", GuardShift<3>});
  Guard(lua, "table", {"remove", GuardShift<2>});
  Guard(lua, "bit", {"tohex", GuardToHex});
  for (const auto open : {OpenPatterns, OpenJson, OpenMessagePack, OpenStruct}) open(lua);
  lua_settop(lua, 0);
}

int SealSandbox(lua_State* lua) {
  lua_newtable(lua);
  lua_setfield(lua, LUA_REGISTRYINDEX, kProxies);
  PushText(lua, "");
  lua_getmetatable(lua, -1);
  HideMetatable(lua);
  lua_pop(lua, 2);
  for (lua_pushnil(lua); lua_next(lua, LUA_GLOBALSINDEX) != 0;) {
    if (lua_istable(lua, -1)) ReplaceByProxy(lua);
    lua_setglobal(lua, lua_tostring(lua, -2));
  }
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  lua_newtable(lua);
  lua_pushcfunction(lua, RefuseGlobal);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
  lua_getglobal(lua, "_G");
  lua_replace(lua, LUA_GLOBALSINDEX);
  return luaL_ref(lua, LUA_REGISTRYINDEX);
}

bool IsSandboxClean(lua_State* lua) {
  lua_getfield(lua, LUA_REGISTRYINDEX, kProxies);
  const int proxies = lua_gettop(lua);
  bool is_clean = true;
  for (int i = int(lua_objlen(lua, proxies)); i > 0 && is_clean; --i) {
    lua_rawgeti(lua, proxies, i);
    lua_pushnil(lua);
    is_clean = lua_next(lua, -2) == 0;
    lua_settop(lua, proxies);
  }
  lua_pop(lua, 1);
  return is_clean;
}

int LoadSource(lua_State* lua, std::string_view source, const char* name) {
  if (source.starts_with(LUA_SIGNATURE[0])) {
    PushText(lua, "bytecode is not supported");
    return LUA_ERRSYNTAX;
  }
  // Long conditions compile in quadratic time, so the parser gets small pieces.
  const lua_Reader read = [](lua_State* running, void* data, size_t* size) {
    constexpr size_t kPieceBytes = 1024;
    LuaBudget::Of(running).Check(running);
    std::string_view& rest = *static_cast<std::string_view*>(data);
    *size = std::min(rest.size(), kPieceBytes);
    return std::exchange(rest, rest.substr(*size)).data();
  };
  return lua_load(lua, read, &source, name);
}

}  // namespace orrery::cache
