// LuaBudget limits the memory and the time of one Lua state (docs/design/cache.md, "Scripts"). Not thread-safe.
//
// Lua is linked in its C++ build, so its errors are exceptions and run destructors. They never leave the Interpreter.
//
// Invariant: once failure() is set, every allocation and every Check raises an error, so that no script can catch it
// and continue. The state must then be discarded.
#pragma once

#include <cstdint>
#include <functional>
#include <lua5.1/lua.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/status.h"
#include "orrery/sql/exec/memory.h"

namespace orrery::cache {

class LuaBudget {
 public:
  static constexpr uint64_t kBytesMax = uint64_t{256} << 20;

  explicit LuaBudget(sql::MemoryPool& pool) : memory_(sql::MemoryPool::kUnlimited, &pool) {}
  // Null if there is no memory. The state must be closed before the budget is destroyed.
  lua_State* NewState();
  static LuaBudget& Of(lua_State* lua);

  // `poll` is called often while Lua runs; its error ends the script. It may be empty.
  void SetPoll(std::function<Status()> poll) { poll_ = std::move(poll); }
  // Raises an error if the script must end. Spend does so after about a thousand steps; every loop of a library
  // function whose time is not linear in its input must call it.
  void Check(lua_State* lua);
  void Spend(lua_State* lua, size_t steps = 1) {
    if ((steps_ += steps) >= kStepsPerPoll) Check(lua);
  }
  [[noreturn]] void Abort(lua_State* lua, const Status& failure);
  const Status& failure() const { return failure_; }

  // False, and nothing is charged, if the script must end.
  bool Charge(size_t bytes);
  void Release(size_t bytes) { memory_.Release(bytes); }
  uint64_t used_bytes() const { return memory_.used_bytes(); }

 private:
  static constexpr size_t kStepsPerPoll = 1024;
  void Poll();

  sql::MemoryAccount memory_;
  std::function<Status()> poll_;
  Status failure_;
  size_t steps_ = 0;
};

// Bytes that a library function collects, charged to the state's budget.
class LuaBuffer {
 public:
  explicit LuaBuffer(lua_State* lua) : lua_(lua), budget_(LuaBudget::Of(lua)) {}
  ~LuaBuffer() { budget_.Release(charged_bytes_); }
  LuaBuffer(const LuaBuffer&) = delete;
  LuaBuffer& operator=(const LuaBuffer&) = delete;

  // Returns the buffer, to which the caller may append so many bytes.
  std::string& Reserve(size_t bytes);
  void Append(std::string_view bytes) { Reserve(bytes.size()) += bytes; }
  void Append(char byte) { Reserve(1) += byte; }
  std::string_view bytes() const { return bytes_; }

 private:
  lua_State* const lua_;
  LuaBudget& budget_;
  std::string bytes_;
  size_t charged_bytes_ = 0;
};

}  // namespace orrery::cache
