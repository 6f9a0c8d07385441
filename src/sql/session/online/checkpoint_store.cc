#include "sql/session/online/checkpoint_store.h"

#include <string>

#include "orrery/base/wire.h"
#include "orrery/kv/api/residence.h"

namespace orrery::sql {
namespace {

std::string ResidentCheckpointKey(kv::ResidenceId residence, const jobs::Job& job) {
  return kv::StoredIn(residence, kv::ClusterKey("backfill/" + std::to_string(job.record().id)));
}

kv::ResidenceId ResidenceOfKeys(const ChangeCheckpoint& checkpoint) {
  return kv::ResidenceOfData(checkpoint.finished.empty() ? checkpoint.position.next_key : checkpoint.finished[0].start);
}

}  // namespace

Status SaveChangeCheckpoint(const runtime::Context& context, kv::Txn& txn, jobs::Job& job,
                            ChangeCheckpoint checkpoint) {
  ChangeCheckpoint former;
  RETURN_IF_ERROR(wire::Decode(job.record().checkpoint, former));
  const kv::ResidenceId residence = ResidenceOfKeys(checkpoint);
  checkpoint.keys_in = checkpoint.step == ChangeCheckpoint::Step::kBackfill ? residence : kv::ResidenceId();
  kv::Batch write;
  if (checkpoint.keys_in) write.Put(ResidentCheckpointKey(residence, job), wire::Encode(checkpoint));
  else if (former.keys_in) write.Delete(ResidentCheckpointKey(former.keys_in, job));
  if (residence) {
    checkpoint.position.next_key.clear();
    checkpoint.finished.clear();
  }
  RETURN_IF_ERROR(job.Save(context, txn, wire::Encode(checkpoint)));
  return write.requests.empty() ? OkStatus() : txn.Run(context, write);
}

StatusOr<ChangeCheckpoint> LoadChangeCheckpoint(const runtime::Context& context, kv::Database& database,
                                                const jobs::Job& job) {
  ChangeCheckpoint checkpoint;
  RETURN_IF_ERROR(wire::Decode(job.record().checkpoint, checkpoint));
  if (!checkpoint.keys_in) return checkpoint;
  kv::Batch read;
  read.Get(ResidentCheckpointKey(checkpoint.keys_in, job));
  RETURN_IF_ERROR(database.Read(context, read));
  // A later step has removed the record, and Job::Save will notice that; or it was lost, and the rows are read again.
  const auto& stored = std::get<kv::GetResponse>(read.responses[0]).value;
  if (!stored) return checkpoint;
  ChangeCheckpoint complete;
  RETURN_IF_ERROR(wire::Decode(*stored, complete));
  return complete;
}

}  // namespace orrery::sql
