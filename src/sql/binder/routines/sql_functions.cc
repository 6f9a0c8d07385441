#include "sql/binder/routines/sql_functions.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/stored_statements.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/constant_text.h"
#include "orrery/sql/types/overloads.h"
#include "orrery/sql/types/system_columns.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/routines/stored_body.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

namespace {

constexpr size_t kInlinedDepthMax = 8;
constexpr int kInlinedCallsMax = 256;

// While it exists, names are those of the function's body.
class InlinedBody {
 public:
  InlinedBody(BindContext& context, const RoutineDescriptor& routine, const VariableSource& arguments)
      : context_(context),
        outer_(std::exchange(context.nesting().arguments, &arguments)),
        ctes_(std::exchange(context.nesting().ctes, nullptr)),
        places_(std::exchange(context.mode().places, false)),
        views_(context.nesting().views.size()) {
    if (!routine.statements.empty()) context.nesting().views.emplace_back();  // for relations by id
    context.nesting().inlined.push_back(routine.id);
    ++context.nesting().inlined_count;
  }
  ~InlinedBody() {
    context_.nesting().views.resize(views_);
    context_.nesting().inlined.pop_back();
    context_.nesting().arguments = outer_;
    context_.nesting().ctes = ctes_;
    context_.mode().places = places_;
  }
  InlinedBody(const InlinedBody&) = delete;
  InlinedBody& operator=(const InlinedBody&) = delete;

