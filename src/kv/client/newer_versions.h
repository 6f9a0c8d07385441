// NewerVersions holds what a statement of READ COMMITTED has locked and seen above its read timestamp (T24).
//
// Invariant: the statement may write over exactly these versions. One that is newer still means that the lock was lost
// (B44). Pure, and not thread-safe.
#pragma once

#include <span>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "orrery/kv/api/seen_rows.h"

namespace orrery::kv {

class NewerVersions {
 public:
  using ByKey = absl::flat_hash_map<std::string, Timestamp>;

  void Note(std::span<const Request> requests, std::span<const Response> responses) {
    for (size_t i = 0; i < requests.size() && i < responses.size(); ++i) {
      const auto* found = std::get_if<GetResponse>(&responses[i]);
      const auto* get = std::get_if<GetRequest>(&requests[i]);
      if (found == nullptr || get == nullptr || found->newer.IsZero()) continue;
      by_key_[get->key].Forward(found->newer);
      newest_.Forward(found->newer);
    }
  }
  // A nested statement has read at this timestamp. Its buffered index entries may be sent by the outer one.
  void NoteSnapshot(Timestamp ts) { newest_.Forward(ts); }
  // Tells the writes which version they may replace. An index entry is as new as the row that is locked.
  void MarkWrites(std::span<Request> requests) const {
    if (newest_.IsZero()) return;
    const auto mark = [&](auto* write) {
      if (write == nullptr) return;
      const auto it = by_key_.find(write->key);
      write->seen = write->is_entry ? newest_ : it == by_key_.end() ? Timestamp() : it->second;
    };
    for (Request& request : requests) {
      mark(std::get_if<PutRequest>(&request));
      mark(std::get_if<DeleteRequest>(&request));
    }
  }
  // T34. A range traces a row when it finds a version above the read timestamp. It finds none for a cursor, whose locks
  // are taken as of now, nor at a key that the statement has written since. There the request has to name the row.
  void NameRows(std::span<Request> requests, Timestamp snapshot, bool is_of_cursor) const {
    if (empty() && !is_of_cursor) return;
    for (Request& request : requests) {
      auto* get = std::get_if<GetRequest>(&request);
      if (get == nullptr || !MayLeaveUnlocked(*get) || !get->row.ts.IsZero()) continue;
      if (is_of_cursor || by_key_.contains(get->key)) get->row.ts = snapshot;
    }
  }

  bool empty() const { return by_key_.empty(); }
  // The highest timestamp that any statement has seen. Later statements read at or above it.
  Timestamp newest() const { return newest_; }
  void EndStatement() { by_key_.clear(); }
  // Exchanges the present statement for a suspended one.
  void Exchange(ByKey& other) { by_key_.swap(other); }

 private:
  ByKey by_key_;
  Timestamp newest_;
};

}  // namespace orrery::kv
