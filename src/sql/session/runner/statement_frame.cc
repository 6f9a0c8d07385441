#include "sql/session/runner/statement_frame.h"

namespace orrery::sql {

StatementFrame::StatementFrame(StatementFrames& stack, const FrameOptions& options)
    : stack_(stack),
      outer_(stack.ExchangeTop(this)),
      depth_(outer_ != nullptr ? outer_->depth_ + 1 : 0),
      is_server_(options.as_server || (outer_ != nullptr && outer_->is_server_ && !options.in_routine)),
      has_built_in_names_(options.has_built_in_names),
      first_schema_(options.first_schema.empty() && !options.in_routine && outer_ != nullptr ? outer_->first_schema_
                                                                                             : options.first_schema),
      variables_(options.variables),
      memory_(stack.NewStatementMemory()),
      foreign_keys_(options.foreign_keys != nullptr ? *options.foreign_keys : own_foreign_keys_) {
  if (outer_ != nullptr) notes_.swap(outer_->notes_);
  if (options.role == nullptr) return;
  outer_settings_ = stack_.settings().CreateSavepoint();
  stack_.settings().Restrict(*options.role);
}

StatementFrame::~StatementFrame() {
  const StatementFrame* const top = stack_.ExchangeTop(outer_);
  ORRERY_ASSERT(top == this, "statement frames end in reverse order");
  if (outer_settings_) stack_.settings().RollbackTo(*outer_settings_);
  if (outer_ != nullptr) notes_.swap(outer_->notes_);
}

void StatementFrames::DropCatalogInfo() {
  for (StatementFrame* frame = top_; frame != nullptr; frame = frame->outer()) frame->catalog_info().reset();
}

}  // namespace orrery::sql
