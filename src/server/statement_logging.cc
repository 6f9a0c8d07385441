#include "server/statement_logging.h"

#include <chrono>
#include <cstdio>

namespace orrery::server {

void LogStatement(observability::Logger& log, const sql::LoggedStatement& logged) {
  if (!logged.duration) {
    log.Info("statement", {{"pid", logged.pid},
                           {"user", logged.user},
                           {"database", logged.database},
                           {"statement", logged.statement},
                           {"parameters", logged.parameters}});
    return;
  }
  char milliseconds[32];
  std::snprintf(milliseconds, sizeof milliseconds, "%.3f",
                std::chrono::duration<double, std::milli>(*logged.duration).count());
  log.Info("duration", {{"ms", std::string_view(milliseconds)},
                        {"pid", logged.pid},
                        {"user", logged.user},
                        {"database", logged.database},
                        {"statement", logged.statement},
                        {"parameters", logged.parameters}});
}

}  // namespace orrery::server
