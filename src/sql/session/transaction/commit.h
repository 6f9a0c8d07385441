// Whether a statement may commit its transaction.
#pragma once

#include <cstdint>

namespace orrery::sql {

enum class Commit : uint8_t {
  kWithStatement,  // no other statement follows in the implicit transaction
  kLater,
};

}  // namespace orrery::sql
