// RecentCommits: which transactions have committed on a range lately without a record there that says so. Every replica
// learns it from the commands that it applies, so the next leaseholder can still tell a coordinator that has lost the
// answer to its commit (T18). In memory, and bounded: it knows from when on it is complete. Not thread-safe.
#pragma once

#include <array>
#include <deque>
#include <string_view>
#include <vector>

#include "kv/replica/eval/eval.h"
#include "kv/replica/records.h"
#include "orrery/kv/concurrency/timestamp_cache.h"
#include "orrery/storage/mvcc/txn_meta.h"

namespace orrery::kv {

// Before the command is proposed: names the transactions that it leaves committed and without a record.
void TellCommits(const eval::LocalEffects& effects, Command& command);
// What a command that was applied says, for Learn. `write_ts_max`: of all commands up to this one.
void HearCommits(Command& command, Timestamp write_ts_max, std::vector<ToldCommit>& news);

class RecentCommits {
 public:
  static constexpr size_t kCommitsMax = 8192;

  // Empties the list.
  void Learn(std::vector<ToldCommit>& news);
  // The latest commits, as news for a range that takes over keys of this one.
  std::vector<ToldCommit> Export() const;
  // Of commits at or below `ts` nothing is known any more.
  void Forget(Timestamp ts);
  // Frees the oldest ones, up to `ts`.
  void Trim(Timestamp ts) {
    for (; !commits_.empty() && commits_.front().ts <= ts; commits_.pop_front())
      unknown_to_.Forward(commits_.front().ts);
  }
  // Completes the mark of a transaction that has no record and can have none any more: committed, never to be committed
  // or, if the outcome stays kPending, not known. `from`: it cannot have committed below this.
  void Complete(std::string_view txn_id, Timestamp from, RecordMark& mark) const;
  size_t bytes() const { return commits_.size() * sizeof(Commit); }

 private:
  using Id = std::array<char, storage::kTxnIdBytes>;
  struct Commit {
    Id id;
    Timestamp ts;
  };
  static Id IdOf(std::string_view txn_id);
  void Note(std::string_view txn_id, Timestamp commit_ts);

  std::deque<Commit> commits_;
  Timestamp unknown_to_;
};

}  // namespace orrery::kv
