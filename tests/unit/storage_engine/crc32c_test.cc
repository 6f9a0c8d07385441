#include "storage/engine/crc32c.h"

#include <gtest/gtest.h>

#include <string>

#include "orrery/base/hash.h"

namespace orrery::storage {
namespace {

TEST(Crc32c, HasTheCheckValueOfItsStandard) { EXPECT_EQ(ExtendCrc32c(0, "123456789", 9), 0xE3069283U); }

// Stores that were written with the one are read with the other.
TEST(Crc32c, IsRocksDbsAtEveryLengthAndAlignment) {
  std::string bytes;
  while (bytes.size() < 300) bytes.push_back(char(Hash64(bytes)));
  for (size_t begin = 0; begin < 16; ++begin) {
    const uint32_t before = ExtendCrc32cByTables(0, bytes.data(), begin);
    for (size_t size = 0; begin + size <= bytes.size(); ++size) {
      ASSERT_EQ(ExtendCrc32c(before, bytes.data() + begin, size), ExtendCrc32cByTables(0, bytes.data(), begin + size))
          << begin << " + " << size;
    }
  }
}

}  // namespace
}  // namespace orrery::storage
