// ArchiveKeeper: what operators do with the archive of all changes (backup/archive.h), and see of it. Thread-safe.
#pragma once

#include <string>

#include "orrery/backup_jobs/backup_desk.h"
#include "orrery/backup_jobs/backup_messages.h"
#include "orrery/observability/health.h"
#include "orrery/observability/log.h"
#include "orrery/observability/metrics.h"

namespace orrery::backup_jobs {

class ArchiveKeeper {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);
  static constexpr Duration kIdleInterval = std::chrono::minutes(1);  // while there is none

  // All outlive it.
  ArchiveKeeper(kv::Database& database, const BackupWork& work, NodeId node, observability::Logger& log,
                observability::Health& health)
      : database_(database), work_(work), node_(node), log_(log), health_(health) {}

  // AlreadyExists: there is one, somewhere else.
  Status Start(const runtime::Context& context, const std::string& url, const std::string& passphrase_file);
  // What is there stays.
  Status Stop(const runtime::Context& context);
  StatusOr<ArchiveResponse> Read(const runtime::Context& context);

  // Does the node's part of the work, and looks at how far it is, until the context ends. By one task.
  void Run(const runtime::Context& context);
  void RegisterMetrics(observability::Registry& metrics, const runtime::Clock& clock);
  // The settings have changed.
  void Wake();
  // The location as last read; empty if there is no archive.
  std::string known_url() const;

 private:
  struct Known {
    backup::ArchiveSettings settings;
    backup::ArchiveStatus status;  // of this archive, and no former one
  };
  StatusOr<Known> ReadRecords(const runtime::Context& context);
  void Look(const runtime::Context& context);
  void TellHealth(const Known& archive);

  kv::Database& database_;
  const BackupWork& work_;
  const NodeId node_;
  observability::Logger& log_;
  observability::Health& health_;

  mutable runtime::Mutex mutex_{"archive keeper"};
  runtime::CondVar wake_;
  bool has_news_ ABSL_GUARDED_BY(mutex_) = false;
  Known known_ ABSL_GUARDED_BY(mutex_);  // as the last look found it
};

}  // namespace orrery::backup_jobs
