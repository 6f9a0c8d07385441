// Functions about catalog objects: PostgreSQL documentation, section 9.26.
#include <algorithm>
#include <vector>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/catalog_info.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/quoted_identifiers.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/routine_caller.h"
#include "orrery/sql/types/shown_expression.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/functions/server_functions.h"
#include "sql/types/functions/size_functions_catalog.h"

namespace orrery::sql {
namespace {

using Style = CatalogInfo::Style;

const SessionInfo& SessionOf(const EvalContext& context) {
  static const SessionInfo kDefault;
  return context.format.session == nullptr ? kDefault : *context.format.session;
}

StatusOr<CatalogInfo*> CatalogOf(const EvalContext& context) {
  CatalogInfo* const catalog = SessionOf(context).catalog_info();
  if (catalog == nullptr) return UnsupportedError("this function without a catalog");
  return catalog;
}

Status Null(EvalContext&, Args, Datum* out) {
  *out = Datum();
  return OkStatus();
}
Status True(EvalContext&, Args, Datum* out) {
  *out = Datum::Bool(true);
  return OkStatus();
}
Status SetOptional(CatalogInfo::Text text, Datum* out) {
  if (!text.ok()) return text.status();
  *out = text->has_value() ? Datum::Bytes(**text) : Datum();
  return OkStatus();
}

// Generated SQL must mean the same when the session sends it back, as pg_dump does.
template <Evaluator kGenerate>
Status InStringSyntax(EvalContext& c, Args a, Datum* out) {
  RETURN_IF_ERROR(kGenerate(c, a, out));
  if (out->is_null() || out->as_bytes().find('\\') == std::string_view::npos) return OkStatus();
  if (SessionOf(c).Setting("standard_conforming_strings") != "off") return OkStatus();
  std::string sql;
  char quote = 0;
  bool has_escapes = false;  // E'…'
  for (const char character : out->as_bytes()) {
    if (quote == 0 && (character == '\'' || character == '"')) {
      quote = character;
      if (!sql.ends_with('\'')) has_escapes = sql.ends_with('E');
    } else if (character == quote) {
      quote = 0;
    }
    sql.append(character == '\\' && quote == '\'' && !has_escapes ? 2 : 1, character);
  }
  return SetText(sql, out);
}

// For a function that returns generated SQL.
template <Status (*kGenerate)(EvalContext&, Args, Datum*)>
Status Quoting(EvalContext& c, Args a, Datum* out) {
  RETURN_IF_ERROR(InStringSyntax<kGenerate>(c, a, out));
  if (out->is_null()) return OkStatus();
  if (QuotesAllIdentifiers(c.format)) return SetText(WithAllIdentifiersQuoted(out->as_bytes()), out);
  if (c.format.dialect == Dialect::k15) return OkStatus();
  return SetText(WithLaterKeywordsQuoted(out->as_bytes(), GeneratedText::kStatement), out);
}

// For a function that returns the arguments or the result of a routine.
template <Status (*kGenerate)(EvalContext&, Args, Datum*)>
Status QuotingTypes(EvalContext& c, Args a, Datum* out) {
  RETURN_IF_ERROR(kGenerate(c, a, out));
  if (out->is_null() || c.format.dialect == Dialect::k15) return OkStatus();
  return SetText(WithLaterKeywordsQuoted(out->as_bytes(), GeneratedText::kTypes), out);
}

Status CurrentQuery(EvalContext& c, Args, Datum* out) {
  ASSIGN_OR_RETURN(const CatalogInfo* const catalog, CatalogOf(c));
  const std::string_view query = catalog->CurrentQuery();
  return query.empty() ? Null(c, {}, out) : SetText(query, out);
}

Status CurrentSchemas(EvalContext& c, Args a, Datum* out) {
  std::vector<Datum> schemas;
  const std::vector<std::string> path = SessionOf(c).SearchPath();
  for (size_t i = 0; i < path.size(); ++i) {
    // Where search_path names neither, temporary tables come first, then pg_catalog.
    const bool is_implicit_temporary =
        i == 0 && path[i].starts_with("pg_temp_") && SessionOf(c).current_schema() != path[i];
    const bool is_implicit = path[i] == "pg_catalog" || is_implicit_temporary;
    if (!is_implicit || a[0].as_bool()) schemas.push_back(Datum::Bytes(path[i]));
  }
  *out = Array::OfList(oid::kName, std::move(schemas)).Pack();
  return OkStatus();
}

// to_regclass and its kind: NULL where the cast would fail.
template <Oid kType>
Status ToReg(EvalContext& c, Args a, Datum* out) {
  if constexpr (kType == oid::kRegtype) {
    if (const TypeInfo* const type = FindTypeBySqlName(a[0].as_bytes())) {
      *out = Datum::Int(type->oid);
      return OkStatus();
    }
  }
  const auto found = SessionOf(c).RegLookup(kType, a[0].as_bytes());
  *out = found.ok() ? Datum::Int(*found) : Datum();
  if (!found.ok() && found.status().sqlstate() == "42602" && c.format.dialect == Dialect::k17) return OkStatus();
  const bool null = !found.ok() && (found.status().code() == Code::kNotFound || found.status().sqlstate() == "42725");
  return found.ok() || null ? OkStatus() : found.status();
}

Status TextToRegclass(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const Oid relation, SessionOf(c).RegLookup(oid::kRegclass, a[0].as_bytes()));
  *out = Datum::Int(relation);
  return OkStatus();
}

Status IndexDef(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  const Oid index = Oid(a[0].as_int());
  if (a.size() == 1) return SetOptional(catalog->IndexDefinition(index, Style::kFull), out);
  const Style style = a[2].as_bool() ? Style::kPretty : Style::kFull;
  if (a[1].as_int() > 0) return SetOptional(catalog->IndexColumn(index, a[1].as_int(), style), out);
  return SetOptional(catalog->IndexDefinition(index, style), out);
}

Status ConstraintDef(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  const Style style = a.size() > 1 && a[1].as_bool() ? Style::kPretty : Style::kFull;
  return SetOptional(catalog->ConstraintDefinition(Oid(a[0].as_int()), style), out);
}

StatusOr<Oid> RelationOf(EvalContext& c, const Datum& value) {  // by OID or name
  if (value.kind() != Datum::Kind::kBytes) return Oid(value.as_int());
  return SessionOf(c).RegLookup(oid::kRegclass, value.as_bytes());
}

Status ViewDef(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  ASSIGN_OR_RETURN(const Oid view, RelationOf(c, a[0]));
  const Style style = a.size() > 1 && a[1].as_bool() ? Style::kPretty : Style::kFull;
  return SetOptional(catalog->ViewDefinition(view, style, 0), out);
}
Status WrappedViewDef(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  return SetOptional(catalog->ViewDefinition(Oid(a[0].as_int()), Style::kPretty, a[1].as_int()), out);
}

// Expressions are kept as SQL text, the relations in it by their OIDs.
Status GetExpr(EvalContext& c, Args a, Datum* out) {
  std::string sql(a[0].as_bytes());
  if (sql == "DEFAULT" || sql.starts_with("FOR VALUES ")) return SetText(sql, out);  // pg_class.relpartbound
  if (CatalogInfo* const catalog = SessionOf(c).catalog_info()) {
    ASSIGN_OR_RETURN(sql, catalog->WithNames(sql));
  }
  const Parentheses parentheses = a.size() > 2 && a[2].as_bool() ? Parentheses::kPretty : Parentheses::kAll;
  // The call as a whole has used the catalog, and can no longer be unwound.
  return Interruptibly(0, [&] { return SetText(ShowExpression(sql, parentheses), out); });
}

Status SerialSequence(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  ASSIGN_OR_RETURN(const Oid table, SessionOf(c).RegLookup(oid::kRegclass, a[0].as_bytes()));
  return SetOptional(catalog->SerialSequence(table, a[1].as_bytes()), out);
}

Status TableIsVisible(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  ASSIGN_OR_RETURN(const std::optional<bool> visible, catalog->IsVisible(Oid(a[0].as_int())));
  *out = visible ? Datum::Bool(*visible) : Datum();
  return OkStatus();
}

Status TypeIsVisible(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  ASSIGN_OR_RETURN(const std::optional<bool> visible, catalog->IsTypeVisible(Oid(a[0].as_int())));
  *out = visible ? Datum::Bool(*visible) : Datum();
  return OkStatus();
}

Status FunctionArguments(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  return SetOptional(catalog->FunctionArguments(Oid(a[0].as_int())), out);
}
Status FunctionResult(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  return SetOptional(catalog->FunctionResult(Oid(a[0].as_int())), out);
}
Status FunctionDefinition(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  RETURN_IF_ERROR(SetOptional(catalog->FunctionDefinition(Oid(a[0].as_int())), out));
  if (out->is_null() || c.format.dialect == Dialect::k15) return OkStatus();
  // A body in quotes is shown as it was written.
  const std::string_view text = out->as_bytes(), generated = text.substr(0, text.find("\nAS $"));
  const std::string_view signature = generated.substr(0, generated.find("\n LANGUAGE "));
  std::string quoted = WithLaterKeywordsQuoted(signature, GeneratedText::kTypes);
  quoted += WithLaterKeywordsQuoted(generated.substr(signature.size()), GeneratedText::kStatement);
  return SetText(quoted.append(text.substr(generated.size())), out);
}

Status LiveTuples(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  ASSIGN_OR_RETURN(const int64_t rows, catalog->LiveRows(Oid(a[0].as_int())));
  *out = Datum::Int(rows);
  return OkStatus();
}

CatalogInfo::Triggers TriggersOf(Args a) {
  return a.back().as_bool() ? CatalogInfo::Triggers::kCounted : CatalogInfo::Triggers::kIgnored;
}

Status RelationIsUpdatable(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  ASSIGN_OR_RETURN(const int64_t changes, catalog->ChangesOf(Oid(a[0].as_int()), TriggersOf(a)));
  *out = Datum::Int(changes);
  return OkStatus();
}
Status ColumnIsUpdatable(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  ASSIGN_OR_RETURN(const int64_t changes, catalog->ChangesOf(Oid(a[0].as_int()), TriggersOf(a)));
  constexpr int64_t kUpdateAndDelete = 4 | 16;
  *out = Datum::Bool((changes & kUpdateAndDelete) == kUpdateAndDelete && a[1].as_int() > 0);
  return OkStatus();
}

// Arguments: a table, by OID or name.
Status RowSecurityActive(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  Oid table = 0;
  if (a[0].kind() == Datum::Kind::kBytes) {
    ASSIGN_OR_RETURN(table, SessionOf(c).RegLookup(oid::kRegclass, a[0].as_bytes()));
  } else {
    table = Oid(a[0].as_int());
  }
  ASSIGN_OR_RETURN(const std::optional<Oid> role, catalog->FindRole(SessionOf(c).current_user()));
  ASSIGN_OR_RETURN(const std::optional<bool> active, catalog->HasRowSecurity(table, role.value_or(0)));
  *out = Datum::Bool(active.value_or(false));
  return OkStatus();
}

// What this server has none of: temporary schemas, triggers, JIT.
void RegisterAbsences(EvaluatorTable& table) {
  const Evaluator zero = [](EvalContext&, Args, Datum* out) -> Status {
    *out = Datum::Int(0);
    return OkStatus();
  };
  const Evaluator no = [](EvalContext&, Args, Datum* out) -> Status {
    *out = Datum::Bool(false);
    return OkStatus();
  };
  table.Add("pg_my_temp_schema", [](EvalContext& c, Args, Datum* out) {
    const StatusOr<Oid> schema = SessionOf(c).RegLookup(oid::kRegnamespace, "pg_temp");
    *out = Datum::Int(schema.ok() ? *schema : 0);
    return schema.status().sqlstate() == "3F000" ? OkStatus() : schema.status();
  });
  table.Add("pg_stat_get_dead_tuples", zero);  // as in pg_stat_user_tables: nothing waits for VACUUM
  for (const char* symbol : {"pg_is_other_temp_schema", "pg_jit_available", "pg_is_wal_replay_paused"})
    table.Add(symbol, no);
}

template <CatalogInfo::RoutinePart kPart>
Status PartOfRoutine(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  const int number = a.size() < 2 ? 0 : a[1].kind() == Datum::Kind::kBool ? int(a[1].as_bool()) : int(a[1].as_int());
  return SetOptional(catalog->PartOfRoutine(kPart, Oid(a[0].as_int()), number), out);
}

template <CatalogInfo::StatisticsPart kPart>
Status PartOfStatistics(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, CatalogOf(c));
  return SetOptional(catalog->PartOfStatistics(kPart, Oid(a[0].as_int())), out);
}

