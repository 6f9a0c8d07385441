// DdlContext is what the classes in ddl/, writers/ and restore/ work with: the parts of the transaction and the result
// of the command. It holds only references, is copied freely, and must not outlive the command. Not thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "sql/catalog/access/privilege_checks.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_changes.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/txn/schema_lookup.h"

namespace orrery::sql {

struct DdlContext {
  const runtime::Context& context;
  CatalogScope& scope;
  DescriptorChanges& changes;
  SchemaLookup& schemas;
  PrivilegeChecks& privileges;
  DescriptorLookup& lookup;
  DdlResult& result;

  // For a nested command whose notices and jobs the caller filters.
  DdlContext WithResult(DdlResult& other) const {
    return {context, scope, changes, schemas, privileges, lookup, other};
  }
  // Adds the notice of IF EXISTS or IF NOT EXISTS.
  void NoteSkipped(std::string_view sqlstate, const std::string& message) const {
    result.notices.push_back(Skipping(sqlstate, message));
  }
  void Warn(std::string_view sqlstate, std::string message) const {
    result.notices.push_back({.severity = "WARNING", .sqlstate = std::string(sqlstate), .message = std::move(message)});
  }
};

}  // namespace orrery::sql
