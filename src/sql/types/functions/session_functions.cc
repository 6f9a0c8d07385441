// Functions about the session and the system: PostgreSQL documentation, section 9.26.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "orrery/sql/types/administrative_functions.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/cluster_settings.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/json_text.h"
#include "orrery/sql/types/quoted_identifiers.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/routine_caller.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/functions/transaction_id_functions.h"

namespace orrery::sql {
namespace {

const SessionInfo& SessionOf(const EvalContext& context) {
  static const SessionInfo kDefault;
  return context.format.session == nullptr ? kDefault : *context.format.session;
}

Status CurrentSetting(EvalContext& c, Args a, Datum* out) {
  const std::string_view name = a[0].as_bytes();
  if (const auto value = SessionOf(c).Setting(name)) return SetText(*value, out);
  if (a.size() > 1 && a[1].as_bool()) {
    *out = Datum();
    return OkStatus();
  }
  return Status(Code::kNotFound, "42704",
                "unrecognized configuration parameter \"" + std::string(name) + "\"");
}

Status SetConfig(EvalContext& c, Args a, Datum* out) {
  if (a[0].is_null()) return Status(Code::kInvalidArgument, "22004", "SET requires parameter name");
  if (c.volatile_source == nullptr) return InternalError("set_config: no session");
  const auto reach = !a[2].is_null() && a[2].as_bool() ? VolatileSource::SettingReach::kTransaction
                                                       : VolatileSource::SettingReach::kSession;
  const std::string_view value = a[1].is_null() ? std::string_view() : a[1].as_bytes();
  ASSIGN_OR_RETURN(const std::string shown, c.volatile_source->ChangeSetting(a[0].as_bytes(), value, reach));
  return SetText(shown, out);
}

Status RandomUuid(EvalContext& c, Args, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("gen_random_uuid: no source");
  char bytes[16];
  for (size_t i = 0; i < 2; ++i) {
    const uint64_t word = c.volatile_source->NextRandom();
    std::memcpy(bytes + 8 * i, &word, 8);
  }
  bytes[6] = char((bytes[6] & 0x0F) | 0x40);  // version 4, variant 1: RFC 4122
  bytes[8] = char((bytes[8] & 0x3F) | 0x80);
  *out = Datum::Bytes({bytes, sizeof bytes});
  return OkStatus();
}

Status Sleep(EvalContext& c, double micros, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("pg_sleep: no session");
  constexpr double kMicrosMax = 3.15e15;  // a hundred years
  if (std::isnan(micros)) micros = 0;
  const int64_t wait = int64_t(std::clamp(micros, 0.0, kMicrosMax));
  RETURN_IF_ERROR(c.volatile_source->Sleep(std::chrono::microseconds(wait)));
  *out = Datum::Bytes("");  // void
  return OkStatus();
}

// The second argument, how long to wait for the end, may be left out.
Status TerminateBackend(EvalContext& c, Args a, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("pg_terminate_backend: no session");
  const int64_t timeout_ms = a.size() > 1 ? a[1].as_int() : 0;
  if (timeout_ms < 0) return Status(Code::kInvalidArgument, "22003", "\"timeout\" must not be negative");
  ASSIGN_OR_RETURN(const bool found,
                   c.volatile_source->TerminateOther(int32_t(a[0].as_int()), std::chrono::milliseconds(timeout_ms)));
  *out = Datum::Bool(found);
  return OkStatus();
}

Status FormatTypeOf(EvalContext& c, Args a, Datum* out) {
  if (a[0].is_null()) {
    *out = Datum();
    return OkStatus();
  }
  const auto type = Oid(a[0].as_int());
  if (type == 0) return SetText("-", out);
  for (const ExtensionType& brought : ExtensionTypes()) {
    if (!brought.has(type)) continue;
    std::string name = SessionOf(c).RegName(oid::kRegtype, type).value_or(std::string(TypeName(type)));
    if (!a[1].is_null() && a[1].as_int() >= 0)
      name.insert(name.size() - (name.ends_with("[]") ? 2 : 0), "(" + std::to_string(a[1].as_int()) + ")");
    return SetText(name, out);
  }
  if (type >= kFirstUserOid) {
    const bool is_visible = c.format.session == nullptr || SessionOf(c).RegName(oid::kRegtype, type);
    return SetText(is_visible ? TypeNameOnPath(type, SessionOf(c).SearchPath()) : "???", out);
  }
  if (a[1].is_null()) return SetText(TypeName(type), out);
  return SetText(FormatType({type, int32_t(a[1].as_int())}), out);
}

Status QuotedFormatType(EvalContext& c, Args a, Datum* out) {
  RETURN_IF_ERROR(FormatTypeOf(c, a, out));
  if (out->is_null()) return OkStatus();
  if (QuotesAllIdentifiers(c.format)) return SetText(WithAllIdentifiersQuoted(out->as_bytes()), out);
  if (c.format.dialect == Dialect::k15) return OkStatus();
  return SetText(WithLaterKeywordsQuoted(out->as_bytes(), GeneratedText::kTypes), out);
}

// oidvectortypes: "integer, text".
Status FormatTypeList(EvalContext& c, Args a, Datum* out) {
  std::string list;
  for (const Datum& type : Array::Unpack(a[0]).elements) {
    const Datum args[] = {type, Datum()};
    Datum name;
    RETURN_IF_ERROR(FormatTypeOf(c, args, &name));
    list.append(list.empty() ? "" : ", ").append(name.as_bytes());
  }
  return SetText(list, out);
}

Status SetAuthenticationRules(EvalContext& c, Args a, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("set_authentication_rules: no session");
  constexpr auto kReach = VolatileSource::SettingReach::kSession;
  RETURN_IF_ERROR(c.volatile_source->ChangeSetting(kAuthenticationRules, a[0].as_bytes(), kReach).status());
  *out = Datum::Bytes("");  // void
  return OkStatus();
}

void AppendArgument(const Datum& value, std::string& out) {
  constexpr int64_t kDayUs = int64_t{24} * 3600 * 1'000'000;
  switch (value.kind()) {
    case Datum::Kind::kBool: out += value.as_bool() ? "true" : "false"; break;
    case Datum::Kind::kInt: out += std::to_string(value.as_int()); break;
    case Datum::Kind::kBytes: AppendJsonString(value.as_bytes(), out); break;
    case Datum::Kind::kInterval: {
      const Interval interval = value.as_interval();
      const __int128_t micros = interval.micros + (interval.days + __int128_t{30} * interval.months) * kDayUs;
      out += std::to_string(int64_t(std::clamp<__int128_t>(micros, INT64_MIN, INT64_MAX)));
      break;
    }
    default: out += "null";
  }
}

void AppendArrayArgument(const Datum& array, std::string& out) {
  out += '[';
  for (const Datum& element : Array::Unpack(array).elements) {
    if (out.back() != '[') out += ',';
    AppendArgument(element, out);
  }
  out += ']';
}

struct AdministrativeFunction {
  std::string_view name;
  std::array<std::string_view, 7> arguments;
};
constexpr AdministrativeFunction kCreateBackup = {"create_backup", {"url", "incremental", "passphrase_file"}};
constexpr AdministrativeFunction kScheduleBackup = {
    "schedule_backup", {"name", "url", "every", "keep", "full_every", "passphrase_file"}};
constexpr AdministrativeFunction kDropBackupSchedule = {"drop_backup_schedule", {"name"}};
constexpr AdministrativeFunction kRehearseRestore = {"rehearse_restore",
                                                     {"url", "database", "checks", "passphrase_file"}};
constexpr AdministrativeFunction kScheduleRehearsal = {
    "schedule_rehearsal", {"name", "url", "every", "database", "checks", "passphrase_file"}};
constexpr AdministrativeFunction kResetStatements = {"reset_statements", {"role", "database", "query"}};
constexpr AdministrativeFunction kDropRehearsal = {"drop_rehearsal", {"name"}};
constexpr AdministrativeFunction kCreateChangeFeed = {
    "create_change_feed", {"tables", "sink", "initial_scan", "every", "max_lag", "secret_file", "part_bytes"}};
constexpr AdministrativeFunction kMoveToCold = {"cold.move", {"relation", "url"}};
constexpr AdministrativeFunction kMoveToLocal = {"cold.move", {"relation"}};
constexpr AdministrativeFunction kSetColdRule = {"cold.set_rule", {"relation", "url", "older_than"}};
constexpr AdministrativeFunction kDropColdRule = {"cold.drop_rule", {"relation"}};
constexpr AdministrativeFunction kCancelJob = {"cancel_job", {"job"}};
constexpr AdministrativeFunction kRepairRate = {"repair_rate", {}};
constexpr AdministrativeFunction kSetRepairRate = {"set_repair_rate", {"mib"}};
constexpr AdministrativeFunction kPauseJob = {"pause_job", {"job"}};
constexpr AdministrativeFunction kResumeJob = {"resume_job", {"job"}};

// The answer is a number, true, false, or null where the result is void.
template <const AdministrativeFunction& kFunction>
Status Administer(EvalContext& c, Args a, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError(std::string(kFunction.name) + ": no session");
  std::string arguments = "{";
  for (size_t i = 0; i < a.size(); ++i) {
    if (i > 0) arguments += ',';
    AppendJsonString(kFunction.arguments[i], arguments);
    arguments += ':';
    if (kFunction.arguments[i] == "tables" && !a[i].is_null()) AppendArrayArgument(a[i], arguments);
    else AppendArgument(a[i], arguments);
  }
  arguments += '}';
  ASSIGN_OR_RETURN(const std::string answer, c.volatile_source->Administer(kFunction.name, arguments));
  int64_t number = 0;
  const auto read = std::from_chars(answer.data(), answer.data() + answer.size(), number);
  *out = read.ec == std::errc()                     ? Datum::Int(number)
         : answer == "true" || answer == "false" ? Datum::Bool(answer == "true")
                                                  : Datum::Bytes("");
  return OkStatus();
}

// orrery.redis(). The words are passed as the bytes of a bytea[].
Status CallRedis(EvalContext& c, Args a, Datum* out) {
  if (c.volatile_source == nullptr || c.routines == nullptr)
    return {Code::kFailedPrecondition, kNoRoutineCaller, "orrery.redis() cannot be called here"};
  if (a.empty() || std::ranges::any_of(a, &Datum::is_null))
    return {Code::kInvalidArgument, "22004", "the arguments of orrery.redis() must not be null"};
  std::vector<Datum> words;
  for (size_t i = 0; i < a.size(); ++i) {
    const Oid type = BaseTypeOf(c.argument_types[i]);
    words.push_back(type == oid::kBytea ? a[i] : Datum::Bytes(FormatText(type, a[i], c.format)).Owned());
  }
  const Datum packed = Array::OfList(oid::kBytea, std::move(words)).Pack();
  ASSIGN_OR_RETURN(const std::string reply, c.volatile_source->Administer("redis", packed.as_bytes()));
  if (reply == "null") {
    *out = Datum::Null();
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const Datum value, ParseText({oid::kJsonb}, reply, c.format));
  *out = value.Owned();
  return OkStatus();
}

Status CallAuditStep(EvalContext& c, Args a, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("audit_step: no session");
  ASSIGN_OR_RETURN(const std::string next, c.volatile_source->Administer("audit_step", a[0].as_bytes()));
  *out = Datum::Bytes(next).Owned();
  return OkStatus();
}

// orrery.standby(). The command and its argument are passed with a space between them.
Status CallStandby(EvalContext& c, Args a, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("standby: no session");
  const std::string line = std::string(a[0].as_bytes()) + " " + std::string(a.size() > 1 ? a[1].as_bytes() : "");
  ASSIGN_OR_RETURN(const std::string answer, c.volatile_source->Administer("standby", line));
  *out = Datum::Bytes(answer).Owned();
  return OkStatus();
}

constexpr std::string_view kRangeFunctions[] = {"ranges.split_at", "ranges.unsplit_at", "ranges.unsplit_all",
                                                "ranges.scatter"};

// The arguments are passed as the relation's OID, a space and the text of a row. The result is a key or a count.
template <size_t kNumber>
Status ChangeRanges(EvalContext& c, Args a, Datum* out) {
  if (c.volatile_source == nullptr) return InternalError("a function on ranges: no session");
  const bool has_key = a.size() > 1;
  const std::string arguments = std::to_string(a[0].as_int()) + " " + std::string(has_key ? a[1].as_bytes() : "");
  ASSIGN_OR_RETURN(const std::string answer, c.volatile_source->Administer(kRangeFunctions[kNumber], arguments));
  int64_t count = 0;
  std::from_chars(answer.data(), answer.data() + answer.size(), count);
  *out = has_key ? Datum::Bytes(answer).Owned() : Datum::Int(count);
  return OkStatus();
}

}  // namespace

std::span<const FunctionRow> OwnFunctionRows() {
  static constexpr FunctionRow kRows[] = {
      {15300, "make_range", "make_range", "3831 2283 2283 25", 3831, 'f', 'i', false, false, 0, 19},
      {15301, "make_multirange", "make_multirange", "4537 2276", 4537, 'f', 'i', false, false, 0},
      {15950, kAuthenticationRules, kAuthenticationRules, "25", 2278, 'f', 'v', true, false, 0},
      {15990, "pg_stat_statements_reset", "reset_statements", "", 2278, 'f', 'v', true, false, 0},
      {15991, "pg_stat_statements_reset", "reset_statements", "26 26 20", 2278, 'f', 'v', true, false, 0},
      // Of schema `orrery` (administrative_functions.h).
      {15951, "create_backup", "orrery_create_backup", "25 16 25", 20, 'f', 'v', false, false, 2},
      {15952, "schedule_backup", "orrery_schedule_backup", "25 25 1186 1186 1186 25", 2278, 'f', 'v', false, false, 2},
      {15953, "drop_backup_schedule", "orrery_drop_backup_schedule", "25", 2278, 'f', 'v', false, false, 0},
      {15954, "cancel_job", "orrery_cancel_job", "20", 16, 'f', 'v', false, false, 0},
      {15955, "rehearse_restore", "orrery_rehearse_restore", "25 25 114 25", 20, 'f', 'v', false, false, 3},
      {15956, "schedule_rehearsal", "orrery_schedule_rehearsal", "25 25 1186 25 114 25", 2278, 'f', 'v', false, false,
       3},
      {15957, "drop_rehearsal", "orrery_drop_rehearsal", "25", 2278, 'f', 'v', false, false, 0},
      {15958, "split_at", "orrery_split_at", "2205 25", 25, 'f', 'v', true, false, 0},
      {15959, "unsplit_at", "orrery_unsplit_at", "2205 25", 25, 'f', 'v', true, false, 0},
      {15960, "unsplit_all", "orrery_unsplit_all", "2205", 20, 'f', 'v', true, false, 0},
      {15961, "scatter", "orrery_scatter", "2205", 20, 'f', 'v', true, false, 0},
      {15967, "create_change_feed", "orrery_create_change_feed", "2210 25 16 1186 1186 25 23", 20, 'f', 'v', false,
       false, 5},
      {15968, "pause_job", "orrery_pause_job", "20", 16, 'f', 'v', false, false, 0},
      {15969, "resume_job", "orrery_resume_job", "20", 16, 'f', 'v', false, false, 0},
      {15970, "move_to_cold", "orrery_move_to_cold", "2205 25", 20, 'f', 'v', false, false, 0},
      {15971, "move_to_local", "orrery_move_to_local", "2205", 20, 'f', 'v', false, false, 0},
      {15972, "set_cold_rule", "orrery_set_cold_rule", "2205 25 1186", 2278, 'f', 'v', false, false, 0},
      {15973, "drop_cold_rule", "orrery_drop_cold_rule", "2205", 2278, 'f', 'v', false, false, 0},
      {15974, "repair_rate", "orrery_repair_rate", "", 23, 'f', 'v', false, false, 0},
      {15975, "set_repair_rate", "orrery_set_repair_rate", "23", 23, 'f', 'v', false, false, 0},
      {15976, "standby", "orrery_standby", "25 25", 25, 'f', 'v', true, false, 1},
      {15977, "audit_step", "orrery_audit_step", "17", 17, 'f', 'v', true, false, 0},
      {15980, "redis", "orrery_redis", "2276", 3802, 'f', 'v', false, true, 0},
  };
  return kRows;
}

StatusOr<std::string> VolatileSource::ChangeSetting(std::string_view, std::string_view, SettingReach) {
  return UnsupportedError("set_config outside of a session");
}

StatusOr<std::string> VolatileSource::Administer(std::string_view, std::string_view) {
  return UnsupportedError("administration outside of a session");
}

Status VolatileSource::SendNotification(std::string_view, std::string_view) {
  return UnsupportedError("pg_notify outside of a session");
}

Status VolatileSource::Sleep(Duration) { return UnsupportedError("pg_sleep outside of a session"); }

// Those that wait, or reach other sessions.
static void RegisterActingFunctions(EvaluatorTable& table) {
  table.Add("pg_sleep", [](EvalContext& c, Args a, Datum* out) { return Sleep(c, a[0].as_float() * 1e6, out); });
  table.Add("sql_pg_sleep_for_3935", [](EvalContext& c, Args a, Datum* out) -> Status {
    if (c.volatile_source == nullptr) return InternalError("pg_sleep_for: no session");
    const TimestampUs now = c.volatile_source->WallNow();
    ASSIGN_OR_RETURN(const int64_t end, AddIntervalInZone(now, a[0].as_interval(), *c.format.time_zone));
    return Sleep(c, double(end) - double(now), out);
  });
  table.Add("sql_pg_sleep_until_3936", [](EvalContext& c, Args a, Datum* out) -> Status {
    if (c.volatile_source == nullptr) return InternalError("pg_sleep_until: no session");
    return Sleep(c, double(a[0].as_int()) - double(c.volatile_source->WallNow()), out);
  });
  table.Add("pg_cancel_backend", [](EvalContext& c, Args a, Datum* out) -> Status {
    if (c.volatile_source == nullptr) return InternalError("pg_cancel_backend: no session");
    ASSIGN_OR_RETURN(const bool found, c.volatile_source->CancelOther(int32_t(a[0].as_int())));
    *out = Datum::Bool(found);
    return OkStatus();
  });
  table.Add("pg_terminate_backend", &TerminateBackend);
  table.Add("orrery_repair_rate", &Administer<kRepairRate>);
  table.Add("orrery_audit_step", &CallAuditStep);
  table.Add("orrery_standby", &CallStandby);
  table.Add("orrery_set_repair_rate", &Administer<kSetRepairRate>);
  table.Add("orrery_move_to_cold", &Administer<kMoveToCold>);
  table.Add("orrery_move_to_local", &Administer<kMoveToLocal>);
  table.Add("orrery_set_cold_rule", &Administer<kSetColdRule>);
  table.Add("orrery_drop_cold_rule", &Administer<kDropColdRule>);
  table.Add("pg_notify", [](EvalContext& c, Args a, Datum* out) -> Status {
    if (c.volatile_source == nullptr) return InternalError("pg_notify: no session");
    const auto text = [](const Datum& value) { return value.is_null() ? std::string_view() : value.as_bytes(); };
    RETURN_IF_ERROR(c.volatile_source->SendNotification(text(a[0]), text(a[1])));
    return SetText("", out);
  });
  table.Add("pg_notification_queue_usage", [](EvalContext&, Args, Datum* out) -> Status {
    *out = Datum::Float(0);  // it has no end
    return OkStatus();
  });
  table.AddRows("pg_listening_channels", [](EvalContext& c, Args, const EmitRow& emit) -> Status {
    if (c.volatile_source == nullptr) return OkStatus();
    for (const std::string& channel : c.volatile_source->ListeningChannels()) {
      const Datum name = Datum::Bytes(channel);
      RETURN_IF_ERROR(emit({&name, 1}));
    }
    return OkStatus();
  });
}

void RegisterSessionFunctions(EvaluatorTable& table) {
  RegisterActingFunctions(table);
  table.Add("pgsql_version", [](EvalContext& c, Args, Datum* out) -> Status {
    const auto version = SessionOf(c).Setting("server_version");
    return SetText("PostgreSQL " + version.value_or("15.20 (OrreryDB)"), out);
  });
  table.Add("current_user", [](EvalContext& c, Args, Datum* out) -> Status {
    return SetText(SessionOf(c).current_user(), out);
  });
  table.Add("session_user", [](EvalContext& c, Args, Datum* out) -> Status {
    return SetText(SessionOf(c).session_user(), out);
  });
  table.Add("current_database", [](EvalContext& c, Args, Datum* out) -> Status {
    return SetText(SessionOf(c).current_database(), out);
  });
  table.Add("current_schema", [](EvalContext& c, Args, Datum* out) -> Status {
    const std::string_view schema = SessionOf(c).current_schema();
    if (schema.empty()) {
      *out = Datum();
      return OkStatus();
    }
    return SetText(schema, out);
  });
  table.Add("pg_backend_pid", [](EvalContext& c, Args, Datum* out) -> Status {
    *out = Datum::Int(SessionOf(c).backend_pid());
    return OkStatus();
  });
  RegisterTransactionIdFunctions(table);
  RegisterSnapshotFunctions(table);
  table.Add("pg_is_in_recovery", [](EvalContext& c, Args, Datum* out) -> Status {
    *out = Datum::Bool(c.format.session != nullptr && c.format.session->is_standby());
    return OkStatus();
  });
  table.Add("show_config_by_name", &CurrentSetting);
  table.Add("show_config_by_name_missing_ok", &CurrentSetting);
  table.Add("set_config_by_name", &SetConfig);
  table.Add(kAuthenticationRules, &SetAuthenticationRules);
  table.Add("orrery_split_at", &ChangeRanges<0>);
  table.Add("orrery_unsplit_at", &ChangeRanges<1>);
  table.Add("orrery_unsplit_all", &ChangeRanges<2>);
  table.Add("orrery_scatter", &ChangeRanges<3>);
  table.Add("orrery_create_backup", &Administer<kCreateBackup>);
  table.Add("orrery_schedule_backup", &Administer<kScheduleBackup>);
  table.Add("orrery_drop_backup_schedule", &Administer<kDropBackupSchedule>);
  table.AddTyped("orrery_redis", &CallRedis);
  table.Add("orrery_create_change_feed", &Administer<kCreateChangeFeed>);
  table.Add("orrery_cancel_job", &Administer<kCancelJob>);
  table.Add("orrery_pause_job", &Administer<kPauseJob>);
  table.Add("orrery_resume_job", &Administer<kResumeJob>);
  table.Add("reset_statements", &Administer<kResetStatements>);
  table.Add("orrery_rehearse_restore", &Administer<kRehearseRestore>);
  table.Add("orrery_schedule_rehearsal", &Administer<kScheduleRehearsal>);
  table.Add("orrery_drop_rehearsal", &Administer<kDropRehearsal>);
  table.Add("gen_random_uuid", &RandomUuid);
  table.Add("format_type", &QuotedFormatType);
  table.Add("oidvectortypes", &FormatTypeList);
  table.Add("getdatabaseencoding", [](EvalContext&, Args, Datum* out) -> Status {
    return SetText("UTF8", out);
  });
  table.Add("pg_client_encoding", [](EvalContext& c, Args, Datum* out) -> Status {
    return SetText(SessionOf(c).Setting("client_encoding").value_or("UTF8"), out);
  });
  table.AddTyped("pg_typeof", [](EvalContext& c, Args, Datum* out) -> Status {
    *out = Datum::Int(c.argument_types[0]);
    return OkStatus();
  });
}

}  // namespace orrery::sql
