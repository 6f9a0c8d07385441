// Functions about the server, the client's connection and who waits for whom: PostgreSQL documentation, tables 9.65 and
// 9.94. What CatalogInfo says of them.
#include "sql/types/functions/server_functions.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <iterator>
#include <vector>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/catalog_info.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/quoted_identifiers.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/datetime/time_zone_names.h"
#include "sql/types/datetime/zone_abbreviations.h"
#include "sql/types/errors.h"

namespace orrery::sql {
namespace {

using Address = CatalogInfo::Connection::Address;

StatusOr<CatalogInfo*> ServerOf(const EvalContext& context) {
  CatalogInfo* const catalog = context.format.session ? context.format.session->catalog_info() : nullptr;
  if (catalog == nullptr) return UnsupportedError("this function without a catalog");
  return catalog;
}

// The configuration is read when the node starts, and only then.
Status ServerStart(EvalContext& c, Args, Datum* out) {
  ASSIGN_OR_RETURN(const CatalogInfo* const server, ServerOf(c));
  *out = Datum::Int(server->ConnectionNow().server_started);
  return OkStatus();
}

template <Address CatalogInfo::Connection::*kEnd>
Status HostOf(EvalContext& c, Args, Datum* out) {
  ASSIGN_OR_RETURN(const CatalogInfo* const server, ServerOf(c));
  const auto host = ParseText({oid::kInet, -1}, (server->ConnectionNow().*kEnd).host, c.format);
  *out = host.ok() ? host->Owned() : Datum();  // a name is none
  return OkStatus();
}

template <Address CatalogInfo::Connection::*kEnd>
Status PortOf(EvalContext& c, Args, Datum* out) {
  ASSIGN_OR_RETURN(const CatalogInfo* const server, ServerOf(c));
  const int32_t port = (server->ConnectionNow().*kEnd).port;
  *out = port < 0 ? Datum() : Datum::Int(port);
  return OkStatus();
}

Status BlockingPids(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const server, ServerOf(c));
  ASSIGN_OR_RETURN(const std::vector<int32_t> blockers, server->BlockersOf(int32_t(a[0].as_int())));
  std::vector<Datum> pids;
  for (const int32_t pid : blockers) pids.push_back(Datum::Int(pid));
  *out = Array::OfList(oid::kInt4, std::move(pids)).Pack();
  return OkStatus();
}

Status IsBlockedByAny(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const server, ServerOf(c));
  ASSIGN_OR_RETURN(const std::vector<int32_t> blockers, server->BlockersOf(int32_t(a[0].as_int())));
  const Array wanted = Array::Unpack(a[1]);
  *out = Datum::Bool(std::ranges::any_of(wanted.elements, [&](const Datum& pid) {
    return !pid.is_null() && std::ranges::find(blockers, pid.as_int()) != blockers.end();
  }));
  return OkStatus();
}

Status DescribeDependency(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, ServerOf(c));
  ASSIGN_OR_RETURN(const auto text, catalog->Describe(Oid(a[0].as_int()), Oid(a[1].as_int()), a[2].as_int()));
  *out = text ? Datum::Bytes(*text) : Datum();
  return OkStatus();
}

Status RuleDef(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, ServerOf(c));
  const auto style = a.size() > 1 && a[1].as_bool() ? CatalogInfo::Style::kPretty : CatalogInfo::Style::kFull;
  ASSIGN_OR_RETURN(const auto text, catalog->RuleDefinition(Oid(a[0].as_int()), style));
  *out = text ? Datum::Bytes(*text) : Datum();
  if (text && c.format.dialect == Dialect::k17)
    *out = Datum::Bytes(WithLaterKeywordsQuoted(*text, GeneratedText::kStatement));
  return OkStatus();
}

Status ExportSnapshot(EvalContext& c, Args, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const session, ServerOf(c));
  ASSIGN_OR_RETURN(const std::string snapshot, session->ExportSnapshot());
  *out = Datum::Bytes(snapshot);
  return OkStatus();
}

Status VersionOfCollation(EvalContext&, Args a, Datum* out) {
  const std::string version = CollationVersion(Oid(a[0].as_int()));
  *out = version.empty() ? Datum() : Datum::Bytes(version);
  return OkStatus();
}

// What indexes of pg_am's methods can do, as PostgreSQL's own say it.
Status MethodCan(EvalContext&, Args a, Datum* out) {
  struct Method {
    Oid oid;
    std::string_view can;
  };
  static constexpr Method kMethods[] = {{403, "can_order can_unique can_multi_col can_exclude can_include"},  // btree
                                        {405, "can_exclude"},                                                 // hash
                                        {783, "can_multi_col can_exclude can_include"},                       // gist
                                        {2742, "can_multi_col"},                                              // gin
                                        {3580, "can_multi_col"},                                              // brin
                                        {4000, "can_exclude can_include"}};                                   // spgist
  const std::string_view property = a[1].as_bytes();
  const auto* const method = std::ranges::find(kMethods, Oid(a[0].as_int()), &Method::oid);
  const bool is_known = !property.empty() && property.find(' ') == std::string_view::npos &&
                        property.starts_with("can_") && kMethods[0].can.find(property) != std::string_view::npos;
  const bool is_asked = method != std::end(kMethods) && is_known;
  *out = is_asked ? Datum::Bool(method->can.find(property) != std::string_view::npos) : Datum();
  return OkStatus();
}

