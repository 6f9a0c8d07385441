// What finds out about a STAGING transaction whether it is committed, and says so in its record
// (docs/design/commits.md). Pure data, part of commands.h.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/kv/api/command_traits.h"
#include "orrery/storage/mvcc/txn_meta.h"

namespace orrery::kv {

using storage::TxnMeta;

// Whether a write that a STAGING record names stands as staged (T14, B38). If not, it never will: the range does not
// let it in at or below the staged timestamp any more.
struct QueryIntentRequest {
  static constexpr CommandTraits kTraits{
      19, "QueryIntent", CommandKind::kConflict, Reads::kNothing, Proposes::kNo, Idempotent::kYes};
  std::string key;
  TxnMeta txn;  // the record's, with the sequence number of the write
  KeySpan Keys() const { return {key}; }
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, txn);
  }
};
// Ends a STAGING record, if it still is the one that something was proved about (B36). Without a transaction in the
// header, so that many go in one batch.
struct RecoverTxnRequest {
  static constexpr CommandTraits kTraits{
      20, "RecoverTxn", CommandKind::kConflict, Reads::kNothing, Proposes::kYes, Idempotent::kYes};
  enum class Proof : uint8_t {
    kMissing = 0,  // one of its writes was prevented: aborted
    kCommitted = 1,
    kResolved = 2,  // committed, and no lock is left anywhere: the record is not needed any more
  };
  TxnMeta txn;  // epoch and write timestamp as staged
  Proof proof = Proof::kMissing;
  std::vector<Span> locks;  // kCommitted: what it holds; those on the record's range go with the commit
  KeySpan Keys() const { return {txn.anchor_key}; }
  template <class V>
  void Visit(V& v) {
    v(1, txn);
    v(2, proof);
    v(3, locks);
  }
};

struct QueryIntentResponse {
  uint8_t found = 0;  // 0: prevented
  template <class V>
  void Visit(V& v) {
    v(1, found);
  }
};

}  // namespace orrery::kv
