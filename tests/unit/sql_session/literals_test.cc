// Which literals of a text could be parameters.
#include "sql/session/runner/literals.h"

#include <gtest/gtest.h>

namespace orrery::sql {
namespace {

// The text with parameters, then the values; "-" if nothing is taken.
std::string Taken(std::string_view text) {
  const auto taken = TakeLiterals(text);
  if (!taken) return "-";
  std::string out = taken->text;
  for (const Literal& literal : taken->literals) {
    out += (literal.is_number ? " | " : " |'") + literal.value;
    if (literal.type == oid::kInt4) out += " int4";
    if (literal.type == oid::kInt8) out += " int8";
    if (literal.type == oid::kNumeric) out += " numeric";
  }
  return out;
}

TEST(LiteralsTest, ComparedValuesAreTaken) {
  EXPECT_EQ(Taken("SELECT a FROM t WHERE id = 15"), "SELECT a FROM t WHERE id = $1 | 15");
  EXPECT_EQ(Taken("  select a from \"t 5\" where (id=15) AND b = 'it''s' limit 3;"),
            "  select a from \"t 5\" where (id=$1) AND b = $2 limit 3; | 15 |'it's");
  EXPECT_EQ(Taken("SELECT id, body FROM documents WHERE body @> '{\"sku\": 7}'"),
            "SELECT id, body FROM documents WHERE body @> $1 |'{\"sku\": 7}");
  EXPECT_EQ(Taken("SELECT t1.x2 FROM t1 WHERE x2 = '' ORDER BY 1"), "SELECT t1.x2 FROM t1 WHERE x2 = $1 ORDER BY 1 |'");
  EXPECT_EQ(Taken("SELECT a FROM t WHERE n = -2.50 AND u = 'x'::uuid FOR UPDATE"),
            "SELECT a FROM t WHERE n = $1 AND u = $2::uuid FOR UPDATE | -2.50 |'x");
}

TEST(LiteralsTest, WrittenValuesAreTaken) {
  EXPECT_EQ(Taken("INSERT INTO t (a, b, c) VALUES (1, 'x', lower('Y')), (-2, NULL, 2.5) RETURNING coalesce(a, 7)"),
            "INSERT INTO t (a, b, c) VALUES ($1, $2, lower('Y')), ($3, NULL, $4) RETURNING coalesce(a, 7)"
            " | 1 |'x | -2 | 2.5");
  EXPECT_EQ(Taken("INSERT INTO t VALUES (1, ARRAY[2, 3, 4], 5 + 6, (7)) ON CONFLICT (a) DO UPDATE SET b = 8"),
            "INSERT INTO t VALUES ($1, ARRAY[2, 3, 4], 5 + 6, (7)) ON CONFLICT (a) DO UPDATE SET b = 8 | 1");
  EXPECT_EQ(Taken("UPDATE t SET a = 5, b = 'x', n = n % 2 WHERE id = 7 RETURNING CASE WHEN (a = 5) THEN b END"),
            "UPDATE t SET a = $1, b = $2, n = n % 2 WHERE id = $3 RETURNING CASE WHEN (a = 5) THEN b END | 5 |'x | 7");
  EXPECT_EQ(Taken("DELETE FROM t WHERE id = 7"), "DELETE FROM t WHERE id = $1 | 7");
}

TEST(LiteralsTest, OperandsKeepTheirTypes) {
  EXPECT_EQ(Taken("UPDATE t SET n = n + -5 WHERE id = 7"), "UPDATE t SET n = n + $1 WHERE id = $2 | -5 int4 | 7");
  EXPECT_EQ(Taken("UPDATE t SET a=a-5,b=b*-1.10,c=greatest(c / 2147483647, 0) RETURNING a + 1"),
            "UPDATE t SET a=a-$1,b=b*$2,c=greatest(c / $3, 0) RETURNING a + 1"
            " | 5 int4 | -1.10 numeric | 2147483647 int4");
  EXPECT_EQ(Taken("UPDATE t SET a = a - -2147483649, b = b + 2147483649::numeric, c = c + 00000000001"),
            "UPDATE t SET a = a - $1, b = b + $2::numeric, c = c + $3"
            " | -2147483649 int8 | 2147483649 int8 | 00000000001 int4");
}

TEST(LiteralsTest, WhatMeansMoreStays) {
  for (const char* text : {
           "SELECT 5",
           "SELECT a FROM t WHERE id >= 5",
           "SELECT a FROM t WHERE id = 5e3",
           "SELECT a FROM t WHERE id = 5.",
           "SELECT a FROM t WHERE id = 5 + 1",
           "SELECT a FROM t WHERE id = 5 - 1",
           "SELECT a FROM t WHERE b = 'x'::varchar(3)",
           "SELECT a FROM t WHERE b = 'x' || c",
           "SELECT a FROM t WHERE b = 'x' COLLATE \"C\"",
           "SELECT a FROM t WHERE b = 'x'\n'y'",
           "SELECT a = 5, b FROM t",
           "SELECT CASE WHEN (1 = 1) THEN code END FROM t",
           "SELECT a FROM t WHERE id = 12345678901234567890",
           "SELECT a FROM t WHERE f(x := 5)",
           "SELECT a FROM t WHERE f(x => 5)",
           "SELECT a FROM t WHERE id <= 5 AND b <> 'x'",
           "SELECT a FROM t WHERE b <@ 'x'",
           "SELECT a FROM t WHERE id = -32768::int2",
           "INSERT INTO t VALUES (-0, -0.00)",
           "SELECT a FROM t WHERE id = b + 5",
           "UPDATE t SET a = b RETURNING a = 5",
           "UPDATE t SET a = a + '5'",
           "UPDATE t SET a = a + 5 * b",
           "UPDATE t SET a = a * 1e-5, b = b * 2.5E+3",
           "UPDATE t SET a = a * - 2147483648, b = b + -2147483648",
           "UPDATE t SET a = a + -32768::int2",
           "UPDATE t SET a = a #- 5, b = |/ 4, c = c ->> 1",
           "VALUES (5)",
       }) {
    EXPECT_EQ(Taken(text), "-") << text;
  }
}

TEST(LiteralsTest, WhatIsNotSimpleIsLeftAlone) {
  for (const char* text : {
           "SELECT a FROM t WHERE id = 5 -- 6",
           "SELECT a /* = 5 */ FROM t WHERE id = 5",
           "SELECT a FROM t WHERE id = 5; SELECT 6",
           "SELECT a FROM t WHERE b = E'x' AND id = 5",
           "SELECT a FROM t WHERE b = 'x\\' AND id = 5",
           "SELECT a FROM t WHERE b = $$x$$ AND id = 5",
           "SELECT a FROM t WHERE id = $1 AND b = 5",
           "SELECT a FROM t WHERE b = 'x",
           "SELECT a FROM t WHERE b = U&'x' AND id = 5",
           "SELECT a FROM t WHERE id = 5 UNION SELECT b FROM t WHERE id = 6",
           "SELECT a FROM t WHERE id = (SELECT b FROM t WHERE id = 5)",
           "INSERT INTO t SELECT a FROM t WHERE id = 5",
           "",
           "SELECT",
       }) {
    EXPECT_EQ(Taken(text), "-") << text;
  }
}

}  // namespace
}  // namespace orrery::sql
