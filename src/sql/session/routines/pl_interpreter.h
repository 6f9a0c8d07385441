// PlInterpreter runs the statements of one call of a routine, in PL/pgSQL or SQL. Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sql/session/routines/pl_frame.h"

namespace orrery::sql {

// What the caller expects, and what it allows.
struct PlCaller {
  Oid result = oid::kVoid;
  RowShapePtr shape = nullptr;  // of a result that is a row, if its columns are known
  // Receives each result, in that type and shape.
  std::function<Status(PlValue&)> take = nullptr;
  // Runs a nested CALL or DO that may end the transaction. Null: this routine may not.
  std::function<Status(const RoutineQuery&, RoutineSql::TakeRow)> call_with_commits = nullptr;
};

class PlInterpreter {
 public:
  // The arguments must outlive the interpreter. `outer` is that of the calling routine, or null.
  PlInterpreter(PlFrame& frame, const PlCaller& caller, const PlInterpreter* outer)
      : frame_(frame),
        sql_(frame.sql()),
        values_(frame.values()),
        routine_(*frame.code().routine),
        program_(frame.code().program),
        caller_(caller),
        outer_(outer) {}

  // Precondition: the parameters and implicit variables are set. An error has this routine's line of context.
  Status Run();

 private:
  Dialect dialect() const { return sql_.parts().state.eval.format.dialect; }
  enum class Flow : uint8_t { kNext, kExit, kContinue, kReturn };
  struct Caught {
    Status error;
    const PlStatement* statement = nullptr;
  };
  using TakeValue = absl::FunctionRef<Status(PlValue)>;
  struct Rows {
    uint64_t rows_max = 0;
    bool runs_loop = false;
    // Set by RunQuery, before the first row:
    RowShapePtr shape = nullptr;
    CompiledStatementPtr compiled = nullptr;
  };

  // pl_interpreter.cc
  Status Statements(const PlStatements& statements);
  Status Statement(const PlStatement& statement);
  Status Block(const PlStatement& block);
  Status Handle(const PlStatement& block, const PlBranch& handler, const Status& error);
  Status Branches(const PlStatement& statement);
  StatusOr<bool> Holds(int condition);
  // Runs the body once. False: the loop ends.
  StatusOr<bool> Iterate(const PlStatement& loop);
  Status Loop(const PlStatement& loop);
  Status ForInteger(const PlStatement& loop);
  Status ForEach(const PlStatement& loop);
  Status Return(const PlStatement& statement);
  Status ReturnOutputs();
  Status Yield(PlValue value, const char* mismatch);
  Status CheckShape(const RowShape& given, const char* mismatch) const;
  Status Raise(const PlStatement& statement);
  Status Assert(const PlStatement& statement);
  Status Diagnostics(const PlStatement& statement);
  std::string ContextLine(const PlStatement* statement) const;
  std::string Context(const PlStatement* statement) const;  // with the routines that have called this one
  void SetFound(bool found);

  // pl_queries.cc
  StatusOr<std::string> DynamicText(const PlStatement& statement, std::vector<PlValue>& arguments);
  StatusOr<uint64_t> RunQuery(const PlStatement& statement, Rows& rows, TakeValue take);
  Status Sql(const PlStatement& statement);
  Status Call(const PlStatement& statement);
  Status ForQuery(const PlStatement& loop);
  Status ReturnQuery(const PlStatement& statement);
  Status Result(const PlStatement& statement);
  StatusOr<std::string> CursorName(int variable);
  Status Open(const PlStatement& statement);
  StatusOr<uint64_t> FetchRow(const ParsedFetch& fetch, PlValue& row);
  Status Fetch(const PlStatement& statement);
  Status ForCursor(const PlStatement& loop);
  Status EndTransaction(const PlStatement& statement);

  PlFrame& frame_;
  RoutineSql& sql_;
  PlValues& values_;
  const RoutineDescriptor& routine_;
  const PlProgram& program_;
  const PlCaller& caller_;
  const PlInterpreter* const outer_;
  const PlStatement* current_ = nullptr;  // after an error, the statement that failed
  const char* phase_ = nullptr;           // in its place: "during statement block local variable initialization"
  int phase_line_ = 0;
  Flow flow_ = Flow::kNext;
  int flow_depth_ = 0;  // of the loop or block that EXIT or CONTINUE means
  std::optional<PlValue> returned_;
  const Caught* caught_ = nullptr;  // in a handler
  uint64_t row_count_ = 0;
  uint32_t iterations_ = 0;
};

}  // namespace orrery::sql
