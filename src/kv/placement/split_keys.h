// Finds the keys at which splitting a range would help, from a sample of its requests. Pure.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "orrery/kv/api/range_control.h"

namespace orrery::kv {

// As in AllocatorRange. A key is as short as possible, so it tends to separate tables or values of the first column.
struct SplitKeys {
  std::vector<std::string> gateway_boundaries;
  std::string middle;
};

// `samples` are ordered by time. A pattern counts only if it shows in each quarter of them, which excludes
// rising keys and bursts.
SplitKeys FindSplitKeys(const std::deque<RequestSample>& samples);

}  // namespace orrery::kv
