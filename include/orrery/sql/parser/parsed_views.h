// Statements that keep a query or its rows, as written: CREATE TABLE AS, SELECT INTO, views and materialized views.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

// CREATE TABLE … AS, SELECT … INTO, CREATE MATERIALIZED VIEW.
struct CreateTableAs {
  ParsedTableName table;
  bool materialized_view = false;
  OnCommit on_commit = OnCommit::kPreserveRows;  // of a temporary one, which is in schema pg_temp
  bool unlogged = false;
  bool if_not_exists = false;
  std::vector<std::string> columns;  // fewer than the query has: the others keep their names
  std::vector<ParsedOption> options;
  ParsedSelectPtr query;
  std::optional<ParsedExecute> execute;  // instead of `query`, which the session takes from the prepared statement
  bool with_data = true;
};
struct CreateView {
  ParsedTableName view;
  bool replace = false;
  std::vector<std::string> columns;
  std::vector<ParsedOption> options;  // WITH (…)
  ParsedSelectPtr query;
  char check = 0;  // WITH CHECK OPTION: 'l' LOCAL, 'c' CASCADED
};
struct DropViews {
  std::vector<ParsedTableName> views;
  bool materialized = false;
  bool if_exists = false;
  bool cascade = false;
};
// ALTER VIEW and ALTER MATERIALIZED VIEW: RENAME TO, RENAME COLUMN, OWNER TO, SET and RESET.
struct AlterView {
  ParsedTableName view;
  bool materialized = false;
  bool if_exists = false;
  std::string column;                // to be renamed
  std::string new_name;              // its, or the view's
  std::optional<std::string> owner;  // empty: whoever is asking
  std::vector<ParsedOption> set;
  std::vector<ParsedOption> reset;
};
struct RefreshView {
  ParsedTableName view;
  bool concurrently = false;
  bool with_data = true;
};

struct ViewStatement {
  std::string_view command;  // its tag
  std::variant<CreateTableAs, CreateView, DropViews, AlterView, RefreshView> what;
};

}  // namespace orrery::sql