Status RoutineIsVisible(EvalContext& c, Args a, Datum* out) {
  CatalogInfo* const catalog = SessionOf(c).catalog_info();
  ASSIGN_OR_RETURN(const bool is_visible, catalog != nullptr ? catalog->IsRoutineVisible(Oid(a[0].as_int())) : true);
  *out = Datum::Bool(is_visible);
  return OkStatus();
}

template <RoutineCaller::TriggerRows kRows>
Status EventTriggerRows(EvalContext& c, Args, const EmitRow& emit) {
  return c.routines != nullptr ? c.routines->EmitTriggerRows(kRows, emit) : OkStatus();
}

void RegisterRoutineFunctions(EvaluatorTable& table) {
  using Part = CatalogInfo::RoutinePart;
  table.Add("pg_get_function_identity_arguments", &QuotingTypes<PartOfRoutine<Part::kIdentityArguments>>);
  table.Add("pg_get_function_arg_default", &InStringSyntax<PartOfRoutine<Part::kArgumentDefault>>);
  table.Add("pg_get_function_sqlbody", &Quoting<PartOfRoutine<Part::kSqlBody>>);
  for (const char* symbol : {"pg_get_triggerdef", "pg_get_triggerdef_ext"})
    table.Add(symbol, &Quoting<PartOfRoutine<Part::kTriggerDefinition>>);
  for (const char* symbol : {"pg_function_is_visible", "pg_operator_is_visible", "pg_ts_config_is_visible"})
    table.Add(symbol, &RoutineIsVisible);
  table.Add("pg_trigger_depth", [](EvalContext& c, Args, Datum* out) {
    *out = Datum::Int(c.routines != nullptr ? c.routines->trigger_depth() : 0);
    return OkStatus();
  });
  table.AddRows("pg_event_trigger_ddl_commands", &EventTriggerRows<RoutineCaller::TriggerRows::kDdlCommands>);
  table.AddRows("pg_event_trigger_dropped_objects", &EventTriggerRows<RoutineCaller::TriggerRows::kDroppedObjects>);
}

