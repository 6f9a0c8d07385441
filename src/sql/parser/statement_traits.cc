#include "orrery/sql/parser/statement_traits.h"

#include <variant>

#include "orrery/sql/parser/parsed_grants.h"
#include "orrery/sql/parser/parsed_merge.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parsed_replication.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parsed_routines.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parsed_statistics.h"
#include "orrery/sql/parser/parsed_types.h"
#include "orrery/sql/parser/parsed_views.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::sql {
namespace {

using enum StatementClass;
using enum StatementKind;

// ---- The kinds of rows.

StatementTraits Utility(std::string_view tag, StatementKind kind = kOther) { return {tag, kUtility, kind}; }
StatementTraits Query(std::string_view tag, StatementKind kind = kOther) { return {tag, kBound, kind}; }
StatementTraits DataChange(std::string_view tag, StatementKind kind) { return {tag, kBound, kind, LoggedAt::kMod}; }

// The nodes for several commands tell them apart by their tags, which name the action first and the object last.
bool Defines(std::string_view tag) {
  return tag.starts_with("CREATE ") || tag.starts_with("ALTER ") || tag.starts_with("DROP ");
}

StatementTraits Definition(std::string_view tag, AuditedAs audited_as = AuditedAs::kSchema) {
  const bool is_shared = tag.ends_with(" DATABASE") || tag.ends_with(" ROLE");
  return {.tag = tag,
          .statement_class = kSchemaChange,
          .kind = Defines(tag) ? kSchema : kOther,
          .logged_at = LoggedAt::kDdl,
          .audited_as = audited_as,
          .scope = is_shared ? ChangeScope::kCluster : ChangeScope::kDefinitions,
          .fires_event_triggers = !is_shared && !tag.ends_with(" EVENT TRIGGER") && tag != "REASSIGN OWNED"};
}

// A definition that the session changes by other means than the binder's.
StatementTraits UtilityDefinition(std::string_view tag, AuditedAs audited_as) {
  return {tag, kUtility, Defines(tag) ? kSchema : kOther, LoggedAt::kDdl, audited_as};
}

// ---- The table.

StatementTraits Row(const ParsedSelectPtr&) { return Query("SELECT", kSelect); }
StatementTraits Row(const ParsedExplain&) { return Query("EXPLAIN"); }
StatementTraits Row(const ParsedUnsupported&) { return Query(""); }
StatementTraits Row(const ParsedInsert&) { return DataChange("INSERT", kInsert); }
StatementTraits Row(const ParsedUpdate&) { return DataChange("UPDATE", kUpdate); }
StatementTraits Row(const ParsedDelete&) { return DataChange("DELETE", kDelete); }
StatementTraits Row(const MergeStatementPtr& merge) { return DataChange(merge->command, kOther); }
StatementTraits Row(const ParsedCopy& copy) { return copy.from ? DataChange("COPY", kCopy) : Query("COPY", kCopy); }

StatementTraits Row(const ParsedCreateTable&) { return Definition("CREATE TABLE"); }
StatementTraits Row(const ParsedDropTable&) { return Definition("DROP TABLE"); }
StatementTraits Row(const ParsedAlterTable& alter) { return Definition(alter.command); }
StatementTraits Row(const ParsedCreateIndex&) { return Definition("CREATE INDEX"); }
StatementTraits Row(const ParsedDropIndex&) { return Definition("DROP INDEX"); }
StatementTraits Row(const ParsedAlterIndex&) { return Definition("ALTER INDEX"); }
StatementTraits Row(const ParsedCreateSequence&) { return Definition("CREATE SEQUENCE"); }
StatementTraits Row(const ParsedAlterSequence&) { return Definition("ALTER SEQUENCE"); }
StatementTraits Row(const ParsedDropSequence&) { return Definition("DROP SEQUENCE"); }
StatementTraits Row(const ViewStatementPtr& view) { return Definition(view->command); }
StatementTraits Row(const TypeStatementPtr& type) { return Definition(type->command); }
StatementTraits Row(const ReplicationStatementPtr& replication) { return Definition(replication->command); }
StatementTraits Row(const StatisticsStatementPtr& statistics) { return Definition(statistics->command); }
StatementTraits Row(const RoleStatementPtr& role) { return Definition(role->command, AuditedAs::kRole); }
StatementTraits Row(const GrantStatementPtr& grant) { return Definition(grant->command, AuditedAs::kRole); }
StatementTraits Row(const NameStatementPtr& name) { return Definition(name->command); }
StatementTraits Row(const ParsedRename& rename) {
  return Definition(rename.kind == ParsedRename::Kind::kIndex ? "ALTER INDEX" : "ALTER TABLE");
}
StatementTraits Row(const ParsedTruncate&) {
  return {"TRUNCATE TABLE", kSchemaChange, kSchema, LoggedAt::kMod, AuditedAs::kSchema, ChangeScope::kRows};
}
StatementTraits Row(const ParsedReindex&) {
  return {"REINDEX", kSchemaChange, kOther, LoggedAt::kAll, AuditedAs::kSchema};
}
StatementTraits Row(const RoutineStatementPtr& routine) {
  if (std::holds_alternative<CallProcedure>(routine->action)) return Query(routine->command);
  if (std::holds_alternative<DoBlock>(routine->action)) return Utility(routine->command);
  if (std::holds_alternative<AlterLargeObjects>(routine->action))
    return UtilityDefinition(routine->command, AuditedAs::kRole);
  return Definition(routine->command);
}
StatementTraits Row(const SessionStatementPtr& statement) {
  const std::string_view tag = statement->command;
  if (tag.ends_with(" EXTENSION")) return UtilityDefinition(tag, AuditedAs::kSchema);
  return Defines(tag) ? UtilityDefinition(tag, AuditedAs::kByTables) : Utility(tag);
}

StatementTraits Row(const ParsedShow&) { return Utility("SHOW"); }
StatementTraits Row(const ParsedPrepare&) { return Utility("PREPARE"); }
StatementTraits Row(const ParsedExecute&) { return Utility("EXECUTE"); }
StatementTraits Row(const ParsedDeallocate& d) { return Utility(d.name.empty() ? "DEALLOCATE ALL" : "DEALLOCATE"); }
StatementTraits Row(const ParsedDeclareCursor&) { return Utility("DECLARE CURSOR"); }
StatementTraits Row(const ParsedFetch& fetch) { return Utility(fetch.move ? "MOVE" : "FETCH"); }
StatementTraits Row(const ParsedClose& c) { return Utility(c.cursor.empty() ? "CLOSE CURSOR ALL" : "CLOSE CURSOR"); }
StatementTraits Row(const ParsedVacuum& vacuum) { return Utility(vacuum.is_vacuum ? "VACUUM" : "ANALYZE"); }
StatementTraits Row(const ParsedCheckpoint&) { return Utility("CHECKPOINT"); }
StatementTraits Row(const ParsedSetConstraints&) { return Utility("SET CONSTRAINTS"); }
StatementTraits Row(const ParsedSet& set) {
  const bool resets = set.kind == ParsedSet::Kind::kReset || set.kind == ParsedSet::Kind::kResetAll;
  return {.tag = resets ? "RESET" : "SET", .audited_as = AuditedAs::kSetting};
}
StatementTraits Row(const ParsedTransaction& transaction) {
  using enum ParsedTransaction::Kind;
  switch (transaction.kind) {
    case kBegin: return Utility(transaction.start_transaction ? "START TRANSACTION" : "BEGIN", kTransaction);
    case kCommit: return Utility("COMMIT", kTransaction);
    case kSavepoint: return Utility("SAVEPOINT", kTransaction);
    case kRelease: return Utility("RELEASE", kTransaction);
    case kPrepare: return Utility("PREPARE TRANSACTION");
    case kCommitPrepared: return Utility("COMMIT PREPARED");
    case kRollbackPrepared: return Utility("ROLLBACK PREPARED");
    default: return Utility("ROLLBACK", kTransaction);
  }
}
StatementTraits Row(const ParsedDiscard& discard) {
  switch (discard.kind) {
    case ParsedDiscard::Kind::kAll: return Utility("DISCARD ALL");
    case ParsedDiscard::Kind::kPlans: return Utility("DISCARD PLANS");
    case ParsedDiscard::Kind::kSequences: return Utility("DISCARD SEQUENCES");
    case ParsedDiscard::Kind::kTemp: return Utility("DISCARD TEMP");
  }
  return Utility("DISCARD");
}

}  // namespace

StatementTraits TraitsOf(const ParsedNode& node) {
  return std::visit([](const auto& statement) { return Row(statement); }, node);
}

std::string_view CommandName(const ParsedNode& node) { return TraitsOf(node).tag; }

}  // namespace orrery::sql
