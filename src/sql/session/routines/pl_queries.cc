// The statements of PL/pgSQL that run queries and use cursors.
#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/parser.h"
#include "sql/session/routines/pl_interpreter.h"
#include "sql/session/runner/statement_runner.h"

namespace orrery::sql {

namespace {

Status PlQueryError(std::string_view sqlstate, const std::string& message) {
  return {Code::kInvalidArgument, sqlstate, message};
}

bool MayEndTransaction(const PlStatements& statements) {
  return std::ranges::any_of(statements, [](const PlStatement& statement) {
    return statement.kind == PlStatement::Kind::kEndTransaction || statement.kind == PlStatement::Kind::kCall ||
           MayEndTransaction(statement.body) ||
           std::ranges::any_of(statement.branches, MayEndTransaction, &PlBranch::body);
  });
}

// Rows that have been read ahead of a loop.
class LoopRows {
 public:
  explicit LoopRows(SessionState& state) : memory_(state.NewStatementMemory()) {}
  bool is_full() const { return rows_.size() >= kRowsMax || memory_.used_bytes() >= kBytesMax; }
  Status Add(PlValue row) {
    uint64_t bytes = sizeof(row);
    for (const Datum& field : row.fields) bytes += sizeof(field) + field.heap_bytes();
    rows_.push_back(std::move(row));
    return memory_.Charge(bytes);
  }
  // Stops, and returns false, when `use` does.
  StatusOr<bool> Drain(absl::FunctionRef<StatusOr<bool>(PlValue)> use) {
    for (PlValue& row : std::exchange(rows_, {})) {
      ASSIGN_OR_RETURN(const bool goes_on, use(std::move(row)));
      if (!goes_on) return false;
    }
    memory_.Release(memory_.used_bytes());
    return true;
  }

 private:
  static constexpr size_t kRowsMax = 1024;
  static constexpr uint64_t kBytesMax = uint64_t{4} << 20;
  MemoryAccount memory_;
  std::vector<PlValue> rows_;
};

}  // namespace

StatusOr<std::string> PlInterpreter::DynamicText(const PlStatement& statement, std::vector<PlValue>& arguments) {
  ASSIGN_OR_RETURN(const std::optional<std::string> text, frame_.EvaluateText(statement.query));
  if (!text) return PlQueryError("22004", "query string argument of EXECUTE is null");
  for (const int argument : statement.arguments) {
    ASSIGN_OR_RETURN(arguments.emplace_back(), frame_.Evaluate(argument));
  }
  const StringSyntax syntax = sql_.parts().state.settings.hot().strings;
  if (syntax.is_default()) return *text;
  ASSIGN_OR_RETURN(StandardText standard, WithStandardStrings(*text, syntax));
  return std::move(standard.sql);
}

// A dynamic text may have several statements. Only the rows of the last one count.
StatusOr<uint64_t> PlInterpreter::RunQuery(const PlStatement& statement, Rows& rows, TakeValue take) {
  const auto run = [&](int query, RoutineQuery& prepared) -> StatusOr<uint64_t> {
    prepared.rows_max = rows.rows_max;
    prepared.runs_loop = rows.runs_loop;
    rows.compiled = prepared.compiled;
    rows.shape = query == kPlNone ? ShapeOfResult(prepared.compiled->result) : frame_.ShapeOf(query);
    const bool needs_rows =
        statement.kind == PlStatement::Kind::kForQuery || statement.kind == PlStatement::Kind::kReturnQuery;
    if (needs_rows && !rows.compiled->returns_rows())
      return PlQueryError("42P11", "cannot open " + std::string(rows.compiled->command) + " query as cursor");
    return frame_.Run(query, prepared, [&](std::span<const Datum> row) { return take(RowValue(rows.shape, row)); });
  };
  if (!statement.is_dynamic) {
    RoutineQuery prepared;
    RETURN_IF_ERROR(frame_.Prepare(statement.query, prepared));
    return run(statement.query, prepared);
  }
  std::vector<PlValue> arguments;
  ASSIGN_OR_RETURN(const std::string text, DynamicText(statement, arguments));
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> all, Parse(text, {}, dialect()));
  if (all.size() != 1 && statement.kind != PlStatement::Kind::kSql)
    return PlQueryError("42P11", "cannot open multi-query plan as cursor");
  for (size_t i = 0; i < all.size(); ++i) {
    RoutineQuery prepared;
    RETURN_IF_ERROR(frame_.PrepareDynamic(std::make_shared<ParsedStatement>(std::move(all[i])), arguments, prepared));
    if (i + 1 == all.size()) return run(kPlNone, prepared);
    RETURN_IF_ERROR(frame_.Run(kPlNone, prepared, [](std::span<const Datum>) { return OkStatus(); }).status());
  }
  return uint64_t{0};
}

