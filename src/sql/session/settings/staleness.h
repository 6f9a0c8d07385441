// The settings and the state of a session's stale reads (docs/guide/zones.md). Plain data.
#pragma once

#include <string_view>

#include "orrery/base/time.h"
#include "orrery/base/timestamp.h"

namespace orrery::sql {

inline constexpr std::string_view kReadAfterSetting = "orrery.read_after";
inline constexpr std::string_view kOwnCommits = "session";

struct Staleness {
  Duration max{0};
  Duration exact{0};  // takes precedence
  Timestamp after;    // orrery.read_after
  bool after_own_commits = false;

  bool is_on() const { return max > Duration(0) || exact > Duration(0); }
  friend bool operator==(const Staleness&, const Staleness&) = default;
};

struct StaleReadState {
  Timestamp last_commit;  // of the session's transactions that could write
  Timestamp last_read;    // of its last transaction in the past
  Duration last_age{0};
  bool needs_label = false;  // that transaction ran without a majority, and the client has not been told
};

// Reads nanoseconds and, after a point, ten digits of the logical part.
bool ReadClock(std::string_view text, Timestamp& out);

}  // namespace orrery::sql
