#include "sql/binder/routines/stored_body.h"

#include <absl/strings/match.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/binder/routine_binding.h"
#include "orrery/sql/catalog/stored_statements.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {
namespace {

// Consumes the statement. `keys` receives the primary keys that its GROUP BY clauses rely on.
StatusOr<std::string> StatementByIds(const BinderOptions& options, const runtime::Context& context,
                                     ParsedStatement& statement, std::vector<UsedColumn>& keys) {
  QueryNotes notes;
  StatementBinder binder(options, context, "", {}, 0);
  BindMode& mode = binder.context().mode();
  mode.notes = &notes;
  mode.keeps = true;
  mode.places = mode.folds = false;
  RETURN_IF_ERROR(binder.Statement(statement).status());
  RETURN_IF_ERROR(notes.WriteInto(statement.node));
  ASSIGN_OR_RETURN(std::string sql, WriteStoredStatement(statement.node, LookupIn(context, options.catalog)));
  for (const CatalogReader::Dependency& need : notes.Needs())
    if (std::ranges::count(need.columns, kPrimaryKeyPart) > 0)
      keys.push_back({Oid(need.needed.value()), kPrimaryKeyPart});

  StatementBinder reader(options, context, "", {}, 0);
  reader.context().mode().keeps = true;
  statement.by_ids = std::make_shared<const std::string>(sql);
  RETURN_IF_ERROR(reader.Statement(statement).status());
  return sql;
}

}  // namespace

Status StoreBodyByIds(const BinderOptions& options, const runtime::Context& context, RoutineDescriptor& routine) {
  ASSIGN_OR_RETURN(const PlProgram program, ParseRoutine(routine, options.format.dialect));
  std::vector<std::string> statements;
  std::vector<UsedColumn> keys;
  std::set<Oid> needs;
  for (const PlQuery& query : program.queries) {
    auto& own = const_cast<ParsedStatement&>(*query.parsed);  // `program` is not shared
    const StatusOr<std::string> sql = StatementByIds(options, context, own, keys);
    const Status& status = sql.status();
    if (status.sqlstate().starts_with("42") || status.code() == Code::kUnimplemented ||
        status.code() == Code::kInternal)
      return OkStatus();
    RETURN_IF_ERROR(status);
    const bool is_return = absl::EqualsIgnoreCase(routine.body.substr(own.begin, 6), "return") &&
                           std::get<ParsedSelectPtr>(own.node)->targets.size() == 1;
    statements.push_back(*sql + std::string(is_return ? kWrittenAsReturn : ""));
    for (const DescriptorId id : RelationsNamedBy(*sql)) needs.insert(Oid(id.value()));
    for (const Oid id : RoutinesNamedBy(*sql)) needs.insert(id);
    for (const Oid id : TypesNamedBy(*sql)) needs.insert(id);
  }
  routine.statements = std::move(statements);
  routine.needs.assign(needs.lower_bound(kFirstUserOid), needs.end());
  routine.columns = std::move(keys);
  return OkStatus();
}

}  // namespace orrery::sql
