#include "sql/session/routines/pl_frame.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/binder/evaluate.h"
#include "orrery/sql/catalog/row_versions.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {

namespace {

constexpr int kNewVariable = 2;  // after FOUND and $0 (ParseRoutine)
constexpr int kOldVariable = 3;

int WholeVariable(const PlProgram& program, const PlQuery& query) {
  const auto* const select = std::get_if<ParsedSelectPtr>(&query.parsed->node);
  if (!query.is_expression || select == nullptr || (*select)->targets.size() != 1) return kPlNone;
  const ParsedExpr& expr = *(*select)->targets[0].expr;
  const bool is_name =
      expr.kind == ParsedExpr::Kind::kColumn && expr.names.size() == 1 && expr.names[0].size() == query.text.size();
  return is_name ? program.Find(query.scope, expr.names).variable : kPlNone;
}

// The type of `field` if it is a system column of NEW or OLD, or else oid::kInvalid. `call` may be null.
Oid TypeOfSystemField(const TriggerCall* call, int variable, std::string_view field) {
  if (call == nullptr || call->table->is_view() || (variable != kNewVariable && variable != kOldVariable))
    return oid::kInvalid;
  if (field == "tableoid") return oid::kOid;
  return field == "xmin" ? oid::kXid : oid::kInvalid;
}

StatusOr<Datum> SystemField(const TriggerCall& call, const VariableUse& use, uint32_t new_version) {
  const Table& table = *call.table;
  if ((use.variable == kNewVariable ? call.after : call.before).empty()) return Datum();
  if (use.field == "tableoid") return Datum::Int(int64_t(table.id().value()));
  if (use.variable == kNewVariable && new_version != 0) return Datum::Int(new_version);
  const size_t ordinal = table.columns().size() - (table.OrdinalOfId(kRowVersionColumn) < 0 ? 0 : 1);
  if (ordinal >= call.before.size() || call.before[ordinal].is_null())
    return UnsupportedError("xmin in a trigger that this kind of statement fires");
  return call.before[ordinal];
}

}  // namespace

PlCode::PlCode(RoutinePtr of, PlProgram parsed)
    : routine(std::move(of)),
      program(std::move(parsed)),
      sites(program.queries.size()),
      declared(program.variables.size()) {
  for (size_t i = 0; i < sites.size(); ++i) sites[i].variable = WholeVariable(program, program.queries[i]);
}

// What one query can see. A dynamic one sees only transition tables.
class PlFrame::Source final : public VariableSource {
 public:
  Source(const PlFrame& frame, int query)
      : frame_(frame), query_(query == kPlNone ? nullptr : &frame.code().program.queries[query]) {}

  StatusOr<Match> Find(std::span<const std::string> name) const override {
    const PlProgram::Found found = frame_.code().program.Find(query_ != nullptr ? query_->scope : kPlNone, name);
    if (found.variable == kPlNone) return Match();
    const bool has_field = found.parts < name.size() && frame_.variables_[found.variable].is_row;
    ASSIGN_OR_RETURN(VariableUse use, frame_.Describe(found.variable, has_field ? name[found.parts] : ""));
    return Match{found.parts + (has_field ? 1 : 0), std::move(use)};
  }
  VariableConflict conflict() const override {
    if (const auto& chosen = frame_.code().program.conflict) return *chosen;
    const auto setting = frame_.sql().parts().state.settings.Get("plpgsql.variable_conflict");
    return setting == "use_column"     ? VariableConflict::kUseColumn
           : setting == "use_variable" ? VariableConflict::kUseVariable
                                       : VariableConflict::kError;
  }
  TransitionTable FindTransitionTable(std::string_view name) const override {
    const TriggerCall* const call = frame_.trigger();
    if (call == nullptr || (name != call->trigger->new_table && name != call->trigger->old_table)) return {};
    return {call->table.get(), name == call->trigger->new_table};
  }
  std::span<const std::string> assigned() const override {
    return query_ != nullptr ? query_->assigned : std::span<const std::string>();
  }
  StatusOr<Datum> ValueOf(const VariableUse& use) const override {
    Datum value;
    RETURN_IF_ERROR(frame_.Read(use, value).status());
    return value;
  }
  bool needs_plan() const override {
    return query_ == nullptr || std::holds_alternative<ParsedDeclareCursor>(query_->parsed->node);
  }

