#include "cache/scripts/interpreter.h"

#include <cmath>
#include <cstdint>
#include <exception>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "cache/commands.h"
#include "cache/protocol/float_text.h"
#include "cache/scripts/lua_libraries.h"
#include "orrery/base/assert.h"

namespace orrery::cache {

namespace {

constexpr int kLogNotice = 2;
constexpr int kLogWarning = 3;
constexpr int kReplicateAll = 3;

// What the functions of the `redis` library know about the running script. It is their upvalue.
struct ScriptRun {
  ScriptHost* host = nullptr;
  const Script* script = nullptr;
  Protocol protocol = Protocol::kResp2;
  uint64_t random = 0;
  std::exception_ptr exception = {};  // of the host, such as a contained assertion, which Lua would swallow
};

ScriptRun& RunOf(lua_State* lua) { return *static_cast<ScriptRun*>(lua_touserdata(lua, lua_upvalueindex(1))); }

int RaiseError(lua_State* lua, std::string_view text) {
  PushTagged(lua, "err", text);
  return lua_error(lua);
}

StatusOr<std::string_view> CallHost(lua_State* lua) {
  std::vector<std::string_view> words;
  words.reserve(size_t(lua_gettop(lua)));
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    if (lua_isstring(lua, i) == 0) return Refusal("ERR Lua redis lib command arguments must be strings or integers");
    if (lua_type(lua, i) == LUA_TNUMBER) {  // Lua's own conversion has only 14 digits
      PushText(lua, ScoreText(lua_tonumber(lua, i)));
      lua_replace(lua, i);
    }
    words.push_back(LuaText(lua, i));
  }
  if (words.empty()) return Refusal("ERR Please specify at least one argument for this redis lib call");
  ScriptRun& run = RunOf(lua);
  try {
    return run.host->RunCommand(words, run.protocol);
  } catch (...) {
    run.exception = std::current_exception();
    return InternalError("a command of a script has failed");
  }
}

// Returns false if what it has pushed is an error.
bool PushCommandResult(lua_State* lua) {
  StatusOr<std::string_view> reply = CallHost(lua);
  if (!reply.ok() && !IsRefusal(reply.status())) LuaBudget::Of(lua).Abort(lua, reply.status());
  lua_settop(lua, 0);
  const bool is_ok = reply.ok() && !reply->starts_with('-');
  if (reply.ok()) PushReply(lua, *reply);
  else PushTagged(lua, "err", reply.status().message());
  return is_ok;
}

int RedisCall(lua_State* lua) { return PushCommandResult(lua) ? 1 : lua_error(lua); }
int RedisProtectedCall(lua_State* lua) {
  PushCommandResult(lua);
  return 1;
}

int TaggedReply(lua_State* lua, const char* tag) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) PushTagged(lua, tag, LuaText(lua, 1));
  else PushTagged(lua, "err", "ERR wrong number or type of arguments");
  return 1;
}
int RedisStatusReply(lua_State* lua) { return TaggedReply(lua, "ok"); }
// The first of several words is the error's code.
int RedisErrorReply(lua_State* lua) {
  if (lua_type(lua, 1) == LUA_TSTRING) {
    std::string_view text = LuaText(lua, 1);
    if (text.starts_with('-')) text.remove_prefix(1);
    lua_pushfstring(lua, "%s%s", text.find(' ') == std::string_view::npos ? "ERR " : "", text.data());
    lua_replace(lua, 1);
  }
  return TaggedReply(lua, "err");
}

int RedisSha1Hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return RaiseError(lua, "ERR wrong number of arguments");
  PushText(lua, Sha1Hex(lua_isstring(lua, 1) != 0 ? LuaText(lua, 1) : ""));
  return 1;
}

int RedisSetProtocol(lua_State* lua) {
  const lua_Integer version = lua_tointeger(lua, 1);
  if (version != 2 && version != 3) return RaiseError(lua, "ERR RESP version must be 2 or 3.");
  RunOf(lua).protocol = Protocol(version);
  return 0;
}