void RegisterDefinitions(EvaluatorTable& table) {
  table.Add("pg_stat_get_live_tuples", &LiveTuples);
  table.Add("pg_relation_is_updatable", &RelationIsUpdatable);
  table.Add("pg_column_is_updatable", &ColumnIsUpdatable);
  table.Add("row_security_active", &RowSecurityActive);
  table.Add("row_security_active_name", &RowSecurityActive);
  table.Add("current_query", &CurrentQuery);
  table.Add("pg_get_indexdef", &Quoting<IndexDef>);
  table.Add("pg_get_indexdef_ext", &Quoting<IndexDef>);
  table.Add("pg_get_constraintdef", &Quoting<ConstraintDef>);
  table.Add("pg_get_constraintdef_ext", &Quoting<ConstraintDef>);
  table.Add("pg_get_expr", &Quoting<GetExpr>);
  table.Add("pg_get_serial_sequence", &Quoting<SerialSequence>);
  table.Add("pg_get_function_arguments", &QuotingTypes<InStringSyntax<FunctionArguments>>);
  RegisterRoutineFunctions(table);
  table.Add("pg_get_function_result", &QuotingTypes<FunctionResult>);
  table.Add("pg_get_functiondef", &FunctionDefinition);
  for (const char* symbol : {"pg_get_viewdef", "pg_get_viewdef_name", "pg_get_viewdef_ext", "pg_get_viewdef_name_ext"})
    table.Add(symbol, &Quoting<ViewDef>);
  table.Add("pg_get_viewdef_wrap", &Quoting<WrappedViewDef>);
  table.Add("pg_get_statisticsobjdef", &Quoting<PartOfStatistics<CatalogInfo::StatisticsPart::kDefinition>>);
  table.Add("pg_get_statisticsobjdef_columns", &PartOfStatistics<CatalogInfo::StatisticsPart::kColumns>);
  table.Add("pg_get_statisticsobjdef_expressions",
            [](EvalContext&, Args, Datum*) { return UnsupportedError("pg_get_statisticsobjdef_expressions"); });
  table.Add("pg_column_compression", &Null);  // values are not compressed individually
}

}  // namespace