Status PlInterpreter::Sql(const PlStatement& statement) {
  Rows rows;
  if (!statement.targets.empty() && !statement.is_dynamic) rows.rows_max = statement.flag ? 2 : 1;
  PlValue first;
  const auto take = [&](PlValue row) {
    if (!first.is_row) first = std::move(row);
    return OkStatus();
  };
  ASSIGN_OR_RETURN(row_count_, RunQuery(statement, rows, take));
  const bool has_rows = rows.compiled && rows.compiled->returns_rows();
  const bool is_static = !statement.is_dynamic;
  if (is_static && (rows.compiled->is_plan() || rows.compiled->expressions)) SetFound(row_count_ > 0);
  if (statement.targets.empty()) {
    if (!has_rows || !is_static || statement.kind == PlStatement::Kind::kPerform) return OkStatus();
    return PlQueryError("42601", "query has no destination for result data")
        .WithHint(rows.compiled->command == "SELECT"
                      ? "If you want to discard the results of a SELECT, use PERFORM instead."
                      : "");
  }
  if (!has_rows) return PlQueryError("42601", "INTO used with a command that cannot return data");
  if (!first.is_row && statement.flag) return PlQueryError("P0002", "query returned no rows");
  if (row_count_ > 1 &&
      (statement.flag || (is_static && rows.compiled->is_plan() && rows.compiled->command != "SELECT")))
    return PlQueryError("P0003", "query returned more than one row")
        .WithHint(is_static ? "Make sure the query returns a single row, or use LIMIT 1." : "");
  return frame_.AssignRow(statement.targets, first.is_row ? std::move(first) : RowValue(rows.shape, {}));
}

Status PlInterpreter::Call(const PlStatement& statement) {
  RoutineQuery prepared;
  RETURN_IF_ERROR(frame_.Prepare(statement.query, prepared));
  const PlQuery& query = program_.queries[statement.query];
  const std::vector<ResultColumn>& columns = prepared.compiled->result;
  std::vector<PlTarget> targets;
  for (const ParsedExpr* const argument : prepared.compiled->routines.output_arguments) {
    std::vector<std::string> name;
    if (argument != nullptr && argument->kind == ParsedExpr::Kind::kColumn) name = argument->names;
    if (argument != nullptr && argument->kind == ParsedExpr::Kind::kParameter)
      name = {"$" + std::to_string(argument->integer)};
    const PlProgram::Found found = program_.Find(query.scope, name);
    if (found.variable == kPlNone)
      return PlQueryError("42601", "procedure parameter \"" + columns[targets.size()].name +
                                       "\" is an output parameter but corresponding argument is not writable");
    if (program_.variables[found.variable].is_constant)
      return PlQueryError("22005", "variable \"" + name.back() + "\" is declared CONSTANT");
    targets.push_back({found.variable, found.parts < name.size() ? name.back() : ""});
  }
  const auto take = [&](std::span<const Datum> row) -> Status {
    for (size_t i = 0; i < targets.size(); ++i) {
      ASSIGN_OR_RETURN(PlValue value, values_.Unpack(row[i], columns[i].type));
      RETURN_IF_ERROR(frame_.Assign(targets[i], std::move(value)));
    }
    return OkStatus();
  };
  if (!caller_.call_with_commits) return frame_.Run(statement.query, prepared, take).status();
  const Status status = caller_.call_with_commits(prepared, take);
  return status.ok() ? status : WithContext(status, "SQL statement \"" + query.text + "\"");
}

// A small result is read completely first. Otherwise the body runs while the query is in progress, as a function would
// that the query calls.
Status PlInterpreter::ForQuery(const PlStatement& loop) {
  const bool may_commit = caller_.call_with_commits && MayEndTransaction(loop.body);
  LoopRows ahead(sql_.parts().state);
  const auto iterate = [&](PlValue row) -> StatusOr<bool> {
    RETURN_IF_ERROR(frame_.AssignRow(loop.targets, std::move(row)));
    return Iterate(loop);
  };
  Rows rows{.runs_loop = true};
  uint64_t fetched = 0;
  Status body_status;
  bool goes_on = true;
  const auto count = RunQuery(loop, rows, [&](PlValue row) -> Status {
    RETURN_IF_ERROR(ahead.Add(std::move(row)));
    const bool is_due = ++fetched % kLoopRows == kFirstLoopRows && rows.compiled->routines.calls_volatile;
    if (!(is_due || ahead.is_full()) || may_commit || !rows.compiled->is_plan() ||
        !PlanOf(*rows.compiled->plan).read_only)
      return OkStatus();
    const StatusOr<bool> drained = ahead.Drain(iterate);
    body_status = drained.status();
    RETURN_IF_ERROR(body_status);
    goes_on = *drained;
    return goes_on ? OkStatus() : CancelledError("the loop has ended");
  });
  // The loop may end before the row that has failed.
  if (goes_on && fetched >= kFirstLoopRows && count.status().sqlstate().starts_with("22") && !may_commit &&
      rows.compiled->is_plan() && PlanOf(*rows.compiled->plan).read_only && !rows.compiled->routines.calls_volatile &&
      body_status.ok()) {
    ASSIGN_OR_RETURN(goes_on, ahead.Drain(iterate));
  }
  if (goes_on) {
    RETURN_IF_ERROR(count.status());
    RETURN_IF_ERROR(*count == 0 ? frame_.AssignRow(loop.targets, RowValue(rows.shape, {}))
                                : ahead.Drain(iterate).status());
  }
  SetFound(!goes_on || *count > 0);
  return OkStatus();
}