 private:
  const PlFrame& frame_;
  const PlQuery* const query_;
};

PlFrame::PlFrame(RoutineSql& sql, PlValues& values, MemoryAccount& memory, PlCode& code, const TriggerCall* trigger)
    : sql_(sql),
      values_(values),
      memory_(memory),
      code_(code),
      trigger_(trigger),
      variables_(code.program.variables.size()) {}

StatusOr<Type> PlFrame::DeclaredType(int number) {
  const PlVariable& variable = code_.program.variables[number];
  if (variable.typing == PlVariable::Typing::kOfColumn) {
    const PlProgram::Found other = code_.program.Find(variable.scope, variable.type.names);
    if (other.parts == variable.type.names.size()) {
      if (!variable.collation.empty()) return UnsupportedError("COLLATE with the %TYPE of another variable");
      return WithDimensions(variables_[other.variable].type, variable.type);
    }
  }
  PlCode::Declared& known = code_.declared[number];
  const SessionParts& parts = sql_.parts();
  const bool is_fixed = known.epoch != 0 && known.uses.empty() && known.type.oid < kFirstUserOid;
  if (is_fixed) return known.type;
  if (known.role != parts.roles.acting()) known = {};
  if (known.epoch == sql_.epoch()) return known.type;
  if (known.epoch == 0 || known.uses.empty() || !parts.catalog.Get().Use(known.uses)) {
    known = {.role = parts.roles.acting()};
    ASSIGN_OR_RETURN(known.type, BindVariableType(parts.compiler.OptionsFor(BindAs::kServer), parts.state.context,
                                                  variable, known.uses));
  }
  known.epoch = sql_.epoch();
  return known.type;
}

Status PlFrame::Declare(int number) {
  const PlVariable& variable = code_.program.variables[number];
  ASSIGN_OR_RETURN(const Type type, DeclaredType(number));
  variables_[number] = values_.Null(variable.collation.empty() ? code_.Collated(type) : type);
  if (variable.cursor_query != kPlNone && sql_.parts().state.eval.format.dialect == Dialect::k15)
    variables_[number].scalar = Datum::Bytes(variable.name);
  if (variable.default_value != kPlNone) return AssignResultOf({number}, variable.default_value);
  return BaseTypeOf(type.oid) == type.oid ? OkStatus()
                                          : Assign({number}, {{oid::kUnknown}});  // a domain may refuse NULL
}

Status PlFrame::Charge(int number) {
  constexpr uint64_t kLargeBytes = 1024;
  const PlValue& value = variables_[number];
  uint64_t bytes = value.scalar.heap_bytes();
  for (const Datum& field : value.fields) bytes += field.heap_bytes();
  if (bytes < kLargeBytes && charged_.empty()) return OkStatus();
  return memory_.Resize(charged_bytes_, charged_bytes_ - std::exchange(charged_[number], bytes) + bytes);
}

Status PlFrame::Assign(const PlTarget& target, PlValue value) {
  PlValue& variable = variables_[target.variable];
  const PlVariable& declared = code_.program.variables[target.variable];
  if (target.field.empty()) {
    if (declared.not_null && value.is_null())
      return {Code::kInvalidArgument, "22004",
              "null value cannot be assigned to variable \"" + declared.name + "\" declared NOT NULL"};
    RETURN_IF_ERROR(values_.Assign(variable, std::move(value)));
  } else {
    const int field = variable.shape ? variable.shape->Find(target.field) : -1;
    if (field < 0 && TypeOfSystemField(trigger_, target.variable, target.field) != oid::kInvalid)
      return {Code::kUnimplemented, "0A000", "cannot assign to system column \"" + target.field + "\""};
    if (field < 0) return Describe(target.variable, target.field).status();
    ASSIGN_OR_RETURN(variable.fields[field], values_.As(value, variable.shape->columns[field].type));
    variable.is_null_row = false;
  }
  return Charge(target.variable);
}

