#include "orrery/runtime/wire_compression.h"

#include <gtest/gtest.h>

namespace orrery::runtime {
namespace {

TEST(WireCompression, CompressesOnlyLargePayloadsForChosenPeers) {
  WireCompression compression;
  compression.SetPeers({NodeId(2)});
  const std::string plain(1000, 'a');
  EXPECT_FALSE(compression.Compress(NodeId(3), plain));
  EXPECT_FALSE(compression.Compress(NodeId(2), plain.substr(0, 100)));
  const std::string packed = compression.Compress(NodeId(2), plain).value_or("");
  EXPECT_EQ(packed.substr(0, 6), std::string("\0LZ4\xe8\x07", 6));
  EXPECT_EQ(compression.bytes_saved(), plain.size() - packed.size());
  std::string buffer;
  EXPECT_EQ(*WireCompression::Expand(packed, buffer), plain);
  EXPECT_EQ(*WireCompression::Expand(plain, buffer), plain);
  for (size_t size = 4; size < packed.size(); ++size)
    EXPECT_FALSE(WireCompression::Expand(packed.substr(0, size), buffer).ok()) << size;
}

}  // namespace
}  // namespace orrery::runtime