Status PlInterpreter::ReturnQuery(const PlStatement& statement) {
  constexpr const char* kMismatch = "structure of query does not match function result type";
  Rows rows;
  const auto take = [&](PlValue row) -> Status {
    if (RepresentedAs(caller_.result) == oid::kRecord) return Yield(std::move(row), kMismatch);
    RETURN_IF_ERROR(CheckShape(*row.shape, kMismatch));
    return Yield({row.shape->columns[0].type, row.fields[0]}, kMismatch);
  };
  ASSIGN_OR_RETURN(row_count_, RunQuery(statement, rows, take));
  SetFound(row_count_ > 0);
  return CheckShape(*rows.shape, kMismatch);
}

Status PlInterpreter::Result(const PlStatement& statement) {
  RoutineQuery prepared;
  RETURN_IF_ERROR(frame_.Prepare(statement.query, prepared));
  const RowShapePtr shape = frame_.ShapeOf(statement.query);
  bool is_whole = shape->columns.size() == 1 && shape->columns[0].type.oid == caller_.result;
  if (!is_whole) {
    ASSIGN_OR_RETURN(is_whole,
                     CheckSqlResult(sql_.parts().catalog.Functions(), caller_.result,
                                    caller_.shape ? std::span(caller_.shape->columns) : std::span<const RowColumn>(),
                                    prepared.compiled->result));
  }
  prepared.rows_max = routine_.returns_set ? 0 : 1;
  bool has_result = false;
  const auto take = [&](std::span<const Datum> row) -> Status {
    if (std::exchange(has_result, true) && !routine_.returns_set) return OkStatus();
    ASSIGN_OR_RETURN(PlValue value, is_whole ? values_.Unpack(row[0], shape->columns[0].type) : RowValue(shape, row));
    return Yield(std::move(value), nullptr);
  };
  return frame_.Run(statement.query, prepared, take).status();
}

StatusOr<std::string> PlInterpreter::CursorName(int variable) {
  const PlValue& value = frame_.variable(variable);
  const std::string& name = program_.variables[variable].name;
  if (value.type.oid != oid::kRefcursor)
    return PlQueryError("42804", "variable \"" + name + "\" must be of type cursor or refcursor");
  if (value.is_null()) return PlQueryError("22004", "cursor variable \"" + name + "\" is null");
  if (value.scalar.as_bytes().empty()) return PlQueryError("34000", "invalid cursor name: must not be empty");
  return std::string(value.scalar.as_bytes());
}

Status PlInterpreter::Open(const PlStatement& statement) {
  PlValue& value = frame_.variable(statement.variable);
  if (value.type.oid == oid::kRefcursor && value.is_null()) value.scalar = Datum::Bytes(sql_.NewCursorName());
  ASSIGN_OR_RETURN(const std::string name, CursorName(statement.variable));
  if (sql_.parts().portals.portals().contains(name))
    return PlQueryError("42P03", "cursor \"" + name + "\" already in use");
  RoutineQuery prepared;
  std::shared_ptr<const ParsedStatement> parsed;
  if (statement.is_dynamic) {
    std::vector<PlValue> arguments;
    ASSIGN_OR_RETURN(const std::string text, DynamicText(statement, arguments));
    ASSIGN_OR_RETURN(std::vector<ParsedStatement> all, Parse(text, {}, dialect()));
    if (all.size() != 1) return PlQueryError("42P11", "cannot open multi-query plan as cursor");
    if (std::holds_alternative<ParsedSelectPtr>(all[0].node)) {
      const std::string declare = "DECLARE " + QuoteIdentifier(kDynamicCursor) + " " + statement.word + " CURSOR FOR ";
      ASSIGN_OR_RETURN(all, Parse(declare + text, {}, dialect()));
    }
    parsed = std::make_shared<ParsedStatement>(std::move(all[0]));
    RETURN_IF_ERROR(frame_.PrepareDynamic(parsed, arguments, prepared));
  } else {
    const PlVariable& variable = program_.variables[statement.variable];
    for (size_t i = 0; i < variable.cursor_arguments.size(); ++i) {
      RETURN_IF_ERROR(frame_.Declare(variable.cursor_arguments[i]));
      RETURN_IF_ERROR(frame_.AssignResultOf({variable.cursor_arguments[i]}, statement.arguments[i]));
    }
    const int query = variable.cursor_query != kPlNone ? variable.cursor_query : statement.query;
    parsed = program_.queries[query].parsed;
    RETURN_IF_ERROR(frame_.Prepare(query, prepared));
  }
  if (!std::holds_alternative<ParsedDeclareCursor>(parsed->node))
    return sql_.OpenStoredCursor({.name = name, .query = parsed}, prepared);
  ParsedDeclareCursor cursor = std::get<ParsedDeclareCursor>(parsed->node);
  cursor.name = name;

  return sql_.OpenCursor(cursor, prepared);
}

