#include "orrery/sql/parser/dialect.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <variant>

#include "orrery/sql/parser/fingerprint.h"

namespace orrery::sql {
namespace {

// The error, or the name or text of the expression.
std::string ReadIn(Dialect dialect, const std::string& expression) {
  const auto parsed = Parse("SELECT " + expression, {}, dialect);
  if (!parsed.ok()) return std::string(parsed.status().message());
  if (const auto* const refused = std::get_if<ParsedUnsupported>(&parsed->front().node))
    return std::string(refused->status.message());
  const ParsedExpr& expr = *std::get<ParsedSelectPtr>(parsed->front().node)->targets[0].expr;
  return expr.names.empty() ? expr.text : expr.names.back();
}

TEST(DialectTest, ChoosesTheKeywords) {
  EXPECT_EQ(ReadIn(Dialect::k15, "SYSTEM_USER"), "system_user");
  EXPECT_EQ(ReadIn(Dialect::k17, "\"system_user\""), "system_user");
  EXPECT_FALSE(Parse("CREATE TABLE t (system_user text)", {}, Dialect::k17).ok());
  EXPECT_EQ(ReadIn(Dialect::k15, "json_value(a, b)"), "json_value");
  EXPECT_EQ(ReadIn(Dialect::k17, "json_value(a, b)"), "json_value");
  EXPECT_EQ(ReadIn(Dialect::k15, "json_scalar(1, 2)"), "json_scalar");
  EXPECT_EQ(ReadIn(Dialect::k17, "json_scalar(1, 2)"), "syntax error at or near \",\"");
  EXPECT_EQ(ReadIn(Dialect::k17, "merge_action(1)"), "syntax error at or near \"1\"");
}

TEST(DialectTest, ChoosesTheMeaningOfEscapedV) {
  EXPECT_EQ(ReadIn(Dialect::k15, R"(E'\v')"), "v");
  EXPECT_EQ(ReadIn(Dialect::k17, R"(E'\v')"), "\v");
}

TEST(DialectTest, LaterSyntaxLeavesOtherNamesAlone) {
  EXPECT_EQ(ReadIn(Dialect::k15, "json_value(a::text, b[1:2], c := 1), a IS JSON"), "json_value");
  EXPECT_EQ(ReadIn(Dialect::k15, "a IS JSON, 1 2"), "syntax error at or near \"2\"");
}

TEST(DialectTest, NewNumbersAreConstantsOfAFingerprint) {
  EXPECT_EQ(WithoutConstants("SELECT 1_000, 0xFF, 1_0.5e1_0", 100), "SELECT $1, $2, $3");
}

}  // namespace
}  // namespace orrery::sql
