#include "sql/types/functions/server_additions.h"

#include <unicode/uchar.h>
#include <unicode/utf8.h>

#include <algorithm>
#include <string>
#include <vector>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/infinite_interval.h"
#include "orrery/sql/types/routine_caller.h"
#include "orrery/sql/types/server_additions.h"
#include "sql/types/datetime/cron_schedule.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/errors.h"
#include "sql/types/numeric/random_numbers.h"

namespace orrery::sql {
namespace {

// The OIDs from 15400 on are among those of IsLaterFunction, and those from 15900 on among those of IsAdministrative.
constexpr FunctionRow kAdditionRows[] = {
    {2274, "pg_stat_reset", "pg_stat_reset", "", 2278, 'f', 'v', false, false, 0, 26},
    {15490, "system_user", "system_user", "", 25, 'f', 's', true, false, 0, 26},
    {15491, "unicode_version", "unicode_version", "", 25, 'f', 'i', true, false, 0, 26},
    {15492, "icu_unicode_version", "unicode_version", "", 25, 'f', 'i', true, false, 0, 26},
    {15493, "unicode_assigned", "unicode_assigned", "25", 16, 'f', 'i', true, false, 0, 26},
    {15494, "pg_column_toast_chunk_id", "no_chunk_id", "2276", 26, 'f', 's', true, false, 0, 26},
    {15497, "jsonb_populate_record_valid", "populates_record", "2283 3802", 16, 'f', 's', false, false, 0, 26},
    {15983, "put_extension_file", "orrery_put_extension_file", "25 25", 2278, 'f', 'v', false, false, 0, 26},
    {15984, "next_cron_time", "orrery_next_cron_time", "25 1184", 1184, 'f', 'i', true, false, 0, 26},
};
constexpr SetFunctionRow kAdditionSetRows[] = {
    {15495, kSeriesInZone, "1184 1184 1186 25", 1184, 'i', true, 0, true, "", 26},
    {15496, kTablesOfPublications, "1009", 2249, 's', true, 0, true, "pubid:26 relid:26 attrs:22 qual:25", 26},
};

Status SystemUserOf(EvalContext& context, Args, Datum* out) {
  const std::string_view user = context.format.session != nullptr ? context.format.session->system_user() : "";
  *out = user.empty() ? Datum() : Datum::Bytes(user);
  return OkStatus();
}

Status IsAllAssigned(EvalContext&, Args a, Datum* out) {
  const std::string_view text = a[0].as_bytes();
  SpendWork(text.size());
  UChar32 code_point = 'a';
  for (size_t at = 0; at < text.size() && u_charType(code_point) != U_UNASSIGNED;)
    U8_NEXT(text.data(), at, text.size(), code_point);
  *out = Datum::Bool(u_charType(code_point) != U_UNASSIGNED);
  return OkStatus();
}

Status SeriesInZone(EvalContext& context, Args a, const EmitRow& emit) {
  ASSIGN_OR_RETURN(const auto zone, FindZone(context, a[3].as_bytes()));
  const auto direction = CompareDatums(oid::kInterval, a[2], Datum::OfInterval({}));
  if (InfinityOf(a[2].as_interval()) != 0) return InvalidParameter("step size cannot be infinite");
  if (direction == 0) return InvalidParameter("step size cannot equal zero");
  for (int64_t time = a[0].as_int(); direction > 0 ? time <= a[1].as_int() : time >= a[1].as_int();) {
    const Datum value = Datum::Int(time);
    RETURN_IF_ERROR(emit({&value, 1}));
    ASSIGN_OR_RETURN(time, AddIntervalInZone(time, a[2].as_interval(), *zone));
  }
  return OkStatus();
}

Status AdministerExtension(EvalContext& context, std::string_view command, std::string arguments, const Datum& text,
                           Datum* out) {
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  if (!text.is_null()) arguments.append(1, '\0').append(text.as_bytes());
  RETURN_IF_ERROR(source->Administer(command, arguments).status());
  return SetText("", out);  // void
}

// pg_class.relfilenode, which is a storage ID here.
Status FileNodeOf(EvalContext& context, Args a, Datum* out) {
  ForbidUnwinding();
  ASSIGN_OR_RETURN(RoutineCaller* const caller, RoutineCallerOf(context));
  const std::string query = "SELECT relfilenode FROM pg_catalog.pg_class WHERE oid OPERATOR(pg_catalog.=) '" +
                            std::to_string(a[0].as_int()) + "'";
  std::vector<Type> columns;
  *out = Datum();
  return caller->RunQuery(query, columns,
                          [&](Args row) { return row[0].as_int() == 0 ? OkStatus() : SetInt(row[0].as_int(), out); });
}

Status ResetTableCounters(EvalContext& context, Args, Datum* out) {
  ForbidUnwinding();
  ASSIGN_OR_RETURN(RoutineCaller* const caller, RoutineCallerOf(context));
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  std::string tables;
  std::vector<Type> columns;
  RETURN_IF_ERROR(caller->RunQuery("SELECT oid FROM pg_catalog.pg_class", columns, [&](Args row) {
    tables += (tables.empty() ? "" : ",") + std::to_string(row[0].as_int());
    return OkStatus();
  }));
  RETURN_IF_ERROR(source->Administer("reset_tables", "{\"tables\":[" + tables + "]}").status());
  return SetText("", out);  // void
}

}  // namespace

std::span<const FunctionRow> ServerAdditionRows() { return kAdditionRows; }
std::span<const SetFunctionRow> ServerAdditionSetRows() { return kAdditionSetRows; }

void RegisterServerAdditions(EvaluatorTable& table) {
  table.Add("system_user", &SystemUserOf);
  table.Add("unicode_version", [](EvalContext&, Args, Datum* out) { return SetText(U_UNICODE_VERSION, out); });
  table.Add("unicode_assigned", &IsAllAssigned);
  table.Add("no_chunk_id", [](EvalContext&, Args, Datum* out) {
    *out = Datum();
    return OkStatus();
  });
  table.AddRows(kSeriesInZone, &SeriesInZone);
  table.Add("pg_stat_reset", &ResetTableCounters);
  table.Add("pg_relation_filenode", &FileNodeOf);
  table.Add("pg_extension_config_dump", [](EvalContext& context, Args a, Datum* out) {
    return AdministerExtension(context, kDumpConfiguration, std::to_string(a[0].as_int()), a[1], out);
  });
  table.Add("orrery_put_extension_file", [](EvalContext& context, Args a, Datum* out) {
    if (a[0].is_null()) return Status(Code::kInvalidArgument, "22004", "the name of the file must not be null");
    return AdministerExtension(context, kPutExtensionFile, std::string(a[0].as_bytes()), a[1], out);
  });
  table.Add("orrery_next_cron_time", [](EvalContext&, Args a, Datum* out) -> Status {
    ASSIGN_OR_RETURN(const std::optional<TimestampUs> next, NextCronTime(a[0].as_bytes(), a[1].as_int()));
    *out = next ? Datum::Int(*next) : Datum();
    return OkStatus();
  });
}

}  // namespace orrery::sql
