// RequestStorage holds what the views of an Admission point into. A write may outlive its caller, because the outcome
// of its proposal can be decided after the caller has stopped waiting, so its keys are copied. Not thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

struct RequestStorage {
  explicit RequestStorage(const BatchRequest& batch);
  RequestStorage(const RequestStorage&) = delete;
  RequestStorage& operator=(const RequestStorage&) = delete;
  // Returns a view that is valid as long as the request needs it.
  std::string_view Keep(std::string_view bytes) { return copies ? Copy(bytes) : bytes; }
  // Returns a copy of the concatenation, which lives as long as this object.
  std::string_view Copy(std::string_view bytes, std::string_view more = {});

  bool copies;
  std::optional<TxnMeta> txn;                   // a copy, if the batch writes in a transaction
  std::vector<std::unique_ptr<char[]>> blocks;  // hold the copies
  size_t block_left = 0;                        // at the end of the last block
  char* block_at = nullptr;
};

// How the keys that an EndTxn resolves are isolated.
enum class EndTxnLatches : uint8_t {
  kOwn,        // by separate latches
  kAsWritten,  // by those of the batch's writes: it is the whole transaction (eval::IsOnePhase)
};

}  // namespace orrery::kv
