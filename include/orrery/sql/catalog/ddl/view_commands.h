// Changes of views and materialized views, as the binder hands them to the catalog. Plain data.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/catalog.h"

namespace orrery::sql {

struct CreateViewCommand {
  std::string schema;                            // as written; empty: the first schema of the search path
  TableDescriptor descriptor;                    // without ids of view and schema
  std::vector<CatalogReader::Dependency> needs;  // `dependent` is this view
  bool replace = false;
  bool if_not_exists = false;  // of a materialized view
};
struct DropViewsCommand {
  std::vector<TableName> views;
  bool materialized = false;
  bool if_exists = false;
  bool cascade = false;
};
struct AlterViewCommand {
  TableName view;
  bool materialized = false;
  bool if_exists = false;
  std::string column;    // to be renamed
  std::string new_name;  // its, or the view's
  std::optional<std::string> owner;
  std::vector<std::string> set;    // "security_barrier=true"
  std::vector<std::string> reset;  // names
};
// The rows of a materialized view begin anew, in a storage that is empty.
struct RefreshViewCommand {
  TableName view;
  bool with_data = true;
  bool concurrently = false;  // the rows are changed, and readers see the old ones until then: only checked here
};

// Definitions of an older release, converted to references by id. Descriptors have the version that was read.
struct UpgradedRelation {
  CreateViewCommand view;   // the descriptor, of a table as well, and what a view needs
  bool is_changed = false;  // if not, it is stored again only if its expressions name its columns
};
struct UpgradeDefinitionsCommand {
  std::vector<UpgradedRelation> relations;
  std::vector<TypeDescriptor> domains;
  // These convert an object again, under its lock, if another transaction has changed it since it was read.
  std::function<StatusOr<UpgradedRelation>(const Table&)> convert_relation;
  std::function<StatusOr<bool>(TypeDescriptor&)> convert_domain;  // returns whether it has changed the domain
};

struct ViewCommand {
  std::variant<CreateViewCommand, DropViewsCommand, AlterViewCommand, RefreshViewCommand, UpgradeDefinitionsCommand>
      what;
};

}  // namespace orrery::sql
