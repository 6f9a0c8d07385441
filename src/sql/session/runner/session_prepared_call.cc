#include "sql/session/runner/session_prepared_call.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::sql {

const ParsedExecute* PreparedCall::InTableAs(const ParsedStatement& statement) {
  const auto* const view = std::get_if<ViewStatementPtr>(&statement.node);
  const auto* const create = view != nullptr ? std::get_if<CreateTableAs>(&(*view)->what) : nullptr;
  return create != nullptr && create->execute ? &*create->execute : nullptr;
}

StatusOr<ParsedStatement> PreparedCall::SubstituteIn(const ParsedStatement& table_as) const {
  if (!compiled_->parsed || !std::holds_alternative<ParsedSelectPtr>(compiled_->parsed->node))
    return Status(Code::kInvalidArgument, "42809", "prepared statement is not a SELECT");
  if (!compiled_->as_of.empty()) return UnsupportedError("AS OF SYSTEM TIME in CREATE TABLE AS");
  // A tree cannot be copied, so the query is parsed again.
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> again,
                   sql::Parse(compiled_->parsed->text(), {}, compiled_->parsed->dialect));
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
