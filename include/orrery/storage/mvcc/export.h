// Exports: what was committed in a span in an interval of timestamps. Backups and the archive are made of it
// (docs/design/backup.md). As the functions of mvcc.h: no state, no clock; the caller holds latches on the span.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/storage/engine/engine.h"
#include "orrery/storage/mvcc/txn_meta.h"

namespace orrery::storage {

enum class VersionsWanted : uint8_t {
  kNewest,  // of each key the last one in the interval
  kAll,
};

struct MvccExportOptions {
  // The interval (from, to]. A `from` of zero means since ever: then there is nothing that a deletion could end, so
  // those with no older version in the answer are left out.
  Timestamp from = {};
  Timestamp to = {};
  VersionsWanted versions = VersionsWanted::kNewest;
  // Limits, 0: none. The key that reaches one is the last, with all of its versions.
  uint64_t bytes_max = 0;     // of keys and values given
  uint64_t versions_max = 0;  // looked at: a walk over what has not changed is to end as well
  // ResourceExhausted if one key has more, unless its versions are too close in time for the interval to be divided.
  uint64_t key_bytes_max = 0;
  // No version of the span is newer than this. At or below `from` only its locks are looked at.
  Timestamp newest = Timestamp::Max();
  // If known: the only keys of the span that may have versions in the interval, in order.
  std::optional<std::vector<std::string>> keys = {};
  std::span<const PushedTxn> pushed = {};  // as in MvccReadOptions
};

// `value` is absent for a deletion. Views live until the visitor returns.
using ExportVisitor = std::function<void(std::string_view key, Timestamp ts, std::optional<std::string_view> value)>;

// Visits versions by ascending key, the newest of a key first. Gives the key that the rest of the span begins with if a
// limit ended the walk early. LockConflictError: intents at or below `to`, whose transactions may yet commit there;
// what was visited is void then.
StatusOr<std::optional<std::string>> MvccExport(const Reader& reader, std::string_view start, std::string_view end,
                                                const MvccExportOptions& options, const ExportVisitor& visitor);

}  // namespace orrery::storage
