#include "orrery/sql/types/stored_row.h"

#include <openssl/rand.h>

#include "orrery/base/assert.h"

namespace orrery::sql {

const std::string& PlaceholderTag() {
  constexpr size_t kPlaceholderTagBytes = 16;
  static const auto* const kTag = [] {
    auto* const tag = new std::string(kPlaceholderTagBytes, '\0');
    const int result = RAND_bytes(reinterpret_cast<unsigned char*>(tag->data()), int(tag->size()));
    ORRERY_ASSERT(result == 1, "the system provides random numbers");
    return tag;
  }();
  return *kTag;
}

}  // namespace orrery::sql
