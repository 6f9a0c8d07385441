// cmsgpack: MessagePack without its binary and extension types, as scripts for Redis expect it.
#include <algorithm>
#include <bit>
#include <cstdint>
#include <string_view>
#include <utility>

#include "cache/scripts/lua_libraries.h"

namespace orrery::cache {

namespace {

// The first bytes of the format. Each wider form of a type has the next number.
enum PackTag : uint8_t {
  kFixMap = 0x80,
  kFixArray = 0x90,
  kFixString = 0xa0,
  kPackedNil = 0xc0,
  kPackedFalse = 0xc2,
  kPackedTrue = 0xc3,
  kFloat32 = 0xca,
  kFloat64 = 0xcb,
  kUnsigned8 = 0xcc,
  kSigned8 = 0xd0,
  kString8 = 0xd9,
  kArray16 = 0xdc,
  kMap16 = 0xde,
  kFixNegative = 0xe0,
};

void PackTagged(int tag, uint64_t value, size_t bytes, LuaBuffer& out) {
  out.Append(char(tag));
  while (bytes-- > 0) out.Append(char(value >> 8 * bytes));
}

// The least n for which 2^n bytes hold the value.
int WidthClass(uint64_t value) { return int(value > UINT8_MAX) + int(value > UINT16_MAX) + int(value > UINT32_MAX); }

void PackNumber(double number, LuaBuffer& out) {
  const int64_t whole = TruncateNumber(number);
  if (double(whole) != number) {
    if (double(float(number)) == number) return PackTagged(kFloat32, std::bit_cast<uint32_t>(float(number)), 4, out);
    return PackTagged(kFloat64, std::bit_cast<uint64_t>(number), 8, out);
  }
  if (whole >= int8_t(kFixNegative) && whole < kFixMap) return out.Append(char(whole));
  const int width = WidthClass(whole < 0 ? ~uint64_t(whole) << 1 : uint64_t(whole));
  PackTagged((whole < 0 ? kSigned8 : kUnsigned8) + width, uint64_t(whole), size_t{1} << width, out);
}

void PopPacked(lua_State* lua, int depth, LuaBuffer& out);

void PackTable(lua_State* lua, int depth, LuaBuffer& out) {
  luaL_checkstack(lua, 4, "cmsgpack.pack");
  LuaBudget::Of(lua).Check(lua);
  int count = 0;
  int64_t highest = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1), ++count) {
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    highest = key >= 1 && double(TruncateNumber(key)) == key ? std::max(highest, int64_t(key)) : INT64_MAX;
  }
  const bool is_array = highest == count;
  const int wide = int(count > UINT16_MAX);
  if (count < 16) out.Append(char((is_array ? kFixArray : kFixMap) + count));
  else PackTagged((is_array ? kArray16 : kMap16) + wide, uint64_t(count), size_t{2} << wide, out);
  for (int i = 1; is_array && i <= count; ++i) {
    lua_rawgeti(lua, -1, i);
    PopPacked(lua, depth, out);
  }
  if (is_array) return;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pushvalue(lua, -2);
    PopPacked(lua, depth, out);
    PopPacked(lua, depth, out);
  }
}

void PopPacked(lua_State* lua, int depth, LuaBuffer& out) {
  constexpr int kDepthMax = 16;  // deeper tables become nil, which also ends cycles
  const int type = lua_type(lua, -1);
  if (type == LUA_TSTRING) {
    const std::string_view text = LuaText(lua, -1);
    const int width = WidthClass(text.size());
    if (text.size() < 32) out.Append(char(kFixString + text.size()));
    else PackTagged(kString8 + width, text.size(), size_t{1} << width, out);
    out.Append(text);
  } else if (type == LUA_TNUMBER) {
    PackNumber(lua_tonumber(lua, -1), out);
  } else if (type == LUA_TTABLE && depth < kDepthMax) {
    PackTable(lua, depth + 1, out);
  } else {
    out.Append(char(type == LUA_TBOOLEAN ? kPackedFalse + lua_toboolean(lua, -1) : kPackedNil));
  }
  lua_pop(lua, 1);
}

