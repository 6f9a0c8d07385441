// A loop whose iterations are shared among a few tasks.
#pragma once

#include <algorithm>
#include <atomic>
#include <string_view>
#include <vector>

#include "orrery/runtime/context.h"
#include "orrery/runtime/scheduler.h"

namespace orrery::runtime {

// Calls `visit(context, item)` for the items, starting them in order, and waits for the calls. A task ends at its first
// error, while the others continue. Returns the first error.
template <class Item, class Visit>
Status ForEachInTasks(const Context& context, std::string_view name, size_t tasks_max, const std::vector<Item>& items,
                      const Visit& visit) {
  std::atomic<size_t> next{0};
  TaskGroup tasks(context, name);
  for (size_t i = 0; i < std::min(tasks_max, items.size()); ++i) {
    tasks.Spawn({}, [&](const Context& task) -> Status {
      for (size_t at = next++; at < items.size(); at = next++) RETURN_IF_ERROR(visit(task, items[at]));
      return OkStatus();
    });
  }
  return tasks.Join();
}

}  // namespace orrery::runtime
