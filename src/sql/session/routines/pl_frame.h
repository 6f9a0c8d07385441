// PlFrame holds the variables of one call of a routine, and prepares and evaluates the SQL that reads them. PlCode is
// what the calls of one session share. Not thread-safe.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sql/session/routines/pl_values.h"

namespace orrery::sql {

struct PlCode {
  struct Site {
    RoutinePlan plan;
    RowShapePtr result;
    int variable = kPlNone;            // the expression is just this variable
    const Expr* expression = nullptr;  // of the plan: it has one result, and calls no routine
  };
  struct Declared {
    Type type;
    std::vector<TableUse> uses;
    uint64_t epoch = 0;
    RoleId role = 0;  // another role may have chosen what the name means
  };
  PlCode(RoutinePtr of, PlProgram parsed);

  const RoutinePtr routine;
  const PlProgram program;
  std::string signature;   // as the context of an error shows it
  PlBudget budget;         // holds the charge for the program
  uint32_t collation = 0;  // RoutineCall::collation

  Type Collated(Type type) const {
    const TypeInfo* const info = collation != 0 ? FindType(type.oid) : nullptr;
    if (info != nullptr && info->has_collation) type.collation = collation;
    return type;
  }
  std::vector<Site> sites;         // for each query
  std::vector<Declared> declared;  // for each variable
};

// The name in the DECLARE statement that OPEN … FOR EXECUTE passes to PrepareDynamic.
inline constexpr std::string_view kDynamicCursor = "<dynamic>";

class PlFrame {
 public:
  // All arguments must outlive the frame. `memory` is charged for the values; `trigger` may be null.
  PlFrame(RoutineSql& sql, PlValues& values, MemoryAccount& memory, PlCode& code, const TriggerCall* trigger);
  ~PlFrame() { memory_.Release(charged_bytes_); }
  PlFrame(const PlFrame&) = delete;
  PlFrame& operator=(const PlFrame&) = delete;

  const PlCode& code() const { return code_; }
  const TriggerCall* trigger() const { return trigger_; }
  RoutineSql& sql() const { return sql_; }
  PlValues& values() const { return values_; }
  PlValue& variable(int number) { return variables_[number]; }

  // Gives the variable its type and its default value.
  Status Declare(int number);
  // Accounts for the memory of its present value.
  Status Charge(int number);
  Status Assign(const PlTarget& target, PlValue value);
  Status AssignResultOf(const PlTarget& target, int query);
  // A single target that is a row takes the whole row; otherwise each target takes a field.
  Status AssignRow(std::span<const PlTarget> targets, PlValue row);

  // Compiles the query if necessary and reads its variables. Of a DECLARE statement, that is done for its query.
  Status Prepare(int query, RoutineQuery& out);
  Status PrepareDynamic(const std::shared_ptr<const ParsedStatement>& parsed, std::span<const PlValue> arguments,
                        RoutineQuery& out);
  // Runs a prepared query. `query` is kPlNone for a dynamic one.
  StatusOr<uint64_t> Run(int query, RoutineQuery& prepared, RoutineSql::TakeRow take);
  const RowShapePtr& ShapeOf(int query) const { return code_.sites[query].result; }
  StatusOr<PlValue> Evaluate(int query);
  StatusOr<Datum> EvaluateAs(int query, Type type);
  // As the output function writes it; nullopt for NULL.
  StatusOr<std::optional<std::string>> EvaluateText(int query);
  // The line of context for the SQL that is running; empty if there is none.
  std::string RunningContext() const;

 private:
  class Source;
  StatusOr<Type> DeclaredType(int number);
  StatusOr<VariableUse> Describe(int number, const std::string& field) const;
  // False if the variable no longer has the type that the plan expects.
  StatusOr<bool> Read(const VariableUse& use, Datum& out) const;
  StatusOr<bool> ReadAll(const CompiledStatement& compiled, RoutineQuery& out) const;
  Status Compile(int query);
  Status AddCursorKey(int query, RoutineQuery& out);
  Status EvaluateDatum(int query, Datum& value, Type& type);

  RoutineSql& sql_;
  PlValues& values_;
  MemoryAccount& memory_;
  PlCode& code_;
  const TriggerCall* const trigger_;
  std::vector<PlValue> variables_;
  std::map<int, uint64_t> charged_;  // for variables with large values
  uint64_t charged_bytes_ = 0;
  const RoutineQuery* running_ = nullptr;
  int running_query_ = kPlNone;
};

}  // namespace orrery::sql
