#include "orrery/sql/parser/hidden_passwords.h"

#include <gtest/gtest.h>

#include "orrery/sql/parser/parser.h"

namespace orrery::sql {
namespace {

TEST(HiddenPasswordsTest, NoStatementShowsOne) {
  const std::string_view statements[] = {
      "ALTER ROLE ann PASSWORD 'hunter2'",
      "create user ann with encrypted password E'hunter2\\'hunter2' valid until '2030-01-01'",
      "ALTER USER ann PASSWORD /* ' */ 'hunter2' -- '\n 'hunter2'",
      "ALTER ROLE ann PASSWORD $$hunter2$$",
      "ALTER ROLE ann PASSWORD $x$hunter2$$hunter2$x$",
      "ALTER ROLE ann PASSWORD U&'hunter2'",
      "ALTER ROLE ann PASSWORD 'hunter2",  // not closed
      "ALTER ROLE ann PASSWORD \"hunter2\"",
      "ALTER ROLE ann PASSWORD hunter2",
      "ALTER ROLE ann PASWORD 'hunter2'",
      "ALTER ROLE ann 'hunter2' PASSWORD",
      "BEGIN; SELECT 'a;b'; ALTER ROLE ann PASSWORD 'hunter2'; COMMIT",
      "DO $$ BEGIN EXECUTE 'ALTER ROLE ann PASSWORD ''hunter2'''; END $$",
      "DO 'BEGIN ALTER ROLE ann PASSWORD ''hunter2''; END'",
      "SELECT 1 -- ALTER ROLE ann PASSWORD 'hunter2'",
      "CREATE SUBSCRIPTION s CONNECTION 'host=a password=hunter2' PUBLICATION p",
      "CREATE USER MAPPING FOR ann SERVER s OPTIONS (user 'x', password 'hunter2')",
      "SELECT dblink('host=a password = hunter2', 'SELECT 1')",
      "/* note */ ALTER SUBSCRIPTION s CONNECTION 'postgresql://ann:hunter2@a/b'",
      "DO $$BEGIN CREATE SUBSCRIPTION s CONNECTION 'postgresql://ann:hunter2@a/b' PUBLICATION p; END$$",
      "SELECT 'postgres://ann@corp:hunter2/@ hunter2@a redis://:hunter2@b'",
      "DO $$BEGIN EXECUTE format('ALTER ROLE %I PASSWORD %L', 'ann', 'hunter2'); END$$",
      "SELECT format('ALTER ROLE %I PASSWORD %2$L', 'ann', 'hunter2')",
      "SELECT run('ALTER ROLE ann PASSWORD ' || quote_literal('hunter2'))",
      "SELECT 1; SELECT orrery.CREATE_CHANGE_FEED('{t}', 'https://a:1/hunter2')",
      "DO $$BEGIN PERFORM orrery.create_change_feed('{t}', 'http://a?token=hunter2'); END$$",
  };
  for (const std::string_view sql : statements) {
    EXPECT_TRUE(MayHavePasswords(sql)) << sql;
    EXPECT_EQ(WithoutPasswords(sql).find("hunter2"), std::string::npos) << WithoutPasswords(sql);
  }
}

TEST(HiddenPasswordsTest, TheRestIsShown) {
  EXPECT_EQ(WithoutPasswords("CREATE ROLE ann PASSWORD 'a' 'b' VALID UNTIL '2030-01-01' LOGIN"),
            "CREATE ROLE ann PASSWORD '********' '********' VALID UNTIL '2030-01-01' LOGIN");
  const std::string_view same[] = {
      "SELECT password FROM users WHERE name = 'ann'",
      "UPDATE users SET hash = 'x' WHERE password IS NULL AND note = 'my password'",
      "ALTER ROLE ann PASSWORD NULL",
      "SELECT 'https://a:80/b?c', 'postgresql://ann@a:5432/b', 'https://a/b:c@d', '://'",
      "SELECT orrery.create_change_feed('{t}', 's3://bucket/feeds')",
      "SELECT 1 WHERE a LIKE '%password%' AND b = 'c'",
      "ALTER ROLE ann SET search_path TO 'a', 'b'",
      "SELECT 'Your password expired', $1, $$password$$, 'password'",
      "SELECT 1 -- no password here\n + 2",
  };
  for (const std::string_view sql : same) EXPECT_EQ(WithoutPasswords(sql), sql);
  for (const std::string_view sql :
       {"", "p", "SELECT * FROM t WHERE a = 1", "w", "passwor", "CREATE TABLE role (a int)"}) {
    EXPECT_FALSE(MayHavePasswords(sql)) << sql;
  }
}

TEST(HiddenPasswordsTest, ErrorsDoNotRepeatThem) {
  for (const std::string_view sql : {"ALTER ROLE ann PASSWORD 'hunter2", "ALTER ROLE ann PASSWORD hunter2",
                                     "ALTER ROLE ann PASSWORD 'x' 'hunter2'"}) {
    const auto parsed = Parse(sql);
    ASSERT_FALSE(parsed.ok()) << sql;
    const Status shown = WithoutPasswords(parsed.status(), sql);
    EXPECT_EQ(shown.ToString().find("hunter2"), std::string::npos) << shown.ToString();
    EXPECT_EQ(shown.fields().position, parsed.status().fields().position);
  }
  const std::string_view harmless = "SELECT password FRM users";
  const Status error = Parse(harmless).status();
  EXPECT_EQ(WithoutPasswords(error, harmless).message(), error.message());
}

}  // namespace
}  // namespace orrery::sql
