#include "orrery/kv/changes/recent_writes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/knobs.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv {

void RecentWrites::Add(RangeId range, const storage::WriteBatch& effects, Timestamp newest) {
  if (!is_recording_.load(std::memory_order_relaxed)) return;
  if (effects.op_count() > Knob("store.recent_write_operations_max")) return Forget(range);
  const runtime::MutexLock lock(mutex_);
  List& list = lists_.try_emplace(range, List{newest, {}}).first->second;
  auto written = written_;
  effects.ForEach([&](const storage::WriteBatch::Op& op) {
    if (op.kind != storage::WriteBatch::OpKind::kPut || op.cf != storage::ColumnFamily::kMvcc) return;
    Write write{.offset = written};
    std::string_view prefix;
    if (!storage::SplitVersionKey(op.key, prefix, write.ts) || !storage::AppendUserKey(write.key, prefix)) return;
    write.newest = list.writes.empty() ? write.ts : std::max(write.ts, list.writes.back().newest);
    written += sizeof write + write.key.size();
    list.writes.push_back(std::move(write));
  });
  written_ = written;
  if (written_ - trimmed_ > bytes_max_) TrimLocked();
}

void RecentWrites::TrimLocked() {
  if (read_ < trimmed_) is_recording_ = false;
  if (!is_recording_) lists_.clear();
  trimmed_ = written_ - bytes_max_ / 4 * 3;
  for (auto& [range, list] : lists_) {
    const auto kept = std::ranges::lower_bound(list.writes, trimmed_, {}, &Write::offset);
    if (kept == list.writes.begin()) continue;
    list.floor.Forward(std::prev(kept)->newest);
    list.writes = {std::make_move_iterator(kept), std::make_move_iterator(list.writes.end())};
  }
  std::erase_if(lists_, [](const auto& entry) { return entry.second.writes.empty(); });
}

void RecentWrites::Forget(RangeId range) {
  const runtime::MutexLock lock(mutex_);
  lists_.erase(range);
}

std::optional<std::vector<std::string>> RecentWrites::Find(RangeId range, const Span& span, Timestamp from,
                                                           Timestamp to) {
  std::vector<std::string> keys;
  {
    const runtime::MutexLock lock(mutex_);
    if (!is_recording_.exchange(true)) lists_.clear();
    read_ = written_;
    const auto list = lists_.find(range);
    if (list == lists_.end() || from < list->second.floor) return std::nullopt;
    const std::vector<Write>& writes = list->second.writes;
    for (auto write = writes.rbegin(); write != writes.rend() && write->newest > from; ++write) {
      if (write->ts > from && write->ts <= to && span.Contains(write->key)) keys.push_back(write->key);
    }
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace orrery::kv
