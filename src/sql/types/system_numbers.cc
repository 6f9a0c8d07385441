// xid, cid, xid8, tid and pg_lsn, with their few functions.
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <optional>

#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/row_handles.h"
#include "orrery/sql/types/system_types.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/text/string_helpers.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

// PostgreSQL 15 reads what there is of a number and ignores the rest.
uint64_t LeadingNumber(std::string_view text) { return std::strtoull(std::string(text).c_str(), nullptr, 0); }

StatusOr<Datum> ParseXid(std::string_view text, const FormatContext&) {
  return Datum::Int(int64_t(uint32_t(LeadingNumber(text))));
}
void AppendXid(const Datum& value, std::string& out) { out += std::to_string(value.as_int()); }
StatusOr<Datum> ReceiveXid(BinaryReader& in) {
  const auto value = in.Take<uint32_t>();
  RETURN_IF_ERROR(in.fault());
  return Datum::Int(int64_t(value));
}
void AppendXidBinary(const Datum& value, std::string& out) { PutBig(uint32_t(value.as_int()), out); }
bool IsXid(const Datum& value) { return value.as_int() == int64_t(uint32_t(value.as_int())); }

StatusOr<Datum> ParseXid8(std::string_view text, const FormatContext&) {
  return Datum::Int(FromUnsigned(LeadingNumber(text)));
}
void AppendXid8(const Datum& value, std::string& out) { out += std::to_string(ToUnsigned(value.as_int())); }
StatusOr<Datum> ReceiveUnsigned(BinaryReader& in) {
  const auto value = in.Take<uint64_t>();
  RETURN_IF_ERROR(in.fault());
  return Datum::Int(FromUnsigned(value));
}
void AppendUnsignedBinary(const Datum& value, std::string& out) { PutBig(ToUnsigned(value.as_int()), out); }
bool IsUnsigned(const Datum&) { return true; }

// A whole number up to `most`; blanks may stand before it.
std::optional<uint64_t> WholeNumber(std::string_view text, uint64_t most) {
  while (!text.empty() && IsSpace(text.front())) text.remove_prefix(1);
  uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size() || value > most) return std::nullopt;
  return value;
}

// (block,offset). A row's key may need more than PostgreSQL's 48 bits (ctid): the block takes the rest.
constexpr uint64_t kBlocksEnd = uint64_t(1) << 48;

StatusOr<Datum> ParseTid(std::string_view text, const FormatContext& format) {
  const size_t open = text.find('(');
  const size_t comma = text.find(',', open);
  const size_t close = text.find(')', comma);
  if (open == std::string_view::npos || comma == std::string_view::npos || close == std::string_view::npos)
    return BadSyntax("tid", text);
  const auto part = [&](size_t from, size_t to, uint64_t most) {  // nothing is zero
    return from == to ? std::optional<uint64_t>(0) : WholeNumber(text.substr(from, to - from), most);
  };
  const auto block = part(open + 1, comma, kBlocksEnd - 1);
  const auto offset = part(comma + 1, close, UINT16_MAX);
  if (!block || !offset) return BadSyntax("tid", text);
  const auto number = int64_t(*block << 16 | *offset);
  if (const RowHandles* const handles = format.session != nullptr ? format.session->row_handles() : nullptr) {
    if (auto wide = handles->Column(number, 0, oid::kTid); wide.ok() && !wide->is_null()) return wide;
  }
  return Datum::Int(number);
}
void AppendTid(const Datum& value, std::string& out) {
  const uint64_t number = uint64_t(value.as_int());
  out += "(" + std::to_string(number >> 16) + "," + std::to_string(number & 0xFFFF) + ")";
}
// What has more than six bytes follows PostgreSQL's address of no row, which is all that clients read of it.
constexpr uint64_t kNoRow = uint64_t(UINT32_MAX) << 16;
StatusOr<Datum> ReceiveTid(BinaryReader& in) {
  const uint64_t block = in.Take<uint32_t>();
  const uint64_t number = block << 16 | in.Take<uint16_t>();
  RETURN_IF_ERROR(in.fault());
  if (number == kNoRow && in.size() == sizeof(uint64_t)) return Datum::Int(in.Take<int64_t>());
  return Datum::Int(int64_t(number));
}
void AppendTidBinary(const Datum& value, std::string& out) {
  const uint64_t number = uint64_t(value.as_int());
  const bool fits = number >> 48 == 0;
  PutBig(uint32_t((fits ? number : kNoRow) >> 16), out);
  PutBig(uint16_t(fits ? number : kNoRow), out);
  if (!fits) PutBig(number, out);
}
bool IsTid(const Datum&) { return true; }

