// AdvisoryLocks: what pg_advisory_lock() and its kin ask of the session. One task at a time.
#pragma once

#include <compare>
#include <cstdint>

#include "orrery/base/status_or.h"

namespace orrery::sql {

// What is locked, as pg_locks shows it. A bigint is cut into halves; two integers stay two.
struct AdvisoryKey {
  enum Form : uint8_t { kBigint = 1, kTwoIntegers = 2 };
  uint32_t class_id = 0;
  uint32_t object_id = 0;
  Form form = kBigint;
  friend auto operator<=>(const AdvisoryKey&, const AdvisoryKey&) = default;
};

enum class AdvisoryMode : uint8_t { kShared, kExclusive };

class AdvisoryLocks {
 public:
  enum class Until : uint8_t { kUnlocked, kTransactionEnd };
  enum class IfTaken : uint8_t { kWait, kGiveUp };

  virtual ~AdvisoryLocks() = default;
  // False: another session has it, and kGiveUp was said.
  virtual StatusOr<bool> Lock(const AdvisoryKey& key, AdvisoryMode mode, Until until, IfTaken if_taken) = 0;
  // Takes one Lock back. False: the session has none of that kind.
  virtual StatusOr<bool> Unlock(const AdvisoryKey& key, AdvisoryMode mode) = 0;
  // All but those that end with the transaction.
  virtual Status UnlockAll() = 0;
  virtual bool HoldsAny() const = 0;
};

}  // namespace orrery::sql
