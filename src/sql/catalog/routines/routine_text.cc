#include "orrery/sql/catalog/routine_text.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/search_configurations.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/user_types.h"
#include "orrery/sql/types/version_22.h"

namespace orrery::sql {

namespace {

std::string RoutineLiteral(std::string_view text) {
  std::string out = "'";
  for (const char c : text) out.append(c == '\'' ? 2 : 1, c);
  return out + "'";
}

// search_path is a list of identifiers, each of which becomes a literal.
std::string SetClause(const std::string& setting) {
  const std::string name = setting.substr(0, setting.find('='));
  const std::string value = setting.substr(name.size() + 1);
  std::string out = " SET " + QuoteIdentifier(name) + " TO ";
  if (name != "search_path") return out + RoutineLiteral(value) + "\n";
  std::string item;
  bool is_quoted = false;
  for (size_t i = 0; i < value.size(); ++i) {
    if (value[i] == '"' && is_quoted && value[i + 1] == '"') item += value[i++];
    else if (value[i] == '"') is_quoted = !is_quoted;
    else if (!is_quoted && value[i] == ',') out += RoutineLiteral(std::exchange(item, "")) + ", ";
    else if (is_quoted || value[i] != ' ') item += value[i];
  }
  return out + RoutineLiteral(item) + "\n";
}

}  // namespace

std::string RoutineText::SchemaOf(const RoutineDescriptor& routine) const {
  const SchemaDescriptor* const schema = access_.FindSchema(routine.schema);
  return schema != nullptr ? schema->name : "pg_temp";
}

bool RoutineText::IsVisible(const RoutineDescriptor& routine) const {
  const auto place = [&](const RoutineDescriptor& one) { return std::ranges::find(path_, SchemaOf(one)); };
  if (place(routine) == path_.end()) return false;
  if (routine.kind == RoutineKind::kSearchConfiguration) {
    const auto found = SearchNames(access_, routine.database, path_).Find(kRegconfig, {&routine.name, 1}, kRoleOid);
    return found.ok() && *found == routine.id;
  }
  const std::vector<Oid> inputs = routine.InputTypes();
  const auto hides = [&](const Function* other) { return other->arguments == inputs && !IsLaterFunction(*other); };
  if (functions_ != nullptr && std::ranges::any_of(functions_->Overloads(routine.name), hides)) return false;
  const auto& all = access_.descriptor().routines;
  return !all || std::ranges::none_of(all->Named(routine.name), [&](const RoutinePtr& other) {
    return other->database == routine.database && other->kind <= RoutineKind::kOperator &&
           place(*other) < place(routine) && other->InputTypes() == inputs;
  });
}

std::string RoutineText::Name(const RoutineDescriptor& routine) const {
  const std::string name = routine.kind == RoutineKind::kOperator ? routine.name : QuoteIdentifier(routine.name);
  return !routine.schema || IsVisible(routine) ? name : QuoteIdentifier(SchemaOf(routine)) + "." + name;
}

std::string RoutineText::TypeText(Oid type) const {
  const UserType* const made = FindUserType(type);
  if (made == nullptr) {
    const std::string name(TypeName(type));
    const auto has = [&](const ExtensionType& brought) { return brought.has(type); };
    return show_ && std::ranges::any_of(ExtensionTypes(), has) ? show_("NULL::" + name).substr(sizeof("NULL::") - 1)
                                                               : name;
  }
  const bool is_visible = std::ranges::count(path_, made->schema) > 0;
  return (is_visible ? "" : QuoteIdentifier(made->schema) + ".") + QuoteIdentifier(made->name) +
         (made->info.oid == type ? "" : "[]");
}

std::string RoutineText::Signature(const RoutineDescriptor& routine) const {
  std::string types = routine.kind == RoutineKind::kOperator && routine.parameters.size() == 1 ? "NONE" : "";
  for (const Oid type : routine.InputTypes()) types += (types.empty() ? "" : ",") + TypeText(type);
  return Name(routine) + "(" + types + ")";
}

std::string RoutineText::Described(const RoutineDescriptor& routine) const {
  switch (routine.kind) {
    case RoutineKind::kCast:
      return "cast from " + TypeText(routine.parameters[0].type) + " to " + TypeText(routine.result);
    case RoutineKind::kEventTrigger: return "event trigger " + routine.name;
    case RoutineKind::kSearchConfiguration: return "text search configuration " + Name(routine);
    case RoutineKind::kRowType: return "type " + TypeText(routine.id);
    case RoutineKind::kOperator: return "operator " + Signature(routine);
    default: return "function " + Signature(routine);
  }
}

std::string RoutineText::Arguments(const RoutineDescriptor& routine, Defaults defaults) const {
  constexpr const char* kModes[] = {"IN ", "OUT ", "INOUT ", "VARIADIC "};
  std::string out;
  for (const RoutineParameter& parameter : routine.parameters) {
    if (parameter.mode >= ParameterMode::kTable) continue;
    if (!out.empty()) out += ", ";
    if (parameter.mode != ParameterMode::kIn || routine.kind == RoutineKind::kProcedure)
      out += kModes[int(parameter.mode)];
    if (!parameter.name.empty()) out += QuoteIdentifier(parameter.name) + " ";
    out += TypeText(parameter.type);
    if (defaults == Defaults::kShown && !parameter.default_sql.empty())
      out += " DEFAULT " + show_(parameter.default_sql);
  }
  return out;
}

std::string RoutineText::Result(const RoutineDescriptor& routine) const {
  std::string columns;
  for (const RoutineParameter& parameter : routine.parameters) {
    if (parameter.mode == ParameterMode::kTable)
      columns += (columns.empty() ? "" : ", ") + QuoteIdentifier(parameter.name) + " " + TypeText(parameter.type);
  }
  return !columns.empty() ? "TABLE(" + columns + ")" : (routine.returns_set ? "SETOF " : "") + TypeText(routine.result);
}

std::string RoutineText::Definition(const RoutineDescriptor& routine, const std::string& body) const {
  const bool is_function = routine.kind == RoutineKind::kFunction;
  std::string out = std::string("CREATE OR REPLACE ") + (is_function ? "FUNCTION " : "PROCEDURE ") +
                    QuoteIdentifier(SchemaOf(routine)) + "." + QuoteIdentifier(routine.name) + "(" +
                    Arguments(routine, Defaults::kShown) + ")\n";
  if (is_function) out += " RETURNS " + Result(routine) + "\n";
  out += routine.language == RoutineLanguage::kSql ? " LANGUAGE sql\n" : " LANGUAGE plpgsql\n";
  if (routine.volatility != Volatility::kVolatile)
    out += routine.volatility == Volatility::kStable ? " STABLE" : " IMMUTABLE";
  if (routine.parallel == "safe") out += " PARALLEL SAFE";
  if (routine.parallel == "restricted") out += " PARALLEL RESTRICTED";
  if (routine.strict) out += " STRICT";
  if (routine.security_definer) out += " SECURITY DEFINER";
  if (routine.leakproof) out += " LEAKPROOF";
  if (!routine.cost.empty() && routine.cost != "100") out += " COST " + routine.cost;
  if (!routine.rows.empty() && routine.rows != "1000") out += " ROWS " + routine.rows;
  if (out.back() != '\n') out += '\n';
  for (const std::string& setting : routine.settings) out += SetClause(setting);
  if (routine.has_standard_body) return out + body + "\n";
  std::string quote = "$" + RoutineKindName(routine.kind);
  while (body.find(quote) != std::string::npos) quote += 'x';
  return out + "AS " + quote + "$" + body + quote + "$\n";
}

std::string RoutineText::Definition(const TriggerDescriptor& trigger, const Table& table,
                                    const std::string& table_name) const {
  std::string out = (trigger.is_constraint ? "CREATE CONSTRAINT TRIGGER " : "CREATE TRIGGER ") +
                    QuoteIdentifier(trigger.name) + " " + std::string(TriggerTimingName(trigger.timing));
  const char* separator = " ";
  for (const TriggerEvent event :
       {TriggerEvent::kInsert, TriggerEvent::kDelete, TriggerEvent::kUpdate, TriggerEvent::kTruncate}) {
    if (!trigger.IsFor(event)) continue;
    out.append(std::exchange(separator, " OR ")).append(TriggerEventName(event));
    for (size_t i = 0; event == TriggerEvent::kUpdate && i < trigger.columns.size(); ++i) {
      if (const int ordinal = table.OrdinalOfId(trigger.columns[i]); ordinal >= 0)
        out += (i == 0 ? " OF " : ", ") + QuoteIdentifier(table.columns()[ordinal].name);
    }
  }
  out += " ON " + table_name;
  if (trigger.is_constraint) {
    out += trigger.deferrable ? " DEFERRABLE" : " NOT DEFERRABLE";
    out += trigger.initially_deferred ? " INITIALLY DEFERRED" : " INITIALLY IMMEDIATE";
  }
  if (!trigger.old_table.empty() || !trigger.new_table.empty()) out += " REFERENCING";
  if (!trigger.old_table.empty()) out += " OLD TABLE AS " + QuoteIdentifier(trigger.old_table);
  if (!trigger.new_table.empty()) out += " NEW TABLE AS " + QuoteIdentifier(trigger.new_table);
  out += trigger.for_each_row ? " FOR EACH ROW" : " FOR EACH STATEMENT";
  if (!trigger.when_sql.empty()) out += " WHEN (" + show_(TriggerCondition(trigger, table.descriptor)) + ")";
  return out + " " + Action(trigger);
}

std::string RoutineText::Action(const TriggerDescriptor& trigger) const {
  const RoutinePtr function = FindRoutine(access_, trigger.function);
  std::string out =
      "EXECUTE FUNCTION " + (function ? Name(*function) : std::string(BuiltinTriggerName(trigger.function))) + "(";
  for (size_t i = 0; i < trigger.arguments.size(); ++i)
    out += (i > 0 ? ", " : "") + RoutineLiteral(trigger.arguments[i]);
  return out + ")";
}

std::string_view BuiltinTriggerName(Oid function) {
  switch (function) {
    case kSuppressRedundantUpdates: return "suppress_redundant_updates_trigger";
    case kTsVectorUpdate: return "tsvector_update_trigger";
    case kTsVectorUpdateByColumn: return "tsvector_update_trigger_column";
    default: return "";
  }
}

std::string TriggerCondition(const TriggerDescriptor& trigger, const TableDescriptor& table) {
  return WithQuotedNames(trigger.when_sql, "", [&](std::string_view name) -> std::optional<std::string> {
    for (const ColumnDescriptor& column : table.columns)
      if (name == "#" + std::to_string(column.id)) return QuoteIdentifier(column.name);
    return std::nullopt;
  });
}

bool TriggerUsesColumn(const TriggerDescriptor& trigger, uint32_t column_id) {
  bool uses = std::ranges::count(trigger.columns, column_id) > 0;
  WithQuotedNames(trigger.when_sql, "", [&](std::string_view name) {
    uses = uses || name == "#" + std::to_string(column_id);
    return std::nullopt;
  });
  return uses;
}

std::string_view TriggerEventName(TriggerEvent event) {
  if (event == TriggerEvent::kInsert) return "INSERT";
  if (event == TriggerEvent::kUpdate) return "UPDATE";
  return event == TriggerEvent::kDelete ? "DELETE" : "TRUNCATE";
}

std::string_view TriggerTimingName(TriggerTiming timing) {
  return timing == TriggerTiming::kAfter ? "AFTER" : timing == TriggerTiming::kBefore ? "BEFORE" : "INSTEAD OF";
}

}  // namespace orrery::sql
