#include "orrery/kv/api/recovery.h"

namespace orrery::kv {
namespace {

// A question that may be asked again leaves nothing unknown about who asks.
Status ErrorOf(const BatchResponse& response) {
  const Status status = ToStatus(*response.error);
  if (status.code() != Code::kAmbiguous) return status;
  return UnavailableError("a staged transaction could not be recovered: " + std::string(status.message()));
}

}  // namespace

StatusOr<TxnRecord> RecoverStaged(const runtime::Context& context, Sender& sender, const TxnRecord& record,
                                  PlantedBug planted) {
  bool all_found = true;
  if (!record.staged.empty()) {
    BatchRequest questions;
    questions.header.now = record.meta.write_ts;
    for (const StagedWrite& write : record.staged) {
      QueryIntentRequest& question =
          std::get<QueryIntentRequest>(questions.requests.emplace_back(QueryIntentRequest{}));
      question.key = write.key;
      question.txn = record.meta;
      question.txn.sequence = write.sequence;
      if (planted == PlantedBug::kCountsHigherIntents) question.txn.write_ts = Timestamp::Max();
    }
    const BatchResponse answers = sender.Send(context, questions);
    if (answers.error) return ErrorOf(answers);
    if (answers.responses.size() != record.staged.size()) return DataLossError("an answer is missing");
    for (const Response& response : answers.responses) {
      const auto* answer = std::get_if<QueryIntentResponse>(&response);
      if (!answer) return DataLossError("malformed answer about a staged write");
      all_found = all_found && answer->found != 0;
    }
  }
  using Proof = RecoverTxnRequest::Proof;
  BatchRequest end;
  end.requests.emplace_back(RecoverTxnRequest{
      .txn = record.meta, .proof = all_found ? Proof::kCommitted : Proof::kMissing, .locks = record.lock_spans});
  BatchResponse ended = sender.Send(context, end);
  if (ended.error) return ErrorOf(ended);
  auto* answer = ended.responses.empty() ? nullptr : std::get_if<PushTxnResponse>(&ended.responses[0]);
  if (!answer) return DataLossError("malformed answer to the recovery of a transaction");
  return std::move(answer->pushee);
}

}  // namespace orrery::kv
