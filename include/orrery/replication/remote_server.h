// RemoteServer is a client's connection to a server that speaks PostgreSQL's protocol. Errors carry that server's
// SQLSTATE, or 08006. Not thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "orrery/base/quoting.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"

namespace orrery::replication {

class RemoteServer {
 public:
  virtual ~RemoteServer() = default;

  using Rows = std::vector<std::vector<std::string>>;  // NULL is empty
  // Returns the rows of the last statement, which have at least `columns` columns; none if it has started a copy.
  virtual StatusOr<Rows> Query(const runtime::Context& context, const std::string& text, size_t columns) = 0;
  Status Run(const runtime::Context& context, const std::string& text) { return Query(context, text, 0).status(); }
  // The first value; empty if there is no row.
  StatusOr<std::string> Value(const runtime::Context& context, const std::string& text) {
    ASSIGN_OR_RETURN(const Rows rows, Query(context, text, 1));
    return rows.empty() ? "" : rows[0][0];
  }

  // During a copy.
  enum class Received : uint8_t { kData, kNothing, kEnd };
  virtual StatusOr<Received> Receive(const runtime::Context& context, Duration wait, std::string& data) = 0;
  virtual Status Send(const runtime::Context& context, std::string_view data) = 0;

  virtual int version() const = 0;  // server_version_num
};

struct RemoteAddress {
  std::string connection;  // libpq's connection string or URL
  std::string application;
  bool is_replication = false;
  bool checks_only = false;  // 42601 if the string is malformed; otherwise the result is null
};
// The session has an empty search path, and prints values in the formats that any server reads back exactly.
using ConnectToServer =
    std::function<StatusOr<std::unique_ptr<RemoteServer>>(const runtime::Context&, const RemoteAddress&)>;

}  // namespace orrery::replication
