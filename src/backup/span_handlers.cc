// Runs the pieces of other nodes' backups and restores.
#include "backup/exporter.h"
#include "backup/restored_rows.h"
#include "orrery/base/wire.h"
#include "orrery/jobs/span_workers.h"

namespace orrery::backup {

void AddSpanHandlers(jobs::SpanWorkers& workers, kv::Database& database) {
  using runtime::Context;
  using Result = StatusOr<std::string>;
  workers.SetHandler(std::string(kExportWork), [&database](const Context& c, auto payload, jobs::SpanAttempt& attempt) {
    return ServeExport(c, database, payload, attempt);
  });
  // A node that does not share the location finds no object, and fails before it writes a row.
  workers.SetHandler(std::string(kLoadWork), [](const Context& c, auto payload, jobs::SpanAttempt& attempt) -> Result {
    RestoreSpec spec;
    RETURN_IF_ERROR(wire::Decode(payload, spec));
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(c, spec.place));
    return LoadRows(c, *repository, spec, attempt);
  });
  workers.SetHandler(std::string(kCountWork),
                     [&database](const Context& c, auto payload, jobs::SpanAttempt& attempt) -> Result {
                       RestoreSpec spec;
                       RETURN_IF_ERROR(wire::Decode(payload, spec));
                       return CountRestoredRows(c, database, spec, attempt);
                     });
}

}  // namespace orrery::backup
