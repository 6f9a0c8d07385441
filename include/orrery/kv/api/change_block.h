// The values of a ChangeManyRequest. An empty value is a deletion; any other is a byte of KeyColumns and then the new
// value. Pure functions.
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

  LockStrength intent() const { return IntentOf(key_columns); }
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
