// SharedQuota limits bytes that one session uses together with others. It belongs to that session.
#pragma once

#include <cstdint>

#include "orrery/base/status.h"

namespace orrery::sql {

class SharedQuota {
 public:
  // An error that names the quota, if it does not allow `bytes` more.
  virtual Status Check(uint64_t bytes) const = 0;
  virtual void Add(int64_t bytes) = 0;
  // What work that could spill instead may still take.
  virtual uint64_t spare_bytes() const = 0;

 protected:
  ~SharedQuota() = default;
};

}  // namespace orrery::sql
