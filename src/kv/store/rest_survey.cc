#include "kv/store/rest_survey.h"

#include <algorithm>

#include "kv/store/queues.h"
#include "kv/store/range_changer.h"
#include "orrery/base/ignore_error.h"

namespace orrery::kv {

using runtime::MutexLock;

std::vector<LedAtRest> RestSurvey::EndWrites(const runtime::Context& context, std::vector<ReplicaPtr> candidates,
                                             EndOne end) {
  using Found = std::vector<LedAtRest>;
  const auto found = std::make_shared<runtime::Channel<Found>>(1);
  store().RunInCycle([candidates = std::move(candidates), end = std::move(end), found](CycleOutput& out) {
    auto at_rest = std::make_shared<Found>();
    for (const ReplicaPtr& replica : candidates) {
      if (const auto closing = end(*replica, out)) at_rest->push_back({replica, replica->descriptor(), *closing});
    }
    out.after.push_back([found, at_rest, &out] { found->TrySend(out.failed ? Found() : std::move(*at_rest)); });
  });
  store().driver().Nudge();
  auto received = found->Receive(context);
  return received.ok() && *received ? std::move(**received) : Found();
}

void RestSurvey::KeepConfirmed(const runtime::Context& context, Timestamp to, std::vector<LedAtRest>& ranges) {
  if (ranges.empty()) return;
  const uint64_t survey = context.runtime().random().Next();  // an answer to an earlier incarnation must not count
  std::map<NodeId, RestQuestion> questions;
  for (const LedAtRest& led : ranges) {
    for (const ReplicaDescriptor& member : led.range->replicas) {
      if (member.node == options().node || !member.votes()) continue;
      questions[member.node].members.push_back({led.range->range, member.replica, led.closing.quiet_term});
    }
  }
  {
    const MutexLock lock(mutex_);
    under_way_[survey][options().node];
  }
  for (auto& [node, question] : questions)
    store().Transmit(node, {.rest_questions = {{survey, to, std::move(question.members)}}});
  const MutexLock lock(mutex_);
  const Answers& answers = under_way_[survey];
  const auto lacks_majority = [&](const LedAtRest& led) {
    const auto agrees = [&](const ReplicaDescriptor& member) {
      const auto answer = answers.find(member.node);
      return member.votes() && answer != answers.end() && !answer->second.contains(led.range->range);
    };
    return size_t(std::ranges::count_if(led.range->replicas, agrees)) * 2 <= led.range->VoterCount();
  };
  const auto is_over = [&] {
    return answers.size() > questions.size() || std::ranges::none_of(ranges, lacks_majority);
  };
  IgnoreError(WaitUntil(context, mutex_, answered_, is_over), "a range without a response is not at rest");
  std::erase_if(ranges, lacks_majority);
  under_way_.erase(survey);
}

void RestSurvey::AnnounceRemoval(const runtime::Context& context, RangeId range, NodeId node) {
  const Removal removal{range, node, Now()};
  const uint64_t survey = context.runtime().random().Next();
  const MutexLock lock(mutex_);
  removals_.emplace(survey, removal);
  may_have_removals_ = true;
}

// The question names a newer replica, so it binds nobody, also on a node of an older release.
void RestSurvey::SendRemovals() {
  // A node that is unreachable for longer has restarted or takes the leader for dead, and checks anyway.
  constexpr Duration kRepeatedFor = 60s;
  if (!may_have_removals_) return;
  const MonoTime now = Now();
  std::map<NodeId, RaftMessageBatch> batches;
  {
    const MutexLock lock(mutex_);
    std::erase_if(removals_, [&](const auto& entry) { return now - entry.second.since > kRepeatedFor; });
    may_have_removals_ = !removals_.empty();
    for (const auto& [survey, removal] : removals_) {
      RestQuestion& question = batches[removal.node].rest_questions.emplace_back();
      question.survey = survey;
      question.members.push_back({removal.range, kNoMoreReplicas, RaftTerm()});
    }
  }
  for (auto& [node, batch] : batches) store().Transmit(node, std::move(batch));
}

void RestSurvey::Hear(NodeId from, const RaftMessageBatch& batch) {
  for (const RestAnswer& answer : batch.rest_answers) {
    const MutexLock lock(mutex_);
    removals_.erase(answer.survey);
    const auto survey = under_way_.find(answer.survey);
    if (survey == under_way_.end()) continue;  // late
    survey->second.try_emplace(from, answer.awake.begin(), answer.awake.end());
    answered_.NotifyAll();
  }
  for (const RestQuestion& question : batch.rest_questions) {
    store().RunInCycle([this, from, question](CycleOutput& out) {
      RestAnswer answer{question.survey, {}};
      for (const RestQuestion::Member& member : question.members) {
        const ReplicaPtr replica = store().Find(member.range);
        if (replica && replica->id() < member.replica && replica->rest().quiet) replica_gc_.Suspect(member.range);
        const bool is_at_rest = replica && replica->id() == member.replica &&
                                replica->at_rest().BindLaterLeaders(member.term, question.to, out);
        if (!is_at_rest) answer.awake.push_back(member.range);
      }
      out.messages[from].rest_answers.push_back(std::move(answer));
    });
  }
}

}  // namespace orrery::kv
