// Session::StatementLog: log_statement, log_duration, log_min_duration_statement and log_min_duration_sample.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sql/session/session.h"

namespace orrery::sql {

// A parameter's value as a literal, cut after `length_max` bytes; −1: all of it.
std::string ShownParameter(std::string_view value, int64_t length_max);

class Session::StatementLog {
 public:
  explicit StatementLog(Session& session) : session_(session) {}

  // The statement is about to run. `portal` has its parameters; null in a simple query.
  void Begin(const ParsedStatement& statement, std::string_view text, const Portal* portal);
  // It has succeeded.
  void End(Duration duration);

 private:
  // The lowest value of log_statement that logs it.
  Settings::LoggedStatements LevelOf(const ParsedNode& node) const;
  std::string ParametersOf(const Portal& portal) const;
  bool IsSampled();
  void Write(std::string_view statement, std::string_view parameters, std::optional<Duration> duration) const;

  Session& session_;
};

}  // namespace orrery::sql
