#include "orrery/sql/types/collation.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <random>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/type.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

using ordered::Direction;

Oid Named(std::string_view name) {
  const Collation* const found = FindSystemCollation(name);
  return found == nullptr ? 0 : found->oid;
}

std::vector<std::string> Sorted(Oid type, std::vector<std::string> texts) {
  std::sort(texts.begin(), texts.end(), [&](const std::string& a, const std::string& b) {
    return CompareDatums(type, Datum::Bytes(a), Datum::Bytes(b)) < 0;
  });
  return texts;
}

TEST(CollationTest, HasPostgresqlsOids) {
  EXPECT_EQ(Named("default"), 100u);
  EXPECT_EQ(Named("und-x-icu"), 12342u);
  EXPECT_EQ(Named("de-x-icu"), 12453u);
  EXPECT_EQ(Named("sv-x-icu"), 13048u);
  EXPECT_EQ(SystemCollations().back().oid, 13147u);
  EXPECT_EQ(Named("nowhere"), 0u);
}

TEST(CollationTest, CollatedTypesKeepTheirType) {
  const Oid german = Named("de-x-icu");
  for (const Oid type : {oid::kText, oid::kVarchar, oid::kBpchar}) {
    const Oid collated = CollatedType(type, german);
    EXPECT_TRUE(IsCollated(collated));
    EXPECT_EQ(PlainType(collated), type);
    EXPECT_EQ(BaseTypeOf(collated), type);
    EXPECT_EQ(CollationOfType(collated), german);
    EXPECT_EQ(TypeName(collated), TypeName(type));
    EXPECT_TRUE(IsKeyType(collated));
  }
  EXPECT_EQ(CollatedType(oid::kInt4, german), oid::kInt4);
  EXPECT_EQ(CollatedType(oid::kText, 0), oid::kText);
  EXPECT_EQ(PlainType(oid::kText), oid::kText);
}

TEST(CollationTest, OrdersByTheRulesOfEachLanguage) {
  const std::vector<std::string> words = {"ä", "z", "a", "B", "Ä", "b"};
  using Words = std::vector<std::string>;
  EXPECT_EQ(Sorted(oid::kText, words), (Words{"B", "a", "b", "z", "Ä", "ä"}));
  EXPECT_EQ(Sorted(CollatedType(oid::kText, Named("de-x-icu")), words), (Words{"a", "ä", "Ä", "b", "B", "z"}));
  EXPECT_EQ(Sorted(CollatedType(oid::kText, Named("sv-x-icu")), words), (Words{"a", "b", "B", "z", "ä", "Ä"}));
  EXPECT_EQ(Sorted(CollatedType(oid::kText, kCCollation), words), Sorted(oid::kText, words));
}

std::string RandomText(std::mt19937_64& rng) {
  static const std::vector<std::string> kPieces = {"a", "A",       "ä",  "Ä",          "b", "ß", "ss",
                                                   "é", "e\u0301", " ",  "-",          "z", "1", "10",
                                                   "2", "日",      "本", "\U0001F600", "ı", "İ", "\u0001"};
  std::string out;
  for (size_t i = rng() % 6; i > 0; --i) out += kPieces[rng() % kPieces.size()];
  return out;
}

