#include "storage/engine/point/prefix_seeker.h"

#include "orrery/base/assert.h"

namespace orrery::storage {

PrefixSeeker::PrefixSeeker(rocksdb::DB& db, ColumnFamily cf, rocksdb::ColumnFamilyHandle* family,
                           const rocksdb::Snapshot* snapshot, bool fills_cache)
    : has_filter_(cf == ColumnFamily::kMvcc || cf == ColumnFamily::kLock) {
  rocksdb::ReadOptions read;
  read.fill_cache = fills_cache;
  read.snapshot = snapshot;
  read.auto_readahead_size = false;  // a seek reads one entry
  read.prefix_same_as_start = has_filter_;
  read.total_order_seek = !has_filter_;
  // RocksDB compares prefixes only once it has found a live entry. Without a bound, a seek that finds none would pass
  // every range tombstone up to the next live entry, and seek again after each.
  if (has_filter_) read.iterate_upper_bound = &upper_;
  iterator_.reset(db.NewIterator(read, family));
}

bool PrefixSeeker::Seek(std::string_view target, size_t prefix_bytes, std::string& key, std::string& value) {
  const std::string_view prefix = target.substr(0, prefix_bytes);
  if (has_filter_) {
    ORRERY_ASSERT(prefix.ends_with('\1'), "the prefix is a whole encoded user key");
    prefix_end_.assign(prefix);
    ++prefix_end_.back();
    upper_ = prefix_end_;
  }
  iterator_->Seek(target);
  if (!iterator_->Valid() || !iterator_->key().starts_with(prefix)) return false;
  key.assign(iterator_->key().ToStringView());
  value.assign(iterator_->value().ToStringView());
  return true;
}

}  // namespace orrery::storage
