#include "sql/session/routines/ddl_triggers.h"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/unlocked_lookup.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/parser/statement_traits.h"
#include "orrery/sql/types/array.h"
#include "sql/session/routines/routine_host.h"

namespace orrery::sql {

namespace {

// An object as event triggers see it.
struct DdlObject {
  Oid catalog = 0;
  std::string type, schema, name, identity;
  uint64_t version = 0;
};
using DdlObjects = std::map<Oid, DdlObject>;
constexpr Oid kOfPgClass = 1259, kOfPgType = 1247, kOfPgProc = 1255, kOfPgNamespace = 2615, kOfPgTrigger = 2620,
              kOfPgPolicy = 3256, kOfPgOperator = 2617;

DdlObject InSchema(Oid catalog, const char* type, const std::string& schema, const std::string& name,
                   uint64_t version) {
  const std::string shown = schema.starts_with("pg_temp") ? "pg_temp" : schema;
  return {catalog, type, shown, name, QuoteIdentifier(shown) + "." + QuoteIdentifier(name), version};
}

void AddDdlObjects(const TablePtr& table, DdlObjects& out) {
  constexpr const char* kKinds[] = {"table", "sequence", "view", "materialized view"};
  if (!table) return;
  const TableDescriptor& d = table->descriptor;
  const DdlObject own = out[Oid(d.id.value())] =
      InSchema(kOfPgClass, kKinds[int(d.kind)], table->schema_name, d.name, d.version);
  for (const Table::Index& index : table->indexes) {
    if (!index.descriptor.name.empty())
      out[Oid(index.descriptor.id.value())] = InSchema(kOfPgClass, "index", own.schema, index.descriptor.name, 0);
  }
  for (const TriggerDescriptor& trigger : d.triggers)
    out[trigger.oid] = {kOfPgTrigger, "trigger", "", "", QuoteIdentifier(trigger.name) + " on " + own.identity};
  for (const RuleDescriptor& rule : d.rules)
    out[rule.oid] = {kPgRewriteClass, "rule", "", "", QuoteIdentifier(rule.name) + " on " + own.identity};
  for (const PolicyDescriptor& policy : d.policies)
    out[Oid(policy.id.value())] = {kOfPgPolicy, "policy", "", "", QuoteIdentifier(policy.name) + " on " + own.identity};
}

void AddDdlObjects(const Access& access, DdlObjects& out) {
  for (const SchemaDescriptor& schema : access.schemas())
    out[Oid(schema.schema.value())] = {kOfPgNamespace, "schema", "", schema.name, QuoteIdentifier(schema.name),
                                       schema.owner};
  for (const TypeDescriptor& type : access.types()) {
    if (const auto* const schema = access.FindSchema(type.schema))
      out[Oid(type.id.value())] = InSchema(kOfPgType, "type", schema->name, type.name, type.version);
  }
  const RoutineText text(access, {});
  for (const RoutinePtr& routine : RoutinesOf(access)) {
    if (routine->kind <= RoutineKind::kOperator)
      out[routine->id] = {routine->is_callable() ? kOfPgProc : kOfPgOperator,
                          RoutineKindName(routine->kind),
                          text.SchemaOf(*routine),
                          "",
                          text.Signature(*routine),
                          routine->fingerprint};
  }
}

Datum TextOrNull(const std::string& text) { return text.empty() ? Datum() : Datum::Bytes(text); }

bool IsAbout(std::string_view tag, const DdlObject& object) {
  const std::string words = ToLower(tag);
  return words.find(" " + object.type) != std::string::npos || (words.ends_with("domain") && object.type == "type") ||
         (tag == "SELECT INTO" && object.type == "table");
}

// Finds what the statement has done by comparing the objects.
void DescribeEffects(const DdlObjects& before, const DdlObjects& after, EventTriggerCall& dropped,
                     EventTriggerCall& ended) {
  for (const auto& [oid, object] : before) {
    if (after.contains(oid)) continue;
    std::vector<Datum> address;
    for (const std::string& name : {object.schema, object.name})
      if (!name.empty()) address.push_back(Datum::Bytes(name));
    const bool is_original = IsAbout(dropped.tag, object);
    const bool is_part = object.type == "index" || object.type == "sequence" || object.schema.empty();
    dropped.rows.push_back({Datum::Int(object.catalog), Datum::Int(oid), Datum::Int(0), Datum::Bool(is_original),
                            Datum::Bool(!is_original && !is_part), Datum::Bool(object.schema == "pg_temp"),
                            Datum::Bytes(object.type), TextOrNull(object.schema), TextOrNull(object.name),
                            Datum::Bytes(object.identity), Array::OfList(oid::kText, address).Pack(),
                            Array::OfList(oid::kText, {}).Pack()});
  }
  if (ended.tag.starts_with("DROP")) return;
  for (const auto& [oid, object] : after) {
    const auto old = before.find(oid);
    const bool is_about = IsAbout(ended.tag, object);
    const bool is_altered =
        old != before.end() && (old->second.version != object.version || old->second.identity != object.identity);
    if (old != before.end() && (!is_about || !is_altered || ended.tag == "CREATE TABLE")) continue;
    std::string tag = "CREATE ";
    for (const char c : object.type) tag += c == ' ' ? c : char(c - 'a' + 'A');
    ended.rows.push_back({Datum::Int(object.catalog), Datum::Int(oid), Datum::Int(0),
                          Datum::Bytes(is_about ? ended.tag : tag), Datum::Bytes(object.type),
                          TextOrNull(object.schema), Datum::Bytes(object.identity), Datum::Bool(false)});
  }
}

// REINDEX changes no definition. It reports the indexes of the tables that it has rebuilt, or the one that it names.
void DescribeRebuilt(const ParsedReindex& reindex, const DdlObjects& rebuilt, EventTriggerCall& ended) {
  const auto is_named = [&](const auto& entry) { return entry.second.name == reindex.relation.name; };
  const bool is_one = reindex.kind == ParsedReindex::Kind::kIndex && std::ranges::any_of(rebuilt, is_named);
  for (const auto& entry : rebuilt) {
    const auto& [oid, object] = entry;
    if (object.type != "index" || (is_one && !is_named(entry))) continue;
    ended.rows.push_back({Datum::Int(object.catalog), Datum::Int(oid), Datum::Int(0), Datum::Bytes(ended.tag),
                          Datum::Bytes(object.type), TextOrNull(object.schema), Datum::Bytes(object.identity),
                          Datum::Bool(false)});
  }
}

}  // namespace

Status DdlTriggers::Fire(const EventTriggerCall& call) {
  if (state_.settings.Get("event_triggers") == "off") return OkStatus();
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  const DescriptorId database = catalog_.Get().database();
  std::map<std::string, Oid> functions;
  for (const RoutinePtr& trigger : RoutinesOf(*access)) {
    if (trigger->kind != RoutineKind::kEventTrigger || trigger->database != database || trigger->body != call.event)
      continue;
    const bool has_tag =
        trigger->attributes.empty() || std::ranges::count(trigger->attributes, "tag=" + std::string(call.tag)) > 0;
    if (has_tag && IsEnabled(trigger->firing, state_.settings)) functions[trigger->name] = trigger->function;
  }
  for (const auto& [name, function] : functions) RETURN_IF_ERROR(state_.routines->Fire(function, call));
  return OkStatus();
}

Status DdlTriggers::RunStatement(const CompiledStatement& statement, StatementHooks::Step change) {
  const std::string_view tag = statement.command;
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  const auto* const reindex = std::get_if<ParsedReindex>(&statement.parsed->node);
  const bool is_exempt = reindex != nullptr ? access->DialectOf(access->database_catalog()->database) == Dialect::k15
                                            : !TraitsOf(statement.parsed->node).fires_event_triggers;
  if (is_exempt || std::ranges::count(RoutinesOf(*access), RoutineKind::kEventTrigger, &RoutineDescriptor::kind) == 0)
    return change();
  RETURN_IF_ERROR(Fire({"ddl_command_start", tag}));
  const AccessPtr earlier = roles_.known();
  const size_t first_change = catalog_.Get().change_count();
  RETURN_IF_ERROR(change());
  DdlObjects before, after;
  ASSIGN_OR_RETURN(const Access* const later, roles_.Find());
  if (later != earlier.get()) {
    AddDdlObjects(*earlier, before);
    AddDdlObjects(*later, after);
  }
  std::map<DescriptorId, CatalogTxn::RelationChange> relations;
  for (const auto& step : catalog_.Get().ChangesSince(first_change))
    relations.try_emplace((step.before ? step.before : step.after)->id(), step).first->second.after = step.after;
  for (const auto& [id, relation] : relations) {
    AddDdlObjects(relation.before, before);
    AddDdlObjects(relation.after, after);
  }
  EventTriggerCall dropped{"sql_drop", tag};
  EventTriggerCall ended{"ddl_command_end", tag};
  if (reindex != nullptr) DescribeRebuilt(*reindex, after, ended);
  else DescribeEffects(before, after, dropped, ended);
  if (!dropped.rows.empty()) RETURN_IF_ERROR(Fire(dropped));
  return Fire(ended);
}

Status DdlTriggers::RunTruncate(const TruncateTablesCommand& command, StatementHooks::Step truncate) {
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  if (RoutinesOf(*access).empty()) return truncate();
  CompiledStatement statement;
  std::vector<TriggeredChange>& changes = statement.routines.changes;
  // A weaker lock would need an upgrade, in which two TRUNCATE statements would deadlock.
  const auto add = [&](const StatusOr<TablePtr>& locked) {
    if (!locked.ok() || !*locked) return locked.status();
    const auto is_same = [&](const TriggeredChange& other) { return other.table->id() == (*locked)->id(); };
    if (std::ranges::none_of(changes, is_same)) changes.push_back({*locked, TriggerEvent::kTruncate});
    return OkStatus();
  };
  CatalogTxn& catalog = catalog_.Get();
  for (const TableName& name : command.tables) {
    ASSIGN_OR_RETURN(const TableUse seen, FindUnlocked(state_.context, catalog, name.schema, name.name));
    if (seen.table && seen.table->is_sequence()) continue;  // the statement reports that it is not a table
    RETURN_IF_ERROR(add(catalog.LockTable(state_.context, name.schema, name.name, privilege::kTruncate)));
  }
  for (size_t i = 0; i < changes.size(); ++i) {
    const TablePtr table = changes[i].table;
    const auto is_only = [&](const TableName& name) { return name.only && name.name == table->name(); };
    for (const ChildTable& child : table->descriptor.children) {
      if (std::ranges::any_of(command.tables, is_only)) break;
      // The privilege on the parent covers its children.
      RETURN_IF_ERROR(add(catalog.LockTableById(state_.context, child.id, kRoleOid, privilege::kTruncate)));
    }
    if (!command.cascade) continue;
    for (const ReferenceDescriptor& reference : table->descriptor.referenced_by) {
      const RoleId role = roles_.acting();
      RETURN_IF_ERROR(add(catalog.LockTableById(state_.context, reference.child, role, privilege::kTruncate)));
    }
  }
  MemoryAccount memory = state_.NewStatementMemory();
  StatementHooks hooks(state_, transaction_, statement, memory);
  RETURN_IF_ERROR(hooks.Run(nullptr, truncate));
  std::ranges::reverse(changes);  // Finish takes them from the last to the first
  return hooks.Finish([] { return OkStatus(); });
}

}  // namespace orrery::sql
