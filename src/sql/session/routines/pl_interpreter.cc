// Control flow, results and errors.
#include "sql/session/routines/pl_interpreter.h"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/work_limits.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/types/array.h"

namespace orrery::sql {

namespace {

Status PlError(std::string_view sqlstate, const std::string& message) {
  return {Code::kInvalidArgument, sqlstate, message};
}

// Cancellation ends the statement. Conflicts are retried further out, and the transaction may not have survived them or
// a failure of the cluster.
bool MayBeCaught(const Status& error) {
  const Code code = error.code();
  const bool is_timeout = code == Code::kDeadlineExceeded && error.sqlstate() != "55P03";
  return code != Code::kCancelled && !is_timeout && code != Code::kUnavailable && code != Code::kAmbiguous &&
         kv::GetError<kv::TxnRetryError>(error) == nullptr;
}

const PlBranch* FindHandler(const PlStatement& block, std::string_view sqlstate) {
  for (const PlBranch& handler : block.branches) {
    for (const std::string& code : handler.sqlstates) {
      if (code.empty() ? sqlstate != "57014" && sqlstate != "P0004"
                       : code == sqlstate || (code.ends_with("000") && code.starts_with(sqlstate.substr(0, 2))))
        return &handler;
    }
  }
  return nullptr;
}

// As in PostgreSQL, statement_timeout fires once, and WHEN query_canceled catches it.
Status CatchTimeout(SessionState& state, const PlStatement& block, Status error) {
  if (error.code() != Code::kDeadlineExceeded || error.sqlstate() != "57014" ||
      FindHandler(block, "57014") == nullptr || !state.untimed_context || !state.untimed_context->Check().ok())
    return error;
  state.context = *state.untimed_context;
  return {Code::kAborted, "57014", "canceling statement due to statement timeout"};
}

// By the name of an option of RAISE or an item of GET STACKED DIAGNOSTICS.
std::string& ErrorField(ErrorFields& fields, std::string_view name) {
  if (name.ends_with("detail")) return fields.detail;
  if (name.ends_with("hint")) return fields.hint;
  if (name.ends_with("context")) return fields.where;
  if (name.starts_with("column")) return fields.column;
  if (name.starts_with("constraint")) return fields.constraint;
  if (name.starts_with("table")) return fields.table;
  return name.starts_with("schema") ? fields.schema : fields.data_type;
}

Severity SeverityOfLevel(std::string_view level) {
  if (level == "warning") return Severity::kWarning;
  if (level == "notice") return Severity::kNotice;
  return level == "info" ? Severity::kInfo : level == "log" ? Severity::kLog : Severity::kDebug;
}

}  // namespace

Status PlInterpreter::Run() {
  Status status = Statement(program_.block);
  if (status.ok() && routine_.language == RoutineLanguage::kPlpgsql && !routine_.returns_set) {
    current_ = nullptr;
    const bool is_trigger = routine_.result == oid::kTrigger;
    if (returned_) {
      phase_ = is_trigger ? "during function exit" : "while casting return value to function's return type";
      phase_line_ = 0;
      status = Yield(std::move(*returned_),
                     is_trigger ? "returned row structure does not match the structure of the triggering table"
                                : "returned record type does not match expected record type");
    } else if (std::ranges::any_of(routine_.parameters, &RoutineParameter::is_output)) {
      status = ReturnOutputs();
    } else if (routine_.result != oid::kVoid && routine_.result != oid::kEventTrigger) {
      status = PlError("2F005", std::string("control reached end of ") +
                                    (is_trigger ? "trigger procedure" : "function") + " without RETURN");
    }
  }
  return status.ok() ? status : WithContext(ToSqlError(status), ContextLine(current_));
}

std::string PlInterpreter::ContextLine(const PlStatement* statement) const {
  if (routine_.language == RoutineLanguage::kSql)
    return routine_.name.empty()
               ? ""
               : "SQL function \"" + routine_.name + "\" statement " + std::to_string(statement->line);
  const std::string function = "PL/pgSQL function " + frame_.code().signature;
  if (phase_ != nullptr)
    return function + (phase_line_ > 0 ? " line " + std::to_string(phase_line_) : "") + " " + phase_;
  return statement == nullptr
             ? function
             : function + " line " + std::to_string(statement->line) + " at " + std::string(statement->name);
}

std::string PlInterpreter::Context(const PlStatement* statement) const {
  constexpr int kCallersMax = 100;
  std::string out = ContextLine(statement);
  int count = 0;
  for (const PlInterpreter* at = outer_; at != nullptr && count < kCallersMax; at = at->outer_, ++count) {
    for (const std::string& line : {at->frame_.RunningContext(), at->ContextLine(at->current_)})
      if (!line.empty()) out += "\n" + line;
  }
  return out;
}

void PlInterpreter::SetFound(bool found) {
  if (routine_.language == RoutineLanguage::kPlpgsql)
    frame_.variable(int(routine_.parameters.size())).scalar = Datum::Bool(found);
}

Status PlInterpreter::Statements(const PlStatements& statements) {
  const PlStatement* const enclosing = current_;
  for (const PlStatement& statement : statements) {
    RETURN_IF_ERROR(Statement(statement));
    if (flow_ != Flow::kNext) break;
  }
  current_ = enclosing;
  return OkStatus();
}

Status PlInterpreter::Statement(const PlStatement& statement) {
  using Kind = PlStatement::Kind;
  current_ = &statement;
  switch (statement.kind) {
    case Kind::kBlock: return Block(statement);
    case Kind::kAssign: return frame_.AssignResultOf(statement.targets[0], statement.query);
    case Kind::kIf:
    case Kind::kCase: return Branches(statement);
    case Kind::kLoop: return Loop(statement);
    case Kind::kForInteger: return ForInteger(statement);
    case Kind::kForQuery: return sql_.parts().state.WithFailedRoutine([&] { return ForQuery(statement); });
    case Kind::kForCursor: return ForCursor(statement);
    case Kind::kForEach: return ForEach(statement);
    case Kind::kExit: {
      ASSIGN_OR_RETURN(const bool holds, Holds(statement.query));
      if (holds) flow_ = statement.flag ? Flow::kContinue : Flow::kExit;
      flow_depth_ = statement.number;
      return OkStatus();
    }
    case Kind::kReturn:
    case Kind::kReturnNext: return Return(statement);
    case Kind::kReturnQuery: return ReturnQuery(statement);
    case Kind::kRaise: return Raise(statement);
    case Kind::kAssert: return Assert(statement);
    case Kind::kSql:
    case Kind::kPerform: return Sql(statement);
    case Kind::kCall: return Call(statement);
    case Kind::kDiagnostics: return Diagnostics(statement);
    case Kind::kOpen: return Open(statement);
    case Kind::kFetch: return Fetch(statement);
    case Kind::kClose: {
      ASSIGN_OR_RETURN(std::string name, CursorName(statement.variable));
      return sql_.parts().portals.RunClose({std::move(name)});
    }
    case Kind::kEndTransaction: return EndTransaction(statement);
    case Kind::kResult: return Result(statement);
  }
  return InternalError("unknown kind of PL/pgSQL statement");
}

Status PlInterpreter::Block(const PlStatement& block) {
  for (const int variable : block.variables) {
    phase_ = "during statement block local variable initialization";
    phase_line_ = program_.variables[variable].line;
    RETURN_IF_ERROR(frame_.Declare(variable));
  }
  phase_ = nullptr;
  if (block.branches.empty()) {
    RETURN_IF_ERROR(Statements(block.body));
  } else {
    ASSIGN_OR_RETURN(const size_t savepoint, sql_.BeginBlock());
    const Status error = CatchTimeout(sql_.parts().state, block, ToSqlError(Statements(block.body)));
    const PlBranch* const handler = !error.ok() && MayBeCaught(error) ? FindHandler(block, error.sqlstate()) : nullptr;
    const Status status = handler != nullptr ? sql_.RollBackBlock(savepoint) : error;
    sql_.parts().controller.ReleaseSavepoint(savepoint);
    RETURN_IF_ERROR(status);
    if (handler != nullptr) RETURN_IF_ERROR(Handle(block, *handler, error));
  }
  if (flow_ == Flow::kExit && flow_depth_ == block.depth) flow_ = Flow::kNext;
  return OkStatus();
}

Status PlInterpreter::Handle(const PlStatement& block, const PlBranch& handler, const Status& error) {
  frame_.variable(block.variable) = {{oid::kText}, Datum::Bytes(error.sqlstate())};
  frame_.variable(block.variable + 1) = {{oid::kText}, Datum::Bytes(error.message())};
  const Caught caught{sql_.parts().privileges.WithoutHiddenValues(error), current_};
  const Caught* const outer = std::exchange(caught_, &caught);
  phase_ = nullptr;
  flow_ = Flow::kNext;
  Status status = Statements(handler.body);
  caught_ = outer;
  return status;
}

StatusOr<bool> PlInterpreter::Holds(int condition) {
  if (condition == kPlNone) return true;
  ASSIGN_OR_RETURN(const Datum value, frame_.EvaluateAs(condition, {oid::kBool}));
  return !value.is_null() && value.as_bool();
}

Status PlInterpreter::Branches(const PlStatement& statement) {
  if (statement.query != kPlNone) {
    ASSIGN_OR_RETURN(frame_.variable(statement.variable), frame_.Evaluate(statement.query));
  }
  for (const PlBranch& branch : statement.branches) {
    ASSIGN_OR_RETURN(const bool holds, Holds(branch.condition));
    if (holds) return Statements(branch.body);
  }
  return statement.kind == PlStatement::Kind::kIf
             ? OkStatus()
             : PlError("20000", "case not found").WithHint("CASE statement is missing ELSE part.");
}

StatusOr<bool> PlInterpreter::Iterate(const PlStatement& loop) {
  constexpr uint32_t kIterationsPerCheck = 8;
  if (++iterations_ % kIterationsPerCheck == 0) {
    RETURN_IF_ERROR(sql_.parts().state.context.Check());
    RETURN_IF_ERROR(PauseWork());
  }
  RETURN_IF_ERROR(Statements(loop.body));
  if (flow_ == Flow::kNext) return true;
  return flow_ != Flow::kReturn && flow_depth_ == loop.depth && std::exchange(flow_, Flow::kNext) == Flow::kContinue;
}

Status PlInterpreter::Loop(const PlStatement& loop) {
  for (bool goes_on = true; goes_on;) {
    ASSIGN_OR_RETURN(goes_on, Holds(loop.query));
    if (!goes_on) break;
    ASSIGN_OR_RETURN(goes_on, Iterate(loop));
  }
  return OkStatus();
}

Status PlInterpreter::ForInteger(const PlStatement& loop) {
  constexpr const char* kNames[] = {"lower bound", "upper bound", "BY value"};
  int64_t given[] = {0, 0, 1};
  for (size_t i = 0; i < loop.arguments.size(); ++i) {
    ASSIGN_OR_RETURN(const Datum value, frame_.EvaluateAs(loop.arguments[i], {oid::kInt4}));
    if (value.is_null()) return PlError("22004", std::string(kNames[i]) + " of FOR loop cannot be null");
    given[i] = value.as_int();
  }
  const auto [first, last, step] = given;
  if (step <= 0) return PlError("22023", "BY value of FOR loop must be greater than zero");
  PlValue& counter = frame_.variable(loop.variable) = {{oid::kInt4}};
  bool goes_on = true;
  for (int64_t i = first; goes_on && (loop.flag ? i >= last : i <= last); i += loop.flag ? -step : step) {
    counter.scalar = Datum::Int(i);
    ASSIGN_OR_RETURN(goes_on, Iterate(loop));
  }
  SetFound(loop.flag ? first >= last : first <= last);
  return OkStatus();
}

Status PlInterpreter::ForEach(const PlStatement& loop) {
  ASSIGN_OR_RETURN(const PlValue value, frame_.Evaluate(loop.query));
  if (value.is_null()) return PlError("22004", "FOREACH expression must not be null");
  const Oid element = ElementTypeOf(value.type.oid);
  if (element == oid::kInvalid)
    return PlError("42804", "FOREACH expression must yield an array, not type " + FormatType({value.type.oid}));
  const Array array = Array::Unpack(value.scalar);
  if (size_t(loop.number) > array.dimensions.size())
    return PlError("2202E", "slice dimension (" + std::to_string(loop.number) + ") is out of the valid range 0.." +
                                std::to_string(array.dimensions.size()));
  const bool takes_array = ElementTypeOf(frame_.variable(loop.targets[0].variable).type.oid) != oid::kInvalid;
  if (loop.targets.size() == 1 && loop.targets[0].field.empty() && takes_array != (loop.number > 0))
    return PlError("42804", takes_array ? "FOREACH loop variable must not be of an array type"
                                        : "FOREACH ... SLICE loop variable must be of an array type");
  Array slice{array.element, {array.dimensions.end() - loop.number, array.dimensions.end()}, {}};
  ptrdiff_t size = 1;
  for (const ArrayDimension& dimension : slice.dimensions) size *= dimension.length;
  bool goes_on = true;
  for (auto next = array.elements.begin(); goes_on && next != array.elements.end(); next += size) {
    slice.elements.assign(next, next + size);
    ASSIGN_OR_RETURN(PlValue item, loop.number > 0 ? values_.Unpack(slice.Pack(), {BaseTypeOf(value.type.oid)})
                                                   : values_.Unpack(*next, {element}));
    if (loop.targets.size() > 1 && !item.is_row)
      return PlError("42804", "cannot assign non-composite value to a row variable");
    if (loop.targets.size() > 1) RETURN_IF_ERROR(frame_.AssignRow(loop.targets, std::move(item)));
    else RETURN_IF_ERROR(frame_.Assign(loop.targets[0], std::move(item)));
    ASSIGN_OR_RETURN(goes_on, Iterate(loop));
  }
  SetFound(!array.elements.empty());
  return OkStatus();
}

Status PlInterpreter::Return(const PlStatement& statement) {
  const bool is_next = statement.kind == PlStatement::Kind::kReturnNext;
  if (statement.query != kPlNone) {
    ASSIGN_OR_RETURN(PlValue value, frame_.Evaluate(statement.query));
    if (is_next) return Yield(std::move(value), "wrong record type supplied in RETURN NEXT");
    returned_ = std::move(value);
  }
  if (is_next) return ReturnOutputs();
  flow_ = Flow::kReturn;
  return OkStatus();
}

Status PlInterpreter::ReturnOutputs() {
  const bool is_row = routine_.kind == RoutineKind::kProcedure ||
                      std::ranges::count_if(routine_.parameters, &RoutineParameter::is_output) > 1;
  std::vector<Datum> fields;
  for (size_t i = 0; i < routine_.parameters.size(); ++i) {
    if (!routine_.parameters[i].is_output()) continue;
    const PlValue& output = frame_.variable(int(i));
    if (!is_row) return Yield(output, "returned record type does not match expected record type");
    ASSIGN_OR_RETURN(fields.emplace_back(), values_.As(output, output.type));
  }
  PlValue row = RowValue(caller_.shape, fields);
  return caller_.take(row);
}

Status PlInterpreter::CheckShape(const RowShape& given, const char* mismatch) const {
  const RowColumn scalar{"", {caller_.result}};
  if (!caller_.shape && caller_.result == oid::kRecord) return OkStatus();
  const std::span<const RowColumn> wanted = caller_.shape ? std::span(caller_.shape->columns) : std::span(&scalar, 1);
  for (size_t i = 0; i < wanted.size() && i < given.columns.size(); ++i) {
    const Type type = given.columns[i].type;
    if (type.oid == wanted[i].type.oid || type.oid == oid::kUnknown) continue;
    return PlError("42804", mismatch)
        .WithDetail("Returned type " + FormatType(type) + " does not match expected type " +
                    FormatType(wanted[i].type) + " in column " + std::to_string(i + 1) + ".");
  }
  if (wanted.size() == given.columns.size()) return OkStatus();
  return PlError("42804", mismatch)
      .WithDetail("Number of returned columns (" + std::to_string(given.columns.size()) +
                  ") does not match expected column count (" + std::to_string(wanted.size()) + ").");
}

// Without `mismatch`, the fields of a row may have other types.
Status PlInterpreter::Yield(PlValue value, const char* mismatch) {
  if (!caller_.take) return OkStatus();
  if (RepresentedAs(caller_.result) != oid::kRecord) {
    ASSIGN_OR_RETURN(Datum converted, values_.As(value, {caller_.result}));
    value = {{caller_.result}, std::move(converted)};
  } else if (!value.is_null()) {
    if (!value.is_row)
      return PlError("42804", "cannot return non-composite value from function returning composite type");
    if (caller_.shape && value.shape != caller_.shape) {
      if (mismatch != nullptr || value.fields.size() != caller_.shape->columns.size())
        RETURN_IF_ERROR(CheckShape(
            *value.shape,
            mismatch != nullptr ? mismatch : "function return row and query-specified return row do not match"));
      for (size_t i = 0; i < value.fields.size(); ++i)
        RETURN_IF_ERROR(sql_.Convert(value.fields[i], value.shape->columns[i].type, caller_.shape->columns[i].type));
      value.shape = caller_.shape;
      value.type = {value.shape->type};
    }
  }
  return caller_.take(value);
}

Status PlInterpreter::Raise(const PlStatement& statement) {
  if (statement.flag) {
    if (caught_ == nullptr)
      return PlError("0Z002", "RAISE without parameters cannot be used outside an exception handler");
    current_ = caught_->statement;
    return caught_->error;
  }
  std::string message;
  std::set<std::string> given;
  if (statement.format) {
    given.insert("message");
    const std::string& format = *statement.format;
    for (size_t i = 0, next = 0; i < format.size(); ++i) {
      if (format[i] != '%' || format[i + 1] == '%') {
        message += format[i];
        if (format[i] == '%') ++i;
        continue;
      }
      ASSIGN_OR_RETURN(const std::optional<std::string> text, frame_.EvaluateText(statement.arguments[next++]));
      message += text.value_or("<NULL>");
    }
  }
  std::string sqlstate = statement.sqlstate;
  std::string condition = statement.condition;
  if (!sqlstate.empty()) given.insert("errcode");
  ErrorFields fields;
  for (const PlStatement::Option& option : statement.options) {
    ASSIGN_OR_RETURN(const std::optional<std::string> text, frame_.EvaluateText(option.value));
    if (!text) return PlError("22004", "RAISE statement option cannot be null");
    if (!given.insert(option.name).second) return PlError("42601", "RAISE option already specified: " + option.name);
    (option.name == "message"   ? message
     : option.name == "errcode" ? condition
                                : ErrorField(fields, option.name)) = *text;
    if (option.name != "errcode") continue;
    const std::vector<std::string> codes =
        IsSqlstate(condition) ? std::vector{condition} : SqlstatesOfCondition(condition);
    if (codes.empty()) return PlError("42704", "unrecognized exception condition \"" + condition + "\"");
    sqlstate = codes[0];
  }
  const bool is_error = statement.word == "exception";
  if (sqlstate.empty() || sqlstate == "00000")
    sqlstate = is_error ? "P0001" : statement.word == "warning" ? "01000" : "00000";
  if (!given.contains("message")) message = condition.empty() ? sqlstate : condition;
  if (!is_error) fields.where = Context(current_);
  Status raised = PlError(sqlstate, message).WithFields(std::move(fields));
  return is_error ? raised : sql_.Notify({SeverityOfLevel(statement.word), raised});
}

Status PlInterpreter::Assert(const PlStatement& statement) {
  if (!ParseBoolSetting(sql_.parts().state.settings.Get("plpgsql.check_asserts").value_or("on")).value_or(true))
    return OkStatus();
  ASSIGN_OR_RETURN(const bool holds, Holds(statement.query));
  if (holds) return OkStatus();
  std::optional<std::string> message;
  if (!statement.arguments.empty()) {
    ASSIGN_OR_RETURN(message, frame_.EvaluateText(statement.arguments[0]));
  }
  return PlError("P0004", message.value_or("assertion failed"));
}

Status PlInterpreter::Diagnostics(const PlStatement& statement) {
  if (statement.flag && caught_ == nullptr)
    return PlError("0Z002", "GET STACKED DIAGNOSTICS cannot be used outside an exception handler");
  const Status error = statement.flag ? WithContext(caught_->error, Context(caught_->statement)) : OkStatus();
  ErrorFields fields = error.fields();
  for (size_t i = 0; i < statement.targets.size(); ++i) {
    const std::string& item = statement.options[i].name;
    PlValue value{{oid::kText}};
    if (item == "row_count") value = {{oid::kInt8}, Datum::Int(int64_t(row_count_))};
    else if (item == "pg_routine_oid") value = {{oid::kOid}, Datum::Int(frame_.code().routine->id)};
    else if (item == "pg_context") value.scalar = Datum::Bytes(Context(current_));
    else if (item == "returned_sqlstate") value.scalar = Datum::Bytes(error.sqlstate());
    else if (item == "message_text") value.scalar = Datum::Bytes(error.message());
    else value.scalar = Datum::Bytes(ErrorField(fields, item));
    RETURN_IF_ERROR(frame_.Assign(statement.targets[i], std::move(value)));
  }
  return OkStatus();
}

}  // namespace orrery::sql
