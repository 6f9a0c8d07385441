// What dbctl asks of nodes: with TLS an administrator's certificate admits to these methods, and to no other. A node
// with --require-login also demands a login for most of them, which dbctl gives by gRPC (server/api/dbctl_calls.h).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup_jobs/backup_messages.h"
#include "orrery/kv/api/range_admin.h"
#include "orrery/server/admin_messages.h"
#include "orrery/server/event_messages.h"
#include "orrery/server/recovery_messages.h"

namespace orrery::server {

inline std::vector<runtime::Method> AdministrativeMethods() {
  using runtime::Method;
  return {Method::kBootstrap,
          Method::kStoreStatus,
          runtime::Method::kRangeSplit,
          runtime::Method::kRetireNode,
          runtime::Method::kEventList,
          runtime::Method::kStartJob,
          runtime::Method::kJob,
          runtime::Method::kJobList,
          runtime::Method::kBackupList,
          runtime::Method::kArchive,
          runtime::Method::kUpgrade,
          runtime::Method::kRangeAdmin,
          runtime::Method::kHealthReport,
          runtime::Method::kInheritance,
          runtime::Method::kMembership,
          runtime::Method::kRecovery};
}

inline constexpr std::string_view kDbctlService = "/orrery.Dbctl/";
inline constexpr std::string_view kJobTicketHeader = "job-ticket";
// The SQLSTATE with which a node refuses a call by address that needs a login.
inline constexpr std::string_view kLoginRequiredState = "28000";

// The name of the method in gRPC.
inline std::string DbctlPathOf(runtime::Method method) {
  return std::string(kDbctlService) + std::to_string(static_cast<int>(method));
}

}  // namespace orrery::server
