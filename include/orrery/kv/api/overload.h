// What admission control tells the sender of a batch (docs/design/admission.md).
#pragma once

namespace orrery::kv {

// Bulk work has not been admitted yet, and its call is about to time out. The sender repeats it.
inline constexpr const char* kStillQueuedState = "53Q01";

}  // namespace orrery::kv
