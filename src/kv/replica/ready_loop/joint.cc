#include "kv/replica/ready_loop/joint.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/replica/local_keys.h"
#include "orrery/base/assert.h"

namespace orrery::kv {

using storage::ColumnFamily;

Fate JointEntries::FateOf(const Command& command, absl::FunctionRef<Fate(const Sibling&)> fate_of) {
  open_.clear();
  if (Planted(host_, PlantedBug::kAppliesPartsAlone)) return Fate::kCommitted;
  for (const Sibling& sibling : command.siblings) {
    const Fate fate = fate_of(sibling);
    if (fate == Fate::kLost) return fate;
    if (fate == Fate::kOpen) open_.push_back(sibling);
  }
  return open_.empty() ? Fate::kCommitted : Fate::kOpen;
}

CommittedTerms JointEntries::Tell() const {
  CommittedTerms told;
  told.range = group_.range();
  if (group_.is_stopped() || group_.is_installing() || !group_.raft()) return told;
  told.terms = terms_;
  told.last = {group_.applied().index, group_.applied().term};
  for (RaftIndex i = told.last.index.Next(); i <= group_.raft()->CommitIndex(); i = i.Next()) {
    const auto term = group_.log().Term(i);
    if (!term.ok()) break;
    told.last = {i, *term};
    told.terms.Note({*term, i});
  }
  return told;
}

void JointEntries::Publish() {
  if (group_.is_stopped() || group_.is_installing() || !group_.raft()) return;
  const RaftIndex commit = group_.raft()->CommitIndex();
  if (commit <= published_.index) return;
  CommittedLog::Waiting waiting;
  if (const auto term = group_.log().Term(commit); term.ok() && *term == published_.term) {
    published_.index = commit;
    waiting = committed_.AdvanceTo(commit);
  } else {
    CommittedTerms terms = Tell();
    published_ = terms.last;
    waiting = committed_.AdvanceTo(std::move(terms));
  }
  for (const auto& range : waiting) {
    if (auto other = range.lock()) host_.driver().Enqueue(std::move(other));
  }
  if (!waiting.empty()) host_.driver().Nudge();
}

void JointEntries::TakeHeld(std::vector<raft::Entry>& committed) {
  if (held_.empty()) return;
  std::move(committed.begin(), committed.end(), std::back_inserter(held_));
  committed = std::exchange(held_, {});
}

void JointEntries::Hold(std::vector<raft::Entry>& committed, size_t applied) {
  ORRERY_ASSERT(held_.empty(), "A3: the held entries were taken before later ones were applied");
  const auto rest = committed.begin() + std::ptrdiff_t(applied);
  held_.assign(std::make_move_iterator(rest), std::make_move_iterator(committed.end()));
  committed.erase(rest, committed.end());
  if (held_.empty()) {
    held_since_.reset();
  } else if (!held_since_ || applied > 0) {
    held_since_ = host_.mono_clock().MonoNow();
  }
}

void JointEntries::Look(MonoTime now) {
  if (!held_since_ || now - *held_since_ < host_.limits().election_timeout) return;
  host_.AskAbout(open_);
}

void JointEntries::NoteApplied(const raft::Entry& entry, storage::WriteBatch& effects) {
  if (!terms_.Note({entry.term, entry.index})) return;
  PutRecord(effects, ColumnFamily::kState, local_keys::TermStarts(group_.range()), terms_);
}

Status JointEntries::Load() {
  terms_ = {};
  held_.clear();
  first_.reset();
  open_.clear();
  held_since_.reset();
  published_ = {};
  const auto found = ReadRecord(host_.engine(), ColumnFamily::kState, local_keys::TermStarts(group_.range()), terms_);
  return found.status();
}

}  // namespace orrery::kv