 private:
  BindContext& context_;
  const VariableSource* const outer_;
  CteFrame* const ctes_;
  const bool places_;
  const size_t views_;
};

// The only statement of a function that may be inlined here, in `program`; null otherwise.
const ParsedSelect* QueryToInline(BindContext& context, const RoutineDescriptor& routine, PlProgram& program) {
  const BindNesting& nesting = context.nesting();
  if (routine.language != RoutineLanguage::kSql || routine.security_definer || !routine.settings.empty())
    return nullptr;
  if (!context.mode().folds || context.mode().keeps || context.mode().notes != nullptr || routine.result == oid::kVoid)
    return nullptr;
  if (routine.grants && context.options().role == 0) return nullptr;  // only the call would check its privilege
  if (nesting.inlined.size() >= kInlinedDepthMax || nesting.inlined_count >= kInlinedCallsMax ||
      std::ranges::count(nesting.inlined, routine.id) > 0)
    return nullptr;
  if (routine.body.size() > kPlLargeBodyBytes) return nullptr;
  auto parsed = ParseRoutine(routine, context.options().format.dialect);
  if (!parsed.ok() || parsed->queries.size() != 1) return nullptr;
  program = std::move(*parsed);
  const auto* const select = std::get_if<ParsedSelectPtr>(&program.queries[0].parsed->node);
  return select == nullptr ? nullptr : select->get();
}

// The same query as it is stored, if it is stored by ids. This locks its tables. Null after an error, which the call
// will report.
const ParsedSelect* ResolvedQuery(const BindContext& context, PlProgram& program) {
  std::shared_ptr<const ParsedStatement>& parsed = program.queries[0].parsed;
  if (parsed->by_ids) {
    auto stored = ReadStoredStatement(*parsed->by_ids, LookupIn(context.runtime_context(), context.options().catalog));
    if (!stored.ok()) return nullptr;
    parsed = std::make_shared<ParsedStatement>(std::move(*stored));
  }
  return std::get<ParsedSelectPtr>(parsed->node).get();
}

bool ContainsQuery(const ParsedExprPtr& expr) {
  return expr && (expr->subquery || std::ranges::any_of(expr->args, ContainsQuery));
}

bool IsOneExpression(const ParsedSelect& select) {
  return select.targets.size() == 1 && select.from.empty() && select.ctes.empty() && !select.where && !select.having &&
         select.group_by.empty() && select.grouping_sets.empty() && select.order_by.empty() && !select.limit &&
         !select.offset && select.targets[0].expr->kind != ParsedExpr::Kind::kStar &&
         !ContainsQuery(select.targets[0].expr);
}

size_t CountNodes(const Expr& expr, const std::function<bool(const Expr&)>& counts) {
  size_t sum = counts(expr) ? 1 : 0;
  for (const ExprPtr& arg : expr.args) sum += arg ? CountNodes(*arg, counts) : 0;
  return sum;
}

bool MayHideNull(const Expr& expr) {
  if (expr.args.empty() || expr.kind == Expr::Kind::kNot) return false;
  return expr.kind == Expr::Kind::kCast ? expr.cast->domain != nullptr
                                        : expr.kind != Expr::Kind::kFunction || !expr.function->strict;
}

bool MayBeRepeated(const ExprPtr& arg) {
  constexpr size_t kNodesMax = 10;
  const auto is_call = [](const Expr& e) { return e.function != nullptr && e.function->oid >= kFirstUserOid; };
  return VolatilityOf(*arg) != Volatility::kVolatile && CountNodes(*arg, is_call) == 0 &&
         CountNodes(*arg, [](const Expr&) { return true; }) <= kNodesMax;
}

Status InRoutine(const Status& status, const std::string& where) {
  ErrorFields fields = status.fields();
  fields.position = 0;
  if (fields.where.empty()) fields.where = where;
  return status.WithFields(std::move(fields));
}

void RewriteConstant(size_t position, const BodyPiece& piece, const FormatContext& format, std::string& body) {
  const auto quoted = [](const std::string& text) { return "'" + absl::StrReplaceAll(text, {{"'", "''"}}) + "'"; };
  const std::string written = quoted(piece.written);
  if (position < body.size() && body.compare(position, written.size(), written) == 0)
    body.replace(position, written.size(), quoted(ConstantText(piece.type, piece.value, format)));
}

// For a body that has no stored form, and for nodes of older releases: rewrites the text so that it means the same
// under any settings, and after its tables have gained columns.
void FixMeaning(const RoutineUses& uses, bool has_tables, RoutineDescriptor& routine) {
  std::set<int, std::greater<>> positions;
  for (const auto& [position, schema] : uses.schemas) positions.insert(position);
  for (const auto& [position, piece] : uses.pieces) positions.insert(position);
  for (const int position : positions) {
    const auto at = size_t(position);
    if (at >= routine.body.size()) continue;
    if (const auto schema = uses.schemas.find(position); schema != uses.schemas.end()) {
      routine.body.insert(at, QuoteIdentifier(schema->second) + ".");
      continue;
    }
    const BodyPiece& piece = uses.pieces.at(position);
    if (piece.kind == BodyPiece::Kind::kParameter && has_tables && routine.body[at] != '$')
      routine.body.insert(at, QuoteIdentifier(routine.name) + ".");
    const Oid element = ElementTypeOf(piece.type);
    const TypeInfo* const type = FindType(element != oid::kInvalid ? element : piece.type);
    // Dates and times, and the ranges and rows that may contain them.
    if (type != nullptr && std::string_view("DRC").find(type->category) != std::string_view::npos)
      RewriteConstant(at, piece, FormatContext(), routine.body);
  }
}

StatusOr<PlProgram> ParseToCheck(const BindContext& context, const RoutineDescriptor& routine) {
  const RoutineUses* const uses = context.options().routine_uses;
  return ParseRoutine(routine, context.options().format.dialect, uses != nullptr ? uses->budget : nullptr);
}

Status CheckSqlBody(BindContext& context, RoutineDescriptor& routine) {
  ASSIGN_OR_RETURN(const PlProgram program, ParseToCheck(context, routine));
  std::vector<ExprPtr> values;
  std::vector<RowColumn> fields = ColumnsOfComposite(routine.result);
  for (const RoutineParameter& parameter : routine.parameters) {
    if (IsPolymorphicType(parameter.type))
      return routine.has_standard_body
                 ? context.Error("42P13", "SQL function with unquoted function body cannot have polymorphic arguments")
                 : OkStatus();
    if (parameter.is_input()) {
      auto value = New(Expr::Kind::kParameter, {parameter.type}, -1);
      value->index = uint32_t(values.size());
      values.push_back(std::move(value));
    }
    if (parameter.is_output() && routine.result == oid::kRecord) fields.push_back({parameter.name, {parameter.type}});
  }
  const SqlArguments arguments(program, values);
  RoutineUses uses;
  BinderOptions options = context.options();
  options.variables = &arguments;
  options.routine_uses = &uses;
  std::vector<ResultColumn> result;
  std::set<Oid> needs;
  bool has_tables = false;
  bool is_storable = true;
  for (const PlQuery& query : program.queries) {
    result.clear();
    const ParsedNode& node = query.parsed->node;
    is_storable =
        is_storable && (std::holds_alternative<ParsedSelectPtr>(node) || ClausesOfChange(node).table != nullptr);
    if (IsUtility(query.parsed->node) || IsSchemaChange(query.parsed->node)) {
      if (!routine.has_standard_body) continue;
      return context.Error("0A000", std::string(CommandName(query.parsed->node)) +
                                        " is not yet supported in unquoted SQL function body");
    }
    StatementBinder binder(options, context.runtime_context(), routine.body, {}, 0);
    binder.context().mode().keeps = true;
    ASSIGN_OR_RETURN(const BoundStatement bound, binder.Statement(*query.parsed));
    result = bound.result();
    has_tables = has_tables || !bound.uses.empty();
    for (const RequiredPrivilege& need : bound.privileges) {
      if (need.acting != 0 || !routine.has_standard_body) continue;
      needs.insert(Oid(need.object.value()));
      for (const uint32_t id : need.columns)
        if (NumberOfColumnId(id) > 0) routine.columns.push_back({Oid(need.object.value()), id});
    }
    needs.insert(bound.functions.begin(), bound.functions.end());
  }
  if (routine.result != oid::kVoid)
    RETURN_IF_ERROR(CheckSqlResult(options.functions, routine.result, fields, result).status());
  if (!routine.has_standard_body) return OkStatus();
  if (uses.needed_version >= 26) context.NeedVersion26();
  routine.needs.assign(needs.lower_bound(kFirstUserOid), needs.end());
  if (is_storable) RETURN_IF_ERROR(StoreBodyByIds(options, context.runtime_context(), routine));
  FixMeaning(uses, has_tables, routine);
  return OkStatus();
}

}  // namespace

