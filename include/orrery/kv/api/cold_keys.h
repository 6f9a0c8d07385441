// The keys whose values are in object storage (docs/design/cold_data.md). Pure functions.
#pragma once

#include <string_view>

#include "orrery/base/ids.h"

namespace orrery::kv {

// Set in the storage ID of a cold table. No other ID takes six bytes in a key.
inline constexpr uint64_t kColdStorageBit = uint64_t{1} << 40;
inline constexpr std::string_view kColdKeysStart = "\x08\x06";

inline bool IsColdStorage(DescriptorId storage) { return (storage.value() & kColdStorageBit) != 0; }

// The prefix of the key's index if that is cold, otherwise empty. Rows (index 1) and their large values (index 0) are
// cold. KV stores only the prefix itself, the index's *anchor*, whose value locates the objects.
constexpr std::string_view ColdAnchorOf(std::string_view key) {
  constexpr size_t kStorageBytes = 8;
  if (!key.starts_with(kColdKeysStart) || key.size() <= kStorageBytes) return {};
  if (key[kStorageBytes] == '\0') return key.substr(0, kStorageBytes + 1);
  return key.substr(kStorageBytes).starts_with("\x01\x01") ? key.substr(0, kStorageBytes + 2) : std::string_view();
}

// Whether the key is in a cold index, after the anchor.
constexpr bool IsColdKey(std::string_view key) {
  const std::string_view anchor = ColdAnchorOf(key);
  return !anchor.empty() && anchor.size() < key.size();
}

}  // namespace orrery::kv
