// struct.pack, unpack and size, with the sizes and the default byte order of x86-64 on every machine.
#include <algorithm>
#include <bit>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "cache/scripts/lua_libraries.h"

namespace orrery::cache {

namespace {

struct StructField {
  char code = 0;
  size_t size = 0;     // 0: that of the string
  size_t padding = 0;  // before it
  bool is_big_endian = false;
  bool is_text() const { return code == 'c' || code == 's'; }
  // The significance of the field's i-th byte.
  size_t Rank(size_t i) const { return is_big_endian ? size - 1 - i : i; }
};

// Reads the format, which is the first argument.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(luaL_checkstring(lua, 1)) {}

  std::optional<StructField> Next(size_t offset) {
    while (!rest_.empty()) {
      const char code = std::exchange(rest_, rest_.substr(1)).front();
      if (code == '<' || code == '>') {
        is_big_endian_ = code == '>';
      } else if (code == '!') {
        alignment_ = TakeCount(8);
        if (!std::has_single_bit(alignment_)) luaL_error(lua_, "alignment %d is not a power of 2", int(alignment_));
      } else if (code != ' ') {
        StructField field{.code = code, .size = TakeSize(code), .is_big_endian = is_big_endian_};
        const size_t unit = field.is_text() ? 1 : std::min(field.size, alignment_);
        field.padding = (unit - (offset & (unit - 1))) & (unit - 1);
        return field;
      }
    }
    return std::nullopt;
  }

 private:
  size_t TakeCount(uint32_t count) {
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), count);
    if (error == std::errc::result_out_of_range || count > INT32_MAX) luaL_error(lua_, "integral size overflow");
    rest_.remove_prefix(size_t(end - rest_.data()));
    return count;
  }
  size_t TakeSize(char code) {
    constexpr std::string_view kFixed = "sxbBhHflLTd";
    constexpr size_t kSizes[] = {0, 1, 1, 1, 2, 2, 4, 8, 8, 8, 8};
    if (const size_t i = kFixed.find(code); i != std::string_view::npos) return kSizes[i];
    if (code == 'c') return TakeCount(1);
    if (code != 'i' && code != 'I') luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", code));
    const size_t size = TakeCount(4);
    if (size == 0 || size > 8) luaL_error(lua_, "integers of %d bytes are not supported", int(size));
    return size;
  }

  lua_State* const lua_;
  std::string_view rest_;
  bool is_big_endian_ = false;
  size_t alignment_ = 1;
};

uint64_t FieldBits(const StructField& field, double number) {
  if (field.code == 'f') return std::bit_cast<uint32_t>(float(number));
  if (field.code == 'd') return std::bit_cast<uint64_t>(number);
  return number >= 0 && number < 0x1p64 ? uint64_t(number) : uint64_t(TruncateNumber(number));
}

double FieldNumber(const StructField& field, std::string_view bytes) {
  uint64_t bits = 0;
  for (size_t i = 0; i < field.size; ++i) bits |= uint64_t(uint8_t(bytes[i])) << 8 * field.Rank(i);
  if (field.code == 'f') return std::bit_cast<float>(uint32_t(bits));
  if (field.code == 'd') return std::bit_cast<double>(bits);
  const size_t unused = (64 - 8 * field.size) % 64;
  return field.code >= 'a' ? double(int64_t(bits << unused) >> unused) : double(bits);
}

int PackStruct(lua_State* lua) {
  StructFormat format(lua);
  LuaBuffer out(lua);
  int argument = 1;
  lua_pushnil(lua);  // a missing argument is reported as nil
  while (const auto field = format.Next(out.bytes().size())) {
    out.Reserve(field->padding).append(field->padding, '\0');
    if (field->is_text()) {
      const std::string_view text = LuaText(lua, ++argument);
      luaL_argcheck(lua, text.size() >= field->size, argument + 1, "string too short");
      out.Append(field->size == 0 ? text : text.substr(0, field->size));
      if (field->code == 's') out.Append('\0');
      continue;
    }
    const uint64_t bits = field->code == 'x' ? 0 : FieldBits(*field, luaL_checknumber(lua, ++argument));
    for (size_t i = 0; i < field->size; ++i) out.Append(char(bits >> 8 * field->Rank(i)));
  }
  PushText(lua, out.bytes());
  return 1;
}

int UnpackStruct(lua_State* lua) {
  StructFormat format(lua);
  const std::string_view data = LuaText(lua, 2);
  const lua_Integer start = luaL_optinteger(lua, 3, 1);
  luaL_argcheck(lua, start > 0, 3, "offset must be 1 or greater");
  lua_settop(lua, 2);
  auto at = size_t(start - 1);
  while (auto field = format.Next(at)) {
    at += field->padding;
    if (field->code == 'c' && field->size == 0) {
      if (lua_gettop(lua) == 2 || lua_isnumber(lua, -1) == 0) luaL_error(lua, "format 'c0' needs a previous size");
      field->size = size_t(TruncateNumber(lua_tonumber(lua, -1)));
      lua_pop(lua, 1);
    }
    luaL_argcheck(lua, at <= data.size() && field->size <= data.size() - at, 2, "data string too short");
    luaL_checkstack(lua, 2, "too many results");
    if (field->code == 's') field->size = data.substr(at).find('\0');
    if (field->size == std::string_view::npos) luaL_error(lua, "unfinished string in data");
    if (field->is_text()) PushText(lua, data.substr(at, field->size));
    else if (field->code != 'x') lua_pushnumber(lua, FieldNumber(*field, data.substr(at)));
    at += field->size + (field->code == 's' ? 1 : 0);
  }
  lua_pushnumber(lua, double(at + 1));
  return lua_gettop(lua) - 2;
}

int MeasureStruct(lua_State* lua) {
  StructFormat format(lua);
  size_t size = 0;
  while (const auto field = format.Next(size)) {
    if (field->size == 0)
      luaL_argerror(lua, 1, field->code == 's' ? "option 's' has no fixed size" : "option 'c0' has no fixed size");
    size += field->padding + field->size;
  }
  lua_pushnumber(lua, double(size));
  return 1;
}

}  // namespace

void OpenStruct(lua_State* lua) {
  const luaL_Reg functions[] = {{"pack", PackStruct}, {"unpack", UnpackStruct}, {"size", MeasureStruct}, {}};
  luaL_register(lua, "struct", functions);
}

}  // namespace orrery::cache