int RedisLog(lua_State* lua) {
  if (lua_gettop(lua) < 2) return RaiseError(lua, "ERR redis.log() requires two arguments or more.");
  const lua_Integer level = luaL_checkinteger(lua, 1);
  if (level < 0 || level > kLogWarning) return RaiseError(lua, "ERR Invalid debug level.");
  if (level < kLogNotice) return 0;
  LuaBuffer message(lua);
  for (int i = 2; i <= lua_gettop(lua); ++i) {
    if (i > 2) message.Append(' ');
    if (lua_isstring(lua, i) != 0) message.Append(LuaText(lua, i));
  }
  RunOf(lua).host->Log(message.bytes());
  return 0;
}

// The effects of a script are always replicated.
int RedisReplicateCommands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}
int RedisSetReplication(lua_State* lua) {
  return lua_tointeger(lua, 1) == kReplicateAll ? 0 : RaiseError(lua, "ERR redis.set_repl supports only REPL_ALL");
}

// POSIX's 48-bit generator, so that a seed gives the numbers that it gives in Redis.
int SeedNumbers(lua_State* lua) {
  RunOf(lua).random = uint64_t(uint32_t(luaL_checkinteger(lua, 1))) << 16 | 0x330E;
  return 0;
}
int DrawNumber(lua_State* lua) {
  uint64_t& state = RunOf(lua).random;
  state = (state * 0x5DEECE66D + 0xB) % (uint64_t{1} << 48);
  double number = double((state >> 17) % INT32_MAX) / INT32_MAX;
  if (const int count = lua_gettop(lua); count > 0) {
    if (count > 2) return luaL_error(lua, "wrong number of arguments");
    const double low = count == 2 ? luaL_checkint(lua, 1) : 1;
    const double high = luaL_checkint(lua, count);
    luaL_argcheck(lua, low <= high, count, "interval is empty");
    number = low + std::floor(number * (high - low + 1));
  }
  lua_pushnumber(lua, number);
  return 1;
}

// The error handler: returns the text of the error reply, with the place of the error.
int DescribeError(lua_State* lua) {
  if (!lua_istable(lua, 1)) {
    PushText(lua, "ERR ");
    lua_getglobal(lua, "tostring");
    lua_pushvalue(lua, 1);
    lua_call(lua, 1, 1);
    lua_concat(lua, 2);
  } else if (!PushField(lua, "err", LUA_TSTRING)) {
    PushText(lua, "ERR unknown error");
  }
  lua_Debug frame;
  for (int level = 1; lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Sl", &frame);
    if (*frame.what == 'C') continue;
    lua_pushfstring(lua, "%s script: %s, on %s:%d.", lua_tostring(lua, -1), RunOf(lua).script->sha.c_str(),
                    frame.source, frame.currentline);
    break;
  }
  return 1;
}

class LuaInterpreter final : public Interpreter {
 public:
  explicit LuaInterpreter(sql::MemoryPool& pool) : budget_(pool), lua_(budget_.NewState()) {}
  ~LuaInterpreter() override {
    if (lua_ != nullptr) lua_close(lua_);
  }
  LuaInterpreter(const LuaInterpreter&) = delete;
  LuaInterpreter& operator=(const LuaInterpreter&) = delete;

  Status Compile(const Script& script, ScriptHost& host) override {
    return Protect({.host = &host}, [&] { return PushCompiled(script); });
  }

  Status Run(const Script& script, const ScriptInput& input, ScriptHost& host, ReplyWriter& reply) override {
    return Protect({.host = &host, .script = &script, .random = input.seed}, [&]() -> Status {
      SetGlobalList("KEYS", input.keys);
      SetGlobalList("ARGV", input.arguments);
      PushFunction(DescribeError);
      RETURN_IF_ERROR(PushCompiled(script));
      const int outcome = lua_pcall(lua_, 0, 1, -2);
      RETURN_IF_ERROR(budget_.failure());
      if (outcome != 0 && outcome != LUA_ERRRUN)
        return {Code::kResourceExhausted, "54001", "the script's calls are nested too deeply"};
      if (outcome != 0) PushTagged(lua_, "err", LuaText(lua_, -1));
      LuaBuffer result(lua_);
      PopReply(lua_, {.client = reply.protocol(), .script = run_.protocol}, result);
      is_reusable_ = IsSandboxClean(lua_);
      reply.Append(result.bytes());
      return OkStatus();
    });
  }

  bool is_reusable() const override { return is_reusable_; }
  uint64_t used_bytes() const override { return budget_.used_bytes(); }

