#include "sql/catalog/system_views/user_routines.h"

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/shown_privileges.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {

constexpr Oid kPgOperatorClass = 2617, kPgCastClass = 2605, kPgEventTriggerClass = 3466;

Datum IdOrZero(DescriptorId id) { return Datum::Int(int64_t(id.value())); }
Datum NameOrNull(const std::string& text) { return text.empty() ? Datum() : Text(text); }
Datum FiringLetter(TriggerFiring firing) { return Char("ODRA"[int(firing) % 4]); }

// NULL if there are none. Each loses its first `skipped` bytes.
Datum ListOfTexts(const std::vector<std::string>& texts, size_t skipped = 0) {
  std::vector<Datum> values;
  for (const std::string& text : texts) values.push_back(Text(text.substr(skipped)));
  return values.empty() ? Datum() : Array::OfList(oid::kText, std::move(values)).Pack();
}

Row FunctionRowOf(const RoutineDescriptor& r) {
  const bool is_aggregate = r.kind == RoutineKind::kAggregate;
  const std::vector<Oid> inputs = r.InputTypes();
  std::vector<Datum> types, modes;
  std::vector<std::string> names;
  std::string defaults;
  int64_t default_count = 0;
  Oid variadic = 0;
  bool has_modes = false;
  bool has_names = false;
  for (const RoutineParameter& parameter : r.parameters) {
    types.push_back(Datum::Int(parameter.type));
    modes.push_back(Char("iobvt"[int(parameter.mode) % 5]));
    names.push_back(parameter.name);
    has_modes = has_modes || parameter.mode != ParameterMode::kIn;
    has_names = has_names || !parameter.name.empty();
    if (!parameter.default_sql.empty()) defaults += (default_count++ > 0 ? ", " : "") + parameter.default_sql;
    if (parameter.mode == ParameterMode::kVariadic)
      variadic = parameter.type == oid::kAnyarray ? oid::kAnyelement : ElementTypeOf(parameter.type);
  }
  const auto number = [](const std::string& text, double otherwise) {
    return Datum::Float(text.empty() ? otherwise : std::strtof(text.c_str(), nullptr));
  };
  constexpr Oid kInternal = 12;
  const Oid language = is_aggregate                          ? kInternal
                       : r.language == RoutineLanguage::kSql ? kSqlLanguageOid
                                                             : kPlpgsqlLanguageOid;
  return MakeRow(Datum::Int(r.id), Text(r.name), IdOrZero(r.schema), Datum::Int(r.owner), Datum::Int(language),
                 number(r.cost, is_aggregate ? 1 : 100), number(r.rows, r.returns_set ? 1000 : 0), Datum::Int(variadic),
                 Datum::Int(0), Char("fpa"[int(r.kind)]), Datum::Bool(r.security_definer), Datum::Bool(r.leakproof),
                 Datum::Bool(r.strict), Datum::Bool(r.returns_set), Char("isv"[int(r.volatility) % 3]),
                 Char(r.parallel.empty() ? 'u' : r.parallel[0]), Datum::Int(int64_t(inputs.size())),
                 Datum::Int(default_count), Datum::Int(r.result),
                 MakeVector(oid::kOid, std::vector<int64_t>(inputs.begin(), inputs.end())),
                 has_modes ? Array::OfList(oid::kOid, types).Pack() : Datum(),
                 has_modes ? Array::OfList(oid::kChar, modes).Pack() : Datum(),
                 has_names ? ListOfTexts(names) : Datum(), NameOrNull(defaults), Datum(),
                 Text(is_aggregate          ? "aggregate_dummy"
                      : r.has_standard_body ? ""
                                            : r.body),
                 Datum(), r.has_standard_body ? Text(r.body) : Datum(), ListOfTexts(r.settings), GrantItems(r.grants));
}

// The operator that an attribute names; 0 if there is none.
Datum OperatorNamed(const CatalogView& view, const std::optional<std::string>& name, const std::vector<Oid>& types) {
  if (!name) return Datum::Int(0);
  for (const RoutinePtr& other : RoutinesIn(view, kPgOperatorClass))
    if (other->name == *name && other->InputTypes() == types) return Datum::Int(other->id);
  const Operator* const built_in =
      types.size() == 2 ? view.functions.ExactOperator(*name, types[0], types[1]) : nullptr;
  return Datum::Int(built_in != nullptr ? built_in->oid : 0);
}

void PgTrigger(const CatalogView& view, std::vector<Row>& rows) {
  const Datum zero = Datum::Int(0);
  for (const TablePtr& table : view.tables) {
    for (const TriggerDescriptor& t : table->descriptor.triggers) {
      const uint32_t type = t.events | (t.for_each_row ? 1 : 0) |
                            (t.timing == TriggerTiming::kBefore      ? 2
                             : t.timing == TriggerTiming::kInsteadOf ? 64
                                                                     : 0);
      std::string arguments;
      for (const std::string& argument : t.arguments) arguments += argument + '\0';
      rows.push_back(MakeRow(Datum::Int(t.oid), IdOrZero(table->id()), Datum::Int(t.copy_of), Text(t.name),
                             Datum::Int(t.function), Datum::Int(type), FiringLetter(t.firing), Datum::Bool(false), zero,
                             zero, Datum::Int(t.is_constraint ? t.oid : 0), Datum::Bool(t.deferrable),
                             Datum::Bool(t.initially_deferred), Datum::Int(int64_t(t.arguments.size())),
                             MakeVector(oid::kInt2, std::vector<int64_t>(t.columns.begin(), t.columns.end())),
                             Text(arguments), NameOrNull(TriggerCondition(t, table->descriptor)),
                             NameOrNull(t.old_table), NameOrNull(t.new_table)));
    }
  }
}

void PgEventTrigger(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoutinePtr& t : RoutinesIn(view, kPgEventTriggerClass))
    rows.push_back(MakeRow(Datum::Int(t->id), Text(t->name), Text(t->body), Datum::Int(t->owner),
                           Datum::Int(t->function), FiringLetter(t->firing),
                           ListOfTexts(t->attributes, sizeof("tag"))));
}