// What an index relies on: keys come as values do, equal ones alone have equal keys, and give the value back.
TEST(CollationTest, KeysAreInTheOrderOfTheirValues) {
  std::mt19937_64 rng(20261220);
  for (const char* name : {"de-x-icu", "sv-x-icu", "und-x-icu", "ja-x-icu", "tr-x-icu"}) {
    for (const Oid plain : {oid::kText, oid::kBpchar}) {
      const Oid type = CollatedType(plain, Named(name));
      for (int i = 0; i < 3000; ++i) {
        const Datum a = Datum::Bytes(RandomText(rng)), b = Datum::Bytes(RandomText(rng));
        for (const Direction direction : {Direction::kAscending, Direction::kDescending}) {
          std::string x, y;
          AppendKeyColumn(x, type, a, direction);
          AppendKeyColumn(y, type, b, direction);
          const auto order = CompareDatums(type, a, b);
          const auto wanted = direction == Direction::kAscending ? order : 0 <=> order;
          ASSERT_TRUE((x.compare(y) <=> 0) == wanted) << name << " '" << a.as_bytes() << "' '" << b.as_bytes() << "'";
          std::string_view in = x;
          Datum back;
          ASSERT_TRUE(ReadKeyColumn(in, type, direction, back).ok());
          EXPECT_TRUE(in.empty());
          EXPECT_TRUE(CompareDatums(plain, a, back) == 0);
          EXPECT_TRUE(!KeyIsExact(type, a) || a.as_bytes() == back.as_bytes());
        }
        const bool is_equal = CompareDatums(plain, a, b) == 0;
        EXPECT_EQ(CompareDatums(type, a, b) == 0, is_equal);
        EXPECT_TRUE(!is_equal || HashDatum(type, a) == HashDatum(type, b));
      }
    }
  }
}

TEST(CollationTest, RulesAreReadOnceByWhoeverIsFirst) {
  const Oid type = CollatedType(oid::kText, Named("hu-x-icu"));
  std::vector<std::thread> threads;
  std::atomic<int> right{0};
  for (int i = 0; i < 8; ++i)
    threads.emplace_back([&] { right += CompareDatums(type, Datum::Bytes("cs"), Datum::Bytes("cz")) > 0; });
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(right, 8);
}

TEST(CollationTest, MadeCollationsAreFoundByTheirOid) {
  constexpr Oid kPhonebook = 4'000'000;
  EXPECT_EQ(FindCollation(kPhonebook), nullptr);
  RegisterCollation({kPhonebook, "phonebook", "de-u-co-phonebk"});
  RegisterCollation({kPhonebook, "phonebook", "de-u-co-phonebk"});
  ASSERT_NE(FindCollation(kPhonebook), nullptr);
  EXPECT_TRUE(SortsByRules(kPhonebook));
  const auto before = [](Oid collation) {
    return CompareDatums(CollatedType(oid::kText, collation), Datum::Bytes("ä"), Datum::Bytes("ad")) < 0;
  };
  EXPECT_TRUE(before(Named("de-x-icu")));
  EXPECT_FALSE(before(kPhonebook));  // as "ae"
  EXPECT_FALSE(CollationVersion(kPhonebook).empty());
  EXPECT_EQ(CollationVersion(kCCollation), "");
}

TEST(CollationTest, FunctionsGoByTheTypeOfTheirFirstArgument) {
  const auto catalog = BuildFunctionCatalog();
  const auto call = [&](Oid function, std::string_view text, Oid collation) {
    const CollatedFunction* const form = catalog->FindCollated(*catalog->FindFunction(function));
    const Datum args[] = {Datum::Bytes(text)};
    const Oid types[] = {CollatedType(oid::kText, collation)};
    EvalContext context;
    context.argument_types = types;
    Datum out;
    const Status status = form->function.evaluate(context, std::span(args), &out);
    return status.ok() ? std::string(out.as_bytes()) : std::string(status.sqlstate());
  };
  constexpr Oid kLower = 870, kUpper = 871, kInitcap = 872;
  EXPECT_EQ(call(kUpper, "straße ä", Named("de-x-icu")), "STRASSE Ä");
  EXPECT_EQ(call(kUpper, "straße ä", kCCollation), "STRAßE ä");
  EXPECT_EQ(call(kLower, "İI", Named("tr-x-icu")), "iı");
  EXPECT_EQ(call(kInitcap, "über ÄPFEL", kCCollation), "üBer ÄPfel");
  EXPECT_EQ(call(kLower, "x", kUnclearCollation), "42P22");
  EXPECT_EQ(catalog->FindCollated(*catalog->ExactOperator("+", oid::kInt4, oid::kInt4)->function), nullptr);
}

}  // namespace
}  // namespace orrery::sql
