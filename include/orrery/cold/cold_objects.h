// The objects of a cold index: sorted blocks of keys and values, and a directory of them (docs/design/cold_data.md).
#pragma once

#include <map>
#include <memory>
#include <string>

#include "orrery/backup/encryption.h"
#include "orrery/kv/client/cold_rows.h"
#include "orrery/observability/metrics.h"
#include "orrery/runtime/object_store.h"
#include "orrery/sql/exec/lru_map.h"

namespace orrery::cold {

// The value of an anchor.
struct ColdAnchor {
  std::string url;
  std::string folder;     // the prefix of the objects' names
  std::string secret;     // that they are encrypted with
  std::string directory;  // its hash
  template <class V>
  void Visit(V& v) {
    v(1, url);
    v(2, folder);
    v(3, secret);
    v(4, directory);
  }
};

// A node's access to the objects, with a cache of bounded size. Thread-safe.
class ColdObjects final : public kv::ColdRows {
 public:
  ColdObjects(uint64_t cache_bytes, observability::Registry& metrics);

  // 58030 if an object cannot be read, or is not what was written.
  StatusOr<kv::ScanResponse> Scan(const runtime::Context& context, std::string_view anchor,
                                  const kv::ColdScan& scan) override;

  struct Written {
    std::string hash;
    uint64_t bytes = 0;
  };
  // Stores a block, and reads it back.
  StatusOr<Written> Write(const runtime::Context& context, const ColdAnchor& place, const KvBlock& block);
  // That the bucket has all blocks of the index. It reads only the directory, and bypasses the cache.
  Status CheckPresent(const runtime::Context& context, std::string_view anchor);
  Status DeleteFolder(const runtime::Context& context, const ColdAnchor& place);
  StatusOr<runtime::ObjectStore*> StoreOf(const runtime::Context& context, const std::string& url);

 private:
  struct Block;
  using BlockPtr = std::shared_ptr<const Block>;

  backup::Keyring& KeyringOf(const ColdAnchor& place);
  StatusOr<BlockPtr> Fetch(const runtime::Context& context, const ColdAnchor& place, std::string_view hash);
  StatusOr<BlockPtr> Find(const runtime::Context& context, const ColdAnchor& place, std::string_view hash);

  observability::Counter& hits_;
  observability::Counter& misses_;
  runtime::Mutex mutex_{"cold objects"};
  sql::columnar::LruMap<BlockPtr> blocks_ ABSL_GUARDED_BY(mutex_);  // by hash
  std::map<std::string, std::unique_ptr<runtime::ObjectStore>> stores_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, backup::Keyring> keyrings_ ABSL_GUARDED_BY(mutex_);
};

// Writes one index. Not thread-safe; the arguments must outlive it.
class ColdIndexWriter {
 public:
  ColdIndexWriter(const runtime::Context& context, ColdObjects& objects, const ColdAnchor& place)
      : context_(context), objects_(objects), place_(place) {}

  // In ascending order of keys.
  Status Add(std::string_view key, std::string_view value);
  // Returns the value of the anchor.
  StatusOr<std::string> Finish();
  uint64_t stored_bytes() const { return stored_bytes_; }

 private:
  Status WriteBlock();

  const runtime::Context& context_;
  ColdObjects& objects_;
  const ColdAnchor& place_;
  KvBlock block_;
  KvBlock directory_;  // the last key and the hash of each block
  std::string last_key_;
  uint64_t stored_bytes_ = 0;
};

}  // namespace orrery::cold
