// Vectors and kernels against the scalar code that they stand in for.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/sql/exec/lru_map.h"
#include "orrery/sql/types/numeric.h"
#include "sql/exec/columnar/kernels.h"
#include "sql/exec/columnar/key_table.h"
#include "sql/exec/spill/spill_file.h"

namespace orrery::sql::columnar {
namespace {

std::string BytesOfValue(const Datum& value) {
  std::string bytes;
  EncodeDatums({&value, 1}, bytes);
  return bytes;
}

TEST(ColumnsTest, AnyThreeNumericsKeepTheirValuesAndScales) {
  std::vector<Datum> values(1);
  for (const char* text : {"0", "0.000", "1", "-1.50", "10000", "0.00000001", "123456789.012345", "9999999999999999",
                           "0.999999999999999999", "1e19", "1e-19", "NaN", "-Infinity"})
    values.push_back(Numeric::Parse(text)->ToDatum());
  const size_t n = values.size();
  for (size_t i = 0; i < n * n * n; ++i) {
    const Datum chosen[] = {values[i % n], values[i / n % n], values[i / n / n]};
    Vector first;
    Vector last;
    first.Append(chosen[0]);
    first.Append(chosen[1]);
    last.Append(chosen[2]);
    first.AppendAll(last);
    const VectorPtr read = Gather(Pack(first), 0, nullptr, 3);
    for (size_t k = 0; k < 3; ++k) ASSERT_EQ(BytesOfValue(read->At(k)), BytesOfValue(chosen[k])) << i;
  }
}

TEST(ColumnsTest, EqualKeysOfDifferentFormsAreOneGroup) {
  KeyTable table({oid::kNumeric});
  Vector mixed;
  for (const char* text : {"NaN", "1.00", "1"}) mixed.Append(Numeric::Parse(text)->ToDatum());
  EXPECT_EQ(table.FindOrAdd(std::vector{Repeat(Numeric::Parse("1.0")->ToDatum(), 1)}, 1), Selection{0});
  EXPECT_EQ(table.FindOrAdd(std::vector{Share(mixed)}, 3), (Selection{1, 0, 0}));
}

TEST(ColumnsTest, YearsBeginAndEndOnTheRightDays) {
  const Function extract{.name = "extract"};
  const Expr call{.kind = Expr::Kind::kFunction,
                  .function = &extract,
                  .args = {MakeConstant({oid::kText}, Datum::Bytes("year")), MakeSlot(0, {oid::kDate})}};
  int64_t day = int64_t{-2} * 146'097;  // 1200-01-01
  for (int year = 1200; year < 2900; ++year) {
    const VectorPtr years =
        TryKernel(call, std::vector{VectorPtr(), Share({.form = Form::kInt, .words = {day - 1, day}})});
    ASSERT_EQ(years->words, (Buffer<int64_t>{year - 1, year}));
    day += year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 366 : 365;
  }
}

TEST(ColumnsTest, TheLeastRecentlyUsedEntryIsEvicted) {
  LruMap<int> map(25'000);
  map.Put("a", 1, 10'000);
  map.Put("b", 2, 10'000);
  EXPECT_EQ(map.Use(map.entries().find("a")), 1);
  map.Put("c", 3, 10'000);
  map.Put("too large", 4, 30'000);
  EXPECT_EQ(map.entries().size(), 2U);
  EXPECT_FALSE(map.entries().contains("b"));
}

}  // namespace
}  // namespace orrery::sql::columnar
