#include "cache/key_locks.h"

#include <algorithm>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "cache/row_keys.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/privilege_rules.h"

namespace orrery::cache {

bool MayLockKeys(const Connection& connection, const TableShape& shape) {
  if (shape.kind != TableShape::Kind::kStrings || shape.is_absent || !shape.takes_writes) return false;
  const sql::Access& access = connection.access();
  const sql::RoleDescriptor* const role = access.Find(connection.role());
  return role != nullptr &&
         (sql::TablePrivileges(access, role->id, *shape.table).held & sql::privilege::kUpdate) != 0 &&
         !sql::IsUnderRowSecurity(access, role->id, shape.table->descriptor);
}

StatusOr<bool> LockKeys(Call& call, SqlLink& link, std::span<const std::string_view> keys, Duration lock_timeout) {
  constexpr size_t kLockedKeysMax = 1000;
  constexpr size_t kKeyBytesMax = 1024;
  Connection& connection = call.connection;
  std::set<std::string> rows;
  TableShapePtr allowed;
  for (const std::string_view key : keys.first(std::min(keys.size(), kLockedKeysMax))) {
    const StatusOr<Target> target = connection.Find(call.context, key);
    if (!target.ok() || (target->table != allowed && !MayLockKeys(connection, *target->table))) continue;
    const sql::Table& table = *target->table->table;
    allowed = target->table;
    if (auto row = RowKeyOf(table, target->parts); row && row->size() <= kKeyBytesMax) rows.insert(std::move(*row));
  }
  RETURN_IF_ERROR(link.session().RunInBlock([&](kv::Txn& txn) {
    constexpr size_t kBatchKeysMax = 16;  // the responses carry the rows
    txn.ExpectManyWrites();
    for (auto row = rows.begin(); row != rows.end();) {
      kv::Batch batch;
      batch.lock_timeout = lock_timeout;
      while (row != rows.end() && batch.requests.size() < kBatchKeysMax)
        batch.Get(*row++, kv::LockStrength::kExclusive);
      RETURN_IF_ERROR(txn.Run(call.context, batch));
    }
    return OkStatus();
  }));
  return !rows.empty();
}

}  // namespace orrery::cache