void StandardTriggers(const CatalogView& view, std::vector<Row>& rows) {
  const RoutineText text(*view.access, view.names->path());
  for (const TablePtr& table : view.tables) {
    std::map<std::tuple<TriggerEvent, TriggerTiming, bool>, int64_t> order;
    for (const TriggerDescriptor& t : table->descriptor.triggers) {
      for (const TriggerEvent event : {TriggerEvent::kInsert, TriggerEvent::kDelete, TriggerEvent::kUpdate}) {
        if (!t.IsFor(event)) continue;
        rows.push_back(
            MakeRow(DatabaseName(view), Text(table->schema_name), Text(t.name), Text(TriggerEventName(event)),
                    DatabaseName(view), Text(table->schema_name), Text(table->name()),
                    Datum::Int(++order[{event, t.timing, t.for_each_row}]),
                    t.when_sql.empty() ? Datum() : Text(ShownExpression(view, TriggerCondition(t, table->descriptor))),
                    Text(text.Action(t)), Text(t.for_each_row ? "ROW" : "STATEMENT"), Text(TriggerTimingName(t.timing)),
                    NameOrNull(t.old_table), NameOrNull(t.new_table), Datum(), Datum(), Datum()));
      }
    }
  }
}

constexpr FindingColumn kByTriggerTable[] = {{"tgrelid"}};
constexpr RowMaker kTriggerMakers[] = {
    {"pg_catalog.pg_trigger", kTables, &PgTrigger, kByTriggerTable},
    {"pg_catalog.pg_event_trigger", kNoTables, &PgEventTrigger},
    {"information_schema.triggers", kTables, &StandardTriggers},
};

}  // namespace

Oid CatalogOfRoutine(const RoutineDescriptor& routine) {
  switch (routine.kind) {
    case RoutineKind::kOperator: return kPgOperatorClass;
    case RoutineKind::kCast: return kPgCastClass;
    case RoutineKind::kEventTrigger: return kPgEventTriggerClass;
    case RoutineKind::kSearchConfiguration: return kPgTsConfigClass;
    case RoutineKind::kRowType: return kTypeClass;
    default: return kPgProcClass;
  }
}

