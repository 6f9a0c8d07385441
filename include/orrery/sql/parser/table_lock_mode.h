// PostgreSQL's table lock modes, with its numbers.
#pragma once

#include <cstdint>

namespace orrery::sql {

enum class TableLockMode : uint8_t {
  kAccessShare = 1,
  kRowShare,
  kRowExclusive,
  kShareUpdateExclusive,
  kShare,
  kShareRowExclusive,
  kExclusive,
  kAccessExclusive,
};

}  // namespace orrery::sql
