#include "kv/replica/eval/commands.h"

namespace orrery::kv::eval {

void DeclareLatches(LatchSet& latches, const DeleteRequest& request) {
  latches.WriteRow(request.key, LockStrength::kIntent);
}

StatusOr<Response> Evaluate(Evaluation& e, const DeleteRequest& request) {
  RETURN_IF_ERROR(CheckNotLost(e, request.key, LockStrength::kIntent, request.locked_at));
  ASSIGN_OR_RETURN(const auto result, storage::MvccDelete(e.overlay, request.key, e.written_over(request.seen),
                                                          e.WriteOptions(LockStrength::kIntent, request.departures)));
  e.NoteWritten(result, request.key);
  return Response(EmptyResponse{});
}

}  // namespace orrery::kv::eval
