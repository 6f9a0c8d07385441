// Binary input accepts only values that text input could have produced.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>

#include "orrery/sql/types/client_text.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/text_search.h"

namespace orrery::sql {
namespace {

std::string BinaryFormOf(Oid type, std::string_view text) {
  const StatusOr<Datum> value = ParseText({type, -1}, text, FormatContext());
  EXPECT_TRUE(value.ok()) << text;
  std::string bytes;
  if (value.ok()) AppendBinary(type, *value, bytes);
  return bytes;
}

TEST(BinaryInputTest, MissingBytesAreNotZeros) {
  const std::pair<Oid, std::string_view> values[] = {{kVector, "[1,2]"}, {kHalfVector, "[1,2]"}, {kTsVector, "a b"}};
  for (const auto& [type, text] : values) {
    const std::string whole = BinaryFormOf(type, text);
    EXPECT_TRUE(ReceiveBinary({type, -1}, whole).ok()) << text;
    for (size_t size = 0; size < whole.size(); ++size)
      EXPECT_FALSE(ReceiveBinary({type, -1}, whole.substr(0, size)).ok()) << type << " cut to " << size;
  }
}

TEST(BinaryInputTest, KeysAndValuesOfHstoreAreText) {
  for (const char part : {'k', 'v'}) {
    for (const char invalid : {'\0', '\xFF'}) {
      std::string bytes = BinaryFormOf(kHstore, "k=>v");
      bytes[bytes.find(part)] = invalid;
      EXPECT_EQ(ReceiveBinary({kHstore, -1}, bytes).status().sqlstate(), "22021");
    }
  }
}

TEST(BinaryInputTest, TextWithinValuesIsInTheEncodingOfTheClient) {
  const Encoding latin1 = FindEncoding("LATIN1").value_or(Encoding::kUtf8);
  const std::pair<Oid, std::string_view> values[] = {
      {kHstore, "é=>é, k=>NULL"},      {kHstoreArray, "{é=>é}"}, {kTsVector, "é:1,2A x yé"},
      {kTsQuery, "!é:*B <2> (x | é)"}, {kLtree, "é.é"},          {kLquery, "é.*.é"},
      {kLtxtquery, "é & !é"},          {kXmlType, "<é>x</é>"}};
  for (const auto& [type, text] : values) {
    const std::string utf8 = BinaryFormOf(type, text);
    const StatusOr<std::string> sent = RecodeBinary(type, utf8, latin1, TextDirection::kToClient);
    ASSERT_TRUE(sent.ok());
    EXPECT_EQ(sent->size(), utf8.size() - 2);
    const StatusOr<std::string> received = RecodeBinary(type, *sent, latin1, TextDirection::kFromClient);
    ASSERT_TRUE(received.ok());
    EXPECT_EQ(*received, utf8);
  }
}

TEST(BinaryInputTest, TheUpperBoundOfAnArrayIsAnInteger) {
  constexpr Oid kInt4Array = 1007;
  constexpr size_t kLastByteOfLowerBound = 19;
  std::string bytes = BinaryFormOf(kInt4Array, "[2147483645:2147483646]={1,2}");
  EXPECT_TRUE(ReceiveBinary({kInt4Array, -1}, bytes).ok());
  bytes[kLastByteOfLowerBound] = '\xFF';
  EXPECT_EQ(ReceiveBinary({kInt4Array, -1}, bytes).status().sqlstate(), "54000");
}

}  // namespace
}  // namespace orrery::sql
