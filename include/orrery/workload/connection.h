// Connection is a workload's SQL session. libpq implements it for real servers, and the simulator for its own nodes.
// Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/checker/history.h"
#include "orrery/runtime/context.h"

namespace orrery::workload {

// The result of a statement, in text form.
struct Rows {
  std::vector<std::string> columns;
  std::vector<std::optional<std::string>> cells;  // row by row
  uint64_t affected = 0;

  size_t size() const { return columns.empty() ? 0 : cells.size() / columns.size(); }
  bool empty() const { return cells.empty(); }
  // "" and 0 for NULL, and for a cell that does not exist.
  std::string Text(size_t column = 0, size_t row = 0) const;
  int64_t Int(size_t column = 0, size_t row = 0) const;
  std::vector<int64_t> Ints() const;  // the first column
};

class Connection {
 public:
  virtual ~Connection() = default;

  // Connects if necessary, and sets the session's default isolation level.
  Status Ensure(const runtime::Context& context, checker::Isolation isolation);
  // A statement with parameters is prepared once. Text without parameters may contain several statements. If the
  // response is lost, the connection closes and the error is 08006.
  virtual Status Execute(const runtime::Context& context, const std::string& sql,
                         std::span<const std::string> parameters, Rows& rows) = 0;
  virtual bool InTransaction() const = 0;
  virtual void Close() = 0;

 private:
  virtual bool IsOpen() const = 0;
  virtual Status Open(const runtime::Context& context) = 0;

  std::optional<checker::Isolation> isolation_;
};

}  // namespace orrery::workload