Status PlFrame::AssignResultOf(const PlTarget& target, int query) {
  PlValue& variable = variables_[target.variable];
  if (variable.is_row || !target.field.empty() || code_.program.variables[target.variable].not_null) {
    ASSIGN_OR_RETURN(PlValue value, Evaluate(query));
    return Assign(target, std::move(value));
  }
  ASSIGN_OR_RETURN(variable.scalar, EvaluateAs(query, variable.type));
  return Charge(target.variable);
}

Status PlFrame::AssignRow(std::span<const PlTarget> targets, PlValue row) {
  const bool is_whole = targets[0].field.empty() && variables_[targets[0].variable].is_row;
  if (is_whole && targets.size() == 1) return Assign(targets[0], std::move(row));
  for (size_t i = 0; i < targets.size(); ++i) {
    ASSIGN_OR_RETURN(PlValue field, i < row.fields.size() ? values_.Unpack(row.fields[i], row.shape->columns[i].type)
                                                          : PlValue{{oid::kUnknown}});
    RETURN_IF_ERROR(Assign(targets[i], std::move(field)));
  }
  return OkStatus();
}

StatusOr<VariableUse> PlFrame::Describe(int number, const std::string& field) const {
  const PlValue& value = variables_[number];
  const std::string& name = code_.program.variables[number].name;
  VariableUse use{number, field, value.actual_type()};
  if (field.empty()) {
    if (value.shape && use.type.oid == oid::kRecord) use.columns = value.shape->columns;
    return use;
  }
  if (!value.is_row)
    return Status(Code::kInvalidArgument, "42601", "\"" + name + "." + field + "\" is not a known variable");
  if (!value.shape)
    return Status(Code::kFailedPrecondition, "55000", "record \"" + name + "\" is not assigned yet")
        .WithDetail("The tuple structure of a not-yet-assigned record is indeterminate.");
  if (const Oid type = TypeOfSystemField(trigger_, number, field); type != oid::kInvalid) {
    use.type = {type};
    return use;
  }
  const int position = value.shape->Find(field);
  if (position < 0) return Status(Code::kNotFound, "42703", "record \"" + name + "\" has no field \"" + field + "\"");
  use.type = value.shape->columns[position].type;
  if (use.type.oid == oid::kUnknown) use.type.oid = oid::kText;
  return use;
}

StatusOr<bool> PlFrame::Read(const VariableUse& use, Datum& out) const {
  const PlValue& value = variables_[use.variable];
  if (!use.field.empty()) {
    const int position = value.shape ? value.shape->Find(use.field) : -1;
    if (position < 0 && TypeOfSystemField(trigger_, use.variable, use.field) == use.type.oid) {
      ASSIGN_OR_RETURN(out, SystemField(*trigger_, use, sql_.parts().state.eval.row_version));
      return true;
    }
    if (position < 0) return false;
    out = value.fields[position];
    const Type type = value.shape->columns[position].type;
    return type == use.type || (type.oid == oid::kUnknown && use.type.oid == oid::kText);
  }
  if (value.actual_type() != use.type) return false;
  ASSIGN_OR_RETURN(out, values_.Pack(value));
  const auto same = [](const RowColumn& a, const RowColumn& b) { return a.type == b.type && a.name == b.name; };
  return use.type.oid != oid::kRecord || !value.shape || std::ranges::equal(use.columns, value.shape->columns, same);
}

StatusOr<bool> PlFrame::ReadAll(const CompiledStatement& compiled, RoutineQuery& out) const {
  out.parameters.clear();
  for (const VariableUse& use : compiled.routines.variables) {
    if (const PlValue& value = variables_[use.variable]; !value.is_row && value.type == use.type && use.field.empty()) {
      out.parameters.push_back(value.scalar);
      continue;
    }
    ASSIGN_OR_RETURN(const bool fits, Read(use, out.parameters.emplace_back()));
    if (!fits) return false;
  }
  return true;
}

