// The calls that are frequent enough to use call lanes (docs/design/runtime.md).
#pragma once

#include "orrery/runtime/transport.h"

namespace orrery::runtime {

inline constexpr auto kSequenceMethod = Method(22);  // sql/catalog/sequences/sequence_router.h

constexpr bool UsesCallLane(Method method) { return method == Method::kKvBatch || method == kSequenceMethod; }

}  // namespace orrery::runtime
