#include "server/clock_gate.h"

#include <algorithm>
#include <cstdlib>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/transport.h"
#include "orrery/server/admin_messages.h"

namespace orrery::server {
namespace {

constexpr Duration kClockAskTimeout = 500ms;
// An offset measured over a slow round trip says little.
constexpr Duration kRoundTripMax = 200ms;
constexpr Duration kPause = 1s;
// Nodes that are started together come to listen one after the other.
constexpr Duration kUndecidedMax = 3s;
constexpr Duration kUndecidedPause = 50ms;
constexpr std::string_view kCondition = "clock";

std::string Seconds(Duration duration) {
  const int64_t tenths = std::abs(duration.count()) / 100'000'000;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

}  // namespace

// As running nodes judge each other (Membership).
bool ClockGate::IsOff(const Other& other) const { return std::abs(other.offset.count()) > max_offset_.count() / 5 * 4; }

std::vector<ClockGate::Other> ClockGate::Ask(const runtime::Context& context, NodeId self,
                                             const std::vector<std::string>& addresses) {
  std::vector<Other> others;
  runtime::Mutex mutex("clock gate");
  runtime::TaskGroup group(context, "clock gate");
  for (const std::string& address : addresses) {
    group.Spawn({.name = "ask for the time"}, [&, address](const runtime::Context& c) {
      const MonoTime asked = runtime_.clock().MonoNow();
      const auto bytes =
          runtime_.transport().CallAddress(c.WithTimeout(kClockAskTimeout), address, runtime::Method::kClock, "");
      const Duration round_trip = runtime_.clock().MonoNow() - asked;
      const int64_t now = runtime_.clock().WallNowNs();
      Other other;
      other.address = address;
      if (!bytes.ok() || !wire::Decode(*bytes, other.answer).ok()) return OkStatus();  // it says nothing
      if (other.answer.node == self || round_trip > kRoundTripMax) return OkStatus();
      other.offset = Duration(other.answer.wall_ns - now) + round_trip / 2;
      runtime::MutexLock lock(mutex);
      others.push_back(std::move(other));
      return OkStatus();
    });
  }
  IgnoreError(group.Join(), "a node that does not respond has no reading");
  std::sort(others.begin(), others.end(), [](const Other& a, const Other& b) { return a.address < b.address; });
  return others;
}

StatusOr<ClusterTime> ClockGate::Pass(const runtime::Context& context, NodeId self,
                                      const std::vector<std::string>& addresses) {
  const MonoTime undecided_until = runtime_.clock().MonoNow() + kUndecidedMax;
  for (;;) {
    std::vector<Other> others = Ask(context, self, addresses);
    // Those who serve have agreed with each other. If none does, this node has a voice, too.
    const auto waits = [](const Other& other) { return other.answer.serves == 0; };
    const bool all_wait = std::all_of(others.begin(), others.end(), waits);
    if (!all_wait) std::erase_if(others, waits);
    const auto off =
        size_t(std::count_if(others.begin(), others.end(), [&](const Other& other) { return IsOff(other); }));
    const bool is_wrong = off * 2 > others.size() + (all_wait ? 1 : 0);
    const bool is_right = !is_wrong && (others.size() - off) * 2 >= addresses.size();  // with this one more than half
    if (is_right || (!is_wrong && runtime_.clock().MonoNow() >= undecided_until)) {
      health_.Clear(kCondition);
      ClusterTime time{.is_served = !all_wait};
      for (const Other& other : others) {
        if (!IsOff(other)) time.ns = std::max(time.ns, other.answer.time_ns);
      }
      return time;
    }
    if (is_wrong) Tell(others);
    RETURN_IF_ERROR(runtime_.scheduler().SleepFor(context, is_wrong ? kPause : kUndecidedPause));
  }
}

void ClockGate::Tell(const std::vector<Other>& others) {
  std::string text;
  for (const Other& other : others) {
    if (!IsOff(other)) continue;
    text += (text.empty() ? "" : ", ") + Seconds(other.offset) +
            (other.offset > Duration(0) ? " behind" : " ahead of") + " that of node " + ToString(other.answer.node) +
            " (" + other.address + ")";
  }
  health_.Set(
      kCondition, observability::Health::Effect::kBlocks,
      "the clock of this machine is " + text + ": this node waits until they agree; check time synchronisation");
}

}  // namespace orrery::server
