// CommentStore removes and copies the stored comments of objects that are dropped or copied. An instance serves one
// command, in one task.
#pragma once

#include <functional>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/schema_lookup.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

class CommentStore {
 public:
  explicit CommentStore(const DdlContext& ddl) : ddl_(ddl) {}

  // Deletes the chosen comments among those stored under `owner`.
  Status ForgetComments(DescriptorId owner, const std::function<bool(const CommentId&)>& choose);
  // Deletes the comments on columns, indexes, constraints and policies that `after` no longer has.
  Status ForgetCommentsOfParts(const TableDescriptor& before, const TableDescriptor& after);
  Status CopyComments(const CopiedComments& copied, const TableDescriptor& to);

 private:
  const DdlContext ddl_;
};

// Implements CatalogReader::ListComments.
StatusOr<std::vector<CatalogReader::Comment>> ReadComments(const runtime::Context& context, const CatalogScope& scope,
                                                           SchemaLookup& schemas);

}  // namespace orrery::sql
