// EvalCache: what evaluating the same expression over many rows should do once: compiling patterns,
// finding zones. Owned by one executor task; not thread-safe. Bounded: the least recently made
// entries go first.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

namespace orrery::sql {

class EvalCache {
 public:
  EvalCache();
  ~EvalCache();
  EvalCache(const EvalCache&) = delete;
  EvalCache& operator=(const EvalCache&) = delete;

  struct Rep;
  Rep& rep();  // made when it is first asked for
  void Clear();  // not while an expression is being evaluated

  // The longest text that functions make: PostgreSQL's limit of one value, or less where memory is short.
  static constexpr size_t kTextBytesMax = 0x3FFFFFFF;
  size_t text_bytes_max() const { return text_bytes_max_; }
  void set_text_bytes_max(size_t bytes) { text_bytes_max_ = std::min(bytes, kTextBytesMax); }
  // The time for uuidv7(): `now`, or later, so that it increases with each call.
  int64_t NextUuidTick(int64_t now) { return uuid_tick_ = std::max(now, uuid_tick_ + 1); }

 private:
  int64_t uuid_tick_ = 0;
  size_t text_bytes_max_ = kTextBytesMax;
  std::unique_ptr<Rep> rep_;
};

}  // namespace orrery::sql
