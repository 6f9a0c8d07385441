#include "sql/catalog/deparse/definitions.h"

#include <algorithm>

#include "orrery/sql/catalog/exclusions.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/catalog/stored_statements.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/vector_lists.h"
#include "sql/catalog/deparse/view_origins.h"
#include "sql/catalog/relations.h"

namespace orrery::sql {

namespace {

std::string NameOfColumn(const Table& table, uint32_t id) {
  const int ordinal = table.OrdinalOfId(id);
  return ordinal < 0 ? std::string() : QuoteIdentifier(table.columns()[size_t(ordinal)].name);
}

std::string PartText(const Table& table, const IndexPart& part, Parentheses parentheses, const DefinitionNames& names) {
  if (part.column_id != 0) return NameOfColumn(table, part.column_id);
  const std::string text = ShowExpression(names.Apply(part.expression_sql), parentheses);
  return IsBareCall(part.expression_sql) ? text : "(" + text + ")";
}

// Whether the part has the collation that was asked for by itself.
bool HasCollation(const Table& table, const IndexPart& part) {
  const int ordinal = table.OrdinalOfId(part.column_id);
  return part.collation == (ordinal < 0 ? part.own_collation : table.columns()[size_t(ordinal)].collation);
}

std::string MethodText(const IndexDescriptor& index) {
  if (!index.declared_method.empty()) return index.declared_method;
  return index.asked_for_hash ? "hash" : IsInverted(index) ? "gin" : "btree";
}

std::string PartWithOrder(const Table& table, const IndexDescriptor& index, const IndexPart& part,
                          Parentheses parentheses, const DefinitionNames& names) {
  std::string text = PartText(table, part, parentheses, names);
  if (part.collation != 0 && !HasCollation(table, part)) text += " COLLATE " + names.Collation(part.collation);
  static constexpr std::string_view kDefaults[] = {"array_ops", "jsonb_ops", "gin_hstore_ops", "tsvector_ops",
                                                   "shape_ops"};  // of "gin"
  const bool is_default = std::ranges::find(kDefaults, part.operator_class) != std::end(kDefaults);
  const std::string_view extension = part.operator_class == "gin_trgm_ops"                    ? "pg_trgm"
                                     : part.operator_class.starts_with("citext_")             ? "citext"
                                     : MetricOfClass(part.operator_class)                     ? "vector"
                                     : part.operator_class.find("__int") != std::string::npos ? "intarray"
                                                                                              : "";
  if (!part.operator_class.empty() && !is_default)
    text += " " + names.ExtensionQualifier(extension) +
            (extension == "pg_trgm" ? MethodText(index) + "_trgm_ops" : part.operator_class);
  const bool descending = part.direction == ordered::Direction::kDescending;
  if (descending) text += " DESC";
  if (part.nulls_moved) text += descending ? " NULLS LAST" : " NULLS FIRST";
  return text;
}

std::string IncludedText(const Table& table, const IndexDescriptor& index) {
  std::string list;
  for (const uint32_t id : index.included) list += (list.empty() ? "" : ", ") + NameOfColumn(table, id);
  return list.empty() ? "" : " INCLUDE (" + list + ")";
}

// fillfactor='90', deduplicate_items=off
std::string OptionsText(const std::vector<std::string>& options) {
  std::string list;
  for (const std::string& option : options) {
    const size_t equals = option.find('=');
    const std::string value = option.substr(equals + 1);
    const bool plain = QuoteIdentifier(value) == value;
    if (!list.empty()) list += ", ";
    list += option.substr(0, equals + 1) + (plain ? value : "'" + value + "'");
  }
  return list.empty() ? "" : " WITH (" + list + ")";
}

}  // namespace

std::vector<uint32_t> ColumnsOfIndex(const IndexDescriptor& index, IndexColumns which) {
  std::vector<uint32_t> columns;
  for (const IndexPart& part : index.parts) columns.push_back(part.column_id);
  if (which == IndexColumns::kAll) columns.insert(columns.end(), index.included.begin(), index.included.end());
  return columns;
}

char RelationKindLetter(const Table& table) {
  // PostgreSQL's views among the system catalogs: all of information_schema, and those whose OIDs initdb gives.
  constexpr uint64_t kFirstViewOid = 12000;
  if (table.is_sequence()) return 'S';
  if (table.is_view()) return 'v';
  if (table.descriptor.kind == sql::RelationKind::kMaterializedView) return 'm';
  const bool sql_standard_table = table.name().starts_with("sql_");  // the few tables of information_schema
  return table.virtual_table && table.id().value() >= kFirstViewOid && !sql_standard_table ? 'v' : 'r';
}

std::string IndexDefinition(const Table& table, const IndexDescriptor& index, TableNaming naming,
                            Parentheses parentheses, const DefinitionNames& names) {
  std::string text = index.unique || index.is_deferrable() ? "CREATE UNIQUE INDEX " : "CREATE INDEX ";
  text += QuoteIdentifier(index.name) + (table.descriptor.is_partitioned() ? " ON ONLY " : " ON ");
  if (naming == TableNaming::kQualified) text += QuoteIdentifier(table.schema_name) + ".";
  text += QuoteIdentifier(table.name()) + " USING ";
  text += MethodText(index) + " (";
  const std::vector<IndexPart> parts = AsDeclared(index).parts;
  for (size_t i = 0; i < index.parts.size(); ++i)
    text += (i > 0 ? ", " : "") + PartWithOrder(table, index, parts[i], parentheses, names);
  text += ")" + IncludedText(table, index);
  if (index.nulls_not_distinct) text += " NULLS NOT DISTINCT";
  text += OptionsText(index.options);
  if (!index.predicate_sql.empty()) text += " WHERE " + ShowExpression(names.Apply(index.predicate_sql), parentheses);
  return text;
}

std::string ExclusionDefinition(const Table& table, const IndexDescriptor& index, Parentheses parentheses,
                                const DefinitionNames& names) {
  std::string list;
  for (const IndexPart& part : AsDeclared(index).parts)
    list += (list.empty() ? "" : ", ") + PartWithOrder(table, index, part, parentheses, names) + " WITH " +
            part.exclusion_operator;
  std::string text = "EXCLUDE USING " + MethodText(index) + " (" + list + ")" + IncludedText(table, index) +
                     OptionsText(index.options);
  if (!index.predicate_sql.empty())
    text += " WHERE (" + ShowExpression(names.Apply(index.predicate_sql), parentheses) + ")";
  return text + (index.exclusion_deferrable ? " DEFERRABLE" : "") +
         (index.initially_deferred ? " INITIALLY DEFERRED" : "");
}

std::string PartitionKeyColumn(const Table& table, const IndexPart& part, const DefinitionNames& names) {
  return PartWithOrder(table, {}, part, Parentheses::kAll, names);
}

std::string IndexColumn(const Table& table, const IndexDescriptor& index, size_t position, Parentheses parentheses,
                        const DefinitionNames& names) {
  if (position == 0) return "";
  if (position <= index.parts.size()) return PartText(table, index.parts[position - 1], parentheses, names);
  position -= index.parts.size();
  return position <= index.included.size() ? NameOfColumn(table, index.included[position - 1]) : "";
}

std::string KeyDefinition(const Table& table, const IndexDescriptor& index) {
  std::string list;
  for (const IndexPart& part : index.parts) list += (list.empty() ? "" : ", ") + NameOfColumn(table, part.column_id);
  const bool primary = index.constraint == IndexConstraint::kPrimaryKey;
  return std::string(primary ? "PRIMARY KEY" : "UNIQUE") + (index.nulls_not_distinct ? " NULLS NOT DISTINCT" : "") +
         " (" + list + ")" + IncludedText(table, index) + (index.is_deferrable() ? " DEFERRABLE" : "") +
         (index.initially_deferred ? " INITIALLY DEFERRED" : "");
}

std::string CheckDefinition(const CheckDescriptor& check, Parentheses parentheses) {
  return "CHECK (" + ShowExpression(check.sql, parentheses) + ")" + (check.no_inherit ? " NO INHERIT" : "") +
         (check.not_valid ? " NOT VALID" : "");
}

namespace {

using ShownRelation = std::function<std::optional<ParsedTableName>(DescriptorId)>;  // as in QueryStyle

// Relations as the reader would call them.
ShownRelation ShownOnPath(const Relations& relations, const std::vector<std::string>& path) {
  return [&](DescriptorId id) -> std::optional<ParsedTableName> {
    const RelationEntry* const found = relations.Find(Oid(id.value()));
    if (found == nullptr || found->index != nullptr) return std::nullopt;
    const Table& table = *found->table;
    const bool is_visible = relations.IsVisible(*found, path);
    return ParsedTableName{.schema = is_visible ? "" : table.schema_name, .name = table.name()};
  };
}

RelationLookup LookupAmong(const Relations& relations) {
  return [&](const ParsedTableName& name) -> StatusOr<DescriptorPtr> {
    if (const DescriptorId id = IdOfRelation(name)) {
      const RelationEntry* const found = relations.Find(Oid(id.value()));
      return found == nullptr ? DescriptorPtr() : DescriptorOf(found->table);
    }
    for (const TablePtr& table : relations.virtual_tables())
      if (table->name() == name.name && table->schema_name == name.schema) return DescriptorOf(table);
    return DescriptorPtr();
  };
}

QueryStyle StyleFor(const DefinitionNames& names) {
  return {.relation = ShownOnPath(names.relations(), names.path()),
          .is_visible = [&](std::string_view extension) { return names.ExtensionQualifier(extension).empty(); },
          .spells_system_user = names.dialect() == Dialect::k17};
}

// Outside subqueries there is one table, which PostgreSQL does not name.
void LeaveOutTable(ParsedExpr& expression) {
  if (expression.kind == ParsedExpr::Kind::kColumn && expression.names.size() == 2)
    expression.names.erase(expression.names.begin());
  for (const ParsedExprPtr& argument : expression.args)
    if (argument) LeaveOutTable(*argument);
}

}  // namespace

std::string PolicyCondition(const Table& table, std::string_view kept, const DefinitionNames& names) {
  const auto query = ReadStoredQuery(kept, LookupAmong(names.relations()), QueryUse::kShow, table.name());
  if (!query.ok()) return "";
  ParsedExpr& condition = *(*query)->targets[0].expr;
  LeaveOutTable(condition);
  return names.Apply(ExpressionText(condition, StyleFor(names)));
}

std::string RoutineBody(const RoutineDescriptor& routine, const DefinitionNames& names) {
  if (routine.statements.empty()) return routine.body;
  const StatusOr<std::string> text = StoredBodyText(routine, LookupAmong(names.relations()), StyleFor(names));
  return text.ok() ? names.Apply(*text) : routine.body;  // it may use another session's temporary table
}

std::string RuleText(const RuleDescriptor& rule, const Table& table, const DefinitionNames& names,
                     Parentheses parentheses) {
  QueryStyle style = StyleFor(names);
  style.parentheses = parentheses;
  std::string relation = QuoteIdentifier(table.schema_name) + "." + QuoteIdentifier(table.name());
  if (parentheses == Parentheses::kPretty) relation = names.Relation(Oid(table.id().value())).value_or(relation);
  const StatusOr<std::string> text = StoredRuleText(rule, table.id(), LookupAmong(names.relations()), style);
  return "CREATE RULE " + QuoteIdentifier(rule.name) + " AS\n    ON " + rule.event_name() + " TO " + relation +
         (text.ok() ? names.Apply(*text) : "");
}

std::string RuleAction(const Table& view, const Relations& relations) {
  return RuleActionOf(view, LookupAmong(relations));
}

std::string ViewDefinition(const Table& view, Parentheses parentheses, int line_size, const DefinitionNames& names) {
  const std::string& sql = view.descriptor.view.query_sql;
  if (sql.empty()) return "";
  const auto query = ReadStoredQuery(sql, LookupAmong(names.relations()), QueryUse::kShow);
  if (!query.ok()) return "";
  QueryStyle style = StyleFor(names);
  style.parentheses = parentheses;
  style.line_size = line_size;
  style.omits_sole_relation = names.dialect() == Dialect::k17;
  for (const ColumnDescriptor& column : view.columns())
    if (!column.hidden) style.columns.push_back(column.name);
  return names.Apply(QueryText(**query, style) + ";");
}

}  // namespace orrery::sql
