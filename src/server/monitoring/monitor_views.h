// The SQL views of what the monitors know. docs/guide/monitoring.md describes them.
#pragma once

#include <cmath>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "server/monitoring/monitor.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::server {

// `monitor` must outlive them.
std::vector<sql::TablePtr> BuildMonitorViews(Monitor& monitor);

// One read of a view.
struct ViewRead {
  const runtime::Context& context;
  Monitor& monitor;
  sql::VirtualContext& source;
  const sql::Access& access;
  std::span<const sql::Datum> wanted;  // the values of the view's `key` that the query asks for; empty: all
  std::vector<sql::Row> rows = {};
};

// As in pg_stat_activity.
inline bool MaySeeStatementsOf(const ViewRead& read, sql::RoleId role) {
  constexpr sql::RoleId kReadAllStats = 3375;
  return read.access.Inherits(read.source.role, role) || read.access.Inherits(read.source.role, kReadAllStats);
}

struct MonitorView {
  sql::RelationSpec relation;
  Status (*fill)(ViewRead&);
  std::string_view key = {};
};
std::span<const MonitorView> StatementViews();
std::span<const MonitorView> AdviceViews();

namespace cell {
template <class Number>
sql::Datum Int(Number number) {
  return sql::Datum::Int(int64_t(number));
}
inline sql::Datum Rounded(double number) { return sql::Datum::Float(std::round(number * 1e4) / 1e4); }
inline sql::Datum Milliseconds(int64_t ns) { return Rounded(double(ns) / 1e6); }
inline sql::Datum Text(std::string_view text) { return text.empty() ? sql::Datum() : sql::Datum::Bytes(text); }
inline sql::Datum Time(sql::TimestampUs time) { return time == 0 ? sql::Datum() : Int(time); }
inline sql::Datum UnixTime(int64_t seconds) { return Time(seconds == 0 ? 0 : sql::FromUnixUs(seconds * 1'000'000)); }
}  // namespace cell

}  // namespace orrery::server
