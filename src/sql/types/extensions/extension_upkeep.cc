// The extensions amcheck and pgstattuple, as far as they apply to tables without pages. A function that has no
// evaluator here fails with 0A000.
#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/routine_caller.h"
#include "sql/types/extensions/extension_contents.h"

namespace orrery::sql {
namespace {

constexpr FunctionRow kAmcheckFunctions[] = {
    {14575, "bt_index_check", "bt_index_check", "2205", 2278, 'f', 'v', true, false, 0},
    {14576, "bt_index_check", "bt_index_check", "2205 16", 2278, 'f', 'v', true, false, 0},
    {14577, "bt_index_parent_check", "bt_index_check", "2205", 2278, 'f', 'v', true, false, 0},
    {14578, "bt_index_parent_check", "bt_index_check", "2205 16", 2278, 'f', 'v', true, false, 0},
    {14579, "bt_index_parent_check", "bt_index_check", "2205 16 16", 2278, 'f', 'v', true, false, 0},
    {14581, "bt_index_check", "bt_index_check", "2205 16 16", 2278, 'f', 'v', true, false, 0},
    {14582, "bt_index_parent_check", "bt_index_check", "2205 16 16 16", 2278, 'f', 'v', true, false, 0},
    {14580, "verify_heapam", "verify_heapam", "2205", 2249, 'f', 'v', true, false, 0},
};
constexpr FunctionRow kPageFunctions[] = {
    {14587, "pgstattuple_approx", "pgstattuple_approx", "2205", 2249, 'f', 'v', true, false, 0},
    {14588, "pgstatindex", "pgstatindex", "2205", 2249, 'f', 'v', true, false, 0},
    {14589, "pgstatginindex", "pgstatginindex", "2205", 2249, 'f', 'v', true, false, 0},
    {14590, "pgstathashindex", "pgstathashindex", "2205", 2249, 'f', 'v', true, false, 0},
    {14591, "pg_relpages", "pg_relpages", "2205", 20, 'f', 'v', true, false, 0},
};
constexpr std::string_view kTupleStatistics =
    "table_len:20 tuple_count:20 tuple_len:20 tuple_percent:701 dead_tuple_count:20 dead_tuple_len:20 "
    "dead_tuple_percent:701 free_space:20 free_percent:701";
constexpr SetFunctionRow kTupleFunctions[] = {
    {14585, "pgstattuple", "2205", 2249, 'v', true, 0, false, kTupleStatistics},
    {14586, "pgstattuple", "25", 2249, 'v', true, 0, false, kTupleStatistics},
};

// Empty if the query returns no row.
StatusOr<std::vector<Datum>> OnlyRowOf(EvalContext& context, const std::string& sql) {
  ForbidUnwinding();
  ASSIGN_OR_RETURN(RoutineCaller* const caller, RoutineCallerOf(context));
  std::vector<Type> columns;
  std::vector<Datum> found;
  RETURN_IF_ERROR(caller->RunQuery(sql, columns, [&](Args row) {
    for (const Datum& value : row) found.push_back(value.Owned());
    return OkStatus();
  }));
  return found;
}

struct InspectedRelation {
  std::string name;
  std::string qualified_name;
  char kind = 0;
  std::string method;
  int64_t indexed_table = 0;
};

// The query qualifies its operators, because the search path is the caller's.
StatusOr<InspectedRelation> InspectRelation(EvalContext& context, int64_t relation) {
  const std::string number = "'" + std::to_string(relation) + "'";
  const std::string sql =
      "SELECT relname::pg_catalog.text, c.oid::pg_catalog.regclass::pg_catalog.text, relkind::pg_catalog.text, "
      "(SELECT amname::pg_catalog.text FROM pg_catalog.pg_am a WHERE a.oid OPERATOR(pg_catalog.=) relam), "
      "(SELECT indrelid FROM pg_catalog.pg_index WHERE indexrelid OPERATOR(pg_catalog.=) " +
      number + ") FROM pg_catalog.pg_class c WHERE c.oid OPERATOR(pg_catalog.=) " + number;
  ASSIGN_OR_RETURN(const std::vector<Datum> row, OnlyRowOf(context, sql));
  if (row.empty())
    return Status(Code::kNotFound, "42P01", "could not open relation with OID " + std::to_string(relation));
  return InspectedRelation{.name = std::string(row[0].as_bytes()),
                           .qualified_name = std::string(row[1].as_bytes()),
                           .kind = row[2].as_bytes()[0],
                           .method = row[3].is_null() ? "" : std::string(row[3].as_bytes()),
                           .indexed_table = row[4].is_null() ? 0 : row[4].as_int()};
}

// Every check compares all entries with all rows, so the further arguments can request nothing more.
Status CheckBtreeIndex(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const InspectedRelation index, InspectRelation(context, a[0].as_int()));
  if (index.kind != 'i' && index.kind != 'I')
    return {Code::kInvalidArgument, "42809", "\"" + index.name + "\" is not an index"};
  if (index.kind != 'i' || index.method != "btree")
    return {Code::kUnimplemented, "0A000", "only B-Tree indexes are supported as targets for verification"};
  if (context.volatile_source == nullptr) return UnsupportedError("this function without a session");
  *out = Datum::Bytes("");  // void
  const std::string arguments = std::to_string(index.indexed_table) + " " + std::to_string(a[0].as_int());
  return context.volatile_source->Administer("check_index", arguments).status();
}

// The columns about dead rows and free space describe pages, and are NULL.
Status TupleStatistics(EvalContext& context, Args a, const EmitRow& emit) {
  std::array<Datum, 9> result;
  if (a[0].is_null()) return emit(result);
  ForbidUnwinding();
  ASSIGN_OR_RETURN(RoutineCaller* const caller, RoutineCallerOf(context));
  const bool is_name = a[0].kind() == Datum::Kind::kBytes;
  ASSIGN_OR_RETURN(const Datum relation, is_name ? caller->ParseInput({oid::kRegclass}, a[0]) : a[0]);
  ASSIGN_OR_RETURN(const InspectedRelation table, InspectRelation(context, relation.as_int()));
  if (table.kind != 'r' && table.kind != 'm')
    return UnsupportedError("pgstattuple() of anything but a table or materialized view");
  ASSIGN_OR_RETURN(const std::vector<Datum> row,
                   OnlyRowOf(context, "SELECT pg_catalog.pg_relation_size('" + std::to_string(relation.as_int()) +
                                          "'::pg_catalog.regclass), pg_catalog.count(*), "
                                          "coalesce(pg_catalog.sum(pg_catalog.pg_column_size(t.*)), 0) FROM ONLY " +
                                          table.qualified_name + " t"));
  std::ranges::copy(row, result.begin());
  return emit(result);
}

}  // namespace

ExtensionContents AmcheckContents() {
  const auto add = [](EvaluatorTable& table) { table.Add("bt_index_check", &CheckBtreeIndex); };
  return {kAmcheckExtension, kAmcheckFunctions, {}, add};
}

ExtensionContents TupleStatisticsContents() {
  const auto add = [](EvaluatorTable& table) { table.AddRows("pgstattuple", &TupleStatistics); };
  return {kTupleStatisticsExtension, kPageFunctions, {}, add, {}, kTupleFunctions};
}

}  // namespace orrery::sql
