// AuditFile: what sessions and the gatekeeper tell of clients, as JSON lines in a file of its own or in the node's log
// (docs/guide/security.md). Thread-safe.
#pragma once

#include <array>
#include <memory>
#include <string_view>

#include "orrery/base/ids.h"
#include "orrery/base/status_or.h"
#include "orrery/observability/log.h"
#include "orrery/runtime/clock.h"
#include "orrery/sql/session/audit.h"

namespace orrery::server {

class AuditFile final : public sql::AuditLog {
 public:
  static constexpr std::string_view kInLog = "log";  // in the place of a path: the node's own
  static constexpr std::string_view kAllClasses = "login,schema,role,setting,read,write";

  // `classes`: some of the above. Clock and log outlive it.
  static StatusOr<std::unique_ptr<AuditFile>> Open(runtime::Clock& clock, observability::Logger& log,
                                                   std::string_view path, std::string_view classes, NodeId node);
  bool Wants(sql::AuditClass what) const override { return wanted_[size_t(what)]; }
  void Write(const sql::AuditRecord& record) override;

 private:
  using Classes = std::array<bool, sql::kAuditClassCount>;
  static StatusOr<Classes> ParseClasses(std::string_view text);
  AuditFile(Classes wanted, observability::Logger& log) : wanted_(wanted), log_(&log) {}
  AuditFile(Classes wanted, runtime::Clock& clock, std::unique_ptr<observability::LogSink> sink)
      : wanted_(wanted),
        sink_(std::move(sink)),
        own_log_(std::make_unique<observability::Logger>(clock, *sink_, observability::LogFormat::kJson,
                                                         observability::LogLevel::kInfo)),
        log_(own_log_.get()) {}

  const Classes wanted_;
  const std::unique_ptr<observability::LogSink> sink_;  // null: the node's log has one
  const std::unique_ptr<observability::Logger> own_log_;
  observability::Logger* const log_;
};

}  // namespace orrery::server
