#include "orrery/base/wire.h"

#include <gtest/gtest.h>

#include <random>

#include "orrery/base/timestamp.h"

namespace orrery {
namespace {

struct Leaf {
  int64_t number = 0;
  std::string text;
  friend bool operator==(const Leaf&, const Leaf&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, number);
    v(2, text);
  }
};
struct Other {
  bool flag = false;
  friend bool operator==(const Other&, const Other&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, flag);
  }
};
struct Tree {
  std::optional<uint64_t> maybe;
  std::vector<Leaf> leaves;
  std::vector<uint32_t> numbers;
  std::variant<Leaf, Other> choice;
  RangeId range;
  Timestamp at;
  double real = 0;
  friend bool operator==(const Tree&, const Tree&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, maybe);
    v(2, leaves);
    v(3, numbers);
    v(4, choice);
    v(5, range);
    v(6, at);
    v(17, real);
  }
};

Tree Sample() {
  return Tree{.maybe = 0, .leaves = {{-5, "a"}, {}, {1LL << 62, std::string(300, 'x')}}, .numbers = {0, 7},
              .choice = Other{true}, .range = RangeId(9), .at = {123, 4}, .real = -2.5};
}

TEST(Wire, RoundTripKeepsEverything) {
  Tree back;
  ASSERT_TRUE(wire::Decode(wire::Encode(Sample()), back).ok());
  EXPECT_EQ(back, Sample());
  ASSERT_TRUE(wire::Decode(wire::Encode(Tree()), back).ok());
  EXPECT_EQ(back, Tree());
}

// A message within a message stands behind its length, however many bytes that takes.
TEST(Wire, NestedMessagesHaveTheirLengthBefore) {
  for (const size_t size : {0u, 1u, 125u, 126u, 127u, 128u, 129u, 16380u, 16384u, 16400u, 70000u}) {
    std::string leaf;
    if (size > 0) {
      leaf = "\x12";
      wire::AppendVarint(leaf, size);
      leaf.append(size, 'x');
    }
    std::string expected = "before\x12";
    wire::AppendVarint(expected, leaf.size());
    expected += leaf;
    expected += "\x12\x02\x08\x02";  // a second one, of number 1 zigzag
    std::string encoded = "before";
    Tree tree{.leaves = {{0, std::string(size, 'x')}, {1, ""}}};
    tree.choice = Leaf{};
    wire::EncodeTo(tree, encoded);
    ASSERT_EQ(encoded, expected + std::string("\x22\x02\x0A\x00", 4)) << size;
  }
}

std::string VarintByBytes(uint64_t value) {
  std::string bytes;
  for (; value >= 0x80; value >>= 7) bytes.push_back(char(value | 0x80));
  return bytes + char(value);
}

TEST(Wire, VarintsOfEveryLengthWhateverFollows) {
  std::mt19937_64 rng(5);
  for (size_t round = 0; round < 20000; ++round) {
    const uint64_t value = (round % 3 == 0 ? UINT64_MAX : rng()) >> round % 64;
    std::string bytes;
    wire::AppendVarint(bytes, value);
    ASSERT_EQ(bytes, VarintByBytes(value)) << value;
    uint64_t back = 0;
    std::string_view in = std::string_view(bytes).substr(0, bytes.size() - 1);
    ASSERT_FALSE(wire::ReadVarint(in, back)) << value;
    const std::string behind(rng() % 10, char(rng()));
    in = bytes += behind;
    ASSERT_TRUE(wire::ReadVarint(in, back)) << value;
    ASSERT_EQ(back, value);
    ASSERT_EQ(in, behind) << value;
  }
  uint64_t value = 0;
  std::string_view too_large = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x02";
  EXPECT_FALSE(wire::ReadVarint(too_large, value));
}

// Fields are gathered before they reach the string: a message may begin before that, and end or be left out behind it.
TEST(Wire, MessagesAreTheSameAtEveryPlace) {
  Tree tail = Sample();
  tail.maybe.reset();
  tail.leaves.clear();
  for (const Timestamp at : {Timestamp(), tail.at}) {
    tail.at = at;
    std::string leaves;
    Tree tree = tail;
    for (size_t count = 1; count < 600; ++count) {
      tree.leaves.push_back({0, std::string(1 + count % 3, 'x')});
      const std::string leaf = wire::Encode(tree.leaves.back());
      leaves += "\x12" + VarintByBytes(leaf.size()) + leaf;
      ASSERT_EQ(wire::Encode(tree), leaves + wire::Encode(tail)) << count;
    }
  }
}

TEST(Wire, UnknownFieldsAreSkipped) {
  Other other;
  ASSERT_TRUE(wire::Decode(wire::Encode(Tree{.range = RangeId(3), .real = 1}), other).ok());
  EXPECT_FALSE(other.flag);
}

TEST(Wire, StrictDecodingRefusesThem) {
  Tree tree;
  ASSERT_TRUE(wire::DecodeStrict(wire::Encode(Sample()), tree).ok());
  EXPECT_EQ(tree, Sample());
  Other other;
  const Status status = wire::DecodeStrict(wire::Encode(Tree{.range = RangeId(3), .real = 1}), other);
  EXPECT_EQ(status.code(), Code::kUnimplemented);
  // Within a message, too.
  std::string bytes = "\x12\x03\x98\x06\x01";  // a leaf with a field 99
  EXPECT_EQ(wire::DecodeStrict(bytes, tree).message(), "field 99 is not known");
  EXPECT_TRUE(wire::Decode(bytes, tree).ok());
  EXPECT_EQ(wire::DecodeStrict(bytes.substr(0, 3), tree).code(), Code::kDataLoss);
}

TEST(Wire, EveryTruncationIsAnErrorOrAPrefix) {
  const std::string bytes = wire::Encode(Sample());
  for (size_t n = 0; n < bytes.size(); ++n) {
    Tree back;
    (void)wire::Decode(std::string_view(bytes).substr(0, n), back);  // must not crash or read past the end
  }
}

TEST(Wire, RandomBytesNeverCrash) {
  std::mt19937_64 rng(3);
  for (int round = 0; round < 20000; ++round) {
    std::string bytes = round % 2 ? wire::Encode(Sample()) : std::string(rng() % 40, 'x');
    for (int flips = 0; flips < 3 && !bytes.empty(); ++flips) bytes[rng() % bytes.size()] = char(rng());
    Tree back;
    (void)wire::Decode(bytes, back);
  }
}

}  // namespace
}  // namespace orrery
