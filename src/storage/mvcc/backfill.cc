#include "orrery/storage/mvcc/backfill.h"

#include "orrery/storage/mvcc/keys.h"

namespace orrery::storage {

StatusOr<KvBlock> MvccMissingPairs(const Reader& reader, const KvBlock& pairs, Timestamp snapshot, const TxnMeta* txn) {
  KvBlock missing;
  std::string key, bytes;
  for (auto pair = pairs.Begin(); pair.Next();) {
    RETURN_IF_ERROR(MvccCheckForConflicts(reader, pair.key(), txn, LockStrength::kIntent));
    const std::string prefix = KeyPrefix(pair.key());
    ASSIGN_OR_RETURN(const bool found, reader.SeekInPrefix(ColumnFamily::kMvcc, prefix, prefix.size(), key, bytes));
    if (found) {
      std::string_view unused;
      Timestamp ts;
      if (!SplitVersionKey(key, unused, ts)) return DataLossError("malformed version key");
      VersionValue newest;
      RETURN_IF_ERROR(DecodeVersionValue(key, bytes, newest));
      if (ts > snapshot || !newest.tombstone) continue;
    }
    missing.Append(pair.key(), pair.value());
  }
  return missing;
}

}  // namespace orrery::storage
