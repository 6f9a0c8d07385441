// The Raft messages that stores exchange (docs/formats/raft_log.md). Plain data.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "kv/replica/digests.h"
#include "kv/replica/joint_entry.h"
#include "kv/replica/records.h"
#include "kv/replica/rest_question.h"
#include "kv/replica/store_pressure.h"
#include "orrery/raft/types.h"

namespace orrery::kv {

// One raft message with its addressees: the element of a kRaftMessages batch.
struct RaftEnvelope {
  RangeId range;
  ReplicaDescriptor from;
  ReplicaDescriptor to;
  raft::Message message;
  uint8_t disk_space = 0;                        // storage::SpaceLevel of the sender's store
  ReplicaHealth health = ReplicaHealth::kSound;  // of the sender
  std::optional<DigestReport> digest;            // of the sender's data
  // Not sent. If this node also has the append, a majority does, and the receiver may get it later.
  NodeId enough;
  template <class V>
  void Visit(V& v) {
    v(1, range);
    v(2, from);
    v(3, to);
    v(4, message);
    v(5, disk_space);
    v(6, health);
    v(7, digest);
  }
};
struct RaftMessageBatch {
  std::vector<RaftEnvelope> messages;
  uint64_t incarnation_mark = 0;  // of the sender's store (A11)
  std::vector<RangeId> asked;     // a store that knows what their logs have committed responds in `told`
  std::vector<CommittedTerms> told;
  std::vector<RestQuestion> rest_questions;
  std::vector<RestAnswer> rest_answers;
  std::vector<ClosedRange> closed;
  bool has_stale_readers = false;  // the sender wants recent closed timestamps
  StorePressure pressure;          // of the sender
  bool empty() const {
    return messages.empty() && asked.empty() && told.empty() && rest_questions.empty() && rest_answers.empty() &&
           closed.empty() && !has_stale_readers;
  }
  template <class V>
  void Visit(V& v) {
    v(1, messages);
    v(2, incarnation_mark);
    v(3, asked);
    v(4, told);
    v(5, rest_questions);
    v(6, rest_answers);
    v(7, closed);
    v(8, has_stale_readers);
    v(9, pressure.log);
    v(10, pressure.backlog);
  }
};

}  // namespace orrery::kv
