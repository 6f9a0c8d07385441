// ExpirySweeper: removes the rows of keys that have expired from the default namespace. It walks over the table,
// page by page, so that a large one costs no more at a time than a small one. One task.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "cache/server_state.h"
#include "cache/sql_link.h"
#include "cache/table_directory.h"

namespace orrery::cache {

class ExpirySweeper {
 public:
  explicit ExpirySweeper(ServerState& state) : state_(state), directory_(state.services.catalog) {}
  // Until the context ends. What fails is tried again later: the table may not be there yet.
  void Run(const runtime::Context& context);

 private:
  void Sweep(const runtime::Context& context);
  Status Walk(const runtime::Context& context, const TableShape& table);
  // 42501 if the table's code would gain privileges by running as `owner_`.
  Status CheckOwner(const TableShape& table) const;
  // The next page; true: the walk is at its end.
  StatusOr<bool> Step(const runtime::Context& context, SqlLink& link);

  Status Remove(const runtime::Context& context, SqlLink& link, const TableShape& table,
                const std::array<Parameter, 2>& span);

  ServerState& state_;
  TableDirectory directory_;
  int number_ = 0;                   // of the database that is being swept
  sql::RoleId owner_ = 0;            // the role that sweeps it
  std::optional<std::string> last_;  // key that was looked at
};

}  // namespace orrery::cache