// Without a row, all fields are NULL.
StatusOr<uint64_t> PlInterpreter::FetchRow(const ParsedFetch& fetch, PlValue& row) {
  const auto& portals = sql_.parts().portals.portals();
  const auto portal = portals.find(fetch.cursor);
  if (portal == portals.end()) return PlQueryError("34000", "cursor \"" + fetch.cursor + "\" does not exist");
  row = RowValue(ShapeOfResult(portal->second.compiled->result), {});
  return sql_.Fetch(fetch, [&](std::span<const Datum> fields) {
    row = RowValue(row.shape, fields);
    return OkStatus();
  });
}

Status PlInterpreter::Fetch(const PlStatement& statement) {
  ParsedFetch fetch = statement.fetch;
  ASSIGN_OR_RETURN(fetch.cursor, CursorName(statement.variable));
  if (statement.query != kPlNone) {
    ASSIGN_OR_RETURN(const Datum count, frame_.EvaluateAs(statement.query, {oid::kInt4}));
    if (count.is_null()) return PlQueryError("22004", "relative or absolute cursor position is null");
    fetch.count = count.as_int();
  }
  PlValue row;
  ASSIGN_OR_RETURN(row_count_, FetchRow(fetch, row));
  SetFound(row_count_ > 0);
  return fetch.move ? OkStatus() : frame_.AssignRow(statement.targets, std::move(row));
}

Status PlInterpreter::ForCursor(const PlStatement& loop) {
  const bool is_unnamed = frame_.variable(loop.variable).is_null();
  RETURN_IF_ERROR(Open(loop));
  ParsedFetch next{.direction = ParsedFetch::Direction::kForward, .count = 1};
  ASSIGN_OR_RETURN(next.cursor, CursorName(loop.variable));
  frame_.variable(loop.targets[0].variable) = values_.Null({oid::kRecord});
  // The rows are read in advance if the transaction may end during the loop.
  const ExecutablePlanPtr plan = sql_.parts().portals.portals().at(next.cursor).compiled->plan;
  const bool reads_ahead =
      caller_.call_with_commits && MayEndTransaction(loop.body) && (!plan || PlanOf(*plan).read_only);
  LoopRows ahead(sql_.parts().state);
  const auto iterate = [&](PlValue row) -> StatusOr<bool> {
    RETURN_IF_ERROR(frame_.AssignRow(loop.targets, std::move(row)));
    return Iterate(loop);
  };
  bool found = false;
  for (bool goes_on = true; goes_on; found = true) {
    PlValue row;
    ASSIGN_OR_RETURN(const uint64_t count, FetchRow(next, row));
    if (count == 0) break;
    RETURN_IF_ERROR(ahead.Add(std::move(row)));
    ASSIGN_OR_RETURN(goes_on, reads_ahead ? true : ahead.Drain(iterate));
  }
  RETURN_IF_ERROR(sql_.parts().portals.RunClose({next.cursor}));
  if (is_unnamed) frame_.variable(loop.variable).scalar = Datum();
  RETURN_IF_ERROR(ahead.Drain(iterate).status());
  SetFound(found);
  return OkStatus();
}

Status PlInterpreter::EndTransaction(const PlStatement& statement) {
  if (!caller_.call_with_commits) return PlQueryError("2D000", "invalid transaction termination");
  ParsedTransaction how;
  how.kind = statement.name == "COMMIT" ? ParsedTransaction::Kind::kCommit : ParsedTransaction::Kind::kRollback;
  how.chain = statement.flag;
  return sql_.EndTransaction(how);
}

}  // namespace orrery::sql
