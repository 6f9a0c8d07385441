// SchemaLookup resolves the names of schemas and types and provides roles and privileges, as a transaction sees them
// with its own changes. It belongs to one transaction and is not thread-safe. The arguments of its constructor must
// outlive it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/ddl/sequence_ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_changes.h"

namespace orrery::sql {

class SchemaLookup {
 public:
  SchemaLookup(const CatalogScope& scope, DescriptorChanges& changes) : scope_(scope), changes_(changes) {}

  const Access& Names() const { return changes_.Names(); }
  Dialect dialect() const { return Names().DialectOf(scope_.database()); }
  // The system catalogs in that dialect. FindVirtual returns null if there is none.
  const std::vector<TablePtr>& virtual_tables() const { return scope_.catalog().virtual_tables(dialect()); }
  TablePtr FindVirtual(std::string_view schema, std::string_view name) const {
    return scope_.catalog().FindVirtual(dialect(), schema, name);
  }
  const TemporarySchema* temporary() const { return scope_.temporary(); }
  // FindTypeNamed for the current role; defined with it in type_names.cc.
  StatusOr<Oid> FindType(const runtime::Context& context, std::string_view schema, std::string_view name);

  StatusOr<AccessPtr> FindAccess(const runtime::Context& context);
  StatusOr<AccessPtr> FindAccessOfAll(const runtime::Context& context);
  // Like FindAccess, including changes that have been committed but not yet announced.
  StatusOr<AccessPtr> FindLatestAccess(const runtime::Context& context);
  // Zero if the current database has no such schema.
  DescriptorId FindSchema(std::string_view name) const;
  std::string SchemaNameOf(DescriptorId id) const;
  bool IsOfDatabase(const TableDescriptor& relation) const;
  std::vector<std::string> SearchPath() const;
  // 3F000 if the schema is missing, otherwise 42P01.
  Status NoTable(const TableName& name) const;
  // Whether IF EXISTS skips the name because its schema is missing. 3F000 without IF EXISTS.
  StatusOr<bool> SkipsSchema(const TableName& name, bool if_exists, DdlResult& result) const;

 private:
  const CatalogScope& scope_;
  DescriptorChanges& changes_;
};

}  // namespace orrery::sql
