// The backfill of an online index build as span work (docs/design/span_work.md).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/exec/backfill.h"
#include "orrery/sql/session/index_work.h"

namespace orrery::sql {

inline constexpr std::string_view kBackfillWork = "backfill";  // jobs::SpanWork::kind

struct SharedBackfill {
  DescriptorId database;
  const Table& table;
  std::vector<kv::Span> rest;  // of its rows, ascending
  bool is_first = false;       // nothing has been backfilled yet
  uint64_t checkpoint_rows = 0;
  uint64_t memory_bytes = 0;
  kv::CommitLimit limit;
  // Both are called concurrently.
  std::function<Status(const runtime::Context&, const std::vector<kv::Span>&, const BackfillPosition& added)> save;
  std::function<void(jobs::SpanProgress)> observe;
};

// As BackfillRows for all of `rest`. Returns false, and has done nothing, if the change is not only an index build, if
// it needs the session, or if no other node would help.
StatusOr<bool> BackfillOnAllNodes(const runtime::Context& context, jobs::SpanWorkers& workers,
                                  const IndexWorkDeps& deps, const SharedBackfill& backfill);
// The handler of kBackfillWork.
StatusOr<std::string> ServeBackfill(const runtime::Context& context, const IndexWorkDeps& deps,
                                    std::string_view payload, jobs::SpanAttempt& attempt);

}  // namespace orrery::sql
