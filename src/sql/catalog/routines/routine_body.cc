#include "orrery/sql/catalog/routine_body.h"

#include <utility>

#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/types/oid.h"
#include "orrery/sql/types/overloads.h"

namespace orrery::sql {

StatusOr<PlProgram> ParseRoutineBody(const RoutineDescriptor& routine, Dialect dialect, PlBudget budget) {
  using Returns = PlSignature::Returns;
  const bool is_sql = routine.language == RoutineLanguage::kSql;
  PlSignature signature{.name = routine.name, .budget = std::move(budget), .by_ids = routine.statements};
  signature.dialect = dialect;
  for (const RoutineParameter& parameter : routine.parameters) {
    if (parameter.is_input() || !is_sql) signature.parameters.push_back(parameter.name);
    signature.has_outputs |= parameter.is_output();
  }
  if (routine.kind == RoutineKind::kProcedure) signature.returns = Returns::kProcedure;
  else if (routine.returns_set && !(is_sql && routine.result == oid::kVoid)) signature.returns = Returns::kSet;
  else if (routine.result != oid::kVoid && routine.result != oid::kEventTrigger) signature.returns = Returns::kValue;
  if (is_sql) return ParseSqlBody(routine.body, signature);
  signature.implicit = {"found", IsPolymorphicType(routine.result) ? "$0" : ""};
  if (routine.result == oid::kTrigger) {
    signature.implicit.insert(signature.implicit.end(),
                              {"new", "old", "tg_name", "tg_when", "tg_level", "tg_op", "tg_relid", "tg_relname",
                               "tg_table_name", "tg_table_schema", "tg_nargs", "tg_argv"});
  }
  if (routine.result == oid::kEventTrigger) signature.implicit.insert(signature.implicit.end(), {"tg_event", "tg_tag"});
  return ParsePlpgsql(routine.body, signature);
}

}  // namespace orrery::sql