Datum OffsetOf(int32_t seconds) {
  constexpr int64_t kUsPerSecond = 1'000'000;
  return Datum::OfInterval({.micros = seconds * kUsPerSecond});
}

Status ZoneAbbreviationRows(EvalContext& c, Args, const EmitRow& emit) {
  const int64_t now = (c.format.transaction_time + kPostgresEpochUnixUs) / kMicrosPerSecond;
  for (const ZoneAbbreviation& zone : ZoneAbbreviations()) {
    std::string name(zone.name);
    for (char& letter : name)
      if (letter >= 'a' && letter <= 'z') letter = char(letter - 'a' + 'A');
    TimeZone::LocalType meaning{zone.offset_seconds, zone.is_daylight, name};
    if (c.format.time_zones != nullptr && !ZoneOfAbbreviation(name).empty()) {
      ASSIGN_OR_RETURN(const auto history, c.format.time_zones->FindAbbreviationWithHistory(name));
      meaning = history->AtInstant(now);
    }
    RETURN_IF_ERROR(
        emit(std::array{Datum::Bytes(name), OffsetOf(meaning.offset_seconds), Datum::Bool(meaning.is_dst)}));
  }
  return OkStatus();
}

// "Wed Mar 04 09:30:00.000123 2026 CET"
Status TimeOfDayText(EvalContext& c, Args, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("timeofday() without a clock");
  const TimestampUs now = c.volatile_source->WallNow();
  ASSIGN_OR_RETURN(const int64_t local, LocalFromUtc(now, *c.format.time_zone));
  const CivilTime civil = CivilFromTimestamp(local);
  constexpr std::string_view kDays = "SunMonTueWedThuFriSat", kMonths = "JanFebMarAprMayJunJulAugSepOctNovDec";
  std::array<char, 96> text{};
  std::snprintf(text.data(), text.size(), "%.3s %.3s %02d %02d:%02d:%02d.%06d %d ",
                &kDays[3 * size_t(DayOfWeek(DateFromTimestamp(local)))], &kMonths[3 * size_t(civil.month - 1)],
                civil.day, civil.hour, civil.minute, civil.second, civil.micros, int(civil.year));
  const int64_t seconds = (now + kPostgresEpochUnixUs) / kMicrosPerSecond;
  return SetText(text.data() + c.format.time_zone->AtInstant(seconds).abbreviation, out);
}

// As the transaction's time has them.
Status ZoneNameRows(EvalContext& c, Args, const EmitRow& emit) {
  constexpr int64_t kUsPerSecond = 1'000'000;
  const int64_t now = (c.format.transaction_time + kPostgresEpochUnixUs) / kUsPerSecond;
  for (const std::string_view name : AllZoneNames()) {
    const auto zone = c.format.time_zones ? c.format.time_zones->Find(name)
                                          : StatusOr<std::shared_ptr<const TimeZone>>(TimeZone::Utc());
    if (!zone.ok() || (!c.format.time_zones && name != "UTC")) continue;
    const TimeZone::LocalType& local = (*zone)->AtInstant(now);
    const std::array row = {Datum::Bytes(name), Datum::Bytes(local.abbreviation), OffsetOf(local.offset_seconds),
                            Datum::Bool(local.is_dst)};
    RETURN_IF_ERROR(emit(row));
  }
  return OkStatus();
}

}  // namespace

void RegisterServerFunctions(EvaluatorTable& table) {
  using Connection = CatalogInfo::Connection;
  for (const char* symbol : {"pg_postmaster_start_time", "pg_conf_load_time"}) table.Add(symbol, &ServerStart);
  table.Add("inet_client_addr", &HostOf<&Connection::client>);
  table.Add("inet_client_port", &PortOf<&Connection::client>);
  table.Add("inet_server_addr", &HostOf<&Connection::server>);
  table.Add("inet_server_port", &PortOf<&Connection::server>);
  table.Add("pg_blocking_pids", &BlockingPids);
  table.Add("pg_isolation_test_session_is_blocked", &IsBlockedByAny);
  table.Add("pg_safe_snapshot_blocking_pids", [](EvalContext&, Args, Datum* out) -> Status {
    *out = Array::OfList(oid::kInt4, {}).Pack();  // every SERIALIZABLE READ ONLY transaction is safe at once
    return OkStatus();
  });
  table.Add("pg_describe_object", &DescribeDependency);
  table.Add("pg_get_ruledef", &RuleDef);
  table.Add("pg_get_ruledef_ext", &RuleDef);
  table.Add("pg_export_snapshot", &ExportSnapshot);
  table.Add("pg_collation_actual_version", &VersionOfCollation);
  table.Add("pg_indexam_has_property", &MethodCan);
  table.Add("timeofday", &TimeOfDayText);
  table.AddRows("pg_timezone_names", &ZoneNameRows);
  table.AddRows("pg_timezone_abbrevs", &ZoneAbbreviationRows);
  RegisterPartitionFunctions(table);
  RegisterReplicationFunctions(table);
}

}  // namespace orrery::sql
