// LocalSql runs the node's own statements in a session. Not thread-safe; the arguments must outlive it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

// For a session of the node itself, which has the first role and needs no login.
using NodeSettings = decltype(SessionStart::parameters);
SessionStart NodeSessionStart(std::string database, NodeSettings settings = {});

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