Status PlFrame::Compile(int query) {
  PlCode::Site& site = code_.sites[query];
  const PlQuery& written = code_.program.queries[query];
  const auto* const cursor = std::get_if<ParsedDeclareCursor>(&written.parsed->node);
  const Source source(*this, query);
  const CompiledStatementPtr before = site.plan.compiled;
  const Status status = sql_.Prepare(cursor != nullptr ? cursor->query : written.parsed, &source, {}, site.plan);
  if (const CompiledStatementPtr& compiled = site.plan.compiled; compiled != before) {
    site.result = ShapeOfResult(compiled->result);
    const auto& expressions = compiled->expressions;
    site.expression =
        expressions && expressions->size() == 1 && !compiled->routines.calls ? expressions->front().get() : nullptr;
  }
  if (status.ok() || code_.routine->language == RoutineLanguage::kSql) return status;
  return WithContext(status, (written.is_expression ? "SQL expression \"" : "SQL statement \"") + written.text + "\"");
}

Status PlFrame::Prepare(int query, RoutineQuery& out) {
  RoutinePlan& plan = code_.sites[query].plan;
  if (!sql_.IsChecked(plan)) RETURN_IF_ERROR(Compile(query));
  ASSIGN_OR_RETURN(bool fits, ReadAll(*plan.compiled, out));
  if (!fits) {
    plan = {};
    RETURN_IF_ERROR(Compile(query));
    ASSIGN_OR_RETURN(fits, ReadAll(*plan.compiled, out));
    if (!fits) return InternalError("the variables of a statement changed while it was compiled");
  }
  out.compiled = plan.compiled;
  out.is_volatile = code_.routine->volatility == Volatility::kVolatile;
  return out.compiled->cursor.empty() ? OkStatus() : AddCursorKey(query, out);
}

// WHERE CURRENT OF: the key takes the parameters that no variable has.
Status PlFrame::AddCursorKey(int query, RoutineQuery& out) {
  CompiledStatement named;
  named.cursor = out.compiled->cursor;
  named.cursor_target = out.compiled->cursor_target;
  const int variable =
      query == kPlNone ? kPlNone : code_.program.Find(code_.program.queries[query].scope, {&named.cursor, 1}).variable;
  if (variable != kPlNone && variables_[variable].type.oid == oid::kRefcursor && !variables_[variable].is_null())
    named.cursor = variables_[variable].scalar.as_bytes();
  ASSIGN_OR_RETURN(const std::vector<Datum> key,
                   sql_.parts().current_row.AddKey(named, {}, sql_.parts().transaction.key_moves.get()));
  const std::vector<VariableUse>& uses = out.compiled->routines.variables;
  size_t at = uses.empty() ? out.parameters.size() : 0;
  while (at < uses.size() && uses[at].slot == at) ++at;
  out.parameters.insert(out.parameters.begin() + at, key.begin(), key.end());
  return OkStatus();
}

Status PlFrame::PrepareDynamic(const std::shared_ptr<const ParsedStatement>& parsed, std::span<const PlValue> arguments,
                               RoutineQuery& out) {
  std::vector<Oid> types;
  for (const PlValue& argument : arguments) {
    types.push_back(argument.actual_type().oid);
    ASSIGN_OR_RETURN(out.parameters.emplace_back(), values_.Pack(argument));
  }
  if (size_t(parsed->parameter_count) > types.size() && !std::holds_alternative<ParsedPrepare>(parsed->node))
    return {Code::kNotFound, "42P02", "there is no parameter $" + std::to_string(parsed->parameter_count)};
  const auto* const cursor = std::get_if<ParsedDeclareCursor>(&parsed->node);
  const bool is_query_of_cursor = cursor != nullptr && cursor->name == kDynamicCursor;
  const bool is_shared =
      !is_query_of_cursor &&
      (trigger_ == nullptr || (trigger_->trigger->old_table.empty() && trigger_->trigger->new_table.empty()));
  const Source source(*this, kPlNone);
  RoutinePlan plan;
  const Status status =
      sql_.Prepare(is_query_of_cursor ? cursor->query : parsed, is_shared ? nullptr : &source, types, plan);
  if (!status.ok()) return WithContext(status, "SQL statement \"" + *parsed->source + "\"");
  out.compiled = plan.compiled;
  out.is_volatile = code_.routine->volatility == Volatility::kVolatile;
  return out.compiled->cursor.empty() ? OkStatus() : AddCursorKey(kPlNone, out);
}

