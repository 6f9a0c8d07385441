#include <gtest/gtest.h>

#include "cli/table_file/cell_format.h"
#include "cli/table_file/columns.h"
#include "cli/table_file/delimited.h"
#include "cli/table_file/values.h"

namespace orrery::cli {
namespace {

std::string Number(std::string_view text, DecimalMark mark) { return ReadNumber(text, mark).value_or("none"); }
std::string When(std::string_view text, DateOrder order = DateOrder::kDayFirst) {
  const auto moment = ReadMoment(text, order);
  return moment ? moment->text : "none";
}

TEST(Values, NumbersAreReadUnderAMark) {
  EXPECT_EQ(Number("1,234.50", DecimalMark::kPoint), "1234.50");
  EXPECT_EQ(Number("1.234,50", DecimalMark::kComma), "1234.50");
  EXPECT_EQ(Number("1.234,50", DecimalMark::kPoint), "none");
  EXPECT_EQ(Number("1 234 567", DecimalMark::kComma), "1234567");
  EXPECT_EQ(Number("-.5", DecimalMark::kPoint), "-0.5");
  EXPECT_EQ(Number("1.5E+12", DecimalMark::kPoint), "1.5e12");
  for (const char* text : {"007", "", "-", "1,23", "0,125", "12,34,567", "1.", "5 apples", "0x10"})
    EXPECT_EQ(Number(text, DecimalMark::kPoint), "none") << text;
}

TEST(Values, DatesAreReadInAnOrder) {
  EXPECT_EQ(When("3/4/2024"), "2024-04-03");
  EXPECT_EQ(When("3/4/2024", DateOrder::kMonthFirst), "2024-03-04");
  EXPECT_EQ(When("03.04.24", DateOrder::kMonthFirst), "2024-03-04");
  EXPECT_EQ(When("2024-02-29T17:05:00Z"), "2024-02-29 17:05:00+00");
  EXPECT_EQ(When("31-Jan-99 5:07 PM"), "1999-01-31 17:07:00");
  EXPECT_EQ(When("January 31, 2024"), "2024-01-31");
  EXPECT_EQ(When("9:30"), "09:30:00");
  for (const char* text : {"30.02.2024", "13/13/2024", "2024", "24:00", "1.2", "May", "3/4/2024x"})
    EXPECT_EQ(When(text), "none") << text;
}

std::string Cell(const std::string& stored, std::string_view format, DateSystem dates = DateSystem::k1900) {
  return CellFormat(format).Read(stored, dates).text;
}

TEST(Workbook, DaysAreCountedAsSpreadsheetsDo) {
  EXPECT_EQ(Cell("45322", "[$-407]d. mmm yyyy"), "2024-01-31");
  EXPECT_EQ(Cell("43860", "d/m/y", DateSystem::k1904), "2024-01-31");
  EXPECT_EQ(Cell("1", "d/m/y"), "1900-01-01");
  EXPECT_EQ(Cell("61", "d/m/y"), "1900-03-01");
  EXPECT_EQ(Cell("45322.75", "d/m/y"), "2024-01-31 18:00:00");
  EXPECT_EQ(Cell("0.5", "h:mm"), "12:00:00");
  EXPECT_EQ(Cell("1.5", "[h]:mm"), "36:00:00");
  EXPECT_EQ(Cell("1.5", "#,##0.00 \"days\""), "1.5");
  EXPECT_EQ(Cell("1.5", "[Red]0.0"), "1.5");
}

StatusOr<FileTable> SurveyOf(const std::string& text, const ReadingRules& rules = {}) {
  ASSIGN_OR_RETURN(const Dialect dialect, FindDialect(text, rules));
  DelimitedReader reader(text, dialect);
  ASSIGN_OR_RETURN(FileTable table, Survey(reader, rules));
  RETURN_IF_ERROR(SettleColumns(table, rules));
  return table;
}
std::string Types(const FileTable& table) {
  std::string out;
  for (const FileColumn& column : table.columns)
    out += (out.empty() ? "" : ", ") + column.name + " " + std::string(SqlName(column.type));
  return out;
}

TEST(Columns, ATitleIsNoRow) {
  const auto table = SurveyOf("Report;;\n\nNo.;First Name;First Name\n1;Ann;x\n2;Bo;\n");
  ASSERT_TRUE(table.ok()) << table.status().message();
  EXPECT_EQ(Types(*table), "no bigint, first_name text, first_name_2 text");
  EXPECT_EQ(table->first_line, 3U);
  EXPECT_EQ(table->row_count, 2U);
}

TEST(Columns, AColumnTellsHowAnotherIsMeant) {
  const auto table = SurveyOf("a;b\n1.234;0,5\n2.345;1,5\n");
  ASSERT_TRUE(table.ok()) << table.status().message();
  EXPECT_EQ(Types(*table), "a bigint, b numeric");
  const auto unclear = SurveyOf("a;b\n1.234;x\n2.345;y\n");
  ASSERT_FALSE(unclear.ok());
  EXPECT_EQ(unclear.status().message(),
            "line 2, column \"a\": 1.234 may be 1.234 or 1234: use --decimal point or --decimal comma");
  const auto dates = SurveyOf("d,e\n01/02/2024,13/02/2024\n");
  ASSERT_TRUE(dates.ok()) << dates.status().message();
  EXPECT_EQ(dates->columns[0].order, DateOrder::kDayFirst);
}

TEST(Columns, RowsThatAreTooLongAreNamed) {
  const auto table = SurveyOf("a,b\n1,2\n1,2\n1,2,3\n");
  ASSERT_FALSE(table.ok());
  EXPECT_EQ(table.status().message(), "line 4 has 3 columns, the table 2");
}

TEST(Delimited, AQuoteThatIsNeverClosedIsNamed) {
  const auto table = SurveyOf("a,b\n1,\"x\n2,y\n");
  ASSERT_FALSE(table.ok());
  EXPECT_EQ(table.status().message(), "line 2: a quote (\") is opened and never closed");
}

}  // namespace
}  // namespace orrery::cli
