#include "cache/protocol/request_reader.h"

#include <gtest/gtest.h>

#include <random>

namespace orrery::cache {
namespace {

using Words = std::vector<std::string>;

// All requests of a stream that comes in pieces of that size; the last one may be an error's text.
std::vector<Words> ReadAll(std::string_view stream, size_t piece, const RequestLimits& limits = {},
                           bool is_known = true) {
  RequestReader reader(limits);
  reader.SetKnown(is_known);
  std::vector<Words> requests;
  for (size_t at = 0; at < stream.size(); at += piece) {
    reader.Append(stream.substr(at, piece));
    for (;;) {
      const auto words = reader.Next();
      if (!words.ok()) {
        requests.push_back({std::string(words.status().message())});
        return requests;
      }
      if (!*words) break;
      requests.emplace_back((*words)->begin(), (*words)->end());
    }
  }
  return requests;
}

TEST(RequestReaderTest, TakesRequestsInAnyPieces) {
  const std::string whole = "*2\r\n$3\r\nGET\r\n$5\r\n" + std::string("a\r\nb\0", 5) +
                            "\r\nPING\r\n\r\n*0\r\n*-1\r\n*1\r\n$0\r\n\r\n" +
                            "  set k \"a b\\x41\" 'c\\'d'\n*1\r\n$4\r\nQUIT\r\n";
  const std::vector<Words> expected = {
      {"GET", std::string("a\r\nb\0", 5)}, {"PING"}, {""}, {"set", "k", "a bA", "c'd"}, {"QUIT"}};
  for (size_t piece = 1; piece <= whole.size(); ++piece) EXPECT_EQ(ReadAll(whole, piece), expected) << piece;
}

TEST(RequestReaderTest, RefusesWhatRedisRefuses) {
  const std::pair<std::string, std::string> faults[] = {
      {"*x\r\n", "invalid multibulk length"},
      {"*2147483648\r\n", "invalid multibulk length"},
      {"*01\r\n", "invalid multibulk length"},
      {"*1\r\n:1\r\n", "expected '$', got ':'"},
      {"*1\r\n$-1\r\n", "invalid bulk length"},
      {"*1\r\n$67108865\r\n", "invalid bulk length"},
      {"*1\r\n$ 1\r\n", "invalid bulk length"},
      {"get \"a\r\n", "unbalanced quotes in request"},
      {"get \"a\"b\r\n", "unbalanced quotes in request"},
      {"get 'a\r\n", "unbalanced quotes in request"},
  };
  for (const auto& [stream, fault] : faults) {
    for (const size_t piece : {size_t{1}, stream.size()}) {
      EXPECT_EQ(ReadAll(stream, piece), std::vector<Words>{{"Protocol error: " + fault}}) << stream;
    }
  }
}

TEST(RequestReaderTest, IsBounded) {
  const std::string line(70'000, 'x');
  EXPECT_EQ(ReadAll(line, 1000), std::vector<Words>{{"Protocol error: too big inline request"}});
  EXPECT_EQ(ReadAll("*" + line, 1000), std::vector<Words>{{"Protocol error: too big mbulk count string"}});
  EXPECT_EQ(ReadAll("*1\r\n$" + line, 1000), std::vector<Words>{{"Protocol error: too big bulk count string"}});
  RequestLimits limits;
  limits.request_bytes_max = 100;
  EXPECT_EQ(ReadAll("*3\r\n$60\r\n" + std::string(60, 'a') + "\r\n$60\r\n", 7, limits),
            std::vector<Words>{{"Protocol error: too big request"}});
  EXPECT_EQ(ReadAll("*11\r\n", 5, {}, false), std::vector<Words>{{"Protocol error: unauthenticated multibulk length"}});
  EXPECT_EQ(ReadAll("*1\r\n$16385\r\n", 5, {}, false),
            std::vector<Words>{{"Protocol error: unauthenticated bulk length"}});
}

TEST(RequestReaderTest, GivesMemoryBack) {
  RequestReader reader;
  reader.Append("*1\r\n$1000000\r\n" + std::string(1'000'000, 'x') + "\r\n*1\r\n$4\r\nPI");
  const auto words = reader.Next();
  ASSERT_TRUE(words.ok() && *words);
  ASSERT_TRUE(reader.Next().ok());
  reader.Shrink(16 << 10);
  EXPECT_LT(reader.capacity_bytes(), size_t{16} << 10);
  reader.Append("NG\r\n");
  const auto next = reader.Next();
  ASSERT_TRUE(next.ok() && *next);
  EXPECT_EQ((**next)[0], "PING");
}

TEST(RequestReaderTest, SurvivesAnything) {
  std::mt19937 random(7);
  const std::string_view alphabet = "*$:\r\n0129- \"'\\xag";
  for (int round = 0; round < 20'000; ++round) {
    std::string stream;
    for (size_t i = random() % 40; i > 0; --i) stream += alphabet[random() % alphabet.size()];
    const auto whole = ReadAll(stream, stream.size() + 1);
    EXPECT_EQ(ReadAll(stream, 1), whole) << stream;
  }
}

TEST(ParseIntegerTest, TakesWhatRedisWrites) {
  EXPECT_EQ(ParseInteger("0"), 0);
  EXPECT_EQ(ParseInteger("-9223372036854775808"), INT64_MIN);
  EXPECT_EQ(ParseInteger("9223372036854775807"), INT64_MAX);
  for (const char* const text : {"", "-", "+1", "01", "-0", " 1", "1 ", "9223372036854775808", "1.0", "0x1"}) {
    EXPECT_FALSE(ParseInteger(text)) << text;
  }
}

}  // namespace
}  // namespace orrery::cache
