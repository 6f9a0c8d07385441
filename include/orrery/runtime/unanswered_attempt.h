// UnansweredAttempt: marks an error of an ObjectStore that follows an attempt of the same request with an unknown
// outcome. The error then does not prove that the request has no effect: that attempt may still be carried out.
#pragma once

#include <string>

#include "orrery/base/status.h"

namespace orrery::runtime {

struct UnansweredAttempt final : ErrorPayload {
  std::string DebugString() const override { return "an earlier attempt may still take effect"; }
};

}  // namespace orrery::runtime
