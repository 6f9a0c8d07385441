#include "kv/store/siblings.h"

#include "kv/replica/own_requests.h"
#include "kv/store/range_changer.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/probe.h"

namespace orrery::kv {

using runtime::MutexLock;

namespace {

constexpr size_t kToldMax = 1000;  // ranges; what is forgotten is asked for again

}  // namespace

Fate SiblingFates::FateOf(runtime::Runtime& runtime, const Sibling& sibling, const ReplicaPtr& asker) {
  const ReplicaPtr replica = replicas_.Find(sibling.range);
  if (replica) {
    CommittedLog& log = replica->joint().committed();
    if (options_.planted == PlantedBug::kTrustsIndexes && log.last_index() >= sibling.index) return Fate::kCommitted;
    const Fate fate = log.FateOf(sibling.entry(), asker);
    if (fate == Fate::kLost) ORRERY_PROBE(runtime, "store: a part of a joint entry is void");
    if (fate != Fate::kOpen) return fate;
    ORRERY_PROBE(runtime, "store: a part of a joint entry waits for its sibling");
  }
  MutexLock lock(mutex_);
  const auto told = told_terms_.find(sibling.range);
  const Fate fate = told == told_terms_.end() ? Fate::kOpen : told->second.FateOf(sibling.entry());
  if (fate != Fate::kOpen) ORRERY_PROBE(runtime, "store: another store knew of a part's sibling");
  return fate;
}

// A range that sleeps since a restart may have nobody to lead it: awake, its members find out.
void SiblingFates::AskAbout(RaftDriver& driver, const std::vector<Sibling>& siblings) {
  for (const Sibling& sibling : siblings) {
    if (const ReplicaPtr replica = replicas_.Find(sibling.range); replica && replica->rest().quiet) {
      replica->Post([](Replica&, CycleOutput&) {});
      driver.Enqueue(replica);
    }
    MutexLock lock(mutex_);
    to_ask_about_.emplace(sibling.range, sibling);
  }
}

void SiblingFates::HearOfLogs(RaftDriver& driver, NodeId from, RaftMessageBatch& batch) {
  for (const RangeId range : batch.asked) {
    const ReplicaPtr replica = replicas_.Find(range);
    if (!replica) continue;
    replica->Post([this, from](Replica& self, CycleOutput&) {
      RaftMessageBatch answer;
      answer.told.push_back(self.joint().Tell());
      peers_.send(from, std::move(answer));
    });
    driver.Enqueue(replica);
  }
  for (CommittedTerms& told : batch.told) Learn(std::move(told));
}

void SiblingFates::Learn(CommittedTerms told) {
  const MutexLock lock(mutex_);
  if (told_terms_.size() > kToldMax) told_terms_.clear();
  CommittedTerms& known = told_terms_[told.range];
  if (told.last.index > known.last.index) known = std::move(told);
}

// A task of its own: who waits for a sibling may be what a queue waits for.
void SiblingFates::Run(const runtime::Context& context) {
  while (context.runtime().scheduler().SleepFor(context, options_.queue_interval).ok()) {
    std::map<RangeId, Sibling> siblings;
    {
      MutexLock lock(mutex_);
      siblings.swap(to_ask_about_);
    }
    for (const auto& [range, sibling] : siblings)
      IgnoreError(AskOtherStores(context, sibling), "the next round retries");
  }
}

// The range keeps its first key when it is split, and meta says who has it now.
Status SiblingFates::AskOtherStores(const runtime::Context& context, const Sibling& sibling) {
  ASSIGN_OR_RETURN(const auto now,
                   peers_.find_range(context.WithTimeout(KnobTime("store.sibling_lookup_timeout")), sibling.start));
  if (!now || now->range != sibling.range) {  // it was merged, and left a summary of its log
    const runtime::Context limited = context.WithTimeout(KnobTime("store.sibling_lookup_timeout"));
    const GetRequest get{MergedRangeKey(sibling.range, sibling.start)};
    ASSIGN_OR_RETURN(const auto record, SendOne<GetResponse>(limited, deps_.sender, {.now = deps_.clock.Peek()}, get));
    if (!record.value) return UnavailableError("the sibling's range is not known");
    ORRERY_PROBE(context.runtime(), "store: a part's sibling is in a merged range");
    CommittedTerms told;
    RETURN_IF_ERROR(wire::Decode(*record.value, told));
    Learn(std::move(told));
    return OkStatus();
  }
  for (const ReplicaDescriptor& replica : now->replicas) {
    if (replica.node == options_.node) continue;
    RaftMessageBatch question;
    question.asked.push_back(sibling.range);
    peers_.send(replica.node, std::move(question));
  }
  return OkStatus();
}

}  // namespace orrery::kv
