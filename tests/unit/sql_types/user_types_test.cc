// Types that users make: values of enums, domains and composite types in all their forms, and versions of a type.
#include "orrery/sql/types/user_types.h"

#include <gtest/gtest.h>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

constexpr Oid kMood = 20000, kMoods = 20001, kCount = 20010, kPoint = 20020;

std::shared_ptr<UserType> NewType(Oid oid, char kind, Oid form, uint64_t version = 1) {
  auto type = std::make_shared<UserType>();
  type->name = type->sql_name = "t" + std::to_string(oid);
  type->array_name = "_" + type->name;
  type->array_sql_name = type->name + "[]";
  type->version = version;
  type->info = {};
  type->info.oid = oid;
  type->info.array_oid = oid + 1;
  type->info.kind = kind;
  type->array = {};
  type->array.oid = oid + 1;
  type->array.kind = 'b';
  type->array.element = oid;
  type->info.name = type->info.sql_name = type->name;
  type->array.name = type->array_name;
  type->array.sql_name = type->array_sql_name;
  type->base = {oid, -1};
  type->form = form;
  return type;
}

std::shared_ptr<UserType> NewMood(uint64_t version, std::vector<UserType::Label> labels) {
  auto type = NewType(kMood, 'e', oid::kInt8, version);
  type->SetLabels(std::move(labels));
  return type;
}

std::string ReadAndWrite(Oid type, std::string_view text) {
  const auto value = ParseText({type, -1}, text, FormatContext());
  return value.ok() ? FormatText(type, *value, FormatContext()) : std::string(value.status().message());
}

TEST(UserTypes, LabelsAreNumbersWithinAndWordsOutside) {
  RegisterUserType(NewMood(1, {{10, "sad"}, {20, "ok"}}));
  EXPECT_EQ(ParseText({kMood, -1}, "ok", FormatContext())->as_int(), 20);
  EXPECT_EQ(ReadAndWrite(kMood, "happy"), "invalid input value for enum t20000: \"happy\"");
  EXPECT_EQ(ReadAndWrite(kMoods, "{ok,sad,NULL}"), "{ok,sad,NULL}");
  const Datum moods = *ParseText({kMoods, -1}, "{ok}", FormatContext());
  std::string wire;
  AppendBinary(kMoods, moods, wire);
  EXPECT_EQ(wire.substr(wire.size() - 6), std::string("\0\0\0\2ok", 6));
  EXPECT_TRUE(CompareDatums(kMoods, *ReceiveBinary({kMoods, -1}, wire), moods) == 0);
  // A new name reaches values that are there.
  RegisterUserType(NewMood(2, {{10, "sad"}, {20, "fine"}}));
  EXPECT_EQ(FormatText(kMoods, moods, FormatContext()), "{fine}");
}

TEST(UserTypes, OlderVersionsAreNoNews) {
  RegisterUserType(NewMood(7, {{10, "new"}}));
  RegisterUserType(NewMood(6, {{10, "old"}}));
  EXPECT_EQ(FindUserType(kMood)->labels[0].name, "new");
  auto own = NewMood(1, {{10, "another cluster's"}});
  own->is_own = true;
  RegisterUserType(own);
  EXPECT_EQ(FindUserType(kMoods)->labels[0].name, "another cluster's");
  RegisterUserType(NewMood(1, {{10, "stored"}}));
  EXPECT_EQ(FindUserType(kMood)->labels[0].name, "stored");
}

TEST(UserTypes, DroppedOnesStayForAWhile) {
  RegisterUserType(NewType(kPoint + 100, 'e', oid::kInt8));
  ForgetUserType(kPoint + 100);
  EXPECT_NE(FindType(kPoint + 100), nullptr);
  for (Oid i = 0; i < 1100; ++i) {
    RegisterUserType(NewType(30000 + 2 * i, 'e', oid::kInt8));
    ForgetUserType(30000 + 2 * i);
  }
  EXPECT_EQ(FindType(kPoint + 100), nullptr);
  EXPECT_EQ(FormatText(kPoint + 100, Datum::Int(5), FormatContext()), "5");
}

TEST(UserTypes, DomainsAndRowsLieInTables) {
  RegisterUserType(NewMood(8, {{10, "sad"}, {20, "ok"}}));
  auto count = NewType(kCount, 'd', oid::kInt4);
  count->base = {oid::kInt4, -1};
  count->below = oid::kInt4;
  RegisterUserType(count);
  auto point = NewType(kPoint, 'c', oid::kRecord);
  point->fields = {{"n", {kCount, -1}}, {"m", {kMood, -1}}};
  RegisterUserType(point);
  EXPECT_EQ(ReadAndWrite(kCount, " 5 "), "5");
  EXPECT_EQ(ReadAndWrite(kPoint, "(5,ok)"), "(5,ok)");
  EXPECT_EQ(ReadAndWrite(kPoint, "(5)"), "malformed record literal: \"(5)\"");
  EXPECT_TRUE(IsKeyType(kMood));
  EXPECT_TRUE(IsKeyType(kCount));
  EXPECT_FALSE(IsKeyType(kPoint));
  const std::vector<TupleColumn> columns = {{1, kMood}, {2, kCount}, {3, kPoint}, {4, kMoods}};
  const std::vector<std::string> texts = {"ok", "7", "(1,sad)", "{sad,ok}"};
  std::vector<Datum> row, back(4);
  for (size_t i = 0; i < 4; ++i) row.push_back(*ParseText({columns[i].type, -1}, texts[i], FormatContext()));
  std::string tuple;
  AppendTuple(tuple, columns, row);
  std::vector<TupleReader::Column> wanted;
  for (uint32_t i = 0; i < 4; ++i) wanted.push_back({.id = i + 1, .type = columns[i].type, .slot = i, .missing = {}});
  ASSERT_TRUE(TupleReader(wanted).Read(tuple, back).ok());
  for (size_t i = 0; i < 4; ++i) EXPECT_EQ(FormatText(columns[i].type, back[i], FormatContext()), texts[i]);
}

}  // namespace
}  // namespace orrery::sql
