// What every KV command must state about itself. Routing, admission and the transaction coordinator decide by these
// traits rather than by a command's type, so that none of them can overlook a new command. Pure data.
#pragma once

#include <cstdint>
#include <string_view>

#include "orrery/kv/api/keys.h"

namespace orrery::kv {

enum class CommandKind : uint8_t {
  kRowRead,    // returns rows, and may lock them
  kRowWrite,   // writes rows; in a transaction, under a sequence number (T19)
  kSpanRead,   // examines the versions of a span, and ignores the locks in memory
  kOwnRecord,  // concerns the record of the batch's transaction, is sent to its anchor, and reads no versions
  kConflict,   // concerns the record or the locks of another transaction, and is no load of a client
  kUpkeep,     // removes versions that no reader can see any more
  kAdmin,      // is executed by the leaseholder's store, and is the only request of its batch
  kLoan,       // grants or recalls a follower read lease, and is the only request of its batch
};

// T6: what the timestamp cache and the transaction must remember as read.
enum class Reads : uint8_t {
  kNothing,
  kKeys,       // its keys, up to where a limit has stopped it
  kCondition,  // its keys, unless it has committed versions there
};

// Whether it changes replicated state, and therefore needs a proposal. So does a read that takes a replicated lock.
enum class Proposes : bool { kNo, kYes };

// T19: whether executing it twice has the effect of executing it once.
enum class Idempotent : uint8_t { kNo, kInTransaction, kYes };

struct CommandTraits {
  // No trait has a default. `wire_number` never changes (docs/formats/kv_messages.md).
  constexpr CommandTraits(uint32_t wire_number, std::string_view command_name, CommandKind command_kind, Reads read,
                          Proposes proposal, Idempotent repetition)
      : number(wire_number),
        name(command_name),
        kind(command_kind),
        reads(read),
        proposes(proposal),
        idempotent(repetition) {}

  uint32_t number;
  std::string_view name;
  CommandKind kind;
  Reads reads;
  Proposes proposes;
  Idempotent idempotent;
};

// The keys of a request, as views into the request or its header. An empty `end` means a single key.
struct KeySpan {
  std::string_view start;
  std::string_view end;
  bool is_point() const { return end.empty(); }
};

inline KeySpan ViewOf(const Span& span) { return {span.start, span.end}; }

}  // namespace orrery::kv
