// The way to discard an error. A cast to void would not say why that is safe, and could not be searched for.
#pragma once

#include <string_view>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"

namespace orrery {

// `reason` tells the reader why no result depends on the error, or what else handles it.
inline void IgnoreError(const Status& /*status*/, std::string_view /*reason*/) {}

template <class T>
void IgnoreError(const StatusOr<T>& /*result*/, std::string_view /*reason*/) {}

}  // namespace orrery
