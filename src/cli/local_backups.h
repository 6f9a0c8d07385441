// Reads a backup location from dbctl's own process, with its user's files and AWS settings.
#pragma once

#include <cstdlib>

#include "cli/configuration.h"
#include "cli/dbctl.h"
#include "orrery/backup/repository.h"
#include "orrery/backup_jobs/backup_messages.h"
#include "orrery/runtime/threads_runtime.h"

namespace orrery::cli {

inline Status WithLocalBackups(const backup::Place& place,
                               const std::function<Status(const runtime::Context&, backup::Repository&)>& body) {
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    return std::string(value != nullptr ? value : "");
  };
  const auto local = runtime::ThreadsRuntime::Create({.s3_access_key = variable("AWS_ACCESS_KEY_ID"),
                                                      .s3_secret_key = variable("AWS_SECRET_ACCESS_KEY"),
                                                      .s3_session_token = variable("AWS_SESSION_TOKEN"),
                                                      .s3_environment = Environment()});
  const runtime::Context context(*local);
  ASSIGN_OR_RETURN(const auto repository, backup::Repository::Open(context, place));
  return body(context, *repository);
}

// These are in dbctl_backup.cc. Without a file, the passphrase is that of the environment.
StatusOr<backup::Place> BackupPlace(const std::string& url, const std::string& passphrase_file);
StatusOr<backup_jobs::JobReport> RunRestore(const Settings& settings, backup::RestoreOptions options);
// Unavailable if the node is down, is starting or has no majority.
Status CheckServing(const Settings& settings);

}  // namespace orrery::cli
