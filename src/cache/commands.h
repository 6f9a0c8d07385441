// Commands: the table of what Redis clients can say here, and how errors are worded for them.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cache/protocol/reply_writer.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"

namespace orrery::cache {

inline constexpr std::string_view kRedisVersion = "7.0.15";  // whose replies these are
inline constexpr int kRedisVersionNumber = 0x07000f;

class Connection;

// One request, as its command sees it. An error is answered in the place of what the command has written.
struct Call {
  const runtime::Context& context;
  Connection& connection;
  ReplyWriter& reply;
  std::span<const std::string_view> words;  // the command's name first
  std::string_view word(size_t i) const { return words[i]; }
  // Whether the word is that option, in either case.
  bool Is(size_t i, std::string_view option) const;
  bool HasValue(size_t i, std::string_view option) const { return i + 1 < words.size() && Is(i, option); }
  // Which of the options the word is.
  std::optional<int> Choice(size_t i, std::initializer_list<std::string_view> options) const;
};

struct Command {
  enum Flag : uint8_t {
    kReads = 1,
    kWrites = 2,
    kForAnybody = 4,   // also for clients that have not said who they are
    kNeverQueued = 8,  // within MULTI it runs at once
    kNotInMulti = 16,
    kHasParts = 32,  // its second word is a command, too: client|list
    kCountAt1 = 64,  // word 1 is the number of the keys that follow it
    kCountAt2 = 128,
  };
  std::string_view name;  // lower case; "client|list"
  int arity = 0;          // words, the name included; negative: at least so many
  Status (*run)(Call& call) = nullptr;
  uint8_t flags = 0;
  int first_key = 0;  // 0: none
  int last_key = 0;   // negative: counted from the end
  int key_step = 0;
  std::string_view group;
  std::string_view summary;
  bool Has(Flag flag) const { return (flags & flag) != 0; }
  bool is_script() const { return name.starts_with("eval"); }
  // Of a list, set, sorted set, hash or stream.
  bool ReadsElements() const {
    return Has(kReads) && (group == "list" || group == "set" || group == "sorted-set" || group == "hash" ||
                           group == "stream" || name == "sort_ro");
  }
  bool TakesWords(size_t count) const { return arity >= 0 ? count == size_t(arity) : count >= size_t(-arity); }
};

std::span<const Command> AllCommands();
// Of a request. Errors are Redis' own: unknown, or a wrong number of words.
StatusOr<const Command*> FindCommand(std::span<const std::string_view> words);

// An error in Redis' words: "ERR syntax error", code included. A command that returns one has changed nothing.
Status Refusal(std::string_view code_and_text);
bool IsRefusal(const Status& status);
inline Status SyntaxError() { return Refusal("ERR syntax error"); }
inline Status NotAnInteger() { return Refusal("ERR value is not an integer or out of range"); }
inline Status NotAFloat() { return Refusal("ERR value is not a valid float"); }
inline Status WrongType() { return Refusal("WRONGTYPE Operation against a key holding the wrong kind of value"); }
inline bool IsWrongType(const Status& status) { return status.message().starts_with("WRONGTYPE "); }
// The command has had no effect, and its caller must start it again.
inline Status StartAgain() { return {Code::kAborted, "AGAIN", "the key was removed concurrently"}; }
Status SubcommandSyntaxError(const Call& call);
// Refuses anything but an integer from `least` on, by default as NotAnInteger.
StatusOr<int64_t> IntegerIn(std::string_view word, int64_t least = INT64_MIN, std::string_view refusal = {});
// How many, not less than none.
StatusOr<int64_t> CountIn(std::string_view word);
// Each of Redis's numbered databases is a namespace.
inline constexpr int kNumberedDatabases = 16;
StatusOr<int> DatabaseIndexIn(std::string_view word);
// Clients know this text.
inline Status ReadOnly() { return Refusal("READONLY You can't write against a read only replica."); }
// What the client is told of any error.
std::string ErrorText(const Status& status);
// A column went between the look at the table and its statement: the request is right, and can be run again.
bool HasLostColumn(const Status& status);
std::string Lowercase(std::string_view text);

}  // namespace orrery::cache
