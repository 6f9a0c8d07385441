#include "cache/scripts/lua_budget.h"

#include <algorithm>
#include <cstdlib>
#include <new>
#include <string>

#include "orrery/base/assert.h"

namespace orrery::cache {

namespace {

void* AllocateForLua(void* owner, void* block, size_t old_bytes, size_t new_bytes) {
  LuaBudget& budget = *static_cast<LuaBudget*>(owner);
  if (new_bytes <= old_bytes) budget.Release(old_bytes - new_bytes);
  else if (!budget.Charge(new_bytes - old_bytes)) return nullptr;
  if (new_bytes > 0) return std::realloc(block, new_bytes);
  std::free(block);
  return nullptr;
}

}  // namespace

lua_State* LuaBudget::NewState() {
  constexpr int kInstructionsPerHook = 8;
  lua_State* const lua = lua_newstate(AllocateForLua, this);
  if (lua == nullptr) return nullptr;
  // Growing the stack of a suspended coroutine is unprotected, and Lua would exit if it failed. The resumer's
  // protected call catches this exception instead.
  lua_atpanic(lua, [](lua_State*) -> int { throw std::bad_alloc(); });
  // One instruction can compare two large strings, so a state that holds more memory polls more often.
  const lua_Hook hook = [](lua_State* running, lua_Debug* event) {
    LuaBudget& budget = Of(running);
    budget.Spend(running, event->event == LUA_HOOKCALL ? kStepsPerPoll : 1 + (budget.used_bytes() >> 10));
  };
  lua_sethook(lua, hook, LUA_MASKCALL | LUA_MASKCOUNT, kInstructionsPerHook);
  return lua;
}

LuaBudget& LuaBudget::Of(lua_State* lua) {
  void* owner = nullptr;
  lua_getallocf(lua, &owner);
  return *static_cast<LuaBudget*>(owner);
}

void LuaBudget::Poll() {
  steps_ = 0;
  if (failure_.ok() && poll_) failure_ = poll_();
}

void LuaBudget::Check(lua_State* lua) {
  Poll();
  if (!failure_.ok()) Abort(lua, failure_);
}

// Only a memory error bypasses the handler of xpcall, which would run without hooks if a hook raised the error.
void LuaBudget::Abort(lua_State* lua, const Status& failure) {
  if (failure_.ok()) failure_ = failure;
  ORRERY_ASSERT(!failure_.ok(), "a script is aborted with an error");
  lua_newuserdata(lua, 1);
  throw std::bad_alloc();  // not reached
}

bool LuaBudget::Charge(size_t bytes) {
  constexpr size_t kBytesPerStep = 256;
  if ((steps_ += 1 + bytes / kBytesPerStep) >= kStepsPerPoll) Poll();
  if (!failure_.ok()) return false;
  if (bytes > kBytesMax - used_bytes()) {
    failure_ = {Code::kResourceExhausted, "53200", "the script exceeded its memory limit of 256 MiB"};
    return false;
  }
  failure_ = memory_.Charge(bytes);
  if (!failure_.ok()) memory_.Release(bytes);
  return failure_.ok();
}

std::string& LuaBuffer::Reserve(size_t bytes) {
  budget_.Spend(lua_);
  if (bytes_.size() + bytes <= bytes_.capacity()) return bytes_;
  const size_t capacity = std::max(bytes_.size() + bytes, 2 * bytes_.capacity());
  if (!budget_.Charge(capacity - charged_bytes_)) budget_.Check(lua_);
  charged_bytes_ = capacity;
  bytes_.reserve(capacity);
  return bytes_;
}

}  // namespace orrery::cache
