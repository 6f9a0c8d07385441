#include "cache/namespace_maker.h"

#include <utility>

#include "orrery/cache/namespace_sql.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::cache {
namespace {

constexpr std::string_view kNeedOfTables = "TABLE";  // no SQLSTATE is so
constexpr Duration kOthersWork = 10ms;
constexpr int kMakingsMax = 1000;     // others may be quicker, on other nodes; what they have made shows a little later
constexpr size_t kNameBytesMax = 50;  // longer ones leave no room for the second table's

StatusOr<bool> HasTables(const runtime::Context& context, Connection& connection, const TableShape& wanted) {
  const auto table = connection.FindTable(context, wanted.database, wanted.schema, wanted.name);
  if (table.ok()) return wanted.is_absent || (*table)->has_types;
  return table.status().sqlstate() == "42P01" ? StatusOr<bool>(false) : table.status();
}

// Who may use the namespace may use what lies in the new table.
StatusOr<std::string> SameGrants(const runtime::Context& context, SqlLink& link, const TableShape& table) {
  const std::string text =
      "SELECT CASE grantee WHEN 'PUBLIC' THEN 'PUBLIC' ELSE quote_ident(grantee) END, string_agg(privilege_type, ', ') "
      "FROM information_schema.role_table_grants WHERE table_schema = $1 AND table_name = $2 AND grantee <> "
      "current_user GROUP BY grantee ORDER BY grantee";
  const Parameter parameters[] = {{table.schema}, {table.name}};
  ASSIGN_OR_RETURN(const Rows* const rows, link.Run(context, text, parameters));
  std::string grants;
  for (size_t i = 0; i < rows->count(); ++i) {
    grants += "; GRANT " + std::string(rows->at(i, 1).value_or("")) + " ON " + table.items + " TO " +
              std::string(rows->at(i, 0).value_or(""));
  }
  return grants;
}

StatusOr<std::string> MakingSql(const runtime::Context& context, Connection& connection, SqlLink& link,
                                const TableShape& wanted) {
  if (!wanted.is_absent) {
    if (wanted.name.size() > kNameBytesMax)
      return Refusal("ERR the name of table \"" + wanted.name + "\" is too long to derive the name of its items table");
    ASSIGN_OR_RETURN(const std::string grants, SameGrants(context, link, wanted));
    return ItemsSql(wanted.from, wanted.value_type) + "; ALTER TABLE " + wanted.from + " ADD COLUMN type text" + grants;
  }
  ASSIGN_OR_RETURN(const bool has_schema, connection.HasSchema(context, wanted.database, wanted.schema));
  const std::string schema = sql::QuoteIdentifier(wanted.schema);
  return (has_schema ? "" : "CREATE SCHEMA " + schema + "; ") +
         NamespaceSql(schema + "." + sql::QuoteIdentifier(wanted.name), "bytea");
}

// Somebody else has made what was to be made, or is about to.
bool HasLostRace(const Status& status) {
  const std::string_view state = status.sqlstate();
  return SqlLink::WantsAnew(status) || state == "42P06" || state == "42P07" || state == "42701" || state == "23505";
}

Status WithAdvice(const Status& status, const TableShape& wanted) {
  if (status.sqlstate() != "42501") return status;
  const std::string schema = sql::QuoteIdentifier(wanted.schema);
  const std::string advice = wanted.is_absent
                                 ? ": the first key creates table " + schema + "." + sql::QuoteIdentifier(wanted.name) +
                                       ". Have a role that may create schemas write one, then GRANT USAGE ON SCHEMA " +
                                       schema + " and SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA " + schema
                                 : ": the first list, set or hash creates table " + wanted.items +
                                       ". Have the owner of " + wanted.from + " write one";
  return Refusal("NOPERM " + std::string(status.message()) + advice);
}

}  // namespace

Status NeedsTables(Call& call, const Target& target) {
  call.connection.Want(target.table);
  return {Code::kFailedPrecondition, kNeedOfTables, "the namespace is being created"};
}

bool IsNeedOfTables(const Status& status) { return status.sqlstate() == kNeedOfTables; }

Status MakeTables(const runtime::Context& context, Connection& connection, const TableShape& wanted) {
  ASSIGN_OR_RETURN(SqlLink* const link, connection.LinkTo(context, wanted.database));
  return MakeTables(context, connection, *link, wanted);
}

Status MakeTables(const runtime::Context& context, Connection& connection, SqlLink& link, const TableShape& wanted) {
  ServerState& state = connection.state();
  const std::string name = wanted.database + '\0' + wanted.schema + '\0' + wanted.name;  // it may have no ID yet
  const auto claim = [&] {
    const runtime::MutexLock lock(state.creation_mutex);
    return state.tables_in_creation.insert(name).second;
  };
  Status status;
  for (int i = 0; i < kMakingsMax; ++i) {
    while (!claim()) RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kOthersWork));
    const auto has_tables = HasTables(context, connection, wanted);
    status = has_tables.status();
    if (has_tables.ok() && !*has_tables) {
      const auto sql = MakingSql(context, connection, link, wanted);
      status = sql.ok() ? link.Say(context, *sql) : sql.status();
    }
    {
      const runtime::MutexLock lock(state.creation_mutex);
      state.tables_in_creation.erase(name);
    }
    if (status.ok() || !HasLostRace(status)) break;
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kOthersWork));
  }
  return WithAdvice(status, wanted);
}

}  // namespace orrery::cache