StatusOr<VariableSource::Match> SqlArguments::Find(std::span<const std::string> name) const {
  const PlProgram::Found found = program_.Find(int(program_.names.size()) - 1, name);
  if (found.variable == kPlNone) return Match();
  return Match{.parts = found.parts, .value = values_[found.variable]};
}

ExprPtr InlineCall(BindContext& context, ExpressionBinder& expressions, const RoutineCall& call,
                   const std::vector<ExprPtr>& args) {
  const RoutineDescriptor& routine = *call.routine;
  PlProgram program;
  const ParsedSelect* select = QueryToInline(context, routine, program);
  if (select == nullptr || !IsOneExpression(*select) || RepresentedAs(call.scalar.result) == oid::kRecord)
    return nullptr;
  select = ResolvedQuery(context, program);
  if (select == nullptr) return nullptr;
  // The body is bound over columns that stand for the arguments, so that their uses can be counted.
  std::vector<ExprPtr> columns;
  for (const ExprPtr& arg : args)
    columns.push_back(MakeColumn(context.NewColumn(), {arg->type.oid, -1, arg->type.collation}, ""));
  const SqlArguments arguments(program, columns);
  const InlinedBody inside(context, routine, arguments);
  auto body = expressions.Bind(*select->targets[0].expr, Scope());
  if (body.ok()) body = expressions.coercer().Coerce(*body, {call.scalar.result}, CastContext::kAssignment);
  if (!body.ok() || VolatilityOf(**body) > routine.volatility) return nullptr;  // the call reports any error
  if (routine.strict && CountNodes(**body, MayHideNull) > 0) return nullptr;
  for (size_t i = 0; i < args.size(); ++i) {
    const size_t count = CountNodes(**body, [&](const Expr& e) { return e.column == columns[i]->column; });
    if (HasSet(*args[i]) || (count == 0 && routine.strict) || (count > 1 && !MayBeRepeated(args[i]))) return nullptr;
  }
  const std::function<ExprPtr(const ExprPtr&)> substituted = [&](const ExprPtr& e) -> ExprPtr {
    if (e->kind != Expr::Kind::kColumn) return BeginningAt(MapChildren(e, substituted), -1);
    const ExprPtr& arg = args[e->column - columns[0]->column];
    return arg->type.oid == e->type.oid ? arg : Represented(arg, e->type.oid);
  };
  context.required().Call(call.scalar);
  const ExprPtr out = substituted(*body);
  return out->type.typmod < 0 ? out : WithoutModifier(out);
}

