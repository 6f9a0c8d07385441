// ClientTracking: what one client wants to hear of keys that it keeps copies of (CLIENT TRACKING), and how it is told.
// Not thread-safe: part of a connection.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cache/commands.h"
#include "orrery/runtime/context.h"

namespace orrery::cache {

class Connection;
struct Target;

class ClientTracking {
 public:
  // Of which requests the keys are tracked.
  enum class Choice : uint8_t {
    kAll,
    kOptIn,   // of those behind CLIENT CACHING YES
    kOptOut,  // of all but those behind CLIENT CACHING NO
  };
  struct Mode {
    Choice choice = Choice::kAll;
    bool is_broadcast = false;          // of all rows, whoever reads them
    bool has_no_loop = false;           // the client may do without its own changes; it hears of them all the same
    std::vector<std::string> prefixes;  // of is_broadcast; none: all keys
  };

  explicit ClientTracking(Connection& connection) : connection_(connection) {}
  ~ClientTracking() { Stop(); }
  ClientTracking(const ClientTracking&) = delete;
  ClientTracking& operator=(const ClientTracking&) = delete;

  const std::optional<Mode>& mode() const { return mode_; }  // nothing: off
  void Start(Mode mode);
  void Stop();
  // CLIENT CACHING: about the next request, or transaction.
  std::optional<bool> next_choice() const { return next_; }
  void Choose(bool is_tracked) { next_ = is_tracked; }
  void ForgetChoice() { next_.reset(); }

  // Before the request reads them.
  void NoteKeys(const runtime::Context& context, const Command& command, std::span<const std::string_view> words);
  // What was read of the string ends at that time.
  void NoteEnd(const Target& target, int64_t time_us);
  // Behind the replies, what has changed.
  void AppendNews();

 private:
  Connection& connection_;
  std::optional<Mode> mode_;
  std::optional<bool> next_;
};

}  // namespace orrery::cache
