// Schema changes of foreign keys, as the binder hands them to the catalog. Names are looked up under the tables' locks.
#pragma once

#include <string>
#include <vector>

#include "orrery/sql/catalog/schema_objects.h"

namespace orrery::sql {

struct AddForeignKeyCommand {
  std::string name;  // empty: chosen by PostgreSQL's rule
  std::vector<std::string> columns;
  std::string parent_schema;  // as written
  std::string parent;
  std::vector<std::string> parent_columns;  // empty: its primary key
  std::vector<std::string> set_columns;     // ON DELETE SET NULL (…)
  ForeignKeyDescriptor options;             // actions, MATCH, when it is checked; all else is the catalog's to fill in
};
struct AlterConstraintCommand {
  std::string name;
  bool deferrable = false;
  bool initially_deferred = false;
};

}  // namespace orrery::sql
