// What a store decides by itself, as the only voter of a range: commits that take effect with the write that makes them
// durable. And commits over several ranges, whose parts enter the logs of all of them, or of none.
#include <algorithm>

#include "kv/replica/replica.h"

namespace orrery::kv {

namespace {

// Of a command, beside its effects.
constexpr size_t kCommandBytesMax = 4096;

// Commands that change who votes, where the range ends or who leads it, and what comes to later commands of the same cycle by it.
bool ChangesTheRange(const Command& command) {
  return command.lease || command.lock_handover || command.split || command.change_replicas || command.audit ||
         command.merge || command.freeze;
}

}  // namespace

// ---- One voter.

// Whether the entries to be written can do without the log: they are committed when they are durable, nobody else can
// ask for them, and all that they do stands in one batch with the applied index (docs/design/replica.md, "One voter"). What is out of
// the ordinary goes through the log, and everything where a change stream may have to read it after a crash. Of this term's
// entries all were proposed here, and are still in flight.
bool Replica::MayCommitAlone(const raft::Ready& ready) const {
  if (ready.entries.empty() || ready.snapshot || !ready.committed_entries.empty()) return false;
  if (!group_.leads() || !group_.IsOnlyVoter() || joint_.holds_entries()) return false;
  if (const CommandSink* const sink = host_.changes(); sink != nullptr && sink->needs_log()) return false;
  const raft::HardState& written = group_.log().hard_state();
  if (ready.hard_state && (ready.hard_state->term != written.term || ready.hard_state->vote != written.vote)) return false;
  const bool ordinary = proposals_.AllInFlight([](const Command& command) {
    return !ChangesTheRange(command) && !command.truncate.index && command.new_rows == LoadedVersions::kNone;
  });
  return ordinary && std::all_of(ready.entries.begin(), ready.entries.end(), [](const raft::Entry& entry) {
           return entry.kind == raft::EntryKind::kNormal && !entry.payload.empty();
         });
}

// Raft hears of the write before it is done. What follows from that stays within this cycle until it is (B4): if the write
// fails, the store is lost and no other cycle follows.
void Replica::ApplyAlone(CycleOutput& out) {
  if (alone_.empty() || group_.is_retired()) return;
  std::vector<raft::Entry> entries = std::exchange(alone_, {});
  group_.raft()->OnPersisted(persist_token_, out.now);
  persist_token_ = {};
  auto committed = group_.raft()->TakeCommitted();
  if (committed.ok()) {
    committed_ = std::move(*committed);
    ApplyCommitted(out);
    applied_alone_ = true;
  } else {
    Quarantine(committed.status(), out);
  }
  // Very many at once are applied in several cycles.
  if (!group_.is_quarantined() && group_.applied().index == entries.back().index) {
    group_.log().StageReset(out.log, {group_.applied().index, group_.applied().term});
  } else {
    group_.log().StageEntries(out.log, std::move(entries));
  }
}

// ---- Several ranges, inside a cycle, before Collect.

// Whether the command will be in the log with this cycle's sync, and takes effect when it is applied (T4, T20), whatever
// comes between. So nothing that waits to be applied changes voters or the lease, and the voters are those by which the
// ranges were found to be on the same stores. Entries of earlier terms are all applied: this term's lease was applied
// behind them.
bool Replica::MayProposeTogether(const Proposal& proposal) const {
  if (group_.is_stopped() || !group_.raft() || range_lease_.is_leaving()) return false;
  if (!proposals_.IsLeased(proposal.command) || group_.descriptor()->generation != proposal.cut_at) return false;
  if (group_.membership() != ConfStateOf(*group_.descriptor())) return false;
  const bool steady = proposals_.AllInFlight([](const Command& command) { return !ChangesTheRange(command); });
  return steady && group_.raft()->MayPropose(proposal.command.effects.size() + kCommandBytesMax).ok();
}

// A lone voter's entry is committed by the sync of this cycle, which is one write for all parts: they need no names.
std::optional<Sibling> Replica::NextPlace() const {
  if (group_.IsOnlyVoter()) return std::nullopt;
  const raft::EntryId next = group_.raft()->NextEntry();
  return Sibling{range_, group_.descriptor()->start, next.index, next.term};
}

void Replica::ProposeTogether(const std::shared_ptr<Proposal>& proposal, CycleOutput& out) {
  group_.raft()->Wake(out.now);
  const Status status = proposals_.ProposeNow(proposal);
  ORRERY_ASSERT(status.ok(), "a part of a commit over several ranges is proposed with the others");
}

void Replica::RefuseTogether(const std::shared_ptr<Proposal>& proposal, CycleOutput& out) {
  proposals_.Complete(proposal, NotTogether(), out);
}

}  // namespace orrery::kv
