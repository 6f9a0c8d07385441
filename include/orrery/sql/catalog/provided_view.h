// System views whose rows a higher layer computes. A node passes them to its catalog (server_views.h).
#pragma once

#include <cmath>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

using ViewRow = std::vector<Datum>;

// One read of a view.
struct ViewRead {
  const runtime::Context& context;
  VirtualContext& source;
  const Access& access;
  std::span<const Datum> wanted;  // the values of the view's `key` that the query asks for; empty: all
  std::vector<ViewRow>& rows;
};

// A name that begins with pg_ is in pg_catalog, and any other in schema orrery. A relation that PostgreSQL has needs
// only its name.
struct ViewShape {
  Oid oid = 0;
  std::string_view name;
  std::string_view columns = {};  // "node int8, name text"
};

// `fill` must be thread-safe.
TablePtr ProvideView(const ViewShape& shape, std::function<Status(ViewRead&)> fill, std::string_view key = {});

// Text and Time turn an empty value into NULL.
namespace cell {
template <class Number>
Datum Int(Number number) {
  return Datum::Int(int64_t(number));
}
inline Datum Rounded(double number) { return Datum::Float(std::round(number * 1e4) / 1e4); }
inline Datum Milliseconds(int64_t ns) { return Rounded(double(ns) / 1e6); }
inline Datum Text(std::string_view text) { return text.empty() ? Datum() : Datum::Bytes(text); }
inline Datum Time(TimestampUs time) { return time == 0 ? Datum() : Int(time); }
inline Datum UnixTime(int64_t seconds) { return Time(seconds == 0 ? 0 : FromUnixUs(seconds * 1'000'000)); }
inline Datum Elapsed(Duration length) {
  return Datum::OfInterval({.micros = length % 24h / 1us, .days = int32_t(length / 24h), .months = 0});
}
}  // namespace cell

}  // namespace orrery::sql
