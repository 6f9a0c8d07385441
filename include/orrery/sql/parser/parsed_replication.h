// CREATE, ALTER, DROP and COMMENT ON PUBLICATION and SUBSCRIPTION.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

struct ReplicationStatement {
  enum class Action : uint8_t {
    kCreate,
    kDrop,
    kRename,
    kSetOwner,
    kComment,
    kSetOptions,
    kAdd,  // this and the next two: the members of a publication, or the publications of a subscription
    kSet,
    kRemove,
    kSetConnection,
    kRefresh,
    kEnable,
    kSkip,
  };
  struct Member {
    ParsedTableName table;  // without a name: all tables of the schema, which is the current one if it is empty
    std::vector<std::string> columns;
    std::shared_ptr<const ParsedExpr> filter;
    std::string filter_sql;  // the binder sets it in a copy of the statement
  };
  std::string_view command;
  bool is_subscription = false;
  Action action = Action::kCreate;
  std::vector<std::string> names;  // one, except in DROP PUBLICATION
  bool if_exists = false;
  std::string value;  // the new name, the comment or the connection string
  ParsedRoleName owner;
  std::vector<ParsedOption> options;
  bool all_tables = false;
  std::vector<Member> members;
  std::vector<std::string> publications;
};

}  // namespace orrery::sql
