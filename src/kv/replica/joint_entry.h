// Joint entries: commands of several ranges' logs that take effect together or not at all (T31,
// docs/design/commits.md). Each names its siblings by their places in their logs, and the logs themselves decide. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/raft/types.h"

namespace orrery::kv {

// Another part of a joint entry, as a command names it.
struct Sibling {
  RangeId range;
  std::string start;  // a key that the range will always hold: its first one
  RaftIndex index;
  RaftTerm term;
  raft::EntryId entry() const { return {term, index}; }
  friend bool operator==(const Sibling&, const Sibling&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, range);
    v(2, start);
    v(3, index);
    v(4, term);
  }
};

// What became of an entry that was proposed. Once it is not kOpen, it stays as it is, for whoever asks.
enum class Fate : uint8_t { kOpen, kCommitted, kLost };

// `known`: a committed entry of the same log, at the index of `entry` if the log is known to be committed up to there,
// else the last one that is. Terms only grow along a log, so a later term before the index is a later term at the
// index.
constexpr Fate FateOf(raft::EntryId entry, raft::EntryId known) {
  if (known.index == entry.index) return known.term == entry.term ? Fate::kCommitted : Fate::kLost;
  return known.index < entry.index && known.term > entry.term ? Fate::kLost : Fate::kOpen;
}

struct TermStart {
  RaftIndex index;
  RaftTerm term;
  friend bool operator==(const TermStart&, const TermStart&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, index);
    v(2, term);
  }
};

// Where in a range's log each term began, as far as it is applied: what the log itself no longer tells once it is cut.
// Changes with an election only, so it is a record of its own.
class TermStarts {
 public:
  // More elections than take place before a part of a joint entry has met its siblings.
  static constexpr size_t kStartsMax = 1000;

  // With each applied entry, in order. True: it has changed.
  bool Note(raft::EntryId applied);
  // None: of an entry before the first that was noted.
  std::optional<RaftTerm> TermAt(RaftIndex index) const;

  friend bool operator==(const TermStarts&, const TermStarts&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, starts_);
  }

 private:
  std::vector<TermStart> starts_;  // both ascending
};

// A log's committed part, as one store tells it to another.
struct CommittedTerms {
  RangeId range;
  TermStart last;    // the last committed entry that the store knows of
  TermStarts terms;  // up to there
  Fate FateOf(raft::EntryId entry) const;
  template <class V>
  void Visit(V& v) {
    v(1, range);
    v(2, last);
    v(3, terms);
  }
};

}  // namespace orrery::kv
