// AppendStripes spreads the single-row inserts into a busy table without a primary key (docs/design/allocator.md).
// Hidden row IDs normally rise, so that all such transactions meet in one range. A stripe is an interval of negative
// IDs with a range of its own, for the transactions that begin in one other range or on one node. The allocator places
// it beside those.
//
// Invariant: an ID in a stripe contains all that distinguishes the ordinary ID which it replaces. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "orrery/kv/client/database.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

inline constexpr int kRowIdNodeBits = 15;  // the lowest of an ordinary ID; the others count units of 10 µs
inline constexpr uint32_t kStripeCount = 128;

// None if the ID's node or time does not fit beside the stripe's number.
std::optional<int64_t> RowIdInStripe(int64_t ordinary, uint32_t stripe);

class AppendStripes {
 public:
  // `count_nodes` may be null for one node.
  AppendStripes(kv::Database& database, std::function<size_t()> count_nodes)
      : database_(database), count_nodes_(std::move(count_nodes)) {}

  struct Append {
    const Table& table;
    const kv::Txn& txn;
    const void* session;  // only compared
    int64_t ordinary_id;
  };
  // Returns the row's ID. The first use of a stripe waits for its range, at most a second.
  int64_t Place(const runtime::Context& context, const Append& append);

 private:
  struct Usage {
    const void* last_session = nullptr;
    uint32_t turns = 0;  // appends of this second that followed one of another session
    uint32_t busy_seconds = 0;
    std::array<MonoTime, kStripeCount> split_due{};
    std::array<bool, kStripeCount> has_range{};
  };
  void BeginSecond(MonoTime now);
  Status SplitOff(const runtime::Context& context, const Table& table, uint32_t stripe);

  kv::Database& database_;
  const std::function<size_t()> count_nodes_;
  std::atomic<int64_t> second_ends_ns_{0};
  std::atomic<bool> has_spare_nodes_{false};
  runtime::Mutex mutex_{"append_stripes"};
  std::map<DescriptorId, Usage> tables_ ABSL_GUARDED_BY(mutex_);  // by storage ID
};

}  // namespace orrery::sql
