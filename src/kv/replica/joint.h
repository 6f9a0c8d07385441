// Replica::Joint: what a replica does about commits over several ranges (docs/design/commits.md, "Joint entries"): its
// part before the proposal, and what holds a command back until its siblings' logs say whether it takes effect.
#pragma once

#include <vector>

#include "kv/replica/replica.h"

namespace orrery::kv {

class Replica::Joint {
 public:
  explicit Joint(Replica& replica) : replica_(replica) {}

  // ---- From outside a cycle.
  void DropPart(CommitPart& part);
  // Of a part that only confirmed locks in memory: whether nobody can take away what they keep without meeting a commit
  // at `commit_ts`, and their end with it.
  bool KeepsLocks(LeaseSequence sequence, Timestamp commit_ts) const;
  void DropLocks(const Transaction& committed, const std::vector<Span>& spans);

  CommittedLog& committed() { return replica_.joint_.committed; }

  // ---- Inside a cycle.
  // Of the next command, by the siblings that it names.
  Fate FateOf(const Command& command);
  CommittedTerms Tell() const;
  // Publishes what the log has committed, and enqueues the ranges that wait for it.
  void Publish();
  // Committed entries that an undecided one held back come first, and are held back again from the `applied`-th on.
  void TakeHeld(std::vector<raft::Entry>& committed);
  void Hold(std::vector<raft::Entry>& committed, size_t applied);
  // At each tick: who has waited for long asks around.
  void Look(MonoTime now);
  void NoteApplied(const raft::Entry& entry, storage::WriteBatch& effects);
  Status Load();

 private:
  Replica& replica_;
};

}  // namespace orrery::kv