std::vector<RoutinePtr> RoutinesIn(const CatalogView& view, Oid catalog) {
  std::vector<RoutinePtr> out;
  for (const RoutinePtr& routine : RoutinesOf(*view.access)) {
    if (!IsWanted(view, routine->id, routine->name)) continue;
    const bool has_schema = !routine->schema || view.access->FindSchema(routine->schema) != nullptr ||
                            (view.temporary != nullptr && view.temporary->id == routine->schema);
    if (routine->database == view.database && CatalogOfRoutine(*routine) == catalog && has_schema)
      out.push_back(routine);
  }
  return out;
}

std::vector<CatalogReader::Comment> CommentsOfRoutines(const Access& access, DescriptorId database,
                                                       const Relations& relations) {
  std::vector<CatalogReader::Comment> out;
  for (const RoutinePtr& routine : RoutinesOf(access)) {
    if (routine->database == database && !routine->comment.empty())
      out.push_back({CatalogOfRoutine(*routine), DescriptorId(routine->id), 0, routine->comment});
  }
  for (const TablePtr& table : relations.tables()) {
    for (const TriggerDescriptor& trigger : table->descriptor.triggers)
      if (!trigger.comment.empty()) out.push_back({kPgTriggerClass, DescriptorId(trigger.oid), 0, trigger.comment});
    for (const RuleDescriptor& rule : table->descriptor.rules)
      if (!rule.comment.empty()) out.push_back({kPgRewriteClass, DescriptorId(rule.oid), 0, rule.comment});
    for (const StatisticsObject& object : table->descriptor.statistics)
      if (!object.comment.empty()) out.push_back({kStatisticsObjectClass, object.id, 0, object.comment});
  }
  return out;
}

void AddUserFunctions(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoutinePtr& routine : RoutinesIn(view, kPgProcClass)) rows.push_back(FunctionRowOf(*routine));
}

void AddUserAggregates(const CatalogView& view, std::vector<Row>& rows) {
  const Datum zero = Datum::Int(0);
  for (const RoutinePtr& r : RoutinesIn(view, kPgProcClass)) {
    if (r->kind != RoutineKind::kAggregate) continue;
    const auto initial = r->Attribute("initcond");
    const auto modify = r->Attribute("finalfunc_modify");
    rows.push_back(MakeRow(Datum::Int(r->id), Char('n'), zero, Datum::Int(r->function), Datum::Int(r->final_function),
                           Datum::Int(r->combine_function), zero, zero, zero, zero, zero,
                           Datum::Bool(r->Attribute("finalfunc_extra").has_value()), Datum::Bool(false),
                           Char(modify == "shareable"    ? 's'
                                : modify == "read_write" ? 'w'
                                                         : 'r'),
                           Char('r'), OperatorNamed(view, r->Attribute("sortop"), {r->result, r->result}),
                           Datum::Int(r->state_type),
                           Datum::Int(int32_t(std::strtol(r->Attribute("sspace").value_or("0").c_str(), nullptr, 10))),
                           zero, zero, initial ? Text(*initial) : Datum(), Datum()));
  }
}

void AddUserOperators(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoutinePtr& r : RoutinesIn(view, kPgOperatorClass)) {
    const std::vector<Oid> types = r->InputTypes();
    rows.push_back(MakeRow(
        Datum::Int(r->id), Text(r->name), IdOrZero(r->schema), Datum::Int(r->owner),
        Char(types.size() == 1 ? 'l' : 'b'), Datum::Bool(r->Attribute("merges").has_value()),
        Datum::Bool(r->Attribute("hashes").has_value()), Datum::Int(types.size() == 1 ? 0 : types[0]),
        Datum::Int(types.back()), Datum::Int(r->result),
        OperatorNamed(view, r->Attribute("commutator"), {types.back(), types[0]}),
        OperatorNamed(view, r->Attribute("negator"), types), Datum::Int(r->function), Datum::Int(0), Datum::Int(0)));
  }
}

void AddUserCasts(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoutinePtr& r : RoutinesIn(view, kPgCastClass))
    rows.push_back(MakeRow(Datum::Int(r->id), Datum::Int(r->parameters[0].type), Datum::Int(r->result),
                           Datum::Int(r->function), Char(r->Attribute("context").value_or("e")[0]),
                           Char(r->function != 0 ? 'f' : 'i')));
}

std::span<const RowMaker> TriggerRowMakers() { return kTriggerMakers; }

}  // namespace orrery::sql
