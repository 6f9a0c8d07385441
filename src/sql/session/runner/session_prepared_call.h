// PreparedCall: a prepared statement with the values of its parameters, as EXECUTE and CREATE TABLE AS EXECUTE
// name it.
#pragma once

#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/parser/parsed_views.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

class PreparedCall {
 public:
  PreparedCall() = default;
  PreparedCall(CompiledStatementPtr compiled, std::vector<Datum> parameters)
      : compiled_(std::move(compiled)), parameters_(std::move(parameters)) {}

  // The EXECUTE of CREATE TABLE AS EXECUTE; null for other statements.
  static const ParsedExecute* InTableAs(const ParsedStatement& statement);

  const CompiledStatementPtr& compiled() const { return compiled_; }
  const std::vector<Datum>& parameters() const { return parameters_; }
  // `table_as` with the prepared query in the place of its EXECUTE. 42809 if that is no SELECT.
  StatusOr<ParsedStatement> SubstituteIn(const ParsedStatement& table_as) const;

 private:
  CompiledStatementPtr compiled_;
  std::vector<Datum> parameters_;
};

}  // namespace orrery::sql
