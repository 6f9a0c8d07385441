#include "orrery/sql/parser/statement_traits.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

#include "orrery/sql/parser/parser.h"

namespace orrery::sql {
namespace {

std::string Described(const std::string& text) {
  const auto parsed = Parse(text);
  if (!parsed.ok()) return parsed.status().ToString();
  const StatementTraits traits = TraitsOf(parsed->front().node);
  constexpr std::array kClasses = {" bound", " change", " utility"};
  constexpr std::array kLevels = {" ddl", " mod", " all"};
  constexpr std::array kAudits = {"", " setting", " role", " schema"};
  constexpr std::array kScopes = {"", " rows", " cluster"};
  return std::string(traits.tag) + kClasses.at(size_t(traits.statement_class)) + kLevels.at(size_t(traits.logged_at)) +
         kAudits.at(size_t(traits.audited_as)) + kScopes.at(size_t(traits.scope)) +
         (traits.fires_event_triggers ? " fires" : "");
}

TEST(StatementTraits, ClassifyEachKindOfRow) {
  EXPECT_EQ(Described("VALUES (1)"), "SELECT bound all");
  EXPECT_EQ(Described("COPY t FROM STDIN"), "COPY bound mod");
  EXPECT_EQ(Described("CALL p()"), "CALL bound all");
  EXPECT_EQ(Described("DO 'BEGIN END'"), "DO utility all");
  EXPECT_EQ(Described("RESET ALL"), "RESET utility all setting");
  EXPECT_EQ(Described("TRUNCATE t"), "TRUNCATE TABLE change mod schema rows");
  EXPECT_EQ(Described("CREATE VIEW v AS SELECT"), "CREATE VIEW change ddl schema fires");
  EXPECT_EQ(Described("GRANT SELECT ON t TO r"), "GRANT change ddl role fires");
  EXPECT_EQ(Described("GRANT a TO r"), "GRANT ROLE change ddl role cluster");
  EXPECT_EQ(Described("DROP DATABASE d"), "DROP DATABASE change ddl schema cluster");
  EXPECT_EQ(Described("DROP EVENT TRIGGER e"), "DROP EVENT TRIGGER change ddl schema");
  EXPECT_EQ(Described("CREATE EXTENSION cube"), "CREATE EXTENSION utility ddl schema");
}

}  // namespace
}  // namespace orrery::sql
