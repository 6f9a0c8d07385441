#include "sql/exec/dml/moved_rows.h"

#include <utility>
#include <variant>
#include <vector>

#include "orrery/kv/api/index_of_key.h"
#include "orrery/kv/api/seen_rows.h"
#include "orrery/sql/catalog/table_family.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

bool CanFollow(const Table& table, std::string_view new_key) {
  if (kv::IndexOfKey(new_key) == new_key) return false;  // withheld (R17), or left to a trigger
  return table.family ? table.family->MemberOfKey(new_key) != nullptr : new_key.starts_with(table.key_prefix());
}

}  // namespace

void AppendRowLock(const ExecEnv& env, std::string_view key, kv::LockStrength strength, kv::LockDurability durability,
                   kv::Batch& batch) {
  batch.Get(key, strength, durability);
  if (env.txn->isolation() == kv::IsolationLevel::kReadCommitted)
    std::get<kv::GetRequest>(batch.requests.back()).mode = kv::GetMode::kReadRowOnly;
}

// Each round leads to a later commit or to a later step of the same one, so the loop ends.
StatusOr<bool> FollowMovedRows(const runtime::Context& context, ExecEnv& env, const Table& table, kv::Batch& batch) {
  for (bool has_moved = false;; has_moved = true) {
    kv::Batch next;
    std::vector<size_t> positions;  // in `batch`
    for (size_t i = 0; i < batch.responses.size(); ++i) {
      const auto* found = std::get_if<kv::GetResponse>(&batch.responses[i]);
      if (found == nullptr || !found->left || found->left->to.empty()) continue;
      if (!CanFollow(table, found->left->to))
        return Status(Code::kAborted, "40001",
                      "tuple to be locked was already moved to another partition due to concurrent update");
      auto& get = std::get<kv::GetRequest>(batch.requests[i]);
      get.key = found->left->to;
      get.mode = kv::GetMode::kReadRowOnly;
      get.row = {.ts = found->newer, .step = found->left->step};
      next.requests.emplace_back(get);
      positions.push_back(i);
    }
    if (positions.empty()) return has_moved;
    next.wait = batch.wait;
    RETURN_IF_ERROR(SendKv(context, env, next, &table));
    for (size_t i = 0; i < positions.size(); ++i) batch.responses[positions[i]] = std::move(next.responses[i]);
  }
}

}  // namespace orrery::sql
