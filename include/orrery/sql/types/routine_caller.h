// RoutineCaller runs user-defined routines for expressions. The session implements it. Not thread-safe.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/large_objects.h"

namespace orrery::sql {

class RoutineCaller {
 public:
  virtual ~RoutineCaller() = default;
  virtual Status Call(const RoutineCall& call, std::span<const Datum> args, Datum* out) = 0;
  // A function that does not return a set emits one row.
  virtual Status CallForRows(const RoutineCall& call, std::span<const Datum> args, const EmitRow& emit) = 0;
  // 42501 unless the current role may execute all of them, whether built in or not. The calls above check as well.
  virtual Status CheckMayCall(std::span<const Oid> functions) = 0;
  // Runs `work` as a security-restricted operation of `owner` if the current role is a superuser. Any other role runs
  // it itself, because its search path must not steer code with other privileges.
  virtual void RunWithLeastPrivileges(Oid owner, absl::FunctionRef<void()> work) = 0;
  virtual StatusOr<Datum> CallLargeObject(LargeObjectCall call, std::span<const Datum> args) = 0;
  // The rows that the running trigger can read.
  enum class TriggerRows : uint8_t { kOldTable, kNewTable, kDdlCommands, kDroppedObjects };
  virtual Status EmitTriggerRows(TriggerRows which, const EmitRow& emit) = 0;
  virtual int trigger_depth() const = 0;

  // The rest serves built-in functions that take SQL as text, with the privileges of the current role.
  // Runs one read-only query, and sets `columns` before the first row. Without `emit`, it only describes the query.
  virtual Status RunQuery(std::string_view sql, std::vector<Type>& columns, const EmitRow& emit) = 0;
  // Reads a text, or NULL, as a value of the type, and checks the constraints of domains.
  virtual StatusOr<Datum> ParseInput(Type type, Datum text) = 0;
};

// The SQLSTATE of a call where there is no RoutineCaller, as in constant folding.
inline constexpr std::string_view kNoRoutineCaller = "2F003";
inline StatusOr<RoutineCaller*> RoutineCallerOf(const EvalContext& context) {
  if (context.routines != nullptr) return context.routines;
  return Status(Code::kFailedPrecondition, kNoRoutineCaller, "this function needs a session");
}

// Whether a built-in function calls RunQuery or ParseInput.
inline bool RunsSqlText(const Function& function) {
  const std::string_view name = function.name;
  return name.starts_with("crosstab") || name == "connectby" || name.starts_with("pg_input_") ||
         name == "to_regtypemod" || name == "pg_stat_reset" || name == "pg_relation_filenode" ||
         name == "pg_get_tables_of_publications";
}

}  // namespace orrery::sql
