// IndexRuns computes the entries of new indexes from pages of a table's committed rows, and returns them sorted. It is
// the part of an index build that any node can run (docs/design/span_work.md). Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

class IndexRuns {
 public:
  // `plan` is Binder::BindJob's, optimized, and must outlive it. All of its table's secondary indexes are computed.
  IndexRuns(const PhysicalPlan& plan, const EvalContext& eval);
  ~IndexRuns();

  // Adds the entries of about `page_bytes` of the span's rows, and returns that page.
  StatusOr<kv::ScanResponse> AddPage(const runtime::Context& context, kv::Database& database, const kv::Span& span,
                                     uint64_t page_bytes);
  uint64_t bytes() const;  // of memory
  // Passes on all entries, in ascending blocks of one index each, and forgets them. 23505 for a duplicate among them.
  Status Drain(absl::FunctionRef<Status(KvBlock)> take);

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace orrery::sql
