// ReplayState is what a session's components tell TransactionReplay about the open transaction, and what they take from
// its first run during a replay (T43). Not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "orrery/base/status.h"

namespace orrery::sql {

struct ReplayState {
  static constexpr size_t kBytesMax = size_t{1} << 20;
  static constexpr uint32_t kRandom = 0, kClock = 1, kSecret = 2, kSeed = 3,
                            kSeeded = 4;  // the other sources of values are sequences, by OID

  Status CheckNotReplaying() const {
    return is_replaying ? AbortedError("the replay of the transaction took another path") : OkStatus();
  }
  // Before anything that a rollback would not undo, or that others could notice to have lapsed.
  Status NoteEffect() {
    is_possible = false;
    return CheckNotReplaying();
  }
  void Charge(size_t more) { is_possible = is_possible && (bytes += more) <= kBytesMax; }

  // The next value that an earlier run has drawn from the source. If there is none, the caller draws and records one.
  std::optional<int64_t> Redraw(uint32_t source) {
    const auto found = drawn.find(source);
    if (found == drawn.end() || found->second.used == found->second.values.size()) return std::nullopt;
    return found->second.values[found->second.used++];
  }
  void Record(uint32_t source, int64_t value) {
    Charge(sizeof value);
    if (!is_possible) return;
    drawn[source].values.push_back(value);
    ++drawn[source].used;
  }
  // Returns the next value of an earlier run, or else calls `draw` and records its result.
  auto Draw(uint32_t source, const auto& draw) {
    if (const std::optional<int64_t> earlier = Redraw(source)) return decltype(draw())(*earlier);
    const auto value = draw();
    Record(source, int64_t(value));
    return value;
  }

  struct Drawn {
    std::vector<int64_t> values;
    size_t used = 0;
  };
  std::map<uint32_t, Drawn> drawn;
  size_t bytes = 0;
  bool is_possible = false;               // all of the transaction is logged, and it has no outside effects
  bool is_replaying = false;              // the client already has the result of the running request
  int attempt = 0;                        // of the replay that has begun the transaction; 0 in its first run
  std::optional<int64_t> statement_time;  // of the request's first run
};

}  // namespace orrery::sql
