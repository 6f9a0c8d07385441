// Commands: the table of what Redis clients can say here, and how errors are worded for them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "cache/protocol/reply_writer.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"

namespace orrery::cache {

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
};

struct Command {
  enum Flag : uint8_t {
    kReads = 1,
    kWrites = 2,
    kForAnybody = 4,   // also for clients that have not said who they are
    kNeverQueued = 8,  // within MULTI it runs at once
    kNotInMulti = 16,
    kHasParts = 32,  // its second word is a command, too: client|list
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
  // Of a list, set, sorted set or hash.
  bool ReadsElements() const {
    return Has(kReads) && (group == "list" || group == "set" || group == "sorted-set" || group == "hash");
  }
  bool TakesWords(size_t count) const { return arity >= 0 ? count == size_t(arity) : count >= size_t(-arity); }
};

std::span<const Command> AllCommands();
// Of a request. Errors are Redis' own: unknown, or a wrong number of words.
StatusOr<const Command*> FindCommand(std::span<const std::string_view> words);

// An error in Redis' words: "ERR syntax error", code included.
Status Refusal(std::string_view code_and_text);
bool IsRefusal(const Status& status);
inline Status SyntaxError() { return Refusal("ERR syntax error"); }
inline Status NotAnInteger() { return Refusal("ERR value is not an integer or out of range"); }
inline Status NotAFloat() { return Refusal("ERR value is not a valid float"); }
inline Status WrongType() { return Refusal("WRONGTYPE Operation against a key holding the wrong kind of value"); }
inline bool IsWrongType(const Status& status) { return status.message().starts_with("WRONGTYPE "); }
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
