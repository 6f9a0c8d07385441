// CatalogResolver resolves the names of relations, types and collations, and records in the BindContext which catalog
// objects the statement depends on.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"

namespace orrery::sql {

class CatalogResolver {
 public:
  explicit CatalogResolver(BindContext& context) : context_(context) {}

  // Returns 42P01 if there is no such relation.
  StatusOr<TablePtr> FindTable(const ParsedTableName& name, TableLockMode mode = TableLockMode::kAccessShare);
  StatusOr<TablePtr> UseTable(DescriptorId id);
  // The family table (table_family.h), or `table` itself if it has no descendants and is not partitioned.
  StatusOr<TablePtr> WithDescendants(const TablePtr& table, TableLockMode mode);
  // The table with xmin, if the statement reads that column.
  TablePtr WithSystemColumns(const TablePtr& table);
  // Whether a relation has this name. Returns 3F000 if the schema does not exist.
  StatusOr<bool> IsTaken(const ParsedTableName& name);
  // Whether the text is the name of a sequence, on which the statement then depends.
  StatusOr<bool> NamesSequence(std::string_view text);
  // Returns 0A000 if a three-part name refers to another database.
  Status CheckDatabase(const ParsedTableName& name) const;
  // The error for a schema change whose table does not exist.
  Status NoTableToChange(const ParsedTableName& name);
  // Parses the stored query of a view or policy.
  StatusOr<ParsedSelectPtr> StoredQuery(std::string_view sql);

  StatusOr<Type> ResolveType(const ParsedTypeName& name);
  // Returns the user-defined type of this name, or 0 if there is none.
  StatusOr<Oid> MadeType(const ParsedTypeName& name);
  // If `type` is the row type of a relation, or an array of it, brings it up to date and makes the plan depend on it.
  Status UseRowType(Oid type);
  StatusOr<Oid> RowTypeOfRelation(DescriptorId relation);   // 0 if there is none
  StatusOr<Type> TypeOfColumn(const ParsedTypeName& name);  // table.column%TYPE
  StatusOr<Oid> FindCollationNamed(const std::vector<std::string>& names, int position);
  // Of a column or domain of that type. Without a name, that of the type if it is a domain or an array of one.
  StatusOr<Oid> CollationOf(Type type, const std::vector<std::string>& name = {}, int position = -1);

 private:
  StatusOr<TablePtr> UseFound(TableUse use, const ParsedTableName& name);
  Status NoRelation(const ParsedTableName& name) const;

  BindContext& context_;
  std::map<std::pair<DescriptorId, TableLockMode>, TablePtr> families_;
};

}  // namespace orrery::sql
