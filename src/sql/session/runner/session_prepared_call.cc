#include "sql/session/runner/session_prepared_call.h"

#include <memory>
#include <string>
#include <utility>

#include "sql/session/portals/session_parts.h"

namespace orrery::sql {

StatusOr<Session::PreparedCall> Session::PreparedCall::Of(Session& session, const ParsedExecute& execute) {
  const auto it = session.statements_.find(execute.name);
  if (it == session.statements_.end())
    return Status(Code::kNotFound, "26000", "prepared statement \"" + execute.name + "\" does not exist");
  RETURN_IF_ERROR(session.Revalidate(it->second.compiled));
  PreparedCall call;
  call.compiled_ = it->second.compiled;
  const std::vector<Type>& types = call.compiled_->parameter_types;
  if (execute.arguments.size() != types.size()) {
    return Status(Code::kInvalidArgument, "42601",
                  "wrong number of parameters for prepared statement \"" + execute.name + "\"")
        .WithDetail("Expected " + std::to_string(types.size()) + " parameters but got " +
                    std::to_string(execute.arguments.size()) + ".");
  }
  Binder binder({.functions = session.Functions(),
                 .catalog = session.Catalog(),
                 .format = session.eval_.format,
                 .collation = session.names_.collation()});
  for (size_t i = 0; i < types.size(); ++i) {
    ASSIGN_OR_RETURN(const ExprPtr expr, binder.BindExpression(session.context_, *execute.arguments[i], types[i]));
    ASSIGN_OR_RETURN(const Datum value, EvaluateConstant(session.eval_, *expr));
    call.parameters_.push_back(value.Owned());
  }
  return call;
}

const ParsedExecute* Session::PreparedCall::InTableAs(const ParsedStatement& statement) {
  const auto* const view = std::get_if<ViewStatementPtr>(&statement.node);
  const auto* const create = view != nullptr ? std::get_if<CreateTableAs>(&(*view)->what) : nullptr;
  return create != nullptr && create->execute ? &*create->execute : nullptr;
}

StatusOr<ParsedStatement> Session::PreparedCall::SubstituteIn(const ParsedStatement& table_as) const {
  if (!compiled_->parsed || !std::holds_alternative<ParsedSelectPtr>(compiled_->parsed->node))
    return Status(Code::kInvalidArgument, "42809", "prepared statement is not a SELECT");
  if (!compiled_->as_of.empty()) return UnsupportedError("AS OF SYSTEM TIME in CREATE TABLE AS");
  // A tree cannot be copied, so the query is parsed again.
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> again, sql::Parse(compiled_->parsed->text()));
  if (again.size() != 1) return InternalError("a prepared statement is not one statement");
  auto* const prepare = std::get_if<ParsedPrepare>(&again[0].node);
  ParsedStatement out = std::move(prepare != nullptr ? const_cast<ParsedStatement&>(*prepare->statement) : again[0]);
  const ViewStatement& view = *std::get<ViewStatementPtr>(table_as.node);
  const auto& written = std::get<CreateTableAs>(view.what);
  CreateTableAs create{.table = written.table,
                       .on_commit = written.on_commit,
                       .if_not_exists = written.if_not_exists,
                       .columns = written.columns,
                       .options = written.options,
                       .query = std::move(std::get<ParsedSelectPtr>(out.node)),
                       .with_data = written.with_data};
  out.node = std::make_shared<const ViewStatement>(ViewStatement{view.command, std::move(create)});
  return out;
}

}  // namespace orrery::sql
