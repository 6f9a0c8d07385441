// The commands that a replica evaluates. Each has a file in this directory with its latches and its evaluation. There
// is no default for either, so a command that lacks one does not compile.
#pragma once

#include "kv/replica/eval/eval.h"
#include "kv/replica/eval/latch_set.h"

namespace orrery::kv::eval {

template <class Command>
inline constexpr bool kIsEvaluated =
    Command::kTraits.kind != CommandKind::kAdmin&& Command::kTraits.kind != CommandKind::kLoan;

void DeclareLatches(LatchSet& latches, const GetRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const GetRequest& request);
void DeclareLatches(LatchSet& latches, const ScanRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const ScanRequest& request);
void DeclareLatches(LatchSet& latches, const PutRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const PutRequest& request);
void DeclareLatches(LatchSet& latches, const ConditionalPutRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const ConditionalPutRequest& request);
void DeclareLatches(LatchSet& latches, const DeleteRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const DeleteRequest& request);
void DeclareLatches(LatchSet& latches, const InsertManyRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const InsertManyRequest& request);
void DeclareLatches(LatchSet& latches, const BackfillRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const BackfillRequest& request);
void DeclareLatches(LatchSet& latches, const ChangeManyRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const ChangeManyRequest& request);
void DeclareLatches(LatchSet& latches, const ClearRangeRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const ClearRangeRequest& request);
void DeclareLatches(LatchSet& latches, const EndTxnRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const EndTxnRequest& request);
void DeclareLatches(LatchSet& latches, const HeartbeatTxnRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const HeartbeatTxnRequest& request);
void DeclareLatches(LatchSet& latches, const PushTxnRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const PushTxnRequest& request);
void DeclareLatches(LatchSet& latches, const ResolveIntentRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const ResolveIntentRequest& request);
void DeclareLatches(LatchSet& latches, const RefreshRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const RefreshRequest& request);
void DeclareLatches(LatchSet& latches, const GcRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const GcRequest& request);
void DeclareLatches(LatchSet& latches, const ExportRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const ExportRequest& request);
void DeclareLatches(LatchSet& latches, const QueryIntentRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const QueryIntentRequest& request);
void DeclareLatches(LatchSet& latches, const RecoverTxnRequest& request);
StatusOr<Response> Evaluate(Evaluation& e, const RecoverTxnRequest& request);

}  // namespace orrery::kv::eval
