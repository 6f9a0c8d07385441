// What the computed system catalogs are made of: the columns of every relation and the rows of those that never
// change (written from PostgreSQL's own catalogs), and one function a relation whose rows are computed.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/extension_files.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/types/shown_expression.h"
#include "sql/catalog/deparse/definition_names.h"
#include "sql/catalog/relations.h"

namespace orrery::sql {

// "oid oid!, relname name!, …": column, type, and a ! where it is NOT NULL.
struct RelationSpec {
  Oid oid;
  char kind;  // pg_class.relkind: r, v
  std::string_view name;
  std::string_view columns;
};
// The table of that specification, still without rows.
std::shared_ptr<Table> MakeVirtualTable(const Schema& schema, const RelationSpec& relation);
// pg_catalog and information_schema.
std::vector<TablePtr> BuildSystemCatalogs();

std::span<const RelationSpec> PgCatalogRelations1();
std::span<const RelationSpec> PgCatalogRelations2();
std::span<const RelationSpec> InformationSchemaRelations();

// One row a line, fields separated by bars, ~ for NULL.
struct ConstantRows {
  std::string_view relation;  // with its schema
  std::string_view rows;
};
std::span<const ConstantRows> ConstantCatalogRows();

// A function that the function catalogue has not: pg_type or pg_am refers to it, as to int4in, or it is the binder that
// knows what it does, as with generate_series.
struct SupportFunction {
  Oid oid;
  std::string_view name;
  std::string_view arguments;  // types, between blanks
  Oid result;
  char volatility;  // pg_proc.provolatile
  char kind;        // pg_proc.prokind
  bool returns_set;
  bool strict;
};
std::span<const SupportFunction> SupportFunctions();  // by OID
const SupportFunction* FindSupportFunction(Oid oid);
std::vector<Oid> ArgumentsOf(const SupportFunction& function);
bool ReturnsRows(const Function& function);  // pg_proc.proretset

using Row = std::vector<Datum>;

// All that row makers read. Tables are there only for makers that ask for them.
struct CatalogView {
  const FunctionCatalog& functions;
  std::span<const SettingRow> settings;
  std::span<const CursorRow> cursors;
  std::span<const PreparedStatementRow> prepared_statements;
  const std::function<std::vector<ActivityRow>()>& activity;
  const std::function<std::vector<kv::LockReport>()>& locks;
  AccessPtr access;                      // roles and rights
  RoleId role = 0;                       // CURRENT_USER
  DescriptorId database;
  std::string database_name;
  // Whose rows are made: all that the reader may see, or those that he has asked for.
  std::vector<TablePtr> tables;          // ordinary ones, by id
  std::vector<TablePtr> virtual_tables;
  std::vector<TablePtr> sequences;       // by id
  // All, also those that the reader may not see. Read at the first call, so any maker may ask; if they cannot be read
  // there are none, and the statement fails.
  std::function<const Relations&()> relations;
  std::vector<CatalogReader::Comment> comments;
  std::function<std::optional<int64_t>(const Table&)> last_value;  // of a sequence; nullopt before its first number
  const TemporarySchema* temporary = nullptr;  // of the session
  std::function<Datum(const Table&)> definition = {};              // of a view
  std::function<std::string(const Table&, std::string_view)> condition = {};  // of a policy, from its kept query
  const DefinitionNames* names = nullptr;                          // as the reader would call objects
  std::vector<CatalogReader::Dependency> dependencies = {};        // for makers that ask for them
  StatisticsBook* statistics = nullptr;                            // null: none are known
  std::function<TableStatisticsPtr(const Table&)> statistics_of = {};  // as that knows them
  StatisticsBook::Summaries summaries = {};                        // for makers that show them
  std::vector<PreparedTransactionRow> prepared_transactions = {};  // the same
  std::map<uint64_t, uint64_t> sequential_scans = {}, index_scans = {};  // the same; by the ID of a table or an index
  std::span<const Datum> wanted = {};  // OIDs or names, if a few rows are found by FindingColumn::By::kBuiltIn
  std::span<const Datum> wanted_kinds = {};  // if rows are filtered by FindingColumn::By::kKind
  bool wants_later_columns = false;          // see later_catalogs.h
  std::vector<ExtensionPackage> extension_packages = {};  // for makers that show them
  std::function<RowChanges(DescriptorId)> own_changes = {};
  Dialect dialect() const { return access->DialectOf(database); }
};
// Whether the reader may want rows of this kind.
inline bool IsWantedKind(const CatalogView& view, char kind) {
  return view.wanted_kinds.empty() || std::ranges::any_of(view.wanted_kinds, [&](const Datum& value) {
           return !value.is_null() && (value.kind() == Datum::Kind::kBytes || value.as_int() == kind);
         });
}
// Whether the reader may want the row of this object.
inline bool IsWanted(const CatalogView& view, Oid oid, std::string_view name) {
  return view.wanted.empty() || std::ranges::any_of(view.wanted, [&](const Datum& value) {
           return !value.is_null() &&
                  (value.kind() == Datum::Kind::kBytes ? value.as_bytes() == name : value.as_int() == oid);
         });
}

inline Datum ScansOf(const std::map<uint64_t, uint64_t>& scans, DescriptorId relation) {
  const auto found = scans.find(relation.value());
  return Datum::Int(found == scans.end() ? 0 : int64_t(found->second));
}
// Calls visit(schema) for each of the present database, by id.
template <class Visit>
void ForSchemas(const CatalogView& view, const Visit& visit) {
  for (const SchemaDescriptor& schema : view.access->schemas())
    if (!schema.database || schema.database == view.database) visit(schema);
}
// Null if it is none.
inline const Table* FindSequence(const CatalogView& view, DescriptorId id) {
  const Table* const found = view.relations().FindTable(id);
  return found != nullptr && found->is_sequence() ? found : nullptr;
}

template <class Visit>
void ForAllTables(const CatalogView& view, const Visit& visit) {
  for (const TablePtr& table : view.virtual_tables) visit(*table);
  for (const TablePtr& table : view.tables) visit(*table);
}

// A column by which few rows are made: they are those of few relations.
struct FindingColumn {
  enum class By : uint8_t {
    kOid,              // of a relation or an index
    kName,             // of one
    kOidWithChildren,  // and of the tables whose foreign keys refer to it
    kNameWithChildren,
    kPart,        // the OID of what belongs to one: a default, a constraint, a rule; or its own
    kConstraint,  // the name of a constraint
    kNeeded,      // the OID of what others depend on: pg_depend.refobjid
    kRowType,     // the OID of its row type
    kBuiltIn,     // the OID or name of a type or function: the maker asks IsWanted
    kKind,        // a "char" that many rows share, so it only filters: the maker asks IsWantedKind
  };
  std::string_view column;
  By by = By::kOid;
};
// The view with no more than the relations that rows with these values may be about. False, and nothing has changed: that
// may be any.
bool Narrow(CatalogView& view, FindingColumn::By by, std::span<const Datum> values);  // narrowed_view.cc

struct RowMaker {
  enum class Reads : uint8_t { kNoTables, kTables, kDependencies };  // kDependencies: tables, too
  std::string_view relation;  // with its schema
  Reads reads;
  void (*make)(const CatalogView& view, std::vector<Row>& rows);
  std::span<const FindingColumn> finds_by = {};
};
inline constexpr auto kTables = RowMaker::Reads::kTables;
inline constexpr auto kNoTables = RowMaker::Reads::kNoTables;
inline constexpr auto kDependencies = RowMaker::Reads::kDependencies;
std::span<const RowMaker> RelationRowMakers();     // virtual_tables_relations.cc
std::span<const RowMaker> ViewRowMakers();         // virtual_tables_views.cc
std::span<const RowMaker> StatisticsRowMakers();   // virtual_tables_statistics.cc
const TableSummary* SummaryOf(const CatalogView& view, DescriptorId table);  // null: never analysed
void PgDepend(const CatalogView& view, std::vector<Row>& rows);
std::span<const RowMaker> FunctionRowMakers();     // virtual_tables_functions.cc
std::span<const RowMaker> ServerRowMakers();       // virtual_tables_server.cc
std::span<const RowMaker> CollationRowMakers();    // virtual_tables_collations.cc
std::span<const RowMaker> InformationRowMakers();  // virtual_tables_information.cc
std::span<const RowMaker> RoleRowMakers();         // virtual_tables_roles.cc
std::span<const RowMaker> CommentRowMakers();      // virtual_tables_comments.cc
std::span<const RowMaker> SequenceRowMakers();     // virtual_tables_sequences.cc
std::span<const RowMaker> ExtensionRowMakers();    // virtual_tables_extensions.cc
std::span<const RowMaker> TypeRowMakers();         // virtual_tables_types.cc
std::span<const RowMaker> RoutineRowMakers();      // virtual_tables_routines.cc
std::span<const RowMaker> UsageRowMakers();        // virtual_tables_usage.cc
std::span<const RowMaker> ReplicationRowMakers();  // replication_rows.cc
// Composite types have rows like tables', and conditions of domains rows like theirs.
void AddTypeRelations(const CatalogView& view, std::vector<Row>& rows);
void AddTypeAttributes(const CatalogView& view, std::vector<Row>& rows);
void AddDomainConstraints(const CatalogView& view, std::vector<Row>& rows);
Oid DefaultOperatorClass(Oid type);                                         // pg_opclass.oid, for btree
Row MakeAttributeRow(Oid relation, std::string_view name, Type type, int64_t number);  // of pg_attribute

// plpgsql, as initdb numbers it. Schema `orrery` counts as a part of it: so dumps know that it is not the user's. One of
// its own would be in the schemas that ActiveRecord writes, and PostgreSQL has none of that name.
inline constexpr Oid kFirstExtensionOid = 13559;

// A row of these cells. A list in braces would copy them, which counts where there are ten thousand tables.
template <class... Cells>
Row MakeRow(Cells&&... cells) {
  Row row;
  row.reserve(sizeof...(cells));
  (row.push_back(std::forward<Cells>(cells)), ...);
  return row;
}

// Shorthands of the row makers.
inline Datum Text(std::string_view text) { return Datum::Bytes(text); }
inline Datum DatabaseName(const CatalogView& view) { return Text(view.database_name); }
inline std::string ShownExpression(const CatalogView& view, std::string_view sql) {
  return ShowExpression(view.names->Apply(sql), Parentheses::kAll);
}
inline Datum Char(char c) { return Datum::Int(uint8_t(c)); }
inline Datum NoChar() { return Datum::Int(0); }  // "char" of an empty string
inline constexpr std::string_view kRoleName = "postgres";
inline constexpr Oid kHeapOid = 2;     // pg_am.oid
inline constexpr Oid kBtreeOid = 403;
inline constexpr Oid kHashOid = 405;
inline constexpr Oid kIvfflatOid = 15978;  // of the extension vector
inline constexpr Oid kHnswOid = 15979;
inline constexpr Oid kBloomOid = 15981;  // of the extension bloom

}  // namespace orrery::sql
