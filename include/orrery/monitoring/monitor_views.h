// The SQL views of what the monitors know. docs/guide/monitoring.md describes them.
#pragma once

#include <cmath>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/monitoring/monitor.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/provided_view.h"
#include "orrery/sql/catalog/virtual_table.h"

namespace orrery::monitoring {

// `monitor` must outlive them.
std::vector<sql::TablePtr> BuildMonitorViews(Monitor& monitor);

struct ViewRead : sql::ViewRead {
  Monitor& monitor;
};

// As in pg_stat_activity.
inline bool MaySeeStatementsOf(const ViewRead& read, sql::RoleId role) {
  constexpr sql::RoleId kReadAllStats = 3375;
  return read.access.Inherits(read.source.role, role) || read.access.Inherits(read.source.role, kReadAllStats);
}

struct MonitorView {
  sql::ViewShape shape;
  Status (*fill)(ViewRead&);
  std::string_view key = {};
};
std::span<const MonitorView> StatementViews();
std::span<const MonitorView> AdviceViews();

}  // namespace orrery::monitoring
