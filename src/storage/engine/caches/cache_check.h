// CacheCheck asserts the invariant of CachedEngine: while no write is in progress, its caches return what the
// underlying engine would. It repeats every read, so it exists only under the knob engine.trusts_caches. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string_view>

#include "orrery/storage/engine/engine.h"
#include "orrery/storage/engine/newest_entries.h"

namespace orrery::storage {

class ScanCache;

class CacheCheck {
 public:
  // A Write spans a change of the engine and of all its caches. `check` may be null.
  class Write {
   public:
    explicit Write(CacheCheck* check) : check_(check) {
      if (check_ != nullptr) ++check_->writes_begun_;
    }
    ~Write() {
      if (check_ != nullptr) ++check_->writes_ended_;
    }
    Write(const Write&) = delete;
    Write& operator=(const Write&) = delete;

   private:
    CacheCheck* const check_;
  };
  struct Version {
    std::string_view key;
    std::string_view value;
    bool operator==(const Version&) const = default;
  };

  explicit CacheCheck(const Engine& base) : base_(base) {}

  // Returns the ticket for EndSeek. Call it before reading the caches.
  uint64_t BeginRead() const { return writes_ended_; }
  void EndSeek(uint64_t ticket, std::string_view target, size_t prefix_bytes, std::optional<Version> found) const;
  NewestEntries::Walked Walk(ScanCache& cache, const IteratorOptions& bounds, NewestEntries::Visitor& visitor) const;

 private:
  bool OverlapsWrite(uint64_t ticket) const { return writes_begun_ != ticket; }

  const Engine& base_;
  std::atomic<uint64_t> writes_begun_{0};
  std::atomic<uint64_t> writes_ended_{0};
};

}  // namespace orrery::storage
