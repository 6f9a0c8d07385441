// SnapshotTransfer sends, receives and installs the Raft snapshots of a store (A7, docs/formats/snapshot.md).
// Thread-safe; each Run method is the body of a task, and several of each may run.
//
// Invariants:
// * A range receives one snapshot at a time, and accepts its chunks only in order.
// * B22: a snapshot overlaps no reserved snapshot, and no replica of another range unless it absorbs that range.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "kv/store/store_part.h"
#include "kv/store/write_admission.h"

namespace orrery::kv {

class ConsistencyQueue;
class RangeChanger;
class ReplicaGcQueue;

// One chunk of a RaftSnapshot on the wire (docs/formats/snapshot.md).
struct SnapshotChunk {
  RangeId range;
  ReplicaDescriptor to;
  uint64_t snapshot = 0;             // names the transfer
  uint64_t sequence = 0;             // of the chunk, from 0
  std::string bytes;                 // a serialised storage::WriteBatch of puts
  uint64_t checksum = 0;             // Hash64 of bytes
  RangeDescriptor descriptor;        // in the first chunk
  std::optional<RaftEnvelope> last;  // in the last chunk: the kSnap message
  RaftIndex log_first;               // in the first chunk: where the sender's log begins; none: it does not say
  template <class V>
  void Visit(V& v) {
    v(1, range);
    v(2, to);
    v(3, snapshot);
    v(4, sequence);
    v(5, bytes);
    v(6, checksum);
    v(7, descriptor);
    v(8, last);
    v(9, log_first);
  }
};

class SnapshotTransfer : public StorePart {
 public:
  SnapshotTransfer(PartHost& store, WriteAdmission& admission, RangeChanger& changer, ConsistencyQueue& consistency,
                   ReplicaGcQueue& replica_gc)
      : StorePart(store),
        admission_(admission),
        changer_(changer),
        consistency_(consistency),
        replica_gc_(replica_gc) {}

  // Before replicas are loaded: completes the installations that a crash interrupted.
  Status FinishInstalls();
  void RunSender(const runtime::Context& context);
  void RunInstaller(const runtime::Context& context);
  StatusOr<std::string> HandleChunk(const runtime::Context& context, NodeId from, std::string_view request);
  bool IsInstalling(RangeId range);
  // When the replica last accepted a chunk of the snapshot that is being sent to it.
  MonoTime LastProgress(RangeId range, ReplicaId to);
  // Deletes what was staged by transfers that have ended or stalled.
  void DropAbandoned();

  // Inside a cycle: ReplicaHost::SendRaftSnapshot and InstallStagedSnapshot.
  void Enqueue(ReplicaPtr replica, RaftEnvelope envelope);
  StatusOr<bool> Install(Replica& replica, const raft::SnapshotMeta& meta, CycleOutput& out);

 private:
  struct OutgoingSnapshot {
    ReplicaPtr replica;
    RaftEnvelope envelope;
  };
  struct Incoming {
    uint64_t snapshot = 0;
    uint64_t next_sequence = 0;
    RangeDescriptor descriptor;
    MonoTime touched;
    bool complete = false;  // all chunks are staged
    raft::SnapshotMeta meta;
    bool reserved = false;  // no other snapshot may use its span
    bool installing = false;
    std::optional<Status> result;                            // of the installation
    std::shared_ptr<storage::StagedVersions> versions = {};  // null: they are in the staged chunks
    uint64_t staged_chunks = 0;
    bool is_staging = false;  // a task works on a copy of this entry, and nobody else changes or removes it
  };
  struct InstallJob {
    ReplicaPtr replica;
    InstallMarkerRecord marker;
    storage::WriteBatch begin;  // once this is durable, a restart completes the installation
  };

  StatusOr<bool> SendSnapshot(const runtime::Context& context, OutgoingSnapshot& job);
  Status Begin(const SnapshotChunk& chunk);
  Status Stage(SnapshotChunk& chunk, Incoming& incoming);
  Status Pace(const runtime::Context& context, size_t bytes);
  void Offer(const ReplicaPtr& replica, const RangeDescriptor& descriptor, RaftEnvelope envelope);
  Status CheckNoOverlap(const RangeDescriptor& descriptor);
  Status Write(const InstallJob& job);

  static constexpr size_t kQueuedMax = 64;
  WriteAdmission& admission_;
  RangeChanger& changer_;
  ConsistencyQueue& consistency_;
  ReplicaGcQueue& replica_gc_;
  // At most one for each replica of a peer. If some were turned away, the one that the others wait for might starve.
  runtime::Channel<OutgoingSnapshot> outgoing_{SIZE_MAX};
  runtime::Channel<InstallJob> installs_{kQueuedMax};

  runtime::Mutex mutex_{"store.snapshots"};
  std::map<uint64_t, Incoming> incoming_ ABSL_GUARDED_BY(mutex_);                      // by range
  std::map<std::pair<uint64_t, uint64_t>, MonoTime> sending_ ABSL_GUARDED_BY(mutex_);  // by range and replica
  std::set<uint64_t> staged_ ABSL_GUARDED_BY(mutex_);  // ids in the engine that no marker names
  MonoTime next_turn_ ABSL_GUARDED_BY(mutex_);         // for the next chunk
};

}  // namespace orrery::kv
