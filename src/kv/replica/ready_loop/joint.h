// JointEntries holds back the entry of a commit over several ranges until the logs of its siblings tell whether it
// takes effect, and tells the siblings what this log has committed (docs/design/commits.md, "Joint entries").
//
// Invariants:
// * T31: a part is applied only if all its siblings are committed, and is skipped if one of them is lost.
// * A3: the entries after a held one are held too, so they are applied in order.
// * Only committed entries are published to other ranges.
//
// It belongs to the cycle that drives the range. Only committed() may be used by other cycles.
#pragma once

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "kv/replica/committed_log.h"
#include "kv/replica/host.h"
#include "kv/replica/joint_entry.h"
#include "kv/replica/ready_loop/raft_group.h"

namespace orrery::kv {

class JointEntries {
 public:
  JointEntries(ReplicaHost& host, RaftGroup& group) : host_(host), group_(group) {}

  Status Load();
  CommittedLog& committed() { return committed_; }
  CommittedTerms Tell() const;
  // Publishes what the log has committed, and enqueues the ranges that wait for it.
  void Publish();

  // The fate of the next command, given that of each sibling that it names.
  Fate FateOf(const Command& command, absl::FunctionRef<Fate(const Sibling&)> fate_of);
  // TakeHeld puts the held entries before the newly committed ones, and Hold takes back all but the first `applied`.
  void TakeHeld(std::vector<raft::Entry>& committed);
  void Hold(std::vector<raft::Entry>& committed, size_t applied);
  bool holds_entries() const { return !held_.empty(); }
  // The decoded command of the first held entry is cached, unless it was proposed here.
  void CacheFirst(Command command) { first_ = std::make_unique<Command>(std::move(command)); }
  std::unique_ptr<Command> TakeFirst() { return std::move(first_); }
  // Runs at each tick. After a long wait it queries other stores about the open siblings.
  void Look(MonoTime now);
  void NoteApplied(const raft::Entry& entry, storage::WriteBatch& effects);

 private:
  ReplicaHost& host_;
  RaftGroup& group_;
  TermStarts terms_;               // up to the applied index
  std::vector<raft::Entry> held_;  // committed; the first waits for its siblings or an exclusive cycle
  std::unique_ptr<Command> first_;
  std::vector<Sibling> open_;  // its siblings whose fate is not known here
  std::optional<MonoTime> held_since_;
  TermStart published_ = {};  // the last entry in `committed_`
  CommittedLog committed_;
};

}  // namespace orrery::kv
