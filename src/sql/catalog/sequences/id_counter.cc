#include "orrery/sql/catalog/id_counter.h"

#include <algorithm>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/keys.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::sql {

std::string IdSlotKey(NodeId node, uint64_t slot) {
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, kSessionTableId.value(), kIdSlotIndex);
  ordered::AppendUint(key, node.value());
  ordered::AppendUint(key, slot);
  return key;
}

std::string IdCounterKey() { return IdSlotKey(NodeId(0), 0); }

StatusOr<std::optional<IdCounter>> ReadIdCounter(const runtime::Context& context, kv::Txn& txn, kv::LockStrength lock) {
  kv::Batch batch;
  batch.Get(IdCounterKey(), lock);
  RETURN_IF_ERROR(txn.Run(context, batch));
  std::optional<IdCounter> counter;
  if (const auto& bytes = std::get<kv::GetResponse>(batch.responses[0]).value)
    RETURN_IF_ERROR(wire::Decode(*bytes, counter.emplace()));
  return counter;
}

Status AdvanceIdCounter(const runtime::Context& context, kv::Database& database) {
  return database.RunTxn(context, "ID counter", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(std::optional<IdCounter> counter, ReadIdCounter(context, txn, kv::LockStrength::kExclusive));
    if (!counter) return OkStatus();
    counter->resumed = counter->next = std::max(counter->next, FirstIdAt(database.Now()));
    kv::Batch batch;
    batch.Put(IdCounterKey(), wire::Encode(*counter));
    return txn.Run(context, batch);
  });
}

uint64_t FirstIdAt(Timestamp now) {
  constexpr Duration kMargin = 11s;  // exceeds the deadline of the counter's creation
  constexpr int kMicrosecondShift = 12;
  const int64_t microseconds = std::max<int64_t>(0, FromUnixUs((now.wall_ns + kMargin.count()) / 1000));
  return uint64_t(microseconds) << kMicrosecondShift | kFirstNormalXid;
}

}  // namespace orrery::sql