class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view bytes) : lua_(lua), rest_(bytes) {}
  size_t left() const { return rest_.size(); }

  void PushValue(int depth) {
    if (depth > kLuaNestingMax) luaL_error(lua_, "MessagePack input is nested too deeply");
    luaL_checkstack(lua_, 3, "too many values to unpack");
    LuaBudget::Of(lua_).Spend(lua_);
    const auto tag = int(Number(1));
    const auto is = [&](PackTag first, int count) { return tag >= first && tag < first + count; };
    if (tag < kFixMap || tag >= kFixNegative) lua_pushnumber(lua_, int8_t(tag));
    else if (is(kFixMap, 16)) PushTable(kFixMap, uint64_t(tag - kFixMap), depth);
    else if (is(kFixArray, 16)) PushTable(kFixArray, uint64_t(tag - kFixArray), depth);
    else if (is(kFixString, 32)) PushText(lua_, Take(size_t(tag - kFixString)));
    else if (tag == kPackedNil) lua_pushnil(lua_);
    else if (is(kPackedFalse, 2)) lua_pushboolean(lua_, int(tag == kPackedTrue));
    else if (tag == kFloat32) lua_pushnumber(lua_, std::bit_cast<float>(uint32_t(Number(4))));
    else if (tag == kFloat64) lua_pushnumber(lua_, std::bit_cast<double>(Number(8)));
    else if (is(kUnsigned8, 4)) lua_pushnumber(lua_, double(Number(1 << (tag - kUnsigned8))));
    else if (is(kSigned8, 4)) lua_pushnumber(lua_, double(Signed(1 << (tag - kSigned8))));
    else if (is(kString8, 3)) PushText(lua_, Take(Number(1 << (tag - kString8))));
    else if (is(kArray16, 2)) PushTable(kFixArray, Number(2 << (tag - kArray16)), depth);
    else if (is(kMap16, 2)) PushTable(kFixMap, Number(2 << (tag - kMap16)), depth);
    else luaL_error(lua_, "Bad data format in input.");
  }

 private:
  std::string_view Take(size_t bytes) {
    if (bytes > rest_.size()) luaL_error(lua_, "Missing bytes in input.");
    return std::exchange(rest_, rest_.substr(bytes)).substr(0, bytes);
  }
  uint64_t Number(int bytes) {
    uint64_t value = 0;
    for (const char byte : Take(size_t(bytes))) value = value << 8 | uint8_t(byte);
    return value;
  }
  int64_t Signed(int bytes) { return int64_t(Number(bytes) << (64 - 8 * bytes)) >> (64 - 8 * bytes); }
  void PushTable(PackTag kind, uint64_t count, int depth) {
    lua_newtable(lua_);
    for (uint64_t i = 1; i <= count; ++i) {
      if (kind == kFixMap) PushValue(depth + 1);
      else lua_pushnumber(lua_, double(i));
      PushValue(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* const lua_;
  std::string_view rest_;
};

int PackValues(lua_State* lua) {
  const int count = lua_gettop(lua);
  luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
  LuaBuffer out(lua);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    PopPacked(lua, 0, out);
  }
  PushText(lua, out.bytes());
  return 1;
}

int UnpackAll(lua_State* lua) {
  int count = 0;
  for (Unpacker input(lua, LuaText(lua, 1)); input.left() > 0; ++count) input.PushValue(0);
  return count;
}

// Returns the next offset, or -1 at the end, and then the values.
int UnpackSome(lua_State* lua, lua_Integer limit, int offset_index) {
  const std::string_view bytes = LuaText(lua, 1);
  const lua_Integer offset = luaL_optinteger(lua, offset_index, 0);
  if (limit == 0 && offset == 0) return UnpackAll(lua);
  if (limit < 0 || offset < 0 || offset > std::ssize(bytes)) luaL_error(lua, "the offset or limit is out of range");
  Unpacker input(lua, bytes.substr(size_t(offset)));
  int count = 0;
  for (; count < limit && input.left() > 0; ++count) input.PushValue(0);
  lua_pushinteger(lua, input.left() == 0 ? -1 : lua_Integer(bytes.size() - input.left()));
  lua_insert(lua, -count - 1);
  return count + 1;
}

int UnpackOne(lua_State* lua) { return UnpackSome(lua, 1, 2); }
int UnpackLimit(lua_State* lua) { return UnpackSome(lua, luaL_checkinteger(lua, 2), 3); }

}  // namespace

void OpenMessagePack(lua_State* lua) {
  const luaL_Reg functions[] = {
      {"pack", PackValues}, {"unpack", UnpackAll}, {"unpack_one", UnpackOne}, {"unpack_limit", UnpackLimit}, {}};
  luaL_register(lua, "cmsgpack", functions);
}

}  // namespace orrery::cache
