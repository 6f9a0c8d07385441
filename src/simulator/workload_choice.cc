#include "simulator/workload_choice.h"

#include <algorithm>
#include <cctype>
#include <fstream>
#include <string_view>

namespace orrery::cli {
namespace {

// In the order of WorkloadKind.
constexpr std::string_view kNativeWorkloads[] = {
    "bank", "register",    "load", "schema",     "backup",   "archive", "cache", "ledger",  "reports",  "migration",
    "feed", "publication", "cold", "redis-jobs", "counters", "spans",   "mixed", "regions", "residency"};
constexpr std::string_view kSuitePrefix = "sql-";

StatusOr<std::string> ReadSqlFile(const std::string& path) {
  std::ifstream file(path);
  std::string text;
  for (std::string line; std::getline(file, line);) text += line + "\n";
  if (!file.eof()) return InvalidArgumentError("cannot read " + path);
  return text;
}

std::string ShellWord(const std::string& word) {
  const auto is_plain = [](unsigned char c) { return std::isalnum(c) || c == '-' || c == '_' || c == '.' || c == '/'; };
  if (std::ranges::all_of(word, is_plain)) return word;
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? "'\\''" : std::string(1, c);
  return quoted + "'";
}

}  // namespace

std::string SimWorkloadNames() {
  std::string names;
  for (const std::string_view name : kNativeWorkloads) names.append(", ").append(name);
  for (const auto& type : workload::WorkloadTypes()) names.append(", ").append(kSuitePrefix).append(type.name);
  return names.substr(2);
}

Status ChooseWorkload(const WorkloadChoice& choice, RunOptions& options) {
  const auto* native = std::ranges::find(kNativeWorkloads, choice.workload);
  if (choice.schema.empty() && native != std::end(kNativeWorkloads)) {
    options.workload = WorkloadKind(native - kNativeWorkloads);
    if (choice.isolation.empty()) return OkStatus();
    return InvalidArgumentError("--isolation applies only to sql- workloads and to files");
  }
  if (options.stack != NodeStack::kServer) return InvalidArgumentError("this workload requires --stack=server");
  options.workload = WorkloadKind::kSql;
  options.sql.isolation = checker::ParseIsolation(choice.isolation);
  if (!choice.schema.empty()) {
    workload::ScriptSource source;
    ASSIGN_OR_RETURN(source.schema, ReadSqlFile(choice.schema));
    ASSIGN_OR_RETURN(source.script, ReadSqlFile(choice.workload));
    options.sql.create = [source] { return *workload::ParseScript(source); };
    if (!options.sql.isolation) options.sql.isolation = checker::Isolation::kReadCommitted;
    return workload::ParseScript(source).status().Annotate(choice.workload);
  }
  const bool has_prefix = choice.workload.starts_with(kSuitePrefix);
  const auto* type = has_prefix ? workload::FindWorkloadType(choice.workload.substr(kSuitePrefix.size())) : nullptr;
  if (type == nullptr) {
    return InvalidArgumentError("--workload is a file, together with --schema, or one of " + SimWorkloadNames());
  }
  options.sql.create = [type] { return type->create({}); };
  options.sql.schema = "suite";
  options.sql.needs_redis = type->needs_redis;
  return OkStatus();
}

std::string ReplayOptions(const WorkloadChoice& choice) {
  std::string options = " --workload=" + ShellWord(choice.workload);
  if (!choice.schema.empty()) options += " --schema=" + ShellWord(choice.schema);
  if (!choice.isolation.empty()) options += " --isolation=" + choice.isolation;
  return options;
}

}  // namespace orrery::cli
