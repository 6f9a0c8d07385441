// ResolvedInterval serves exports from what the stores have reported for an interval, and sends the others to the
// ranges. Results do not depend on what was reported. Immutable.
#pragma once

#include <functional>
#include <vector>

#include "orrery/kv/api/resolved_changes.h"
#include "orrery/kv/client/database.h"

namespace orrery::kv {

// Asks all stores, and returns the responses of those that answer in time.
using SurveyChanges =
    std::function<std::vector<ResolvedChanges>(const runtime::Context&, const ResolveChangesRequest&)>;

class ResolvedInterval {
 public:
  // Nothing is reported. The database must outlive it.
  explicit ResolvedInterval(Database& database) : database_(&database) {}
  // Sorts the request's spans and sets its limit. `survey` may be empty.
  ResolvedInterval(const runtime::Context& context, Database& database, const SurveyChanges& survey,
                   ResolveChangesRequest request);

  // As Database::Export. If `former` is not null, it may receive each key's version at options.from.
  StatusOr<ExportedPart> Export(const runtime::Context& context, const Span& span, const ExportOptions& options,
                                KvBlock* former = nullptr) const;

  // The spans for which nothing was committed.
  std::vector<Span> Unchanged() const;

 private:
  Database* database_;
  ResolveChangesRequest request_;
  std::vector<ChangedSpan> spans_;  // sorted and disjoint
};

}  // namespace orrery::kv
