#include "sql/session/transaction/statement_attempt.h"

#include "orrery/base/assert.h"
#include "orrery/base/status.h"
#include "orrery/sql/catalog/catalog.h"
#include "sql/session/session_roles.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"

namespace orrery::sql {

StatementAttempt::StatementAttempt(TransactionController& controller)
    : controller_(controller),
      catalog_changes_(controller.transaction_.catalog ? controller.transaction_.catalog->change_count() : 0),
      deferred_(controller.transaction_.deferred.savepoint()),
      notifications_(controller.notifications_.savepoint()),
      key_moves_(controller.transaction_.key_moves ? controller.transaction_.key_moves->position() : 0),
      large_objects_(controller.transaction_.large_objects),
      read_only_(controller.transaction_.read_only),
      notes_(controller.state_.frames.top().notes().size()),
      portals_(controller.portal_set_),
      locks_(controller.locks_),
      sequences_(controller.sequences_),
      settings_(controller.state_.settings) {}

void StatementAttempt::Undo(const Status& cause) {
  ORRERY_ASSERT(MayUndo(), "T24: a statement runs again only from the state in which it began");
  CurrentTransaction& transaction = controller_.transaction_;
  portals_.Restore();
  if (transaction.catalog && transaction.catalog->has_changes()) controller_.roles_.ForgetOwn();
  if (transaction.catalog) transaction.catalog->RollBackChanges(catalog_changes_);
  transaction.deferred.RollBackTo(deferred_);
  if (transaction.key_moves) transaction.key_moves->RollBackTo(key_moves_);
  controller_.notifications_.RollBackTo(notifications_);
  transaction.large_objects = large_objects_;
  transaction.read_only = read_only_;
  auto& notes = controller_.state_.frames.top().notes();
  while (notes.size() > notes_) notes.pop_back();
  settings_.Undo();
  controller_.state_.AdoptFormat();
  controller_.locks_.OnRerun(cause);
  sequences_.Restore();
  controller_.state_.recorder.NoteRetry();
}

}  // namespace orrery::sql
