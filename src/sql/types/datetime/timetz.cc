#include "sql/types/datetime/timetz.h"

#include <optional>

#include "orrery/sql/types/infinite_interval.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

constexpr int32_t kOffsetEnd = 16 * 3600;

StatusOr<Datum> ParseTimetz(std::string_view text, const FormatContext& context) {
  ASSIGN_OR_RETURN(const ZonedTime value, ParseZonedTime(text, context));
  return value.ToDatum();
}

void AppendTimetz(const Datum& value, std::string& out) { AppendZonedTime(ZonedTime::Of(value), out); }
void AppendTimetzBinary(const Datum& value, std::string& out) { out += value.as_bytes(); }

StatusOr<Datum> ReceiveTimetz(BinaryReader& in) {
  const auto time = in.Take<int64_t>();
  if (time < 0 || time > kMicrosPerDay) return Status(Code::kOutOfRange, "22008", "time out of range");
  const auto west = in.Take<int32_t>();
  RETURN_IF_ERROR(in.fault());
  if (west <= -kOffsetEnd || west >= kOffsetEnd)
    return Status(Code::kOutOfRange, "22009", "time zone displacement out of range");
  return ZonedTime{time, -west}.ToDatum();
}

bool IsTimetz(const Datum& value) {
  BinaryReader in(value.as_bytes());
  return ReceiveTimetz(in).ok() && in.empty();
}

std::strong_ordering CompareTimetz(const Datum& a, const Datum& b) {
  const ZonedTime x = ZonedTime::Of(a);
  const ZonedTime y = ZonedTime::Of(b);
  if (x.utc() != y.utc()) return x.utc() <=> y.utc();
  return y.offset <=> x.offset;
}

void AppendTimetzKey(const Datum& value, ordered::Direction direction, std::string& out) {
  const ZonedTime v = ZonedTime::Of(value);
  ordered::AppendInt(out, v.utc(), direction);
  ordered::AppendInt(out, -v.offset, direction);
}

bool ReadTimetzKey(std::string_view& in, ordered::Direction direction, Datum& out) {
  int64_t utc = 0;
  int64_t west = 0;
  if (!ordered::ReadInt(in, utc, direction) || !ordered::ReadInt(in, west, direction)) return false;
  if (west <= -kOffsetEnd || west >= kOffsetEnd || utc < -2 * kMicrosPerDay || utc > 2 * kMicrosPerDay) return false;
  out = ZonedTime{utc - west * kMicrosPerSecond, int32_t(-west)}.ToDatum();
  return IsTimetz(out);
}

Status FitTimetz(int32_t precision, CastContext, Datum* value) {
  ZonedTime v = ZonedTime::Of(*value);
  v.time = RoundTime(v.time, precision);
  *value = v.ToDatum();
  return OkStatus();
}

int64_t IntoDay(int64_t micros) {
  const int64_t rest = micros % kMicrosPerDay;
  return rest < 0 ? rest + kMicrosPerDay : rest;
}

Status SetZonedTime(const ZonedTime& value, Datum* out) {
  *out = value.ToDatum();
  return OkStatus();
}

// The same instant's time in another zone.
Status InOffset(const Datum& value, int32_t offset, Datum* out) {
  return SetZonedTime({IntoDay(ZonedTime::Of(value).utc() + offset * kMicrosPerSecond), offset}, out);
}

template <int kSign>
Status MoveTime(const Datum& time, const Datum& interval, Datum* out) {
  RETURN_IF_ERROR(CheckTimeShift(interval.as_interval(), kSign));
  ZonedTime v = ZonedTime::Of(time);
  v.time = IntoDay(v.time + kSign * (interval.as_interval().micros % kMicrosPerDay));
  return SetZonedTime(v, out);
}

StatusOr<int64_t> OnDate(const Datum& date, const Datum& time) {
  if (date.as_int() == kDateInfinity) return kTimestampInfinity;
  if (date.as_int() == kDateMinusInfinity) return kTimestampMinusInfinity;
  ASSIGN_OR_RETURN(const int64_t midnight, TimestampFromDate(date.as_int()));
  int64_t sum = 0;
  if (__builtin_add_overflow(midnight, ZonedTime::Of(time).utc(), &sum) || !IsTimestampInRange(sum))
    return Status(Code::kOutOfRange, "22008", "date out of range for timestamp");
  return sum;
}

// One side of OVERLAPS, its ends in order. NULL is unknown.
struct Span {
  Datum start, end;
  Span(const Datum& a, const Datum& b) : start(a), end(b) {
    if (start.is_null() || (!end.is_null() && CompareTimetz(start, end) > 0)) std::swap(start, end);
  }
};

