#include "kv/replica/eval/commands.h"

namespace orrery::kv::eval {

void DeclareLatches(LatchSet& latches, const PutRequest& request) { latches.WriteRow(request.key, IntentOf(request)); }

StatusOr<Response> Evaluate(Evaluation& e, const PutRequest& request) {
  RETURN_IF_ERROR(CheckNotLost(e, request.key, IntentOf(request), request.locked_at));
  if (request.unless_marked != 0) {
    storage::MvccReadOptions committed;
    committed.lock_policy = storage::LockPolicy::kInconsistent;  // the write below waits for intents
    ASSIGN_OR_RETURN(const auto newest, storage::MvccGet(e.overlay, request.key, Timestamp::Max(), committed));
    if (newest && newest->value.starts_with(char(request.unless_marked)))
      return ToStatus(KvError{ConditionFailedError{request.key, newest->value}, std::nullopt});
  }
  ASSIGN_OR_RETURN(const auto result,
                   storage::MvccPut(e.overlay, request.key, e.written_over(request.seen), request.value,
                                    e.WriteOptions(IntentOf(request), request.departures)));
  e.NoteWritten(result, request.key, IntentOf(request));
  return Response(EmptyResponse{});
}

}  // namespace orrery::kv::eval