std::optional<Output> InlineQuery(BindContext& context, const RoutineCall& call, const std::vector<ExprPtr>& args,
                                  const BindQuery& bind) {
  const RoutineDescriptor& routine = *call.routine;
  // In a view or policy, the query would be checked against the wrong role.
  const bool is_in_stored = context.is_in_stored_query();
  if (!routine.returns_set || routine.strict || routine.volatility == Volatility::kVolatile || is_in_stored)
    return std::nullopt;
  const auto is_fixed = [](const ExprPtr& arg) {
    return MayBeRepeated(arg) && CountNodes(*arg, [](const Expr& e) { return e.kind == Expr::Kind::kColumn; }) == 0;
  };
  const std::vector<RowColumn> columns = call.outputs.empty() ? ColumnsOfComposite(call.scalar.result) : call.outputs;
  PlProgram program;
  const ParsedSelect* select = QueryToInline(context, routine, program);
  if (select == nullptr || columns.empty() || !select->locking.empty() || !std::ranges::all_of(args, is_fixed))
    return std::nullopt;
  select = ResolvedQuery(context, program);
  if (select == nullptr) return std::nullopt;
  const SqlArguments arguments(program, args);
  const InlinedBody inside(context, routine, arguments);
  const BindNesting before = context.nesting();
  auto output = bind(*select);
  if (!output.ok()) context.nesting() = before;
  const auto same = [](const ResultColumn& a, const RowColumn& b) {
    if (a.type.collation != b.type.collation) return false;  // the caller sees the declared one
    return a.type.oid == b.type.oid && (b.type.typmod < 0 || a.type.typmod == b.type.typmod);
  };
  if (!output.ok() || !std::ranges::equal(output->result, columns, same)) return std::nullopt;
  for (size_t i = 0; i < columns.size(); ++i) output->result[i] = {columns[i].name, output->result[i].type};
  return std::move(*output);
}

Status CheckBody(BindContext& context, RoutineDescriptor& routine) {
  if (routine.language == RoutineLanguage::kSql)
    return InRoutine(CheckSqlBody(context, routine), "SQL function \"" + routine.name + "\"");
  ASSIGN_OR_RETURN(const PlProgram program, ParseToCheck(context, routine));
  for (const PlVariable& variable : program.variables) {
    if (variable.typing == PlVariable::Typing::kGiven) continue;
    if (variable.typing == PlVariable::Typing::kOfColumn &&
        program.Find(variable.scope, variable.type.names).parts == variable.type.names.size())
      continue;
    const Status status =
        BindVariableType(context.options(), context.runtime_context(), variable, context.uses()).status();
    RETURN_IF_ERROR(InRoutine(status, "compilation of PL/pgSQL function \"" + routine.name + "\" near line " +
                                          std::to_string(variable.line)));
  }
  return OkStatus();
}

}  // namespace orrery::sql
