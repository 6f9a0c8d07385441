// Jobs as the commands of dbctl see them: begin one, show how far it is, end it by Ctrl-C.
#pragma once

#include "cli/dbctl.h"
#include "orrery/backup_jobs/backup_messages.h"

namespace orrery::cli {

// Waits for its end. An error is the job's own, or says why its end is not known.
StatusOr<backup_jobs::JobReport> RunJob(const Settings& settings, const backup_jobs::StartJobRequest& request);

}  // namespace orrery::cli
