#include "cache/protocol/reply_reader.h"

#include <string_view>

#include "cache/protocol/request_reader.h"
#include "orrery/base/assert.h"

namespace orrery::cache {

ReplyPart TakeReplyPart(std::string_view& replies) {
  const size_t end = replies.find("\r\n");
  ORRERY_ASSERT(end != std::string_view::npos, "a command writes a complete reply");
  ReplyPart part{.type = replies[0], .text = replies.substr(1, end - 1)};
  replies.remove_prefix(end + 2);
  if (std::string_view(":$=*~%").find(part.type) == std::string_view::npos) return part;
  part.number = ParseInteger(part.text).value_or(0);
  if ((part.type == '$' || part.type == '=') && part.number >= 0) {
    part.text = replies.substr(0, size_t(part.number));
    replies = replies.substr(part.text.size() + 2);
  }
  return part;
}

}  // namespace orrery::cache
