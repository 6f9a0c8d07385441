// RowHandles gives a ctid to rows whose key does not fit into one: a number that stands for the key in one session.
// Equal keys have equal handles. Not thread-safe.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

class RowHandles {
 public:
  // Whether PostgreSQL can represent the ctid, and it cannot be mistaken for a handle.
  static bool IsPlain(int64_t ctid) { return ctid >= 0 && ctid < kFirst; }

  // Makes it unlikely that a handle of another session is valid in this one. Only the first call counts.
  void Seed(uint64_t random) {
    if (first_ == kFirst) first_ += int64_t(random >> 25);
  }
  // Ignores NULLs. Returns 54000 beyond 64 MiB of keys.
  StatusOr<int64_t> Add(std::span<const Oid> types, std::span<const Datum> key);
  // NULL if the key has no such column, or the number is no handle. Returns 55000 if the handle is not known.
  StatusOr<Datum> Column(int64_t handle, size_t position, Oid type) const;
  // Between transactions: forgets all handles if they take more than 1 MiB.
  void Trim();

 private:
  static constexpr int64_t kFirst = int64_t{0xFE} << 40;

  int64_t first_ = kFirst;
  std::map<std::string, int64_t> handles_;
  std::vector<const std::string*> keys_;  // by handle, from first_
  size_t bytes_ = 0;
};

}  // namespace orrery::sql
