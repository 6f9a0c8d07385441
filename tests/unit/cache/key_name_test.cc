#include "orrery/cache/key_name.h"

#include <gtest/gtest.h>

#include "cache/pattern.h"

namespace orrery::cache {
namespace {

using Parts = std::vector<std::string>;

TEST(KeyNameTest, NamesARow) {
  const auto plain = ParseRowKey("public.users:42");
  ASSERT_TRUE(plain);
  EXPECT_EQ(plain->database + "|" + plain->schema + "|" + plain->table + "|" + plain->index, "|public|users|");
  EXPECT_EQ(PartsOf(plain->rest, 1), Parts{"42"});

  const auto full = ParseRowKey("shop.public.a%2Eb@by%3Aname:x%25y:%C3%A4");
  ASSERT_TRUE(full);
  EXPECT_EQ(full->database + "|" + full->schema + "|" + full->table + "|" + full->index, "shop|public|a.b|by:name");
  EXPECT_EQ(PartsOf(full->rest, 2), (Parts{"x%y", "ä"}));
  EXPECT_EQ(PartsOf(full->rest, 3), std::nullopt);
  EXPECT_EQ(PartsOf("a:b:c", 1), Parts{"a:b:c"});  // a single part may have colons as they are
  EXPECT_EQ(PartsOf("50%", 1), std::nullopt);
  EXPECT_EQ(PartsOf("%zz", 1), std::nullopt);
}

TEST(KeyNameTest, IgnoresHashTags) {
  for (const char* const key : {"{public.users:42}", "public.users:{42}", "{public.users}:42", "pub{lic.us}ers:42"}) {
    const auto row = ParseRowKey(key);
    ASSERT_TRUE(row) << key;
    EXPECT_EQ(row->schema + "." + row->table + ":" + row->untagged, "public.users:42") << key;
  }
  EXPECT_EQ(ParseRowKey("public.cache:{user}:1")->rest, "{user}:1");  // a string's key is what was written
}

TEST(KeyNameTest, LeavesOtherKeysAlone) {
  for (const char* const key : {"", "user:42", "users", "a.b", ".b:1", "a.:1", "a.b.c.d:1", "a.b@:1", "a%.b:1"}) {
    EXPECT_FALSE(ParseRowKey(key)) << key;
  }
}

TEST(KeyNameTest, EncodesWhatItDecodes) {
  const std::string value = "a:b%{c}\n\x7f.@ä";
  const auto row = ParseRowKey(TablePrefix("", "s.x", "t:@") + EncodePart(value) + ":2");
  ASSERT_TRUE(row);
  EXPECT_EQ(row->schema + "|" + row->table, "s.x|t:@");
  EXPECT_EQ(PartsOf(row->untagged, 2), (Parts{value, "2"}));
}

TEST(PatternTest, MatchesAsRedisDoes) {
  const std::pair<std::string_view, std::string_view> matches[] = {{"*", ""},
                                                                   {"a*c", "abbc"},
                                                                   {"a*b*c", "axbxbc"},
                                                                   {"h?llo", "hello"},
                                                                   {"h[ae]llo", "hallo"},
                                                                   {"h[^e]llo", "hallo"},
                                                                   {"h[a-c]llo", "hbllo"},
                                                                   {"h[c-a]llo", "hbllo"},
                                                                   {"a\\*", "a*"},
                                                                   {"[\\]]", "]"},
                                                                   {"**", "x"},
                                                                   {"[ab", "a"}};
  const std::pair<std::string_view, std::string_view> others[] = {
      {"", "a"}, {"a", ""}, {"a*c", "abb"}, {"h?llo", "hllo"}, {"h[^e]llo", "hello"}, {"a\\*", "ab"}, {"?", ""}};
  for (const auto& [pattern, text] : matches) EXPECT_TRUE(MatchesPattern(pattern, text)) << pattern << " " << text;
  for (const auto& [pattern, text] : others) EXPECT_FALSE(MatchesPattern(pattern, text)) << pattern << " " << text;
  EXPECT_FALSE(MatchesPattern("a*a*a*a*a*a*a*a*a*a*b", std::string(10'000, 'a')));  // at once
  EXPECT_TRUE(MatchesPatternOfNames("MAX*", "maxmemory"));
  EXPECT_EQ(LiteralPrefix("public.users:a\\*b[c]*"), "public.users:a*b");
}

}  // namespace
}  // namespace orrery::cache
