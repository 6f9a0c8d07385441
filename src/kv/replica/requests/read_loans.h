// Loans of reads (docs/design/read_loans.md): what a leaseholder has lent to other replicas of its range, and what a replica
// has borrowed. Pure bookkeeping, guarded by the replica's mutex.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "orrery/base/time.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/lent_part.h"
#include "orrery/kv/api/sender.h"

namespace orrery::kv {

// Of a leaseholder. It outlives the lease: a later lease of the same replica has to wait for it as well.
class LentReads {
 public:
  // By a request that holds its latches. Nothing: any part.
  void NoteWrite(std::optional<LentPart> part, MonoTime now) {
    const bool is_new = part && parts_.size() >= kPartsMax && !parts_.contains(*part);
    if (is_new) absl::erase_if(parts_, [&](const auto& item) { return item.second.written + kRemembered < now; });
    if (!part || (is_new && parts_.size() >= kPartsMax)) {
      parts_.clear();
      all_written_ = now;
    } else {
      parts_[*part] = {.written = now, .state = {}};
    }
  }
  // As far as that tells whether lending is worth it.
  Duration SinceWrite(LentPart part, MonoTime now) const {
    const auto found = parts_.find(part);
    return now - (found == parts_.end() ? all_written_ : std::max(all_written_, found->second.written));
  }
  // The applied index from which on the part is as it is now. Until somebody writes it, it stays the same. Precondition:
  // nobody is writing the part, so what is applied has all that was written.
  RaftIndex StateOf(LentPart part, LeaseSequence lease, RaftIndex applied) {
    std::optional<State>& state = parts_[part].state;
    if (!state || state->lease != lease) state = State{lease, applied};
    return state->applied;
  }

  void Add(LentPart part, NodeId node, MonoTime until, Timestamp read_max) {
    lent_.insert(part);
    MonoTime& of = until_[node];
    of = std::max(of, until);
    over_at_ = std::max(over_at_, until);
    read_max_.Forward(read_max);
  }
  bool any() const { return !until_.empty(); }
  // Nothing: of any part.
  bool IsLent(std::optional<LentPart> part) const { return part ? lent_.contains(*part) : any(); }
  // Who may read, and how long at most, by our clock.
  const std::map<NodeId, MonoTime>& until() const { return until_; }
  MonoTime over_at() const { return over_at_; }
  // Nobody reads above it.
  Timestamp read_max() const { return read_max_; }
  // All were given back, or are over.
  void Clear() {
    lent_.clear();
    until_.clear();
    over_at_ = {};
    read_max_ = {};
  }

 private:
  // Since nobody but this lease's holder writes.
  struct State {
    LeaseSequence lease;
    RaftIndex applied;
  };
  struct Part {
    MonoTime written;
    std::optional<State> state;
  };

  static constexpr size_t kPartsMax = 256;
  static constexpr Duration kRemembered = 10s;  // whether it was written before makes no difference

  absl::flat_hash_map<LentPart, Part> parts_;  // those that were written, or lent
  MonoTime all_written_;
  absl::flat_hash_set<LentPart> lent_;
  std::map<NodeId, MonoTime> until_;
  MonoTime over_at_;
  Timestamp read_max_;
};

// Of a replica: the latest loan of each part, until it is over or recalled.
class BorrowedReads {
 public:
  // The node may have answered a recall before this replica existed.
  explicit BorrowedReads(MonoTime created) : recalled_at_(created) {}

  // Whether it was taken. Of what was asked for before a recall came, the answer may have been overtaken by it.
  bool Take(LentPart part, const ReadLoan& loan, MonoTime asked_at) {
    const MonoTime until = asked_at + std::min(Duration(int64_t(loan.duration_ns)), kLoanMax);
    Loan& of = loans_[part];
    if (asked_at <= recalled_at_ || until <= of.until) return false;
    if (until > of.until + kLoanMin) of.next_is_due = false;  // or asking would never end
    of.loan = loan;
    of.until = until;
    until_ = std::max(until_, until);
    return true;
  }
  // All parts.
  void GiveBack(MonoTime now) {
    recalled_at_ = now;
    loans_.clear();
    until_ = {};
  }
  bool Allows(LentPart part, Timestamp ts, MonoTime now, LeaseSequence lease, RaftIndex applied) const {
    const auto of = loans_.find(part);
    if (of == loans_.end() || now >= of->second.until) return false;
    const ReadLoan& loan = of->second.loan;
    return ts <= loan.read_max && lease == loan.lease && applied >= loan.applied;
  }
  // Of any part.
  MonoTime until() const { return until_; }
  // Whether the part's next loan should be asked for: once for each. Precondition: there is one.
  bool IsNextDue(LentPart part, MonoTime now) {
    Loan& of = loans_[part];
    return of.until - now < kLoanRenewal && !std::exchange(of.next_is_due, true);
  }

 private:
  struct Loan {
    ReadLoan loan;
    bool next_is_due = false;
    MonoTime until;
  };
  absl::flat_hash_map<LentPart, Loan> loans_;
  MonoTime until_;
  MonoTime recalled_at_;
};

}  // namespace orrery::kv