// Up to eight hexadecimal digits.
std::optional<uint64_t> HalfOfLsn(std::string_view text) {
  uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, 16);
  const bool fits = !text.empty() && text.size() <= 8 && text[0] != '-';
  if (!fits || error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

StatusOr<Datum> ParseLsn(std::string_view text, const FormatContext&) {
  const size_t slash = text.find('/');
  if (slash == std::string_view::npos) return BadSyntax("pg_lsn", text);
  const auto high = HalfOfLsn(text.substr(0, slash));
  const auto low = HalfOfLsn(text.substr(slash + 1));
  if (!high || !low) return BadSyntax("pg_lsn", text);
  return Datum::Int(FromUnsigned(*high << 32 | *low));
}
void AppendLsn(const Datum& value, std::string& out) {
  char text[32];
  const uint64_t lsn = ToUnsigned(value.as_int());
  out.append(text, size_t(std::snprintf(text, sizeof text, "%X/%X", unsigned(lsn >> 32), unsigned(lsn))));
}

Numeric NumericOfLsn(const Datum& value) {
  auto parsed = Numeric::Parse(std::to_string(ToUnsigned(value.as_int())));
  return *parsed;
}

Status LsnOfNumeric(const StatusOr<Numeric>& value, Datum* out) {
  if (!value.ok()) return value.status();
  if (value->is_special()) {
    return Status(Code::kUnimplemented, "0A000",
                  std::string("cannot convert ") + (value->is_nan() ? "NaN" : "infinity") + " to pg_lsn");
  }
  const auto number = WholeNumber(value->Round(0).ToString(), UINT64_MAX);
  if (!number) return InvalidParameter("pg_lsn out of range");
  *out = Datum::Int(FromUnsigned(*number));
  return OkStatus();
}

Status MoveLsn(const Datum& lsn, const Datum& distance, int sign, Datum* out) {
  const Numeric bytes = Numeric::FromDatum(distance);
  if (bytes.is_nan()) {
    return Status(Code::kUnimplemented, "0A000",
                  std::string("cannot ") + (sign > 0 ? "add NaN to" : "subtract NaN from") + " pg_lsn");
  }
  return LsnOfNumeric(sign > 0 ? Numeric::Add(NumericOfLsn(lsn), bytes) : Numeric::Subtract(NumericOfLsn(lsn), bytes),
                      out);
}

void AddLsnFunctions(EvaluatorTable& table) {
  table.AddComparisons<&CompareAs<oid::kInt8>>("pg_lsn_");
  table.AddLargerSmaller<&CompareAs<oid::kInt8>>("pg_lsn_");
  table.AddCmp<&CompareAs<oid::kInt8>>("pg_lsn_cmp");
  for (const char* symbol : {"pg_lsn_mi", "pg_wal_lsn_diff"}) {
    table.Add(symbol, [](EvalContext&, Args a, Datum* out) -> Status {
      ASSIGN_OR_RETURN(const Numeric difference, Numeric::Subtract(NumericOfLsn(a[0]), NumericOfLsn(a[1])));
      *out = difference.ToDatum();
      return OkStatus();
    });
  }
  table.Add("pg_lsn_pli", [](EvalContext&, Args a, Datum* out) -> Status { return MoveLsn(a[0], a[1], 1, out); });
  table.Add("sql_numeric_pl_pg_lsn_5023",
            [](EvalContext&, Args a, Datum* out) -> Status { return MoveLsn(a[1], a[0], 1, out); });
  table.Add("pg_lsn_mii", [](EvalContext&, Args a, Datum* out) -> Status { return MoveLsn(a[0], a[1], -1, out); });
  table.Add("numeric_pg_lsn",
            [](EvalContext&, Args a, Datum* out) -> Status { return LsnOfNumeric(Numeric::FromDatum(a[0]), out); });
}

}  // namespace

const TypeForms kXidForms = {.kind = Datum::Kind::kInt,
                             .parse = &ParseXid,
                             .append_text = &AppendXid,
                             .receive = &ReceiveXid,
                             .append_binary = &AppendXidBinary,
                             .is_valid = &IsXid,
                             .is_ordered = false};
const TypeForms kXid8Forms = {.kind = Datum::Kind::kInt,
                              .parse = &ParseXid8,
                              .append_text = &AppendXid8,
                              .receive = &ReceiveUnsigned,
                              .append_binary = &AppendUnsignedBinary,
                              .is_valid = &IsUnsigned};
const TypeForms kTidForms = {.kind = Datum::Kind::kInt,
                             .parse = &ParseTid,
                             .append_text = &AppendTid,
                             .receive = &ReceiveTid,
                             .append_binary = &AppendTidBinary,
                             .is_valid = &IsTid};
const TypeForms kLsnForms = {.kind = Datum::Kind::kInt,
                             .parse = &ParseLsn,
                             .append_text = &AppendLsn,
                             .receive = &ReceiveUnsigned,
                             .append_binary = &AppendUnsignedBinary,
                             .is_valid = &IsUnsigned};

void RegisterSystemNumberFunctions(EvaluatorTable& table) {
  table.AddComparisons<&CompareAs<oid::kInt8>>("xid8");
  table.AddLargerSmaller<&CompareAs<oid::kInt8>>("xid8_");
  table.AddCmp<&CompareAs<oid::kInt8>>("xid8cmp");
  table.AddComparisons<&CompareAs<oid::kInt8>>("tid");
  table.AddLargerSmaller<&CompareAs<oid::kInt8>>("tid");
  table.AddCmp<&CompareAs<oid::kInt8>>("bttidcmp");
  AddLsnFunctions(table);
  // The other side may be an int4.
  for (const char* symbol : {"xideq", "cideq"}) {
    table.Add(symbol, [](EvalContext&, Args a, Datum* out) -> Status {
      *out = Datum::Bool(uint32_t(a[0].as_int()) == uint32_t(a[1].as_int()));
      return OkStatus();
    });
  }
  table.Add("xidneq", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Bool(uint32_t(a[0].as_int()) != uint32_t(a[1].as_int()));
    return OkStatus();
  });
  table.Add("xid8toxid", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Int(int64_t(uint32_t(ToUnsigned(a[0].as_int()))));
    return OkStatus();
  });
}

}  // namespace orrery::sql
