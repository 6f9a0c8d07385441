// Options that `dbctl workload` and `dbctl faults` share.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <map>
#include <string>

namespace orrery::cli {

// Accepts 90, 90s, 30m, 2h and 1d.
inline CLI::Option* AddSecondsOption(CLI::App& command, const char* name, uint32_t& seconds, const char* help) {
  const std::map<std::string, uint32_t> units = {{"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86'400}};
  return command.add_option(name, seconds, help)
      ->transform(CLI::AsNumberWithUnit(units).description(""))
      ->check(CLI::Range(1, 365 * 86'400).description(""))
      ->type_name("TIME");
}

inline void AddFormatOption(CLI::App& command, std::string& format) {
  command.add_option("--format", format, "table or json")
      ->check(CLI::IsMember({"table", "json"}))
      ->capture_default_str();
}

}  // namespace orrery::cli
