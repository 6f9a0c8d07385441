// DependencyGraph reads and writes the records of which objects depend on which (docs/formats/catalog.md). They are
// written with the dependent object, so creating a view changes no other descriptor. A command that drops or alters an
// object reads them after it has locked the object out. An instance serves one command, in one task.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/txn/catalog_scope.h"

namespace orrery::sql {

struct CreateViewCommand;

class DependencyGraph {
 public:
  explicit DependencyGraph(const DdlContext& ddl) : ddl_(ddl) {}

  // Replaces the dependencies of `dependent`. The caller must have locked or pinned the needed objects.
  Status WriteNeeds(DescriptorId dependent, const std::vector<CatalogReader::Dependency>& needs);
  // The same for the relations that a table's expressions name, and for those that a view uses.
  Status NoteNeeds(const TableDescriptor* before, const TableDescriptor& after);
  Status NoteNeeds(DescriptorId view, const CreateViewCommand& command);
  // Call after the above, which remove these records.
  Status NoteNeedsOfRules(const TableDescriptor& relation);
  // The direct dependents of an object, which must be locked out.
  StatusOr<std::vector<CatalogReader::Dependency>> FindDependents(DescriptorId needed);

 private:
  const DdlContext ddl_;
};

// The relations that the table's checks and policies name, possibly repeated.
std::vector<DescriptorId> RelationsOfConditions(const TableDescriptor& table);

// Implements CatalogReader::ListDependencies.
StatusOr<std::vector<CatalogReader::Dependency>> ReadDependencies(const runtime::Context& context,
                                                                  const CatalogScope& scope);

}  // namespace orrery::sql
