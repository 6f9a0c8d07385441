#include "sql/types/functions/io_functions.h"

#include <iterator>
#include <utility>

#include "orrery/sql/types/text_io.h"

namespace orrery::sql {
namespace {

constexpr FunctionRow kIoFunctions[] = {
    {31, "byteaout", "byteaout", "17", 2275, 'f', 'i', true, false, 0, 26},
    {33, "charout", "charout", "18", 2275, 'f', 'i', true, false, 0, 26},
    {34, "namein", "namein", "2275", 19, 'f', 'i', true, false, 0, 26},
    {35, "nameout", "nameout", "19", 2275, 'f', 'i', true, false, 0, 26},
    {38, "int2in", "int2in", "2275", 21, 'f', 'i', true, false, 0, 26},
    {39, "int2out", "int2out", "21", 2275, 'f', 'i', true, false, 0, 26},
    {42, "int4in", "int4in", "2275", 23, 'f', 'i', true, false, 0, 26},
    {43, "int4out", "int4out", "23", 2275, 'f', 'i', true, false, 0, 26},
    {46, "textin", "textin", "2275", 25, 'f', 'i', true, false, 0, 26},
    {47, "textout", "textout", "25", 2275, 'f', 'i', true, false, 0, 26},
    {48, "tidin", "tidin", "2275", 27, 'f', 'i', true, false, 0, 26},
    {49, "tidout", "tidout", "27", 2275, 'f', 'i', true, false, 0, 26},
    {50, "xidin", "xidin", "2275", 28, 'f', 'i', true, false, 0, 26},
    {51, "xidout", "xidout", "28", 2275, 'f', 'i', true, false, 0, 26},
    {200, "float4in", "float4in", "2275", 700, 'f', 'i', true, false, 0, 26},
    {201, "float4out", "float4out", "700", 2275, 'f', 'i', true, false, 0, 26},
    {214, "float8in", "float8in", "2275", 701, 'f', 'i', true, false, 0, 26},
    {215, "float8out", "float8out", "701", 2275, 'f', 'i', true, false, 0, 26},
    {321, "json_in", "json_in", "2275", 114, 'f', 'i', true, false, 0, 26},
    {322, "json_out", "json_out", "114", 2275, 'f', 'i', true, false, 0, 26},
    {460, "int8in", "int8in", "2275", 20, 'f', 'i', true, false, 0, 26},
    {461, "int8out", "int8out", "20", 2275, 'f', 'i', true, false, 0, 26},
    {751, "array_out", "array_out", "2277", 2275, 'f', 's', true, false, 0, 26},
    {886, "cash_in", "cash_in", "2275", 790, 'f', 's', true, false, 0, 26},
    {887, "cash_out", "cash_out", "790", 2275, 'f', 's', true, false, 0, 26},
    {910, "inet_in", "inet_in", "2275", 869, 'f', 'i', true, false, 0, 26},
    {911, "inet_out", "inet_out", "869", 2275, 'f', 'i', true, false, 0, 26},
    {1044, "bpcharin", "bpcharin", "2275 26 23", 1042, 'f', 'i', true, false, 0, 26},
    {1045, "bpcharout", "bpcharout", "1042", 2275, 'f', 'i', true, false, 0, 26},
    {1046, "varcharin", "varcharin", "2275 26 23", 1043, 'f', 'i', true, false, 0, 26},
    {1047, "varcharout", "varcharout", "1043", 2275, 'f', 'i', true, false, 0, 26},
    {1084, "date_in", "date_in", "2275", 1082, 'f', 's', true, false, 0, 26},
    {1085, "date_out", "date_out", "1082", 2275, 'f', 's', true, false, 0, 26},
    {1143, "time_in", "time_in", "2275 26 23", 1083, 'f', 's', true, false, 0, 26},
    {1144, "time_out", "time_out", "1083", 2275, 'f', 'i', true, false, 0, 26},
    {1150, "timestamptz_in", "timestamptz_in", "2275 26 23", 1184, 'f', 's', true, false, 0, 26},
    {1151, "timestamptz_out", "timestamptz_out", "1184", 2275, 'f', 's', true, false, 0, 26},
    {1160, "interval_in", "interval_in", "2275 26 23", 1186, 'f', 's', true, false, 0, 26},
    {1161, "interval_out", "interval_out", "1186", 2275, 'f', 's', true, false, 0, 26},
    {1242, "boolin", "boolin", "2275", 16, 'f', 'i', true, false, 0, 26},
    {1243, "boolout", "boolout", "16", 2275, 'f', 'i', true, false, 0, 26},
    {1244, "byteain", "byteain", "2275", 17, 'f', 'i', true, false, 0, 26},
    {1245, "charin", "charin", "2275", 18, 'f', 'i', true, false, 0, 26},
    {1267, "cidr_in", "cidr_in", "2275", 650, 'f', 'i', true, false, 0, 26},
    {1312, "timestamp_in", "timestamp_in", "2275 26 23", 1114, 'f', 's', true, false, 0, 26},
    {1313, "timestamp_out", "timestamp_out", "1114", 2275, 'f', 's', true, false, 0, 26},
    {1350, "timetz_in", "timetz_in", "2275 26 23", 1266, 'f', 's', true, false, 0, 26},
    {1351, "timetz_out", "timetz_out", "1266", 2275, 'f', 'i', true, false, 0, 26},
    {1427, "cidr_out", "cidr_out", "650", 2275, 'f', 'i', true, false, 0, 26},
    {1564, "bit_in", "bit_in", "2275 26 23", 1560, 'f', 'i', true, false, 0, 26},
    {1565, "bit_out", "bit_out", "1560", 2275, 'f', 'i', true, false, 0, 26},
    {1579, "varbit_in", "varbit_in", "2275 26 23", 1562, 'f', 'i', true, false, 0, 26},
    {1580, "varbit_out", "varbit_out", "1562", 2275, 'f', 'i', true, false, 0, 26},
    {1701, "numeric_in", "numeric_in", "2275 26 23", 1700, 'f', 'i', true, false, 0, 26},
    {1702, "numeric_out", "numeric_out", "1700", 2275, 'f', 'i', true, false, 0, 26},
    {1798, "oidin", "oidin", "2275", 26, 'f', 'i', true, false, 0, 26},
    {1799, "oidout", "oidout", "26", 2275, 'f', 'i', true, false, 0, 26},
    {2218, "regclassin", "regclassin", "2275", 2205, 'f', 's', true, false, 0, 26},
    {2219, "regclassout", "regclassout", "2205", 2275, 'f', 's', true, false, 0, 26},
    {2220, "regtypein", "regtypein", "2275", 2206, 'f', 's', true, false, 0, 26},
    {2221, "regtypeout", "regtypeout", "2206", 2275, 'f', 's', true, false, 0, 26},
    {2291, "record_out", "record_out", "2249", 2275, 'f', 's', true, false, 0, 26},
    {2952, "uuid_in", "uuid_in", "2275", 2950, 'f', 'i', true, false, 0, 26},
    {2953, "uuid_out", "uuid_out", "2950", 2275, 'f', 'i', true, false, 0, 26},
    {3804, "jsonb_out", "jsonb_out", "3802", 2275, 'f', 'i', true, false, 0, 26},
    {3806, "jsonb_in", "jsonb_in", "2275", 3802, 'f', 'i', true, false, 0, 26},
};

Status ConvertByText(Oid result, const EvalContext& context, Args args, Datum* out) {
  if (result == oid::kCstring) return SetText(FormatText(context.argument_types[0], args[0], context.format), out);
  const auto typmod = int32_t(args.size() == 3 ? args[2].as_int() : -1);
  if (typmod != -1 && !IsStringType(result)) return UnsupportedError("a type modifier in a call of an input function");
  Type type{result};
  if (const int32_t length = LengthOfTypmod(typmod); length >= 0) {
    ASSIGN_OR_RETURN(type.typmod, MakeTypmod(result, {&length, 1}));
  }
  ASSIGN_OR_RETURN(*out, ParseText(type, args[0].as_bytes(), context.format));
  return OkStatus();
}

template <Oid kResult>
Status IoFunction(EvalContext& context, Args args, Datum* out) {
  return ConvertByText(kResult, context, args, out);
}

template <size_t... kRows>
void AddIoFunctions(EvaluatorTable& table, std::index_sequence<kRows...> /*rows*/) {
  (table.AddTyped(kIoFunctions[kRows].symbol, &IoFunction<kIoFunctions[kRows].result>), ...);
}

}  // namespace

std::span<const FunctionRow> IoFunctionRows() { return kIoFunctions; }

void RegisterIoFunctions(EvaluatorTable& table) {
  AddIoFunctions(table, std::make_index_sequence<std::size(kIoFunctions)>());
}

}  // namespace orrery::sql
