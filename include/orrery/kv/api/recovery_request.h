// What finds out about a STAGING transaction whether it is committed, and says so in its record
// (docs/design/commits.md). Pure data, part of batch.h.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/kv/api/keys.h"
#include "orrery/storage/mvcc/txn_meta.h"

namespace orrery::kv {

using storage::TxnMeta;

// Whether a write that a STAGING record names stands as staged (T14, B38). If not, it never will: the range does not
// let it in at or below the staged timestamp any more.
struct QueryIntentRequest {
  std::string key;
  TxnMeta txn;  // the record's, with the sequence number of the write
  template <class V>
  void Visit(V& v) {
    v(1, key);
    v(2, txn);
  }
};
// Ends a STAGING record, if it still is the one that something was proved about (B36). Without a transaction in the
// header, so that many go in one batch.
struct RecoverTxnRequest {
  enum class Proof : uint8_t {
    kMissing = 0,  // one of its writes was prevented: aborted
    kCommitted = 1,
    kResolved = 2,  // committed, and no lock is left anywhere: the record is not needed any more
  };
  TxnMeta txn;  // epoch and write timestamp as staged
  Proof proof = Proof::kMissing;
  std::vector<Span> locks;  // kCommitted: what it holds; those on the record's range go with the commit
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
