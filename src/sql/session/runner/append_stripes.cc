#include "sql/session/runner/append_stripes.h"

#include <algorithm>
#include <string>

#include "orrery/runtime/runtime.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::sql {
namespace {

// Below the sign: 7 bits for the stripe, 47 for the time since 2023, which last until 2068, and 9 for the node.
constexpr int kStripedNodeBits = 9;
constexpr int kStripedTimeBits = 47;
constexpr int64_t kStripedEpoch = 170'000'000'000'000;

// Each of three nodes has a replica of every range, so stripes would cost them more than they gain.
constexpr size_t kStripingNodesMin = 4;
constexpr uint32_t kBusyTurnsMin = 10;
constexpr uint32_t kBusySecondsMin = 5;
constexpr uint32_t kBusySecondsMax = 30;  // so many calm ones end the striping

int64_t StartOfStripe(uint32_t stripe) {
  return (int64_t{stripe} - kStripeCount) * (int64_t{1} << (kStripedTimeBits + kStripedNodeBits));
}

int64_t NodeOfRowId(int64_t ordinary) { return ordinary & ((1 << kRowIdNodeBits) - 1); }

// Ranges count upwards and nodes downwards. Those that share a stripe are merely placed together.
uint32_t ChooseStripe(const AppendStripes::Append& append) {
  const kv::Txn::Anchor anchor = append.txn.anchor();
  if (anchor.range && !anchor.key.starts_with(append.table.key_prefix())) return anchor.range.value() % kStripeCount;
  return kStripeCount - 1 - uint32_t(NodeOfRowId(append.ordinary_id)) % kStripeCount;
}

}  // namespace

std::optional<int64_t> RowIdInStripe(int64_t ordinary, uint32_t stripe) {
  const int64_t node = NodeOfRowId(ordinary);
  const int64_t time = (ordinary >> kRowIdNodeBits) - kStripedEpoch;
  if (node >> kStripedNodeBits != 0 || time >> kStripedTimeBits != 0) return std::nullopt;
  return StartOfStripe(stripe) + (time << kStripedNodeBits | node);
}

void AppendStripes::BeginSecond(MonoTime now) {
  const MonoTime ended{second_ends_ns_.exchange((now + 1s).ns)};
  if (now < ended) return;  // another task has done it
  has_spare_nodes_ = count_nodes_ && count_nodes_() >= kStripingNodesMin;
  const runtime::MutexLock lock(mutex_);
  if (now - ended > kBusySecondsMax * 1s) tables_.clear();
  for (auto& [storage, usage] : tables_) {
    const bool was_busy = std::exchange(usage.turns, 0) >= kBusyTurnsMin;
    usage.busy_seconds = std::min(was_busy ? usage.busy_seconds + 1 : std::max(usage.busy_seconds, 1U) - 1,
                                  kBusySecondsMin + kBusySecondsMax - 1);
  }
  std::erase_if(tables_, [](const auto& table) { return table.second.busy_seconds == 0; });
}

Status AppendStripes::SplitOff(const runtime::Context& context, const Table& table, uint32_t stripe) {
  // The stripes as a whole are parted from the rising IDs, and from whatever follows the table.
  for (const int64_t first_id : {StartOfStripe(kStripeCount), StartOfStripe(stripe)}) {
    std::string key = table.key_prefix();
    AppendKeyColumn(key, oid::kInt8, Datum::Int(first_id));
    RETURN_IF_ERROR(database_.SplitWhileBusy(context, key));
  }
  return OkStatus();
}

int64_t AppendStripes::Place(const runtime::Context& context, const Append& append) {
  const MonoTime now = context.runtime().clock().MonoNow();
  if (now.ns >= second_ends_ns_.load(std::memory_order_relaxed)) BeginSecond(now);
  // The entries of another index would tie the stripes together again.
  const bool may_stripe = append.table.indexes.size() == 1 && !append.table.family;
  if (!may_stripe || !has_spare_nodes_.load(std::memory_order_relaxed)) return append.ordinary_id;
  const uint32_t stripe = ChooseStripe(append);
  const std::optional<int64_t> striped = RowIdInStripe(append.ordinary_id, stripe);
  if (!striped) return append.ordinary_id;
  const DescriptorId storage = append.table.descriptor.storage;
  {
    const runtime::MutexLock lock(mutex_);
    Usage& usage = tables_[storage];
    // The rows of a single client keep their order.
    if (std::exchange(usage.last_session, append.session) != append.session) ++usage.turns;
    if (usage.busy_seconds < kBusySecondsMin) return append.ordinary_id;
    if (now < usage.split_due.at(stripe)) return usage.has_range.at(stripe) ? *striped : append.ordinary_id;
    usage.split_due.at(stripe) = now + 1s;
  }
  if (!SplitOff(context.WithTimeout(1s), append.table, stripe).ok()) return append.ordinary_id;
  const runtime::MutexLock lock(mutex_);
  Usage& usage = tables_[storage];
  usage.has_range.at(stripe) = true;
  usage.split_due.at(stripe) = now + 4min;  // it may have been idle and merged by then
  return *striped;
}

}  // namespace orrery::sql
