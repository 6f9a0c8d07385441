// What the server must know of a statement apart from running it: its tag, who handles it, and how it is counted,
// logged and audited. One table in statement_traits.cc has a row for each kind of statement, and a kind without a row
// does not compile. Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

enum class StatementClass : uint8_t {
  kBound,         // bound when it is prepared
  kSchemaChange,  // bound when it runs, as in PostgreSQL
  kUtility,       // run by the session as it is
};

// The label `kind` of the metrics.
enum class StatementKind : uint8_t { kSelect, kInsert, kUpdate, kDelete, kCopy, kSchema, kTransaction, kOther };
inline constexpr size_t kStatementKindCount = 8;

// The lowest value of log_statement that logs it.
enum class LoggedAt : uint8_t { kDdl, kMod, kAll };

// kByTables: only if it uses a table that is marked for auditing.
enum class AuditedAs : uint8_t { kByTables, kSetting, kRole, kSchema };

// What a schema change changes, which decides whether a fence on the database stops it.
enum class ChangeScope : uint8_t { kDefinitions, kRows, kCluster };

struct StatementTraits {
  std::string_view tag;  // as its command tag begins; it lives as long as the node
  StatementClass statement_class = StatementClass::kUtility;
  StatementKind kind = StatementKind::kOther;
  LoggedAt logged_at = LoggedAt::kAll;
  AuditedAs audited_as = AuditedAs::kByTables;
  ChangeScope scope = ChangeScope::kDefinitions;
  bool fires_event_triggers = false;
};

// EXPLAIN, PREPARE and EXECUTE have their own traits, not those of the statement that they name.
StatementTraits TraitsOf(const ParsedNode& node);

}  // namespace orrery::sql
