// The libraries that scripts can use, and conversions between Lua values and replies. All functions need a state of a
// LuaBudget, may raise Lua errors, and must therefore run in a protected call.
#pragma once

#include <cstdint>
#include <string_view>

#include "cache/protocol/reply_writer.h"
#include "cache/scripts/lua_budget.h"

namespace orrery::cache {

// Of tables in JSON, MessagePack and replies.
inline constexpr int kLuaNestingMax = 1000;

// Valid while the value is on the stack. A number is converted in place; other types raise an error.
inline std::string_view LuaText(lua_State* lua, int index) {
  size_t size = 0;
  const char* const bytes = luaL_checklstring(lua, index, &size);
  return {bytes, size};
}
inline void PushText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.empty() ? "" : text.data(), text.size());
}
// Rounds towards zero. A number that does not fit gives the least integer, as Redis does on x86-64.
inline int64_t TruncateNumber(double number) {
  return number >= -0x1p63 && number < 0x1p63 ? int64_t(number) : INT64_MIN;
}

// lua_sandbox.cc
// Opens the safe parts of Lua's own libraries, and all those below.
void OpenSandbox(lua_State* lua);
// Adds functions that raise an error with their name to the table on top of the stack.
void AddUnsupported(lua_State* lua, std::initializer_list<const char*> names);
// Makes the globals and the libraries read-only. Returns a registry reference to the writable table of globals.
int SealSandbox(lua_State* lua);
// False if a script has stored something in a read-only table, which raw access permits.
bool IsSandboxClean(lua_State* lua);
// As luaL_loadbuffer, but refuses bytecode and observes the time limit.
int LoadSource(lua_State* lua, std::string_view source, const char* name);

void OpenPatterns(lua_State* lua);     // lua_patterns.cc: string.find, match, gmatch and gsub
void OpenJson(lua_State* lua);         // lua_json.cc: cjson
void OpenMessagePack(lua_State* lua);  // lua_message_pack.cc: cmsgpack
void OpenStruct(lua_State* lua);       // lua_struct.cc: struct

// lua_replies.cc
// Pushes a table with one field, such as {err = text}.
void PushTagged(lua_State* lua, const char* tag, std::string_view text);
// Pushes that field of the table on top of the stack if it has that type, without metamethods.
bool PushField(lua_State* lua, const char* name, int type);
// Pushes the first of the replies, which a ReplyWriter has written, and removes it from them.
void PushReply(lua_State* lua, std::string_view& replies);
struct ScriptProtocols {
  Protocol client = Protocol::kResp2;
  Protocol script = Protocol::kResp2;  // redis.setresp
};
// Pops a value and appends it as a reply.
void PopReply(lua_State* lua, ScriptProtocols protocols, LuaBuffer& out);

}  // namespace orrery::cache
