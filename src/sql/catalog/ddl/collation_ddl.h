// CollationDdl runs CREATE, ALTER and DROP COLLATION. An instance serves one command, in one task.
#pragma once

#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl_errors.h"

namespace orrery::sql {

struct AlterCollation;
struct CreateCollation;
struct DropCollations;

struct ParsedTableName;

class CollationDdl {
 public:
  explicit CollationDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status Run(const CreateCollation& command);
  Status Run(const AlterCollation& command);
  Status Run(const DropCollations& command);

  using Collations = std::vector<CollationDescriptor>;
  Collations::const_iterator FindMade(const Access& access, const ParsedTableName& name) const;

 private:
  const DdlContext ddl_;
};

}  // namespace orrery::sql
