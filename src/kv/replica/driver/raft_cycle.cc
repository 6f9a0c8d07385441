#include "kv/replica/driver/raft_cycle.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "orrery/base/assert.h"
#include "orrery/runtime/runtime.h"

namespace orrery::kv {

using storage::SyncMode;

std::vector<DrivenRange::Next> RaftCycle::Run() {
  deps_.watch.BeginCycle();
  out_.now = deps_.context.runtime().clock().MonoNow();
  out_.is_exclusive = work_.is_exclusive;
  for (const auto& parts : work_.commits) ProposeTogether(parts);
  for (const auto& range : work_.ranges) range->Collect(out_);
  Status status = SendAndPersist();
  if (status.ok()) status = Apply();
  std::vector<DrivenRange::Next> next;
  next.reserve(work_.ranges.size());
  for (const auto& range : work_.ranges) {
    if (!status.ok()) range->OnStoreFailure(status, out_);
    next.push_back(status.ok() ? range->Finish(out_) : DrivenRange::Next::kNone);
  }
  out_.failed = !status.ok();
  for (const auto& action : out_.after) action();
  for (const auto& offer : out_.snapshot_offers) offer();
  return next;
}

// No other task appends to these logs, so the place of each part is known before it is proposed.
void RaftCycle::ProposeTogether(const std::vector<JointPart>& parts) {
  const auto may_propose = [](const JointPart& part) { return part.range->MayProposeTogether(*part.proposal); };
  if (!std::ranges::all_of(parts, may_propose)) {
    for (const JointPart& part : parts) part.range->RefuseTogether(part.proposal, out_);
    return;
  }
  std::vector<std::optional<Sibling>> places;
  for (const JointPart& part : parts) places.push_back(part.range->NextPlace());
  for (size_t i = 0; i < parts.size(); ++i) {
    for (size_t j = 0; j < parts.size(); ++j) {
      const std::optional<Sibling>& other = places[j];
      if (j != i && other) parts[i].proposal->command.siblings.push_back(*other);
    }
    parts[i].range->ProposeTogether(parts[i].proposal, out_);
    const std::optional<Sibling>& own = places[i];
    ORRERY_ASSERT(!own || own->entry() == parts[i].proposal->entry, "T31: a part stands where its siblings say");
  }
}

// B29: messages wait for the sync if they contain a read promise that the bound on disk does not cover yet.
Status RaftCycle::SendAndPersist() {
  ASSIGN_OR_RETURN(const bool raises_bound, deps_.log.RaiseBound(deps_.context, out_.read_promise, out_.log));
  out_.sync = out_.sync || raises_bound;
  if (!raises_bound) SendMessages();
  Status status = ApplyAwaited();
  if (status.ok()) status = Persist();
  if (raises_bound) deps_.log.EndRaisingBound(status);
  RETURN_IF_ERROR(status);
  for (auto& [node, batch] : out_.messages_after_persist)
    std::ranges::move(batch.messages, std::back_inserter(out_.messages[node].messages));
  SendMessages();
  return OkStatus();
}

void RaftCycle::SendMessages() {
  for (auto& [node, batch] : out_.messages) deps_.hooks.send(node, std::move(batch));
  out_.messages.clear();
}

Status RaftCycle::ApplyAwaited() {
  if (!out_.sync) return OkStatus();
  std::vector<DrivenRange*> applied;
  for (const auto& range : work_.ranges) {
    if (range->ApplyAwaited(out_)) applied.push_back(range.get());
  }
  RETURN_IF_ERROR(WriteEffects());
  for (DrivenRange* range : applied) range->PublishApplied(out_);
  if (out_.after.empty()) NotifyFinished();  // the waiter of a split is notified when its right half exists
  return OkStatus();
}

void RaftCycle::NotifyFinished() {
  for (const auto& proposal : std::exchange(out_.finished, {})) proposal->waiter.Notify();
}

Status RaftCycle::Persist() {
  for (const auto& range : work_.ranges) range->ApplyAlone(out_);
  if (!out_.sync) return out_.log.empty() ? OkStatus() : deps_.engine.Write(out_.log, SyncMode::kNoSync);
  const bool has_effects = !out_.effects.empty() && deps_.hooks.planted != PlantedBug::kEffectsAfterCommit;
  if (has_effects) {
    ORRERY_ASSERT(out_.loads.empty(), "A3: a load is written after its entry");
    out_.log.Append(out_.effects);
    out_.log.PromiseNewestVersions();
    out_.effects.Clear();
  }
  // B4: effects must not be visible before they are durable. An exclusive cycle has none to share a sync with.
  return deps_.watch.TimeSynced(out_.log.bytes().size(), [&] {
    return has_effects || work_.is_exclusive ? deps_.log.WriteSynced(out_.log)
                                             : deps_.log.WriteAndAwaitSync(deps_.context, out_.log);
  });
}

Status RaftCycle::Apply() {
  out_.now = deps_.context.runtime().clock().MonoNow();
  for (const auto& range : work_.ranges) range->Persisted(out_);
  for (const auto& range : work_.ranges) range->Apply(out_);
  return WriteEffects();
}

// A3: a command's effects and the applied index reach the store atomically. A load's rows go first: if a crash loses
// the index, the command is applied again and writes the same rows.
Status RaftCycle::WriteEffects() {
  for (auto& load : out_.loads) {
    load.before.PromiseNewestVersions();
    if (!load.before.empty()) RETURN_IF_ERROR(deps_.engine.Write(load.before, SyncMode::kNoSync));
    if (!load.rows.empty()) RETURN_IF_ERROR(deps_.engine.Ingest(load.rows, std::move(load.prepared)));
    if (load.then) load.then();
  }
  out_.loads.clear();
  if (out_.effects.empty()) return OkStatus();
  out_.effects.PromiseNewestVersions();
  const auto write = [this] { return deps_.engine.Write(out_.effects, SyncMode::kNoSync); };
  RETURN_IF_ERROR(deps_.watch.TimeUnsynced(out_.effects.expanded_bytes(), write));
  out_.effects.Clear();
  return OkStatus();
}

}  // namespace orrery::kv
