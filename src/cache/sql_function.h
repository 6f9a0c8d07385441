// orrery.redis(): a Redis command within an SQL transaction (docs/design/cache.md, "Commands in SQL").
#pragma once

#include <string>

#include "cache/server_state.h"
#include "orrery/sql/session/redis_call.h"

namespace orrery::cache {

// Returns the reply as JSON. An error reply is an error with SQLSTATE 22000.
StatusOr<std::string> RunFromSql(const runtime::Context& context, ServerState& state, sql::RedisCall& caller);

}  // namespace orrery::cache
