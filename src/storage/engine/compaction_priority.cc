#include "storage/engine/compaction_priority.h"

#include <sys/resource.h>
#include <unistd.h>

namespace orrery::storage {

void LetOthersGoFirst() {
  // A tenth of a busy processor is left to the compaction, as RocksDB holds up writes where tables pile up. Linux has a
  // niceness for each thread. Who may not set it goes on as before.
  constexpr int kNice = 10;
  ::setpriority(PRIO_PROCESS, id_t(::gettid()), kNice);
}

}  // namespace orrery::storage
