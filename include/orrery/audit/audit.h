// The audit compares replicas with each other, indexes with tables, foreign keys with parents, and the newest backup
// with the cluster's own rows (docs/design/verification.md). Audits may run concurrently, on any nodes.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "orrery/audit/report.h"
#include "orrery/backup/service.h"
#include "orrery/services/data_sources.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::audit {

struct Location {
  std::string url;
  std::string passphrase_file;
};

struct Sources {
  services::DataSources data;
  std::string cluster_id;
  std::function<sql::SessionFactory&()> sessions;
  std::function<StatusOr<std::vector<Location>>(const runtime::Context&)> locations;  // where backups may be
};

// Checks everything at full speed. The newest backup is taken from `place` if that has a URL.
StatusOr<Report> VerifyNow(const runtime::Context& context, const Sources& sources, const backup::Place& place,
                           const backup::Observer& observer);

// Checks everything once in `interval`, slowly, while `is_responsible`. Returns when the context ends.
void RunStandingAudit(const runtime::Context& context, const Sources& sources, Duration interval,
                      const std::function<bool()>& is_responsible);

// The reason for the condition `audit_faults`; empty if the latest checks have found none.
StatusOr<std::string> DescribeFaults(const runtime::Context& context, kv::Database& database);

// orrery.verification
sql::TablePtr MakeVerificationView(kv::Database& database, Duration clock_offset_max);

}  // namespace orrery::audit
