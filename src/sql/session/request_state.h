// RequestState: what a session remembers from one step of a request to the next, and needs for nothing else.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/time.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/user_types.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

// Statements in its lifetime are the server's own: they see all rows, and nobody's privileges count.
class AsServer {
 public:
  explicit AsServer(bool& is_server) : is_server_(is_server) { is_server_ = true; }
  ~AsServer() { is_server_ = false; }
  AsServer(const AsServer&) = delete;
  AsServer& operator=(const AsServer&) = delete;

 private:
  bool& is_server_;
};

class RequestState {
 protected:
  // What TypeAsChanged has answered last, and by which Access.
  mutable std::shared_ptr<const UserType> changed_type_;
  mutable AccessPtr changed_type_of_;
  std::string_view query_text_;  // as the client sent it, for current_query(); empty between requests
  // Of the running statement, if its duration may be logged (session_statement_log.h).
  struct PendingLog {
    std::string statement;
    std::string parameters;
    bool is_logged = false;  // by log_statement
  };
  std::optional<PendingLog> pending_log_;
  MonoTime statement_begun_;
  MonoTime transaction_deadline_ = MonoTime::Infinite();  // transaction_timeout's, of the present request
  // The statements of a Query message that are still to run.
  std::vector<std::shared_ptr<const ParsedStatement>> queue_;
  CompiledStatementPtr queue_compiled_;  // the only statement, from the plan cache
  std::vector<Datum> queue_literals_;    // its parameters, if the plan is shared by texts with other literals
  size_t queue_next_ = 0;
  bool in_query_ = false;
  bool is_node_ = false;    // the client is the node itself
  bool is_server_ = false;  // a statement of the server's own is running
  std::string first_schema_;  // before all others on the search path, while CREATE SCHEMA runs; empty: none
  std::vector<ClientNotice> notes_;  // of the present statement, to be sent before its end
};

}  // namespace orrery::sql
