// A block of changes is an InsertManyRequest with `is_changes`. Each pair acts as a PutRequest or DeleteRequest of a
// transaction, and all have one sequence number. An empty value is a deletion; any other is a byte of KeyColumns and
// then the new value. Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/cluster_version.h"

namespace orrery::kv {

inline constexpr Feature kChangeBlocks = Feature::kSpanWork;

struct BlockChange {
  std::optional<std::string_view> value;  // none: a deletion
  KeyColumns key_columns = KeyColumns::kMayChange;

  LockStrength intent() const {
    return key_columns == KeyColumns::kKept ? LockStrength::kNoKeyIntent : LockStrength::kIntent;
  }
};

inline void EncodeBlockChange(const BlockChange& change, std::string& out) {
  if (!change.value) return;
  out.push_back(char(change.key_columns));
  out.append(*change.value);
}

inline BlockChange DecodeBlockChange(std::string_view bytes) {
  if (bytes.empty()) return {};
  return {bytes.substr(1), bytes[0] == char(KeyColumns::kKept) ? KeyColumns::kKept : KeyColumns::kMayChange};
}

}  // namespace orrery::kv
