#include "orrery/storage/mvcc/live_rows.h"

#include <optional>
#include <string>

#include "orrery/base/knobs.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::storage {
namespace {

// Most prefixes have no escaped byte, and are the user key with a terminator.
std::optional<std::string_view> UserKeyOfPrefix(std::string_view prefix, std::string& buffer) {
  const std::string_view escaped(prefix.data(), prefix.size() - 2);
  if (escaped.find('\0') == std::string_view::npos) return escaped;
  buffer.clear();
  if (!AppendUserKey(buffer, prefix)) return std::nullopt;
  return buffer;
}

}  // namespace

std::string_view SkipVersions(Iterator& versions, std::string_view prefix) {
  for (int steps = 0; steps < Knob<int>("mvcc.live_row_steps_max"); ++steps) {
    versions.Next();
    if (!versions.Valid()) return {};
    if (const std::string_view key = versions.key(); !key.starts_with(prefix)) return key;
  }
  versions.Seek(std::string(prefix).append(kVersionSuffixBytes + 1, '\xff'));
  return versions.Valid() ? versions.key() : std::string_view();
}

StatusOr<LiveRowCounts> CopyLiveRows(Iterator& versions, const LiveRowLimits& limits, KvBlock& rows) {
  const std::string_view locked = limits.next_lock.substr(0, KeyPrefixBytes(limits.next_lock));
  if (locked.empty() && !limits.next_lock.empty()) return DataLossError("malformed lock key");
  LiveRowCounts counts;
  std::string buffer;
  std::string left;  // begins with the prefix of the key that the iterator leaves
  std::string_view key = versions.Valid() ? versions.key() : std::string_view();
  while (!key.empty() && counts.rows < limits.rows && counts.bytes < limits.bytes) {
    std::string_view prefix;
    Timestamp ts;
    if (!SplitVersionKey(key, prefix, ts)) return DataLossError("malformed version key");
    if (ts > limits.ts || (!locked.empty() && prefix >= locked)) break;
    VersionValue version;
    RETURN_IF_ERROR(DecodeVersionValue(key, versions.value(), version));
    if (version.tombstone) break;
    const std::optional<std::string_view> user_key = UserKeyOfPrefix(prefix, buffer);
    if (!user_key) return DataLossError("malformed version key");
    rows.Append(*user_key, version.payload);
    counts.newest.Forward(ts);
    counts.bytes += user_key->size() + version.payload.size();
    ++counts.rows;
    if (left.size() < prefix.size()) left.resize(prefix.size());
    key = SkipVersions(versions, {left.data(), prefix.copy(left.data(), prefix.size())});
  }
  return counts;
}

}  // namespace orrery::storage
