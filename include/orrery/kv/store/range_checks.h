// A store's part in the checks of kv/api/range_check.h.
#pragma once

#include <string>
#include <string_view>

#include "orrery/kv/api/range_check.h"
#include "orrery/kv/store/store.h"

namespace orrery::kv {

// The handler of runtime::Method::kRangeCheck, for a store that Store::Create has returned.
StatusOr<std::string> ServeRangeCheck(Store& store, const runtime::Context& context, std::string_view request);

}  // namespace orrery::kv
