#include "kv/replica/joint_entry.h"

#include <algorithm>

namespace orrery::kv {

bool TermStarts::Note(raft::EntryId applied) {
  if (!starts_.empty() && starts_.back().term == applied.term) return false;
  if (starts_.size() == kStartsMax) starts_.erase(starts_.begin());
  starts_.push_back({applied.index, applied.term});
  return true;
}

std::optional<RaftTerm> TermStarts::TermAt(RaftIndex index) const {
  const auto after = std::ranges::upper_bound(starts_, index, {}, &TermStart::index);
  if (after == starts_.begin()) return std::nullopt;
  return std::prev(after)->term;
}

Fate CommittedTerms::FateOf(raft::EntryId entry) const {
  if (entry.index > last.index) return kv::FateOf(entry, {last.term, last.index});
  const auto term = terms.TermAt(entry.index);
  return term ? kv::FateOf(entry, {*term, entry.index}) : Fate::kOpen;
}

}  // namespace orrery::kv
