// A load's rows: versions of many new keys at once.
#include <optional>

#include "orrery/base/knobs.h"
#include "storage/mvcc/internal.h"
#include "storage/mvcc/version_writer.h"

namespace orrery::storage {
namespace {

Status CheckOrder(const KvBlock& rows, std::string_view& first, std::string_view& last) {
  auto row = rows.Begin();
  uint64_t count = 0;
  while (row.Next()) {
    if (count == 0) {
      first = row.key();
    } else if (row.key() <= last) {
      return InvalidArgumentError("rows to insert are not in the order of their keys");
    }
    last = row.key();
    ++count;
  }
  if (row.malformed() || count != rows.count()) return InvalidArgumentError("malformed rows to insert");
  return OkStatus();
}

// Walks over what versions stand between the rows, as they come by ascending key.
class Versions {
 public:
  Versions(const Reader& reader, const EngineBounds& bounds)
      : it_(reader.NewIterator(ColumnFamily::kMvcc, {bounds.lower, bounds.upper})) {
    it_->SeekToFirst();
    is_empty_ = !it_->Valid();
  }
  // Whether the key with this prefix has any.
  bool HasAny(std::string_view prefix) {
    if (is_empty_) return false;
    for (int i = 0; i < Knob<int>("mvcc.insert_steps_max") && it_->Valid() && it_->key() < prefix; ++i) it_->Next();
    if (it_->Valid() && it_->key() < prefix) it_->Seek(prefix);
    return it_->Valid() && it_->key().starts_with(prefix);
  }
  Status status() const { return it_->status(); }

 private:
  std::unique_ptr<Iterator> it_;
  bool is_empty_ = false;
};

StatusOr<bool> HasLocks(const Reader& reader, const EngineBounds& bounds) {
  const auto it = reader.NewIterator(ColumnFamily::kLock, {bounds.lower, bounds.upper});
  it->SeekToFirst();
  RETURN_IF_ERROR(it->status());
  return it->Valid();
}

}  // namespace

StatusOr<MvccInsertManyResult> MvccInsertMany(OverlayBatch& batch, const KvBlock& rows, Timestamp read_ts,
                                              const MvccWriteOptions& options, std::string& failed_key) {
  MvccInsertManyResult result;
  result.written_ts = options.txn != nullptr ? options.txn->write_ts : read_ts;
  if (rows.empty()) return result;
  std::string_view first;
  std::string_view last;
  RETURN_IF_ERROR(CheckOrder(rows, first, last));
  const EngineBounds bounds{BoundsOf(first, "").lower, BoundsOf(last, "").upper};
  if (options.txn != nullptr && options.txn->id.size() != kTxnIdBytes) {
    return InvalidArgumentError("a transaction id has 16 bytes");
  }
  ASSIGN_OR_RETURN(const bool locked, HasLocks(batch, bounds));
  result.all_new = !locked;
  std::optional<Versions> versions;
  if (!locked) versions.emplace(batch, bounds);
  internal::VersionWriter writer(batch, result.written_ts, options);
  internal::StatsDelta stats(options.stats);
  const bool leaves_intents = options.txn != nullptr && options.mode != WriteMode::kOnePhase;
  for (auto row = rows.Begin(); row.Next();) {
    if (versions && !versions->HasAny(writer.Select(row.key()))) {
      const int64_t version_bytes = writer.PutVersion(row.value());
      stats.AddVersion(version_bytes);
      stats.NewestChanged(row.key().size(), {}, {.exists = true, .bytes = version_bytes});
      if (leaves_intents) stats.AddLock(LockStrength::kIntent, writer.PutIntent(LockStrength::kIntent));
      continue;
    }
    result.all_new = false;
    auto written = MvccConditionalPut(batch, row.key(), read_ts, row.value(), std::nullopt, IfMissing::kFail, options);
    if (!written.ok()) {
      failed_key = row.key();
      return written.status();
    }
    result.written_ts.Forward(written->written_ts);
  }
  if (versions) RETURN_IF_ERROR(versions->status());
  stats.Commit();
  return result;
}

}  // namespace orrery::storage