 private:
  Status Protect(const ScriptRun& run, absl::FunctionRef<Status()> work) {
    ORRERY_ASSERT(is_reusable_, "an interpreter is discarded after a failure");
    Status status = InternalError("the Lua interpreter has failed");
    auto body = [&] {
      if (globals_ == LUA_NOREF) OpenLibraries();
      status = work();
    };
    const lua_CFunction enter = [](lua_State* lua) {
      (*static_cast<decltype(body)*>(lua_touserdata(lua, 1)))();
      return 0;
    };
    run_ = run;
    budget_.SetPoll([this] { return run_.host->Poll(); });
    if (lua_ != nullptr) lua_cpcall(lua_, enter, &body);
    budget_.SetPoll({});
    if (!budget_.failure().ok()) status = budget_.failure();
    if (!status.ok() && !IsRefusal(status)) is_reusable_ = false;
    if (run_.exception) std::rethrow_exception(run_.exception);
    return status;
  }

  void PushFunction(lua_CFunction function) {
    lua_pushlightuserdata(lua_, &run_);
    lua_pushcclosure(lua_, function, 1);
  }
  void AddFunctions(std::initializer_list<luaL_Reg> functions) {
    for (const luaL_Reg& function : functions) {
      PushFunction(function.func);
      lua_setfield(lua_, -2, function.name);
    }
  }

  void OpenLibraries() {
    constexpr std::pair<const char*, int> kConstants[] = {{"LOG_DEBUG", 0},
                                                          {"LOG_VERBOSE", 1},
                                                          {"LOG_NOTICE", kLogNotice},
                                                          {"LOG_WARNING", kLogWarning},
                                                          {"REPL_NONE", 0},
                                                          {"REPL_AOF", 1},
                                                          {"REPL_SLAVE", 2},
                                                          {"REPL_REPLICA", 2},
                                                          {"REPL_ALL", kReplicateAll},
                                                          {"REDIS_VERSION_NUM", kRedisVersionNumber}};
    OpenSandbox(lua_);
    lua_getglobal(lua_, "math");
    AddFunctions({{"random", DrawNumber}, {"randomseed", SeedNumbers}});
    lua_newtable(lua_);
    AddFunctions({{"call", RedisCall},
                  {"pcall", RedisProtectedCall},
                  {"status_reply", RedisStatusReply},
                  {"error_reply", RedisErrorReply},
                  {"sha1hex", RedisSha1Hex},
                  {"setresp", RedisSetProtocol},
                  {"log", RedisLog},
                  {"replicate_commands", RedisReplicateCommands},
                  {"set_repl", RedisSetReplication}});
    AddUnsupported(lua_, {"acl_check_cmd", "breakpoint", "debug"});
    for (const auto& [name, value] : kConstants) {
      lua_pushinteger(lua_, value);
      lua_setfield(lua_, -2, name);
    }
    PushText(lua_, kRedisVersion);
    lua_setfield(lua_, -2, "REDIS_VERSION");
    lua_setglobal(lua_, "redis");
    globals_ = SealSandbox(lua_);
  }

  void SetGlobalList(const char* name, std::span<const std::string_view> words) {
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, globals_);
    lua_createtable(lua_, int(words.size()), 0);
    for (size_t i = 0; i < words.size(); ++i) {
      PushText(lua_, words[i]);
      lua_rawseti(lua_, -2, int(i) + 1);
    }
    lua_setfield(lua_, -2, name);
    lua_pop(lua_, 1);
  }

  Status PushCompiled(const Script& script) {
    lua_getfield(lua_, LUA_REGISTRYINDEX, script.sha.c_str());
    if (lua_isfunction(lua_, -1)) return OkStatus();
    lua_pop(lua_, 1);
    if (LoadSource(lua_, std::string_view(script.source).substr(script.code_offset), "@user_script") != 0)
      return Refusal("ERR Error compiling script (new function): " + std::string(LuaText(lua_, -1)));
    lua_pushvalue(lua_, -1);
    lua_setfield(lua_, LUA_REGISTRYINDEX, script.sha.c_str());
    return OkStatus();
  }

  LuaBudget budget_;
  lua_State* const lua_;
  ScriptRun run_;
  int globals_ = LUA_NOREF;
  bool is_reusable_ = true;
};

}  // namespace

std::unique_ptr<Interpreter> Interpreter::Create(sql::MemoryPool& pool) {
  return std::make_unique<LuaInterpreter>(pool);
}

}  // namespace orrery::cache
