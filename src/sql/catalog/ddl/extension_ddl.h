// ExtensionDdl stores the list of extensions after CREATE, ALTER or DROP EXTENSION. An instance serves one command, in
// one task.
#pragma once

#include "orrery/base/status.h"
#include "orrery/sql/catalog/catalog.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

struct DropExtensions;

class ExtensionDdl {
 public:
  explicit ExtensionDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status SetExtensions(const CatalogTxn::ChangeExtensions& change);
  Status Run(const DropExtensions& command);

 private:
  const DdlContext ddl_;
};

}  // namespace orrery::sql
