// CommentDdl runs COMMENT ON. A CHECK constraint has no id, so its comment is stored in the table's descriptor. An
// instance serves one command, in one task.
#pragma once

#include "orrery/base/status.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

struct CommentOn;

class CommentDdl {
 public:
  explicit CommentDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status Run(const CommentOn& command);

 private:
  Status Comment(const CommentOn& command, const CommentId& id);
  Status CommentOnRelation(const CommentOn& command);
  Status CommentOnConstraint(const CommentOn& command, const TablePtr& table);
  Status CommentOnAttribute(const CommentOn& command);
  Status CommentOnPart(const CommentOn& command);
  Status CommentOnType(const CommentOn& command);
  Status CommentOnCollation(const CommentOn& command);
  Status CommentOnLanguage(const CommentOn& command);
  Status CommentOnExtension(const CommentOn& command);

  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
