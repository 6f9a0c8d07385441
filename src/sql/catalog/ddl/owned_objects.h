// OwnedObjects: the objects of the current database that DROP OWNED drops. For one statement.
#pragma once

#include <functional>
#include <vector>

#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

struct DropOwned;

class OwnedObjects {
 public:
  // All must outlive it.
  OwnedObjects(const DdlContext& ddl, const std::vector<RoleId>& owners) : ddl_(ddl), owners_(owners) {}

  // 2BP01 if another role's object depends on one of them and the statement has no CASCADE.
  Status Drop(const DropOwned& statement);

 private:
  // Drops an object if it still exists; 2BP01 while others depend on it, unless it cascades.
  using Dropper = std::function<Status(bool cascade, DdlResult& result)>;

  bool IsOwned(RoleId owner) const;
  void AddRelations(const std::vector<TablePtr>& relations);
  void AddTypes(const Access& access);
  void AddOwnedRoutines(const Access& access);
  void AddSchemasAndTheirObjects(const Access& access);
  Status DropExtension(const ExtensionDescriptor& extension, bool cascade);
  Status Run(const Dropper& drop, bool cascade);

  const DdlContext ddl_;
  const std::vector<RoleId>& owners_;
  std::vector<Dropper> pending_;  // likely dependents first
};

}  // namespace orrery::sql
