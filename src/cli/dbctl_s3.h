// S3Access: applies the AWS settings of dbctl's user to a request about a backup location. The region and the endpoint
// complete the URL. The keys are sent only after the node's own credentials have failed, and only over TLS or loopback.
// Locations other than s3://, and that of the running archive, are not completed. Not thread-safe.
#pragma once

#include <functional>
#include <string>

#include "cli/dbctl.h"
#include "orrery/backup_jobs/backup_messages.h"

namespace orrery::cli {

class S3Access {
 public:
  // Both arguments outlive the object, which modifies `place`.
  S3Access(const Settings& settings, backup::Place& place);

  // For requests that cannot carry keys.
  void ForgetKeys() { keys_ = {}; }
  // Lists the location to find out what the node needs, so that a job need not fail first.
  void Probe();
  // Calls `attempt`, which sends the place to the node, and repeats it (twice at most) if another setting may help.
  Status Run(const std::function<Status()>& attempt);

 private:
  bool HasUnsentKeys() const { return !keys_.access_key.empty() && place_.address.access_key.empty(); }
  // False if the connection is not private.
  bool AddKeys();

  const Settings& settings_;
  backup::Place& place_;
  std::string url_without_region_;  // the user's default region need not be that of the bucket
  runtime::ObjectStoreAddress keys_;
};

}  // namespace orrery::cli
