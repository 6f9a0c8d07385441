#include "kv/replica/recent_commits.h"

#include <algorithm>
#include <utility>

namespace orrery::kv {

void TellCommits(const eval::LocalEffects& effects, Command& command) {
  command.tells_commits = 1;
  command.commits.clear();  // it may have been too early to propose it before
  for (const eval::MarkToLeave& mark : effects.marks) {
    const bool committed =
        mark.change.kind == RecordMarkChange::Kind::kFinished && mark.change.outcome == TxnStatus::kCommitted;
    if (!committed) continue;
    command.commits.push_back({mark.txn_id, mark.change.ts == command.write_ts ? Timestamp() : mark.change.ts});
  }
}

void HearCommits(Command& command, Timestamp write_ts_max, std::vector<ToldCommit>& news) {
  if (command.tells_commits == 0) news.push_back({"", write_ts_max});
  for (ToldCommit& commit : command.commits) {
    if (commit.ts.IsZero()) commit.ts = command.write_ts;
    news.push_back(std::move(commit));
  }
}

void RecentCommits::Learn(std::vector<ToldCommit>& news) {
  for (const ToldCommit& commit : news) {
    if (commit.txn_id.empty()) {
      Forget(commit.ts);
    } else {
      Note(commit.txn_id, commit.ts);
    }
  }
  news.clear();
}

std::vector<ToldCommit> RecentCommits::Export() const {
  constexpr size_t kExportedMax = 1024;
  std::vector<ToldCommit> news = {{"", unknown_to_}};
  size_t left = commits_.size();
  for (const Commit& commit : commits_) {
    if (left-- > kExportedMax) news[0].ts.Forward(commit.ts);
    else news.push_back({std::string(commit.id.begin(), commit.id.end()), commit.ts});
  }
  return news;
}

RecentCommits::Id RecentCommits::IdOf(std::string_view txn_id) {
  Id id{};
  std::copy_n(txn_id.data(), std::min(txn_id.size(), id.size()), id.data());
  return id;
}

void RecentCommits::Forget(Timestamp ts) {
  unknown_to_.Forward(ts);
  std::erase_if(commits_, [&](const Commit& commit) { return commit.ts <= unknown_to_; });
  if (commits_.empty()) commits_.shrink_to_fit();
}

void RecentCommits::Note(std::string_view txn_id, Timestamp commit_ts) {
  if (commits_.size() == kCommitsMax) {
    unknown_to_.Forward(commits_.front().ts);
    commits_.pop_front();
  }
  commits_.push_back({IdOf(txn_id), commit_ts});
}

void RecentCommits::Complete(std::string_view txn_id, Timestamp from, RecordMark& mark) const {
  const auto found = std::ranges::find(commits_, IdOf(txn_id), &Commit::id);
  if (found != commits_.end()) {
    mark.outcome = TxnStatus::kCommitted;
    mark.commit_ts = found->ts;
  } else if (from > unknown_to_) {
    mark.outcome = TxnStatus::kAborted;
  }
}

}  // namespace orrery::kv
