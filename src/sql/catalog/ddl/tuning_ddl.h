// TuningDdl applies SET STATISTICS, SET STORAGE and similar column options, CLUSTER ON and REPLICA IDENTITY, with
// PostgreSQL's checks. An instance serves one command, in one task.
#pragma once

#include "orrery/base/status.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

class TuningDdl {
 public:
  explicit TuningDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status Apply(Alteration& a, const TuneColumnCommand& action);
  Status Apply(Alteration& a, const MarkIndexCommand& action);
  Status SetStatistics(const AlterIndexCommand& command, const IndexDescriptor& shown, TableDescriptor& table);

 private:
  const DdlContext ddl_;
};

}  // namespace orrery::sql
