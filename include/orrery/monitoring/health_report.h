// The cluster's state as JSON, for the console, dbctl doctor and the webhook. It needs no quorum and is public: it has
// no name, key or statement of a user.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/monitoring/monitor_messages.h"

namespace orrery::monitoring {

class Monitor;
struct MonitorSources;

// The one verdict behind dbctl doctor and node status, orrery.alerts and the console.
struct Diagnosis {
  MonoTime time;  // at which it was complete
  std::vector<MonitorResponse> responses;
  std::vector<Alert> alerts;  // each problem once; the firing ones first, in the order of the rules
  bool has_single_replicas = false;
};
// Measuring writes, so callers without privileges share a result for this long.
inline constexpr Duration kPublicDiagnosisAge = 2s;
Diagnosis MeasureHealth(const runtime::Context& context, Monitor& monitor);

// Nothing unless the trend fills the disk within ten years.
std::optional<double> DaysUntilFull(const NodeVitals& vitals);

std::string HealthReport(const runtime::Context& context, Monitor& monitor, Duration age_max);
std::string HistoryReport(const runtime::Context& context, Monitor& monitor, const HistoryQuery& query);
std::string AlertNotification(const MonitorSources& sources, const Alert& alert);

}  // namespace orrery::monitoring
