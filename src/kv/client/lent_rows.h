// LentRows: rows of ranges that this node has no replica of, kept in memory and answered from there while the ranges'
// leaseholders lend their reads (docs/design/read_loans.md). What was read of a range's part in one state of it, and
// that alone, is true as long as the part is lent in the same state. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "orrery/base/hash.h"
#include "orrery/base/time.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/lent_part.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class LentRows {
 public:
  // Beyond so many bytes the rows that were not used for longest make room.
  LentRows(size_t bytes_max, PlantedBug planted) : bytes_max_(bytes_max), planted_(planted) {}

  // A state of a part's data: nothing was written between two equal ones.
  struct State {
    LeaseSequence lease;
    RaftIndex applied;
    friend bool operator==(const State&, const State&) = default;
  };

  // Whether all keys of the batch, which is a plain read, are known at `ts`, this node's present: then the response has
  // them. Its `loan` is set if the next loan should be asked for.
  bool Read(const BatchRequest& batch, Timestamp ts, MonoTime now, BatchResponse& response);

  // Of many who miss the same row at the same time one asks.
  enum class Part : uint8_t {
    kAsks,           // for itself: what it learns cannot be kept
    kAsksForOthers,  // who wait until it says Done
    kLooksAgain,     // somebody else has asked meanwhile
  };
  Part Join(const runtime::Context& context, RangeId range, const std::string& key, MonoTime now);
  void Done(const std::string& key);

  // The state in which what the batch reads was lent last: before a leaseholder is asked.
  std::optional<State> LastState(const BatchRequest& batch) const;
  // Its answer, which lends. The rows are kept if their part was in the same state before it was asked.
  void Learn(const BatchRequest& batch, const BatchResponse& response, const std::optional<State>& before,
             MonoTime asked_at);
  // Once this returns, no Read answers by a loan that was asked for before.
  void GiveBack(RangeId range, MonoTime now);

  size_t bytes() const;

 private:
  struct Loan {
    State state;
    Timestamp read_min;  // of the latest read that a row was learnt from
    Timestamp read_max;
    MonoTime until;
    bool next_is_due = false;  // somebody was told to ask
  };
  struct Range {
    absl::flat_hash_map<LentPart, Loan> parts;
    MonoTime recalled_at{-1};
  };
  struct Row {
    std::string key;
    std::optional<std::string> value;  // nothing: there is no such row
    RangeId range;
    State state;
    size_t bytes() const { return key.size() + (value ? value->size() : 0) + kRowOverhead; }
  };
  using Rows = std::list<Row>;  // the one used last comes first
  static constexpr size_t kRowOverhead = 160;

  Loan* CurrentLocked(RangeId range, LentPart part, MonoTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void KeepLocked(std::string_view key, const std::optional<std::string>& value, RangeId range, const State& state)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropLocked(Rows::iterator row) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t bytes_max_;
  const PlantedBug planted_;
  mutable runtime::Mutex mutex_{"kv_client.lent_rows"};
  runtime::CondVar done_;
  absl::flat_hash_map<uint64_t, Range> ranges_ ABSL_GUARDED_BY(mutex_);  // by their number
  Rows rows_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<std::string_view, Rows::iterator> by_key_ ABSL_GUARDED_BY(mutex_);  // views Row::key
  absl::flat_hash_set<std::string> asked_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::kv
