// TemporaryDdl drops and empties temporary relations, for ON COMMIT, DISCARD TEMP and the end of a session. An instance
// serves one command, in one task.
#pragma once

#include <vector>

#include "orrery/base/status.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

class TemporaryDdl {
 public:
  explicit TemporaryDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status DropTemporaries(const std::vector<DescriptorId>& relations);
  Status EmptyTemporaries(const std::vector<DescriptorId>& tables);

 private:
  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
