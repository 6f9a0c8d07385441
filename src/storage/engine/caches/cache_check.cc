#include "storage/engine/caches/cache_check.h"

#include <string>
#include <utility>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/storage/engine/suffix_walks.h"
#include "storage/engine/caches/scan_cache.h"
#include "storage/engine/rocksdb_options.h"

namespace orrery::storage {
namespace {

using VisitedEntries = std::vector<std::pair<std::string, std::string>>;

class RecordingVisitor final : public NewestEntries::Visitor {
 public:
  explicit RecordingVisitor(Visitor& inner) : inner_(inner) {}
  bool Visit(std::string_view key, std::string_view value) override {
    if (!inner_.Visit(key, value)) return false;
    entries_.emplace_back(key, value);
    return true;
  }
  const VisitedEntries& entries() const { return entries_; }

 private:
  Visitor& inner_;
  VisitedEntries entries_;
};

}  // namespace

// A cache may outlive a corrupt block, so a failed read proves nothing.
void CacheCheck::EndSeek(uint64_t ticket, std::string_view target, size_t prefix_bytes,
                         std::optional<Version> found) const {
  std::string key;
  std::string value;
  const StatusOr<bool> exists = base_.SeekInPrefix(ColumnFamily::kMvcc, target, prefix_bytes, key, value);
  if (!exists.ok() || OverlapsWrite(ticket)) return;
  const Version stored{key, value};
  ORRERY_ASSERT(*exists == found.has_value(), "the caches know a version exactly if the engine has one");
  ORRERY_ASSERT(!found || *found == stored, "a cached version equals the stored one");
}

NewestEntries::Walked CacheCheck::Walk(ScanCache& cache, const IteratorOptions& bounds,
                                       NewestEntries::Visitor& visitor) const {
  const uint64_t ticket = BeginRead();
  RecordingVisitor recorder(visitor);
  NewestEntries::Walked walked = cache.Walk(bounds.lower, bounds.upper, recorder);
  if (walked.next <= bounds.lower) return walked;
  VisitedEntries stored;
  const auto it = base_.NewIterator(ColumnFamily::kMvcc, {bounds.lower, walked.next});
  for (it->SeekToFirst(); it->Valid();) {
    const std::string& key = stored.emplace_back(it->key(), it->value()).first;
    it->Seek(key.substr(0, TerminatedBytes(key)).append(kSuffixBytes + 1, '\xFF'));
  }
  if (it->status().ok() && !OverlapsWrite(ticket))
    ORRERY_ASSERT(recorder.entries() == stored, "a cached scan has the newest stored version of each key");
  return walked;
}

}  // namespace orrery::storage
