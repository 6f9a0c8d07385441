#include "kv/replica/eval/eval.h"

namespace orrery::kv::eval {

StatusOr<Response> Evaluate(Evaluation& e, const PutRequest& request) {
  ASSIGN_OR_RETURN(const auto result,
                   storage::MvccPut(e.overlay, request.key, e.written_over(request.seen), request.value,
                                    e.WriteOptions(IntentOf(request), request.departures)));
  e.NoteWritten(result, request.key, IntentOf(request));
  return Response(EmptyResponse{});
}

}  // namespace orrery::kv::eval
