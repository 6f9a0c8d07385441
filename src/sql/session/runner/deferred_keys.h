// DeferredKeys: foreign and unique keys whose check waits for the transaction's end, and which those are (SET
// CONSTRAINTS).
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "orrery/sql/exec/change_journal.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "sql/session/routines/trigger_call.h"

namespace orrery::sql {

struct DeferredKeys {
  struct Mode {
    DescriptorId key;  // zero: all
    bool deferred = false;
  };
  struct Check : ForeignKeyWork {
    bool is_done = false;  // by SET CONSTRAINTS
  };
  // These only grow until a rollback or the end of the transaction.
  std::vector<Check> work;
  std::vector<size_t> done;               // positions in `work`
  std::vector<Mode> modes;                // the last one that is about a key says it
  std::unique_ptr<MemoryAccount> memory;  // what `work` takes, or has taken

  struct Trigger {
    TriggerCall call;
    bool is_fired = false;
  };
  std::vector<Trigger> triggers;  // deferred constraint triggers
  std::vector<size_t> fired;      // their positions, in the order of firing
  ChangeJournal journal;          // it also waits for the commit
  struct Savepoint {
    size_t work = 0;
    size_t modes = 0;
    size_t triggers = 0;
    size_t fired = 0;
    size_t done = 0;
    size_t journal = 0;
  };
  Savepoint savepoint() const {
    return {work.size(), modes.size(), triggers.size(), fired.size(), done.size(), journal.size()};
  }
  bool empty() const { return done.size() == work.size() && fired.size() == triggers.size(); }
  void RollBackTo(const Savepoint& savepoint) {
    journal.RollBackTo(savepoint.journal);
    for (; done.size() > savepoint.done; done.pop_back()) work[done.back()].is_done = false;
    if (work.size() > savepoint.work) work.erase(work.begin() + ptrdiff_t(savepoint.work), work.end());
    if (modes.size() > savepoint.modes) modes.resize(savepoint.modes);
    for (; fired.size() > savepoint.fired; fired.pop_back()) triggers[fired.back()].is_fired = false;
    if (triggers.size() > savepoint.triggers) triggers.resize(savepoint.triggers);
  }
  bool IsDeferred(const TriggerDescriptor& trigger) const {
    for (size_t i = modes.size(); trigger.deferrable && i-- > 0;)
      if (!modes[i].key || modes[i].key.value() == trigger.oid) return modes[i].deferred;
    return trigger.initially_deferred;
  }
  bool IsDeferred(const ForeignKeyWork& changed) const {
    const bool is_unique = changed.kind == ForeignKeyWork::Kind::kKeyWritten;
    if (!is_unique && !changed.key().deferrable) return false;
    const DescriptorId id = is_unique ? changed.unique_key().id : changed.key().id;
    for (size_t i = modes.size(); i-- > 0;)
      if (!modes[i].key || modes[i].key == id) return modes[i].deferred;
    return is_unique ? changed.unique_key().initially_deferred : changed.key().initially_deferred;
  }
};

}  // namespace orrery::sql
