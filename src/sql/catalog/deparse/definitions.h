// Indexes and constraints in the words of PostgreSQL's ruleutils.c, for pg_indexes, pg_get_indexdef and
// pg_get_constraintdef. Pure functions.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/parser/parsed_query.h"
#include "orrery/sql/types/shown_expression.h"
#include "sql/catalog/deparse/definition_names.h"

namespace orrery::sql {

class Relations;  // relations.h

// All but the index of a hidden row id. The first is the primary key's if there is one.
inline std::span<const Table::Index> ShownIndexes(const Table& table) {
  return std::span(table.indexes).subspan(table.has_primary_key() ? 0 : 1);
}
// Whether pg_attrdef has a row for it.
inline bool HasShownDefault(const ColumnDescriptor& column) {
  return column.default_sql && !column.hidden && !column.is_identity();
}
// The columns of an index as attnums: 0 for an expression; the included ones follow if they are asked for.
enum class IndexColumns : uint8_t { kKey, kAll };
std::vector<uint32_t> ColumnsOfIndex(const IndexDescriptor& index, IndexColumns which);
// The relkind of pg_class.
char RelationKindLetter(const Table& table);
// "EXCLUDE USING gist (room WITH =, during WITH &&)".
std::string ExclusionDefinition(const Table& table, const IndexDescriptor& index, Parentheses parentheses,
                                const DefinitionNames& names);
// Functions of FROM that need no argument are virtual tables as well, "pg_get_keywords()", which no catalog lists.
inline bool IsFunctionTable(const Table& table) { return table.name().ends_with("()"); }
// "CREATE UNIQUE INDEX t_pkey ON public.t USING btree (a, b)". `qualified`: with the schema of the table.
enum class TableNaming : uint8_t { kQualified, kPlain };
std::string IndexDefinition(const Table& table, const IndexDescriptor& index, TableNaming naming,
                            Parentheses parentheses, const DefinitionNames& names);
// The column at `position` (from 1) of the index; empty if there is none.
std::string IndexColumn(const Table& table, const IndexDescriptor& index, size_t position, Parentheses parentheses,
                        const DefinitionNames& names);
// With its collation and operator class.
std::string PartitionKeyColumn(const Table& table, const IndexPart& part, const DefinitionNames& names);
// "PRIMARY KEY (a, b)", "UNIQUE (a) INCLUDE (b)".
std::string KeyDefinition(const Table& table, const IndexDescriptor& index);
// "CHECK ((a > 0)) NOT VALID", pretty: "CHECK (a > 0) NOT VALID".
std::string CheckDefinition(const CheckDescriptor& check, Parentheses parentheses);
// " SELECT t.a\n   FROM t;". `path`: the reader's. Empty for what is no view.
std::string ViewDefinition(const Table& view, Parentheses parentheses, int line_size, const DefinitionNames& names);
std::string RuleAction(const Table& view, const Relations& relations);  // view_origins.h
struct RoutineDescriptor;
// With the present names, if it is stored by ids.
std::string RoutineBody(const RoutineDescriptor& routine, const DefinitionNames& names);
// The same of a condition of the table's policy that is kept as a query.
std::string PolicyCondition(const Table& table, std::string_view kept, const DefinitionNames& names);
// As pg_get_ruledef() shows it.
std::string RuleText(const RuleDescriptor& rule, const Table& table, const DefinitionNames& names,
                     Parentheses parentheses);
// The rule that PostgreSQL has for each view: pg_rewrite.oid.
inline Oid RuleOid(const Table& view) { return Oid(view.id().value()) + 1; }

}  // namespace orrery::sql
