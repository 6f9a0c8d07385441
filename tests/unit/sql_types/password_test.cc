// Verifiers as PostgreSQL 15 keeps them in pg_authid: the same password and salt give the same text.
#include "orrery/sql/types/password.h"

#include <gtest/gtest.h>

namespace orrery::sql {
namespace {

struct Kept {
  std::string_view password;
  std::string_view verifier;  // after CREATE ROLE … PASSWORD
};
// Composed and decomposed letters, compatibility forms, other spaces, what means nothing, both directions, Hangul; and
// what SASLprep forbids, which stays as it was typed.
constexpr Kept kKept[] = {
    {"secret",
     "SCRAM-SHA-256$4096:o1VAVWnedhiOQwG2I6k1dw==$"
     "EphXcyAkfzSYt8njaXBK6eZlwq8Ju4cDFllsnTFQ5mQ=:ONNPxvcvGLK6QvA9fbv6mCLSUfLEITF9kglUHYa9bVY="},
    {"pencil",
     "SCRAM-SHA-256$4096:wxb1Dqer/XfvHLCN1h9nww==$"
     "t7IyAuKfner0uBr76P+TgEn8gnYp5qepeF0tBOXcQLI=:7/QOc4fkdq7xFcjPLU766ZtNl2MvJCSXpBHJ5cDzs4Y="},
    {" spaces inside ",
     "SCRAM-SHA-256$4096:ayoQvfewaMn6MD6atucLBQ==$"
     "m62F5p5DjEonwxmojWdcQVJDIO5mjf3imQoo8Qzrvy0=:Do3QQN6YnL9u3UMVco3zvuWG41vYfl/ajY0OlEZ1Wjk="},
    {"p\u00e4ss",
     "SCRAM-SHA-256$4096:xETvoynaM/13LGbcT0EncA==$"
     "Z0+SGh8gaMGNyExwZe86egom2CQWk6wIoWoSkksAD6k=:ngGwiMAgV512jluUhm4ctesjU3DyuScOpMwzXrm9sR0="},
    {"pa\u0308ss",
     "SCRAM-SHA-256$4096:NQTOSSIHydOE1ayA+1Dsdw==$"
     "66qIF1yCe50FMLEkcPah5MjoLWfCOKMVjxTGjb6EU0Q=:mWWsXJgCbApAtegTooyY8gT/hTEtCi1/lOdbXNmgg94="},
    {"\ufb01\u2460\u2163",
     "SCRAM-SHA-256$4096:KHCZv1lo2VUdZV2sNCYpjA==$"
     "gsNgzEWByQ54Fi5x0B9itF8rRri+DjfHurIZWRxREE0=:fW9qzHXnIaVxTU0Y7XYafeE8LpmirGBgyziNNMa/kAw="},
    {"a\u00a0b\u3000c",
     "SCRAM-SHA-256$4096:BghQFBjmQYM2LRFJJi4nXw==$"
     "DnhB0uDbt2xVcLE7OYv2ycMO6oUXl5QTbP0qD8J3wwY=:yW69TqtWcA1jcglZNTKmBQBw1ZCSsKvNouLc0OahpTU="},
    {"I\u00adX\u00e4",
     "SCRAM-SHA-256$4096:VEc/yaSEFp9aLpVy/VTumw==$"
     "awxyTCpE1j1bbxV1lbxhoyAuBsA+Rq2nMY/0Vu9ruPM=:nYJx2BuHvFsZ8cH0dcZ0JzCnX4+6Guaw2k9FdCi1e8c="},
    {"\u05e9\u05dc\u05d5\u05dd",
     "SCRAM-SHA-256$4096:j69q7h41r+Wj32lC0jynNg==$"
     "v5xDJj0/dDuzDhqvMGDZm1c7Z65uVUEA9K9DFeDFYq4=:zpjSFTPFm32kKj2gG+cLI7jRmqdHisGvbuhyLQ5dg5M="},
    {"\u05e9a\u00e4",
     "SCRAM-SHA-256$4096:a+3ZJAXXG82p+RPSmmfejQ==$"
     "H0sDpXCIvnWTNvCEpkY+kqLhZV73upDBE0CJfXekSug=:OJcuwXNd3Qjq6P/j2phiFd5hPE0mFQcKkZIBlio7LyY="},
    {"\u00e4\007",
     "SCRAM-SHA-256$4096:AfEMB9LO6ZrXWTnLcMvkWQ==$"
     "kqDl2gmF9qb2/tb72vHbg9zRWB60Ni8Wb/1FxL+m3mQ=:ZU9LithuwuZ0CxabfDdBC16DR2wJJ2RGB3NZ25OFzco="},
    {"\u1100\u1161\u11a8\uac00\u11a8",
     "SCRAM-SHA-256$4096:fjgOcjfEzdOK2LP6wTT55g==$"
     "bAJ6iP7PdhdyEr2jeZKr0Mtrh+3EczC3wz4sMFhAISw=:lhcTP7jzn0zAtGhDxz+UAdzIT3BzTOovgqeCmUND7x0="},
    {"pass\U0001f642",
     "SCRAM-SHA-256$4096:JZh3dScxvmhJFrEXv47Wyg==$"
     "T6tdfUl1tdxv604HLMY4dQJJUc3wyykgdl0kU6YJUlA=:W52BbVUl5o3Hgj3hlfY0HcYycemrc5Jf3Yh6CMd9y/E="},
    {"\u212b",
     "SCRAM-SHA-256$4096:TdQpZ9w0bG5sR16aXSu7iQ==$"
     "AshI3dPYf7AmNGolyBCZ7LIbqeMWqq8UwDwvv7i226s=:z+RRXJPiLL/SGga5zK6sYbtnhD/qFnslNS1hWP8DLGg="},
    {"u\u031b\u0303",
     "SCRAM-SHA-256$4096:vArvyDrgp7Ev3LyaADf9GQ==$"
     "ZHOBdh+whkt7Ivo8jMIq+m6co9UDAT8ayy/0hyCMf2E=:4+BetlAreYgeQLEwXrUqyFmEPF/dpDAli1xOpEfBLtc="},
    {"a\u0301\u0323\u00e4",
     "SCRAM-SHA-256$4096:cBdrgNDSL6RVU02b/sOn6A==$"
     "Zo4wqbXlH7x7usI8uocMAtLvY+teUDswYHZNDoTY3W4=:rBaweXJ0tRilvv/OWTPfgcoggFK965jTnb5VqzYfs/k="},
    {"\uff21\uff22\uff23",
     "SCRAM-SHA-256$4096:yVNP9SdpdT/BuhhsqCh+kA==$"
     "FCwbM8q04uSfVaFPI7cN8XxksaUX+dlq7ArY1D/X7qA=:Bxu+pKvtYe/VRWC6iavcNG6vK8JdUqLTtBya3VBZNyI="},
    {"\u00ad",
     "SCRAM-SHA-256$4096:Wn46XSKsXE5MU4bJJfsWrA==$"
     "Q72blQwDBXmJ0aD2/QnoT//QHSPJzfkUlrk06IHPZ4w=:f6nPHw3qT0mq9GRTTAKRqhWPnDkLvdtvPRyIkUQKvzY="},
    {"\u06271\u0628",
     "SCRAM-SHA-256$4096:SHbmxI1FMzO9KL3OU7P/wQ==$"
     "GmTCA9CRwbbOIREqUjaJBB/qCrFuJReZDJNaq/AG/rQ=:Iuutpqf7rtGiK1LtsJZ+62YWxeLEfcf3l4MC8iSrUEo="},
    {"\u06271",
     "SCRAM-SHA-256$4096:zUc36eeAEC7XBLORc4+2nw==$"
     "f8fhTeb/k8iV6QxxpBchjtYveMHIF7gOh1WbcK0tm6k=:GL7p/fQME2/FpTHL4U2VQxwHkTIr/kIyl31IcKi2tj8="},
    {"\u1e9b\u0323",
     "SCRAM-SHA-256$4096:uCysRAM3+LMA+Pvqji3TvA==$"
     "VkoXjVvyVbHHq3NgxKDtMSCxy1yt0UMlyBdRMBaViy4=:Kp3GuPbZLyLGxerL7KLAkQkT42zWF4b885Sr/Na+uO8="},
    {"\u0958",
     "SCRAM-SHA-256$4096:uvLWI6ckD5kVBHAowrnWYg==$"
     "FXDRJnXlYvIZw5CsH4PP+fSUdvQ+kb7u4wxiYD4+KEQ=:0ZEeGFJ17RLhnY+Inm86PF+hGxP4RI0YEieISvpufBA="},
    {"\u00bd\u00b5\u2122",
     "SCRAM-SHA-256$4096:T6vu26lFcHZ5yzcSedqSMw==$"
     "q8YICHYOfnzqoS4MMMCoK/Sx8uXUxiZ/xmUefSFf48E=:ahBCtbFce5AmFqf1E9X+bl9p9/+HVbA5t/cH2ch3ycY="},
    {"'quote\\\u00e4",
     "SCRAM-SHA-256$4096:ZhqS1jPs3J3HZPv5TPYHEA==$"
     "ja4C8NtENpygRzAX9VrBAvT5c1ahvosbIyYQcqBdI4w=:Zk7URnXmitrqxtmDWwHJJHgVkzD46jw2rpV3FSGOTtU="},
};

TEST(PasswordTest, MakesPostgresqlsVerifiers) {
  for (const Kept& kept : kKept) {
    const auto verifier = ParseScramVerifier(kept.verifier);
    ASSERT_TRUE(verifier);
    EXPECT_EQ(verifier->iterations, kScramIterations);
    EXPECT_EQ(verifier->salt.size(), kScramSaltBytes);
    EXPECT_EQ(FormatScramVerifier(*verifier), kept.verifier);
    EXPECT_EQ(FormatScramVerifier(MakeScramVerifier(kept.password, verifier->salt)), kept.verifier) << kept.password;
    EXPECT_NE(FormatScramVerifier(MakeScramVerifier("other", verifier->salt)), kept.verifier);
  }
}

TEST(PasswordTest, TellsVerifiersFromPasswords) {
  const std::string_view verifier = kKept[0].verifier;
  const std::string_view broken[] = {"", "secret", "SCRAM-SHA-256$", "SCRAM-SHA-256$4096:c2FsdA==$a:b",
                                     "md53175bce1d3201d16594cebf9d7eb3f9d"};
  for (const std::string_view text : broken) EXPECT_FALSE(ParseScramVerifier(text)) << text;
  for (size_t i = 0; i < verifier.size(); ++i) {
    EXPECT_FALSE(ParseScramVerifier(verifier.substr(0, i))) << i;
    std::string blank(verifier);
    blank[i] = ' ';
    EXPECT_FALSE(ParseScramVerifier(blank)) << blank;
  }
  EXPECT_FALSE(ParseScramVerifier(std::string(verifier) + "="));
  EXPECT_FALSE(ParseScramVerifier("SCRAM-SHA-256$0" + std::string(verifier.substr(18))));
}

TEST(PasswordTest, NoPasswordMatchesAVerifierWithTooManyIterations) {
  for (const char* const count : {"4294967295", "2147483648", "2147483647", "10000001"}) {
    const auto stored = ParseScramVerifier(std::string("SCRAM-SHA-256$").append(count).append(kKept[0].verifier, 18));
    ASSERT_TRUE(stored) << count;
    const ScramVerifier given = MakeScramVerifier(kKept[0].password, stored->salt, stored->iterations);
    EXPECT_EQ(given.stored_key, "");
    EXPECT_FALSE(IsSameSecret(given.stored_key, stored->stored_key));
  }
}

TEST(PasswordTest, Base64IsStrict) {
  EXPECT_EQ(FromBase64("c2FsdA=="), "salt");
  EXPECT_EQ(ToBase64("salt"), "c2FsdA==");
  for (const std::string_view text : {"", "c2Fs dA=", "c2FsdA=\n", "c2FsdA", "====", "c2=sdA=="}) {
    EXPECT_FALSE(FromBase64(text)) << text;
  }
}

}  // namespace
}  // namespace orrery::sql