std::string PlFrame::RunningContext() const {
  if (running_ == nullptr || running_->runs_loop || code_.routine->language == RoutineLanguage::kSql) return "";
  if (running_query_ == kPlNone) return "SQL statement \"" + running_->compiled->text + "\"";
  const PlQuery& query = code_.program.queries[running_query_];
  if (!query.is_expression) return "SQL statement \"" + query.text + "\"";
  return running_->compiled->expressions ? "" : "SQL expression \"" + query.text + "\"";
}

StatusOr<uint64_t> PlFrame::Run(int query, RoutineQuery& prepared, RoutineSql::TakeRow take) {
  const Source source(*this, query);
  prepared.variables = &source;
  running_ = &prepared;
  running_query_ = query;
  StatusOr<uint64_t> count = sql_.Run(prepared, take);
  if (!count.ok()) count = WithContext(count.status(), RunningContext());
  running_ = nullptr;
  prepared.variables = nullptr;
  return count;
}

Status PlFrame::EvaluateDatum(int query, Datum& value, Type& type) {
  RoutineQuery prepared;
  RETURN_IF_ERROR(Prepare(query, prepared));
  const std::vector<ResultColumn>& columns = prepared.compiled->result;
  if (columns.size() != 1)
    return {Code::kInvalidArgument, "42601", "query returned " + std::to_string(columns.size()) + " columns"};
  type = {columns[0].type.oid, columns[0].type.typmod};
  if (const Expr* const expression = code_.sites[query].expression) {
    RETURN_IF_ERROR(EvaluateExpression(*expression, sql_.parts().state.eval, prepared.parameters, &value));
    if (value.borrows()) value = value.Owned();
    return OkStatus();
  }
  prepared.rows_max = 2;
  const auto take = [&](std::span<const Datum> row) {
    value = row[0].Owned();
    return OkStatus();
  };
  ASSIGN_OR_RETURN(const uint64_t count, Run(query, prepared, take));
  return count > 1 ? Status(Code::kInvalidArgument, "21000", "query returned more than one row") : OkStatus();
}

StatusOr<PlValue> PlFrame::Evaluate(int query) {
  if (const int variable = code_.sites[query].variable; variable != kPlNone) return variables_[variable];
  Datum value;
  Type type;
  RETURN_IF_ERROR(EvaluateDatum(query, value, type));
  return values_.Unpack(value, type);
}

StatusOr<Datum> PlFrame::EvaluateAs(int query, Type type) {
  if (const int variable = code_.sites[query].variable; variable != kPlNone)
    return values_.As(variables_[variable], type);
  Datum value;
  Type actual;
  RETURN_IF_ERROR(EvaluateDatum(query, value, actual));
  if (actual != type) RETURN_IF_ERROR(sql_.Convert(value, actual, type));
  return value;
}

StatusOr<std::optional<std::string>> PlFrame::EvaluateText(int query) {
  Datum value;
  Type type;
  RETURN_IF_ERROR(EvaluateDatum(query, value, type));
  if (value.is_null()) return std::optional<std::string>();
  ASSIGN_OR_RETURN(std::string text, FormatBounded(type.oid, value, sql_.parts().state.eval.format));
  return std::optional(std::move(text));
}

}  // namespace orrery::sql
