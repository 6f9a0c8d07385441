// Interpreter: a sandboxed Lua state that runs scripts one at a time and caches their compiled code. It reaches the
// outside only through a ScriptHost. Not thread-safe.
//
// Invariant: while is_reusable(), no script has left anything that a later one could read.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "cache/protocol/reply_writer.h"
#include "cache/scripts/script.h"
#include "orrery/sql/exec/memory.h"

namespace orrery::cache {

class ScriptHost {
 public:
  virtual ~ScriptHost() = default;
  // Returns the command's reply, which is valid until the next call. The script can handle a Refusal; any other error
  // ends it.
  virtual StatusOr<std::string_view> RunCommand(std::span<const std::string_view> words, Protocol protocol) = 0;
  // Called often. An error ends the script.
  virtual Status Poll() = 0;
  virtual void Log(std::string_view message) = 0;
};

struct ScriptInput {
  std::span<const std::string_view> keys;
  std::span<const std::string_view> arguments;
  uint64_t seed = 0;  // of math.random
};

class Interpreter {
 public:
  // The pool must outlive the interpreter.
  static std::unique_ptr<Interpreter> Create(sql::MemoryPool& pool);
  virtual ~Interpreter() = default;

  // A syntax error is a Refusal.
  virtual Status Compile(const Script& script, ScriptHost& host) = 0;
  // Writes one reply, which is an error reply if the script has raised an error. If a limit or the host has ended the
  // script, returns that error instead.
  virtual Status Run(const Script& script, const ScriptInput& input, ScriptHost& host, ReplyWriter& reply) = 0;
  // If false, it can only be destroyed.
  virtual bool is_reusable() const = 0;
  virtual uint64_t used_bytes() const = 0;
};

}  // namespace orrery::cache
