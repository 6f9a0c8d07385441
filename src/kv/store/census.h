// A Census counts the entries that a walk over a whole range returns, and compares them with the statistics that the
// range's writes maintain (B67, I19). Not thread-safe.
//
// Invariant: at every instant, a store has at least the entries that its applied state counts. It may have more,
// because the rows of a load are ingested before that state is written.
#pragma once

#include <cstdint>
#include <vector>

#include "kv/replica/records.h"
#include "orrery/runtime/context.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::kv {

class Census {
 public:
  void Add(storage::ColumnFamily cf) {
    versions_ += cf == storage::ColumnFamily::kMvcc ? 1 : 0;
    locks_ += cf == storage::ColumnFamily::kLock ? 1 : 0;
  }
  // Stops early once versions() exceeds `versions_max`.
  Status AddSpan(const runtime::Context& context, const storage::Reader& snapshot, const Span& span,
                 int64_t versions_max);
  int64_t versions() const { return versions_; }
  // DataLoss if entries are missing. `snapshot` is the one that was walked. Estimated statistics prove nothing.
  Status Check(const storage::Reader& snapshot, RangeId range) const;

 private:
  int64_t versions_ = 0;
  int64_t locks_ = 0;
};

// Takes the census of the range, unless that would cost many times as much as reading `copied`, which ascend.
Status CheckCountsAround(const runtime::Context& context, const storage::Reader& snapshot, const RangeDescriptor& range,
                         const std::vector<Span>& copied);

}  // namespace orrery::kv
