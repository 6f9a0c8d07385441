// Reads what a ReplyWriter has written, for callers inside the server: scripts and SQL. Pure function.
#pragma once

#include <cstdint>
#include <string_view>

namespace orrery::cache {

struct ReplyPart {
  char type = 0;          // the protocol's first byte
  std::string_view text;  // of a string, its bytes; otherwise the rest of the line
  int64_t number = 0;     // an integer, or the count of the elements or pairs that follow
  bool is_null() const { return type == '_' || (type != ':' && number < 0); }
};

// Removes a scalar, or the head of an aggregate. The replies must be well-formed and not empty.
ReplyPart TakeReplyPart(std::string_view& replies);

}  // namespace orrery::cache
