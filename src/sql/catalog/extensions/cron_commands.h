// Reads the commands of pg_cron's jobs, which are rows of a table that may be in another database. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

struct CronCommand {
  int64_t id = 0;
  std::optional<std::string> text;  // absent if it is so long that it is stored apart from its row
};

// The jobs that run in this database, including inactive ones. It reads in the transaction and checks no privileges.
StatusOr<std::vector<CronCommand>> ListCronCommands(const DdlContext& ddl, std::string_view database);

}  // namespace orrery::sql
