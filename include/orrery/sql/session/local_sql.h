// LocalSql runs the node's own statements in a session. Not thread-safe; the arguments must outlive it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

// With this search path, no role can put its functions, operators or types in the place of built-in ones.
inline constexpr std::string_view kCatalogSearchPath = "pg_catalog, pg_temp";

// A session that the node opens for its own work, without a login.
struct NodeSession {
  enum class SearchPath : uint8_t {
    kCatalog,
    kConfigured,  // that of a client, which the database's owner controls: only for SQL that a user has written
  };
  uint32_t role = 0;  // required; code that the session runs cannot leave this role unless it is a superuser
  std::string database;
  std::string purpose;  // required; shown as application_name
  SearchPath search_path = SearchPath::kCatalog;
  decltype(SessionStart::parameters) settings = {};
};
SessionStart NodeSessionStart(NodeSession session);

class LocalSql {
 public:
  LocalSql(const runtime::Context& context, ClientSession& session) : context_(context), session_(session) {}

  Status Run(const std::string& text);
  // Returns the result as `psql -At` prints it. 54000 if that exceeds a megabyte.
  StatusOr<std::string> Print(const std::string& text);
  using Parameters = std::vector<std::optional<std::string_view>>;  // as text
  // In a transaction block. Prepares each text once. Returns the first value of the result; NULL if there is none.
  StatusOr<Datum> Execute(const std::string& text, Parameters parameters);
  // After Run has started COPY FROM STDIN.
  Status CopyData(std::string_view bytes) { return session_.CopyData(context_, bytes); }
  Status CopyDone();

 private:
  const runtime::Context& context_;
  ClientSession& session_;
  std::map<std::string, std::string> names_;  // of prepared statements, by text
};

}  // namespace orrery::sql
