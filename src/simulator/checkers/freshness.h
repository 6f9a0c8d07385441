// What readers may see of a row that one client at a time changes, judged from the times of all changes and reads.
// Pure.
//
// Each change asks for the value before, so the row's states follow each other in a known order. A read may give any
// state that was there at some moment between its begin and its end, and none older than one that an earlier read has
// given.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace orrery::cli {

struct RowState {
  std::optional<int64_t> value;  // nothing: no row
  int64_t begun = 0;             // when it was first asked for
  int64_t known = 0;             // when somebody was told that it stands
};
struct RowRead {
  std::optional<int64_t> value;
  int64_t begun = 0;
  int64_t ended = 0;
  std::string who;
};
struct ReadFinding {
  std::string_view rule;
  std::string what;
};

inline constexpr std::string_view kNeverStale = "no read is older than an acknowledged commit";
inline constexpr std::string_view kNeverBackwards = "no read goes backwards";
inline constexpr std::string_view kNeverRevived = "no deleted row comes back";
inline constexpr std::string_view kNeverMadeUp = "a read gives what was written";

// `states` in their order, the first one from before all reads; a value is there once, nothing perhaps several times.
std::vector<ReadFinding> JudgeReads(const std::vector<RowState>& states, std::vector<RowRead> reads);

}  // namespace orrery::cli
