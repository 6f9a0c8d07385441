// Vectors and kernels against the scalar code that they stand in for.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "orrery/sql/exec/lru_map.h"
#include "orrery/sql/types/numeric.h"
#include "sql/exec/columnar/kernels.h"
#include "sql/exec/columnar/key_table.h"
#include "sql/exec/columnar/time_kernels.h"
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
  KeyTable table({Comparator(Type{oid::kNumeric})});
  Vector mixed;
  for (const char* text : {"NaN", "1.00", "1"}) mixed.Append(Numeric::Parse(text)->ToDatum());
  EXPECT_EQ(table.FindOrAdd(std::vector{Repeat(Numeric::Parse("1.0")->ToDatum(), 1)}, 1), Selection{0});
  EXPECT_EQ(table.FindOrAdd(std::vector{Share(mixed)}, 3), (Selection{1, 0, 0}));
}

// Times around the half hour, over two centuries, in a zone whose clocks change at midnight.
TEST(ColumnsTest, TimeKernelsAgreeWithTheirFunctions) {
  constexpr Oid kDateTrunc = 1217;
  constexpr Oid kExtract = 6203;
  constexpr int64_t kHour = 3'600'000'000;
  const auto functions = BuildFunctionCatalog();
  EvalContext eval;
  eval.format.time_zone = *TimeZone::FromPosix("odd", "<-0330>3:30<-0230>,M10.3.0/0,M2.3.0/0");
  ZoneOffsets offsets(*eval.format.time_zone);
  Vector times;
  for (int64_t hour = int64_t{-24} * 40'000; hour < int64_t{24} * 40'000; hour += std::abs(hour) < 9000 ? 7 : 1193)
    times.Append(Datum::Int(hour * kHour + kHour / 2 - hour % 2));
  const std::vector<VectorPtr> args = {nullptr, Share(times)};
  const std::pair<Oid, std::vector<const char*>> cases[] = {
      {kDateTrunc, {"second", "minute", "hour", "day", "week", "month", "quarter", "year"}},
      {kExtract, {"minute", "hour", "day", "dow", "isodow", "doy", "week", "month", "quarter", "year", "epoch"}}};
  for (const auto& [function, units] : cases) {
    for (const char* unit : units) {
      const Expr call{.kind = Expr::Kind::kFunction,
                      .function = functions->FindFunction(function),
                      .args = {MakeConstant({oid::kText}, Datum::Bytes(unit)), MakeSlot(0, {oid::kTimestamptz})}};
      const VectorPtr results = TryTimeKernel(call, args, offsets);
      ASSERT_NE(results, nullptr) << unit;
      for (size_t i = 0; i < times.size(); ++i) {
        Datum expected;
        ASSERT_TRUE(call.function->evaluate(eval, std::array{call.args[0]->value, times.At(i)}, &expected).ok());
        ASSERT_EQ(BytesOfValue(results->At(i)), BytesOfValue(expected)) << unit << ' ' << times.words[i];
      }
    }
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
