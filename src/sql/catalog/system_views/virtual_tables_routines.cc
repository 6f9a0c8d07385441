// What information_schema says of functions, and of what arrays are made of.
#include <algorithm>
#include <charconv>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/types/administrative_functions.h"
#include "orrery/sql/types/array.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/system_views/shown_types.h"
#include "sql/catalog/system_views/user_routines.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

// What a row of pg_proc says of it.
struct Routine {
  Oid oid = 0;
  std::string_view name;
  std::vector<Oid> arguments;
  Oid result = 0;
  char kind = 'f';
  bool is_immutable = false;
  bool is_strict = false;
  std::span<const Function::Output> outputs = {};
  const RoutineDescriptor* defined = nullptr;  // by a user
};

template <class Visit>
void ForRoutines(const CatalogView& view, const Visit& visit) {
  for (const Function* const f : view.functions.functions())
    visit(Routine{f->oid, f->name, f->arguments, f->result, f->kind == FunctionKind::kAggregate ? 'a' : 'f',
                  f->volatility == Volatility::kImmutable, f->strict, f->outputs});
  for (const SupportFunction& f : SupportFunctions())
    if (view.functions.FindFunction(f.oid) == nullptr)
      visit(Routine{f.oid, f.name, ArgumentsOf(f), f.result, f.kind, f.volatility == 'i', f.strict});
  for (const RoutinePtr& r : RoutinesIn(view, kPgProcClass)) {
    if (!IsOwner(*view.access, view.role, r->owner) &&
        FunctionPrivileges(*view.access, view.role, view.database, r->id).held == 0)
      continue;
    visit(Routine{r->id,
                  r->name,
                  {},
                  r->result,
                  "fpa" [int(r->kind)],
                  r -> volatility == Volatility::kImmutable,
                  r -> strict,
                  {},
                  r.get()});
  }
}

Datum SchemaOfRoutine(const CatalogView& view, const Routine& routine) {
  if (routine.defined != nullptr) return Text(RoutineText(*view.access, {}).SchemaOf(*routine.defined));
  return Text(IsAdministrative(routine.oid) ? "orrery" : "pg_catalog");
}
Datum SpecificName(const Routine& routine) {
  return Text(std::string(routine.name) + "_" + std::to_string(routine.oid));
}

void Routines(const CatalogView& view, std::vector<Row>& rows) {
  const Datum yes = Text("YES");
  const Datum no = Text("NO");
  ForRoutines(view, [&](const Routine& routine) {
    constexpr size_t kColumns = 82;
    const ShownType result = ShowType({routine.result});
    Row row(kColumns);
    row[0] = row[3] = DatabaseName(view);  // of specific_name and routine_name, each with its schema
    row[1] = row[4] = SchemaOfRoutine(view, routine);
    row[2] = SpecificName(routine);
    row[5] = Text(routine.name);
    if (routine.kind == 'f') row[6] = Text("FUNCTION");
    row[13] = result.name;
    row[28] = DatabaseName(view);  // type_udt_catalog, _schema, _name
    row[29] = result.udt_schema;
    row[30] = result.udt_name;
    row[35] = Text("0");         // dtd_identifier
    row[36] = Text("EXTERNAL");  // routine_body, routine_definition
    row[37] = Text(routine.name);
    row[39] = Text("INTERNAL");  // external_language, parameter_style
    row[40] = Text("GENERAL");
    row[41] = routine.is_immutable ? yes : no;                        // is_deterministic
    row[42] = Text("MODIFIES");                                       // sql_data_access
    if (routine.kind == 'f') row[43] = routine.is_strict ? yes : no;  // is_null_call
    row[45] = yes;                                                    // schema_level_routine, max_dynamic_result_sets
    row[46] = Datum::Int(0);
    row[49] = Text("INVOKER");  // security_type
    row[53] = no;               // as_locator
    row[57] = no;               // is_udt_dependent
    if (const RoutineDescriptor* const r = routine.defined; r != nullptr && routine.kind != 'a') {
      const bool is_sql = r->language == RoutineLanguage::kSql;
      if (is_sql) row[36] = Text("SQL");
      row[37] = IsOwner(*view.access, view.role, r->owner) ? Text(r->has_standard_body ? "" : r->body) : Datum();
      row[39] = Text(is_sql ? "SQL" : "PLPGSQL");
      if (r->security_definer) row[49] = Text("DEFINER");
    }
    if (routine.kind == 'p') {
      row[6] = Text("PROCEDURE");
      row[13] = row[28] = row[29] = row[30] = row[35] = Datum();
    }
    rows.push_back(std::move(row));
  });
}

void Parameters(const CatalogView& view, std::vector<Row>& rows) {
  ForRoutines(view, [&](const Routine& routine) {
    int64_t position = 0;
    const auto add = [&](std::string_view mode, Oid type, const Datum& name) {
      constexpr size_t kColumns = 32;
      const ShownType shown = ShowType({type});
      Row row(kColumns);
      row[0] = row[23] = DatabaseName(view);  // of specific_name and of the type, each with its schema
      row[1] = SchemaOfRoutine(view, routine);
      row[2] = SpecificName(routine);
      row[3] = Datum::Int(++position);
      row[4] = Text(mode);
      row[5] = row[6] = Text("NO");  // is_result, as_locator
      row[7] = name;
      row[8] = shown.name;
      row[24] = shown.udt_schema;
      row[25] = shown.udt_name;
      row[30] = Text(std::to_string(position));  // dtd_identifier
      rows.push_back(std::move(row));
    };
    for (const Oid argument : routine.arguments) add("IN", argument, Datum());
    for (const Function::Output& output : routine.outputs) add("OUT", output.type, Text(output.name));
    if (routine.defined == nullptr) return;
    for (const RoutineParameter& p : routine.defined->parameters) {
      add(!p.is_input() ? "OUT" : p.is_output() ? "INOUT" : "IN", p.type, p.name.empty() ? Datum() : Text(p.name));
      if (!p.default_sql.empty()) rows.back().back() = Text(ShownExpression(view, p.default_sql));
    }
  });
}

void ElementTypes(const CatalogView& view, std::vector<Row>& rows) {
  ForAllTables(view, [&](const Table& table) {
    const char kind = RelationKindLetter(table);
    if (kind == 'm') return;
    for (const ColumnDescriptor& column : table.columns()) {
      const Oid element = ElementTypeOf(column.type);
      if (column.hidden || element == oid::kInvalid) continue;
      constexpr size_t kColumns = 29;
      const ShownType shown = ShowType({element});
      const std::string number = std::to_string(column.id);
      Row row(kColumns);
      row[0] = row[21] = DatabaseName(view);  // of the table and of the type, each with its schema
      row[1] = Text(table.schema_name);
      row[2] = Text(table.name());
      row[3] = Text("TABLE");
      row[4] = Text(number);  // collection_type_identifier
      row[5] = shown.name;
      row[22] = shown.udt_schema;
      row[23] = shown.udt_name;
      row[28] = Text("a" + number);  // dtd_identifier
      rows.push_back(std::move(row));
    }
  });
}

constexpr RowMaker kRoutineMakers[] = {
    {"information_schema.routines", kNoTables, &Routines},
    {"information_schema.parameters", kNoTables, &Parameters},
    {"information_schema.element_types", kTables, &ElementTypes},
};

}  // namespace

std::span<const RowMaker> RoutineRowMakers() { return kRoutineMakers; }

}  // namespace orrery::sql
