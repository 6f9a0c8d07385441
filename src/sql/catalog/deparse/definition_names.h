// DefinitionNames replaces the ids in a stored definition with the names that mean the same objects on the reader's
// search path. Created for one statement; the arguments must outlive it. Not thread-safe.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/object_names.h"
#include "sql/catalog/relations.h"

namespace orrery::sql {

class DefinitionNames {
 public:
  // `relations` is called only for definitions that refer to a relation.
  DefinitionNames(const runtime::Context& context, CatalogReader& catalog, const FunctionCatalog& functions,
                  AccessPtr access, std::function<const Relations&()> relations);

  std::string Apply(std::string_view sql) const;
  // Each is qualified with its schema unless the search path finds it.
  std::optional<std::string> Relation(Oid oid) const;
  std::string Collation(Oid oid) const;
  // The schema with a dot, or nothing if it is on the search path.
  std::string ExtensionQualifier(std::string_view extension) const;

  const Relations& relations() const { return relations_(); }
  Dialect dialect() const { return access_->DialectOf(catalog_.database()); }
  const std::vector<std::string>& path() const { return path_; }

 private:
  CatalogReader& catalog_;
  const ObjectNames objects_;
  const AccessPtr access_;
  const std::function<const Relations&()> relations_;
  const std::vector<std::string> path_;
};

}  // namespace orrery::sql
