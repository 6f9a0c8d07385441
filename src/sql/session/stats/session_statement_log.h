// StatementLog: log_statement, log_duration, log_min_duration_statement and log_min_duration_sample.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/sql/parser/parsed_statement.h"
#include "sql/session/portals/portal.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

class PortalSet;
class SessionInfoSource;
struct SessionState;

// A parameter's value as a literal, cut after `length_max` bytes; −1: all of it.
std::string ShownParameter(std::string_view value, int64_t length_max);

class StatementLog {
 public:
  StatementLog(SessionState& state, SessionInfoSource& info, PortalSet& portal_set)
      : state_(state), info_(info), portal_set_(portal_set) {}

  // The statement is about to run. `portal` has its parameters; null in a simple query.
  void Begin(const ParsedStatement& statement, std::string_view text, const Portal* portal);
  // It has succeeded.
  void End(Duration duration);
  // Whether Begin has recorded a statement for End.
  bool is_pending() const { return pending_.has_value(); }
  void Discard() { pending_.reset(); }

 private:
  struct PendingLog {
    std::string statement;
    std::string parameters;
    bool is_logged = false;  // by log_statement
  };

  // The lowest value of log_statement that logs it.
  Settings::LoggedStatements LevelOf(const ParsedNode& node) const;
  std::string ParametersOf(const Portal& portal) const;
  bool IsSampled();
  void Write(std::string_view statement, std::string_view parameters, std::optional<Duration> duration) const;

  SessionState& state_;
  SessionInfoSource& info_;
  PortalSet& portal_set_;
  std::optional<PendingLog> pending_;
};

}  // namespace orrery::sql
