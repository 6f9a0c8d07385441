// The headers that nearly every source includes, parsed once (cmake/OrreryPrecompiled.cmake). A source must still
// include what it uses; tools/lint/complete.sh checks that.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <cmath>
#include <compare>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "orrery/base/hash.h"
#include "orrery/base/status_or.h"
#include "orrery/base/wire.h"
#include "orrery/runtime/runtime.h"
