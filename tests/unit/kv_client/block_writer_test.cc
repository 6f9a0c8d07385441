// BlockWriter against a map.
#include "orrery/kv/client/block_writer.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/index_of_key.h"
#include "orrery/workload/rng.h"

namespace orrery::kv {
namespace {

using workload::Rng;
using WrittenPairs = std::vector<std::pair<std::string, std::string>>;

// Some keys differ only behind the bytes that the sort compares first.
std::string RandomIndexKey(Rng& rng) {
  std::string key = TablePrefix(DescriptorId(100));
  ordered::AppendUint(key, 1 + rng.Below(3));
  return key + std::string(rng.Below(2) * 20, 'x') + std::to_string(rng.Below(20));
}

WrittenPairs ReadAllBlocks(BlockWriter& writer, const BlockWriter::Limits& limits) {
  WrittenPairs pairs;
  for (size_t next = 0; next < writer.count();) {
    const KvBlock block = writer.BlockAt(next, limits);
    EXPECT_LE(block.count(), limits.pairs_max);
    const size_t first = pairs.size();
    for (auto pair = block.Begin(); pair.Next();) pairs.emplace_back(pair.key(), pair.value());
    EXPECT_EQ(IndexOfKey(pairs.at(first).first), IndexOfKey(pairs.back().first));
  }
  return pairs;
}

TEST(BlockWriterTest, BlocksHoldTheLastPairOfEachKeyInOrder) {
  BlockWriter writer;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed, "blocks");
    writer.Clear();
    std::map<std::string, std::string> model;
    std::string first_repeated;
    for (uint64_t left = rng.Below(100); left > 0; --left) {
      const std::string key = RandomIndexKey(rng);
      if (first_repeated.empty() && model.contains(key)) first_repeated = key + model[key];
      writer.Add(key, model[key] = std::to_string(left));
    }
    const BlockWriter::Repeated repeated = writer.FindRepeated().value_or(BlockWriter::Repeated());
    EXPECT_EQ(std::string(repeated.key).append(repeated.earlier_value), first_repeated);
    EXPECT_EQ(ReadAllBlocks(writer, {1 + rng.Below(10), 1 + rng.Below(300)}), WrittenPairs(model.begin(), model.end()));
  }
}

}  // namespace
}  // namespace orrery::kv
