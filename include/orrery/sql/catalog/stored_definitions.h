// Stored definitions refer to relations, columns, types, attributes and labels by id, so a rename rewrites nothing and
// a new column cannot capture a name. This is the translation between that form and names; docs/design/definitions.md
// explains it, docs/formats/catalog.md has the syntax. Pure functions, apart from the lookups that they are given.
//
// Invariant: ReadStoredQuery gives a query in which every name means exactly the object that was stored.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/parser/parsed_query.h"
#include "orrery/sql/types/stored_names.h"

namespace orrery::sql {

// ---- queries: views, and policies with subqueries

// The relation that FROM names, by id (kRelationsById) or, for a system catalog, by name. Null if there is none.
using DescriptorPtr = std::shared_ptr<const TableDescriptor>;
using RelationLookup = std::function<StatusOr<DescriptorPtr>(const ParsedTableName&)>;
// Both arguments must outlive the result.
RelationLookup LookupIn(const runtime::Context& context, CatalogReader& catalog);
DescriptorPtr DescriptorOf(const TablePtr& table);
// Zero for a system catalog.
DescriptorId IdOfRelation(const ParsedTableName& name);

enum class QueryForm : uint8_t {
  kNames,      // before cluster version 11: columns and attributes by name
  kColumnIds,  // converted without the binder, which alone knows the types of rows: attributes by name
  kIds,
};
QueryForm FormOfQuery(std::string_view sql);

// The text to store. `query` is as QueryNotes leaves it, and is consumed. Columns of a function in FROM that are
// attributes have their PartName at the same position of its `using_columns`. 42703 if a name means nothing.
StatusOr<std::string> WriteStoredQuery(ParsedSelect& query, const RelationLookup& lookup, QueryForm form);

// kBind: a whole row is a kColumn with `star`, whose `arg_names` are pairs of a column's name and its field's.
// kShow: the tree can be written as SQL. Names that would be ambiguous get a number, as in PostgreSQL.
enum class QueryUse : uint8_t { kBind, kShow };
// Relations, types and attributes stay by id. `first`, if not empty, is the name of the first item of FROM.
StatusOr<ParsedSelectPtr> ReadStoredQuery(std::string_view sql, const RelationLookup& lookup, QueryUse use,
                                          const std::string& first = {});
// The text in QueryForm::kNames, for clusters with older nodes.
StatusOr<std::string> QueryByNames(std::string_view sql, const RelationLookup& lookup);
// The columns and attributes that the query depends on. `lookup` is for QueryForm::kNames, and may know only some.
std::vector<PartId> PartsReadBy(std::string_view sql, const RelationLookup& lookup);

// ---- expressions over one table: checks, generated columns, indexes, policies without subqueries

// Descriptors are stored with ids, and have the present names in memory. False if nothing was changed.
bool UseColumnIds(TableDescriptor& table);
void UseColumnNames(TableDescriptor& table);
// The same for an expression that is stored outside the descriptor.
std::string WithColumnIds(const std::string& sql, const TableDescriptor& table);
std::string WithColumnNames(std::string_view sql, const TableDescriptor& table);

// Every expression and query of the descriptor that is not empty.
std::vector<std::string*> DefinitionsOf(TableDescriptor& relation);
std::vector<std::string*> DefinitionsOf(TypeDescriptor& domain);

}  // namespace orrery::sql
