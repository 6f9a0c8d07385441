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

// Each problem once. Firing alerts come first, in the order of the rules.
std::vector<Alert> MergeAlerts(const std::vector<MonitorResponse>& responses);
// Nothing unless the trend fills the disk within ten years.
std::optional<double> DaysUntilFull(const NodeVitals& vitals);

std::string HealthReport(const runtime::Context& context, Monitor& monitor);
std::string HistoryReport(const runtime::Context& context, Monitor& monitor, const HistoryQuery& query);
std::string AlertNotification(const MonitorSources& sources, const Alert& alert);

}  // namespace orrery::monitoring
