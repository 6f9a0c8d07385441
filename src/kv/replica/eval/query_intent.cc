#include "kv/replica/eval/commands.h"

namespace orrery::kv::eval {

void DeclareLatches(LatchSet& latches, const QueryIntentRequest& request) { latches.ReadVersions(request.Keys()); }

// What is not found the caller keeps from coming later, before its latch goes (T14).
StatusOr<Response> Evaluate(Evaluation& e, const QueryIntentRequest& request) {
  ASSIGN_OR_RETURN(const bool found, storage::MvccQueryIntent(e.reader, request.key, request.txn));
  return Response(QueryIntentResponse{.found = found});
}

}  // namespace orrery::kv::eval
