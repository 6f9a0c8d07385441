// Statements as OpenTelemetry traces.
#pragma once

#include <string>
#include <vector>

#include "orrery/monitoring/node_parts.h"
#include "orrery/sql/session/statement_statistics.h"

namespace orrery::monitoring {

// An ExportTraceServiceRequest in the JSON encoding of OTLP. The texts come from `statistics`, so they have no
// constants. Of two runs of the same execution, the first counts.
std::string EncodeTraces(const StatusParts& node, const sql::StatementStatistics& statistics,
                         const std::vector<sql::StatementRun>& runs);

}  // namespace orrery::monitoring
