// Disaster recovery in dbctl (docs/guide/disaster_recovery.md): the assessment, the plan and its execution.
#pragma once

#include <nlohmann/json.hpp>

#include "cli/dbctl.h"
#include "orrery/server/recovery_messages.h"

namespace orrery::cli {

struct DrOptions {
  std::vector<std::string> survivors;  // addresses besides --host and those that the nodes know
  std::string archive;
  std::string passphrase_file;
  std::string to;
  std::string cluster;  // of the archive; empty: that of its newest backup
  std::string from = "survivors";
  std::string plan_file = "recovery-plan.json";
  bool yes = false;
  bool undo = false;
  bool is_dry_run = false;
};

struct DrSurvivor {
  std::string address;
  server::SurvivorReport report;
};

struct Assessment {
  std::vector<DrSurvivor> survivors;
  std::vector<kv::NodeDescriptor> members;
  std::vector<kv::NodeDescriptor> lost;
  std::vector<kv::SalvagedRange> ranges;  // empty without survivors
  std::vector<std::string> losses;        // a sentence for each affected table
  Status archive_error;
  Timestamp archive_time;  // zero: no archive was named
  nlohmann::ordered_json json;
};

// A storage node is lost unless it responds. Fails if there is neither a survivor nor an archive.
StatusOr<Assessment> Assess(const Settings& settings, const DrOptions& options);
struct ArchiveState {
  Timestamp time;  // to which it can be restored
  std::string cluster;
};
StatusOr<ArchiveState> AssessArchive(const DrOptions& options);
void PrintAssessment(const Assessment& assessment);
StatusOr<server::SurvivorReport> AskSurvivor(Settings settings, const std::string& address,
                                             const server::RecoveryRequest& request = {});

struct DrPlan {
  struct Store {
    std::string address;
    uint64_t fingerprint = 0;  // of its survey
    template <class V>
    void Visit(V& v) {
      v(1, address);
      v(2, fingerprint);
    }
  };
  std::vector<Store> stores;  // empty: the plan restores the archive
  server::RecoveryRequest request;
  std::string archive;
  Timestamp archive_time;
  std::vector<std::string> losses;
  uint64_t steps_done = 0;
  std::optional<uint64_t> last_job_before;  // the plan's restore
  std::string archive_cluster;
  std::string target;  // the cluster into which the archive is restored
  template <class V>
  void Visit(V& v) {
    v(1, stores);
    v(2, request);
    v(3, archive);
    v(4, archive_time);
    v(5, losses);
    v(6, steps_done);
    v(7, last_job_before);
    v(8, archive_cluster);
    v(9, target);
  }
};

Status WriteDrPlan(const Settings& settings, const DrOptions& options);
// Continues after the last finished step.
Status RunDrPlan(const Settings& settings, const DrOptions& options);

}  // namespace orrery::cli
