#include "kv/replica/joint.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/replica/local_keys.h"

namespace orrery::kv {

using storage::ColumnFamily;

// ---- From outside a cycle.

void Replica::Joint::DropPart(CommitPart& part) {
  if (part.proposal) replica_.sequencer_.Abandon(*part.proposal->request);
  part.proposal.reset();
  part.active.reset();
}

// While the lease lasts, the locks do. Whoever comes under a later one writes above what this one has promised to its
// readers (B29), and then looks for what refers to the row: above the commit, whose latch he meets until it is applied.
bool Replica::Joint::KeepsLocks(LeaseSequence sequence, Timestamp commit_ts) const {
  {
    const StateLock lock(replica_.state_);
    if (lock->lease.sequence != sequence || lock->applied.freeze) return false;
  }
  return replica_.gate_.IsPromised(commit_ts.wall_ns) && replica_.gate_.IsLeaseholder();
}

void Replica::Joint::DropLocks(const Transaction& committed, const std::vector<Span>& spans) {
  eval::LocalEffects effects;
  effects.record =
      TxnRecord{committed.meta, TxnStatus::kCommitted, replica_.host_.clock().Peek(), spans, committed.ignored};
  ToWake to_wake;
  const StateLock lock(replica_.state_);
  replica_.sequencer_.ApplyLocalEffects(lock, effects, committed.meta, nullptr, to_wake);
}

// ---- Inside a cycle.

Fate Replica::Joint::FateOf(const Command& command) {
  JointState& state = replica_.joint_;
  state.open.clear();
  if (Planted(replica_.host_, PlantedBug::kAppliesPartsAlone)) return Fate::kCommitted;
  for (const Sibling& sibling : command.siblings) {
    const Fate fate = replica_.host_.FateOf(sibling, replica_.shared_from_this());
    if (fate == Fate::kLost) return fate;
    if (fate == Fate::kOpen) state.open.push_back(sibling);
  }
  return state.open.empty() ? Fate::kCommitted : Fate::kOpen;
}

CommittedTerms Replica::Joint::Tell() const {
  CommittedTerms told;
  told.range = replica_.range_;
  if (replica_.group_.is_stopped() || replica_.group_.is_installing() || !replica_.group_.raft()) return told;
  told.terms = replica_.joint_.terms;
  told.last = {replica_.group_.applied().index, replica_.group_.applied().term};
  for (RaftIndex i = told.last.index.Next(); i <= replica_.group_.raft()->CommitIndex(); i = i.Next()) {
    const auto term = replica_.group_.log().Term(i);
    if (!term.ok()) break;
    told.last = {i, *term};
    told.terms.Note({*term, i});
  }
  return told;
}

void Replica::Joint::Publish() {
  if (replica_.group_.is_stopped() || replica_.group_.is_installing() || !replica_.group_.raft()) return;
  JointState& state = replica_.joint_;
  const RaftIndex commit = replica_.group_.raft()->CommitIndex();
  if (commit <= state.published.index) return;
  CommittedLog::Waiting waiting;
  if (const auto term = replica_.group_.log().Term(commit); term.ok() && *term == state.published.term) {
    state.published.index = commit;
    waiting = state.committed.AdvanceTo(commit);
  } else {
    CommittedTerms terms = Tell();
    state.published = terms.last;
    waiting = state.committed.AdvanceTo(std::move(terms));
  }
  for (const auto& range : waiting) {
    if (auto other = range.lock()) replica_.host_.driver().Enqueue(std::move(other));
  }
  if (!waiting.empty()) replica_.host_.driver().Nudge();
}

void Replica::Joint::TakeHeld(std::vector<raft::Entry>& committed) {
  std::vector<raft::Entry>& held = replica_.joint_.held;
  if (held.empty()) return;
  std::move(committed.begin(), committed.end(), std::back_inserter(held));
  committed = std::exchange(held, {});
}

void Replica::Joint::Hold(std::vector<raft::Entry>& committed, size_t applied) {
  JointState& state = replica_.joint_;
  const auto rest = committed.begin() + std::ptrdiff_t(applied);
  state.held.assign(std::make_move_iterator(rest), std::make_move_iterator(committed.end()));
  committed.erase(rest, committed.end());
  if (state.held.empty()) {
    state.held_since.reset();
  } else if (!state.held_since || applied > 0) {
    state.held_since = replica_.host_.mono_clock().MonoNow();
  }
}

void Replica::Joint::Look(MonoTime now) {
  const JointState& state = replica_.joint_;
  if (!state.held_since || now - *state.held_since < replica_.host_.limits().election_timeout) return;
  replica_.host_.AskAbout(state.open);
}

void Replica::Joint::NoteApplied(const raft::Entry& entry, storage::WriteBatch& effects) {
  TermStarts& terms = replica_.joint_.terms;
  if (!terms.Note({entry.term, entry.index})) return;
  PutRecord(effects, ColumnFamily::kState, local_keys::TermStarts(replica_.range_), terms);
}

Status Replica::Joint::Load() {
  JointState& state = replica_.joint_;
  state.terms = {};
  state.held.clear();
  state.first.reset();
  state.open.clear();
  state.held_since.reset();
  state.published = {};
  const auto found =
      ReadRecord(replica_.host_.engine(), ColumnFamily::kState, local_keys::TermStarts(replica_.range_), state.terms);
  return found.status();
}

}  // namespace orrery::kv