Status OverlapsTimetz(EvalContext&, Args a, Datum* out) {
  Span first(a[0], a[1]);
  Span second(a[2], a[3]);
  *out = Datum();
  if (first.start.is_null() || second.start.is_null()) return OkStatus();
  const auto order = CompareTimetz(first.start, second.start);
  if (order == 0) {
    if (!first.end.is_null() && !second.end.is_null()) *out = Datum::Bool(true);
    return OkStatus();
  }
  if (order > 0) std::swap(first, second);
  if (first.end.is_null()) return OkStatus();
  if (CompareTimetz(second.start, first.end) < 0) *out = Datum::Bool(true);
  else if (!second.end.is_null()) *out = Datum::Bool(false);
  return OkStatus();
}

Status AtZone(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const auto zone, FindZone(c, a[0].as_bytes()));
  return InOffset(a[1], OffsetAt(c.format.transaction_time, *zone), out);
}

Status AtInterval(EvalContext& c, Args a, Datum* out) {
  const Interval zone = a[0].as_interval();
  if (zone.months != 0 || zone.days != 0) {
    std::string text;
    AppendInterval(zone, c.format.interval_style, text);
    return InvalidParameter("interval time zone \"" + text + "\" must " +
                            (InfinityOf(zone) != 0 ? "be finite" : "not include months or days"));
  }
  return InOffset(a[1], int32_t(zone.micros / kMicrosPerSecond), out);
}

void AddTimetzArithmetic(EvaluatorTable& table) {
  table.Add("timetz_pl_interval",
            [](EvalContext&, Args a, Datum* out) -> Status { return MoveTime<1>(a[0], a[1], out); });
  table.Add("sql_interval_pl_timetz_2547",
            [](EvalContext&, Args a, Datum* out) -> Status { return MoveTime<1>(a[1], a[0], out); });
  table.Add("timetz_mi_interval",
            [](EvalContext&, Args a, Datum* out) -> Status { return MoveTime<-1>(a[0], a[1], out); });
  table.Add("datetimetz_timestamptz",
            [](EvalContext&, Args a, Datum* out) -> Status { return SetInt(OnDate(a[0], a[1]), out); });
  table.Add("sql_timetzdate_pl_1298",
            [](EvalContext&, Args a, Datum* out) -> Status { return SetInt(OnDate(a[1], a[0]), out); });
}

}  // namespace

ZonedTime ZonedTime::Of(const Datum& value) {
  BinaryReader in(value.as_bytes());
  const auto time = in.Take<int64_t>();
  return {time, -in.Take<int32_t>()};
}

Datum ZonedTime::ToDatum() const {
  std::string packed;
  PutBig(time, packed);
  PutBig(-offset, packed);
  return Datum::Bytes(packed);
}

const TypeForms kTimetzForms = {.parse = &ParseTimetz,
                                .append_text = &AppendTimetz,
                                .receive = &ReceiveTimetz,
                                .append_binary = &AppendTimetzBinary,
                                .is_valid = &IsTimetz,
                                .compare = &CompareTimetz,
                                .append_key = &AppendTimetzKey,
                                .read_key = &ReadTimetzKey,
                                .fit = &FitTimetz};

void RegisterTimetzFunctions(EvaluatorTable& table) {
  table.AddComparisons<&CompareAs<oid::kTimetz>>("timetz_");
  table.AddLargerSmaller<&CompareAs<oid::kTimetz>>("timetz_");
  table.AddCmp<&CompareAs<oid::kTimetz>>("timetz_cmp");
  AddTimetzArithmetic(table);
  table.Add("overlaps_timetz", &OverlapsTimetz);
  table.Add("timetz_zone", &AtZone);
  table.Add("timetz_izone", &AtInterval);
  table.Add("timetz_at_local", [](EvalContext& c, Args a, Datum* out) {
    return InOffset(a[0], OffsetAt(c.format.transaction_time, *c.format.time_zone), out);
  });
  table.Add("timetz_time", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Int(ZonedTime::Of(a[0]).time);
    return OkStatus();
  });
  table.Add("time_timetz", [](EvalContext& c, Args a, Datum* out) -> Status {
    return SetZonedTime(ZonedTimeToday(a[0].as_int(), c.format), out);
  });
  table.Add("timestamptz_timetz", [](EvalContext& c, Args a, Datum* out) -> Status {
    *out = Datum();
    if (!IsFiniteTimestamp(a[0].as_int())) return OkStatus();
    const int32_t offset = OffsetAt(a[0].as_int(), *c.format.time_zone);
    return SetZonedTime({IntoDay(a[0].as_int() + offset * kMicrosPerSecond), offset}, out);
  });
  table.Add("timetz_scale", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = a[0];
    return FitTimetz(int32_t(a[1].as_int()), CastContext::kImplicit, out);
  });
}

}  // namespace orrery::sql
