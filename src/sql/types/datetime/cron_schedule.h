// The schedules of pg_cron: five fields as in crontab(5), in which $ is the last day of the month; a word such as
// @daily; or "10 seconds". Times are in UTC. Pure.
#pragma once

#include <optional>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

// The first time after `after`; nullopt if there is none, as for February 30. 22023 for an invalid schedule.
StatusOr<std::optional<TimestampUs>> NextCronTime(std::string_view schedule, TimestampUs after);

}  // namespace orrery::sql
