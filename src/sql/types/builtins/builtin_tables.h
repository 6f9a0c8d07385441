// Rows of PostgreSQL's catalogues as written by tools/generate_sql_catalogue.py. Constant data.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

struct FunctionRow {
  Oid oid;
  std::string_view name;
  std::string_view symbol;     // names the evaluator, see EvaluatorTable
  std::string_view arguments;  // type OIDs, separated by blanks
  Oid result;
  char kind;        // 'f' or 'a'
  char volatility;  // 'i', 's' or 'v'
  bool strict;
  bool variadic;
  uint8_t defaults;
  uint8_t cluster_version = 0;  // see Function
};

// Of a function that gives rows. Its symbol is its name.
struct SetFunctionRow {
  Oid oid;
  std::string_view name;
  std::string_view arguments;
  Oid result;
  char volatility;
  bool strict;
  uint8_t defaults;
  bool returns_set;          // false: one row, of type record
  std::string_view outputs;  // name:type, separated by blanks; empty: one value of type `result`
  uint8_t cluster_version = 0;
};

struct OperatorRow {
  Oid oid;
  std::string_view name;
  Oid left, right, result, function, commutator, negator;
  bool hashes, merges;
};

struct CastRowData {
  Oid source, target, function;
  char context, method;
};

std::span<const FunctionRow> BuiltinFunctions1();
std::span<const FunctionRow> BuiltinFunctions2();
std::span<const FunctionRow> BuiltinFunctions3();  // over arrays
// Functions over expression trees, which are text here: catalog_functions.cc.
std::span<const FunctionRow> CatalogFunctionRows();
// Those that PostgreSQL has not: session_functions.cc.
std::span<const FunctionRow> OwnFunctionRows();
// Those of PostgreSQL 16 to 18: later_functions.cc.
std::span<const FunctionRow> LaterFunctionRows();
std::span<const OperatorRow> BuiltinOperators();
std::span<const CastRowData> BuiltinCasts();
// Over json, jsonb and jsonpath.
std::span<const FunctionRow> JsonFunctions();
std::span<const SetFunctionRow> JsonSetFunctions();
std::span<const OperatorRow> JsonOperators();
std::span<const CastRowData> JsonCasts();
// Of bit strings, network addresses, money, timetz, xid and its kin.
std::span<const FunctionRow> ScalarFunctions();
std::span<const OperatorRow> ScalarOperators();
std::span<const CastRowData> ScalarCasts();
std::span<const FunctionRow> LargeObjectFunctions();
// Of ranges and multiranges.
std::span<const FunctionRow> RangeFunctions();
std::span<const OperatorRow> RangeOperators();
std::span<const CastRowData> RangeCasts();
// Of text search, geometric types and xml.
std::span<const FunctionRow> DocumentFunctions();
std::span<const OperatorRow> DocumentOperators();
std::span<const CastRowData> DocumentCasts();

}  // namespace orrery::sql