void RegisterCatalogFunctions(EvaluatorTable& table) {
  RegisterPrivilegeFunctions(table);
  RegisterRoleFunctions(table);
  RegisterCommentFunctions(table);
  RegisterJsonFunctions(table);
  RegisterDefinitions(table);
  RegisterCatalogSizes(table);
  RegisterAbsences(table);
  RegisterServerFunctions(table);
  table.Add("pg_table_is_visible", &TableIsVisible);
  table.Add("pg_type_is_visible", &TypeIsVisible);
  for (const char* kind :
       {"opclass", "opfamily", "collation", "conversion", "ts_parser", "ts_dict", "ts_template", "statistics_obj"})
    table.Add("pg_" + std::string(kind) + "_is_visible", &True);
  table.Add("pg_tablespace_location", [](EvalContext&, Args, Datum* out) { return SetText("", out); });
  table.Add("text_regclass", &TextToRegclass);
  table.Add("to_regclass", &ToReg<oid::kRegclass>);
  table.Add("to_regtype", &ToReg<oid::kRegtype>);
  table.Add("to_regproc", &ToReg<oid::kRegproc>);
  table.Add("to_regprocedure", &ToReg<oid::kRegprocedure>);
  table.Add("to_regoper", &ToReg<oid::kRegoper>);
  table.Add("to_regoperator", &ToReg<oid::kRegoperator>);
  table.Add("to_regnamespace", &ToReg<oid::kRegnamespace>);
  table.Add("to_regrole", &ToReg<oid::kRegrole>);
  table.Add("to_regcollation", &ToReg<oid::kRegcollation>);
  table.Add("current_schemas", &CurrentSchemas);
}

