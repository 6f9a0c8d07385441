#include "orrery/backup_jobs/turn.h"

#include "backup_jobs/records.h"

namespace orrery::backup_jobs {

StatusOr<bool> Turn::Take(const runtime::Context& context) {
  ASSIGN_OR_RETURN(const TurnRecord before, ReadRecord<TurnRecord>(context, database_, kBackupTurn));
  const int64_t now = database_.Now().wall_ns;
  const int64_t left = before.until_wall_ns - now;
  if (left > 0 && before.node != node_) return false;
  if (left > kLength.count() / 2) return true;
  bool is_ours = false;
  RETURN_IF_ERROR(ChangeRecord<TurnRecord>(context, database_, kBackupTurn, [&](TurnRecord& present) {
    is_ours = present.node == node_ || present.until_wall_ns <= now;
    if (is_ours) present = {node_, now + kLength.count()};
    return OkStatus();
  }));
  return is_ours;
}

}  // namespace orrery::backup_jobs
