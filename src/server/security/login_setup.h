// LoginSetup: what logging in needs beside the roles: a secret of the cluster, the first password, and a way back for
// whoever has lost the administrator's (docs/guide/security.md, "Passwords").
#pragma once

#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/observability/log.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::server {

class LoginSetup {
 public:
  // Files in the store's folder: the new password; no more than its being there.
  static constexpr std::string_view kPasswordFile = "reset-password";
  static constexpr std::string_view kRulesFile = "reset-authentication-rules";

  // All outlive it.
  LoginSetup(kv::Database& database, sql::SessionFactory& sessions, observability::Logger& log, std::string folder)
      : database_(database), sessions_(sessions), log_(log), folder_(std::move(folder)) {}

  // The cluster's secret (GatekeeperOptions). If it has none yet, this is its first start: `first_password`, a verifier
  // or nothing, becomes that of `postgres`.
  StatusOr<std::string> FindSecret(const runtime::Context& context, std::string_view first_password);
  // Does what the files ask for, and removes them. What fails is tried again by the next call. One task at a time.
  void LookForResets(const runtime::Context& context);

 private:
  StatusOr<std::string> KeepSecret(const runtime::Context& context, std::string_view proposal);
  // As `postgres`.
  Status Run(const runtime::Context& context, std::string_view statement);
  void Reset(const runtime::Context& context, std::string_view file, std::string_view event,
             std::string_view statement);

  kv::Database& database_;
  sql::SessionFactory& sessions_;
  observability::Logger& log_;
  const std::string folder_;
  bool reported_unreadable_ = false;  // the password file, which is logged once
};

}  // namespace orrery::server