std::span<const FunctionRow> CatalogFunctionRows() {
  static constexpr FunctionRow kRows[] = {
      {3403, "pg_statistics_obj_is_visible", "pg_statistics_obj_is_visible", "26", 16, 'f', 's', true, false, 0},
      {2878, "pg_stat_get_live_tuples", "pg_stat_get_live_tuples", "26", 20, 'f', 's', true, false, 0},
      {2879, "pg_stat_get_dead_tuples", "pg_stat_get_dead_tuples", "26", 20, 'f', 's', true, false, 0},
      {1716, "pg_get_expr", "pg_get_expr", "25 26", 25, 'f', 's', true, false, 0},
      {2763, "regexp_matches", "regexp_matches_no_flags", "25 25", 1009, 'f', 'i', true, false, 0},
      {2764, "regexp_matches", "regexp_matches", "25 25 25", 1009, 'f', 'i', true, false, 0},
      {2509, "pg_get_expr", "pg_get_expr", "25 26 16", 25, 'f', 's', true, false, 0},
      {3051, "xml_is_well_formed", "xml_is_well_formed", "25", 16, 'f', 's', true, false, 0, 22},
      {3052, "xml_is_well_formed_document", "xml_is_well_formed_document", "25", 16, 'f', 'i', true, false, 0, 22},
      {3053, "xml_is_well_formed_content", "xml_is_well_formed_content", "25", 16, 'f', 'i', true, false, 0, 22},
      {15480, "xmlparse_content", "xmlparse_content", "25", 142, 'f', 'i', true, false, 0, 26},
      {15481, "xmlparse_document", "xmlparse_document", "25", 142, 'f', 'i', true, false, 0, 26},
      {15482, "xmlserialize_content", "xmltotext", "142", 25, 'f', 'i', true, false, 0, 26},
      {15483, "xmlserialize_document", "xmlserialize_document", "142", 25, 'f', 'i', true, false, 0, 26},
      {15484, "xml_is_document", "xml_is_well_formed_document", "142", 16, 'f', 'i', true, false, 0, 26},
      {324, "json_send", "json_send", "114", 17, 'f', 'i', true, false, 0},
      {3803, "jsonb_send", "jsonb_send", "3802", 17, 'f', 'i', true, false, 0},
      {4004, "jsonpath_send", "jsonpath_send", "4072", 17, 'f', 'i', true, false, 0},
      {3837, "range_send", "range_send", "3831", 17, 'f', 's', true, false, 0},
      {4234, "multirange_send", "multirange_send", "4537", 17, 'f', 's', true, false, 0},
  };
  return kRows;
}

}  // namespace orrery::sql
