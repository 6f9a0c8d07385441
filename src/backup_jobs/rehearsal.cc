#include "backup_jobs/rehearsal.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/base/json_dump.h"
#include "orrery/base/quoting.h"
#include "orrery/sql/catalog/restore.h"

namespace orrery::backup_jobs {

using runtime::Context;
using sql::kRehearsalPrefix;

namespace {

constexpr Duration kDropTimeout = std::chrono::minutes(1);
constexpr size_t kShownBytes = 200;
constexpr size_t kChecksMax = 1000;

std::string Shown(const std::string& text) {
  if (text.size() <= kShownBytes) return text;
  size_t end = kShownBytes;
  while (end > 0 && (uint8_t(text[end]) & 0xc0) == 0x80) --end;  // no half characters
  return text.substr(0, end) + "…";
}

}  // namespace

StatusOr<std::vector<RehearsalCheck>> ReadChecks(std::string_view json) {
  using Json = nlohmann::ordered_json;
  std::vector<RehearsalCheck> checks;
  const Json read = Json::parse(json, nullptr, /*allow_exceptions=*/false);
  const Status malformed = Status(Code::kInvalidArgument, "22023",
                                  "the checks of a rehearsal must be a JSON object of queries and expected results")
                               .WithHint(R"(For example: {"SELECT count(*) > 0 FROM orders": "t"})");
  if (!read.is_object() || read.size() > kChecksMax) return malformed;
  for (const auto& [query, answer] : read.items()) {
    if (answer.is_structured()) return malformed;
    RehearsalCheck& check = checks.emplace_back(RehearsalCheck{.query = query, .answer = {}});
    if (answer.is_string()) check.answer = answer.get<std::string>();
    else if (answer.is_boolean()) check.answer = answer.get<bool>() ? "t" : "f";
    else if (!answer.is_null()) check.answer = DumpJson(answer);
  }
  return checks;
}

StatusOr<Timestamp> Rehearsal::FindMoment(const Context& context) const {
  if (!options_.to.IsZero()) return options_.to;
  ASSIGN_OR_RETURN(const auto repository, work_.open(context, options_.place));
  ASSIGN_OR_RETURN(std::vector<backup::Manifest> all, repository->ListBackups(context));
  const std::string& cluster = options_.place.cluster.empty() ? work_.cluster_id : options_.place.cluster;
  const auto is_other = [&](const backup::Manifest& backup) { return backup.cluster_id != cluster; };
  if (!std::ranges::all_of(all, is_other)) std::erase_if(all, is_other);  // as the restore chooses
  for (auto backup = all.rbegin(); backup != all.rend(); ++backup)
    if (backup->table.empty() && (backup->database.empty() || backup->database == options_.database)) return backup->to;
  return NotFoundError("there is no backup of the cluster in " + options_.place.address.url);
}

void Rehearsal::DropLeftovers(const Context& context) const {
  const std::string names =
      "SELECT datname FROM pg_database WHERE starts_with(datname, '" + std::string(kRehearsalPrefix) + "')";
  const StatusOr<std::string> found = work_.query(context, "postgres", names);
  if (!found.ok()) return;  // the next one looks again
  for (size_t begin = 0; begin < found->size();) {
    const size_t end = std::min(found->find('\n', begin), found->size());
    const std::string name = found->substr(begin, end - begin);
    begin = end + 1;
    uint64_t job = 0;
    const char* const digits = name.data() + kRehearsalPrefix.size();
    const auto read = std::from_chars(digits, name.data() + name.size(), job);
    const bool is_ours = read.ec == std::errc() && read.ptr == name.data() + name.size();
    if (is_ours && !is_running_(context, job)) IgnoreError(Drop(context, name), "the next rehearsal drops it");
  }
}

Status Rehearsal::Drop(const Context& context, const std::string& database) const {
  return work_.query(context, "postgres", "DROP DATABASE IF EXISTS " + QuotedName(database) + " WITH (FORCE)").status();
}

// All of them, as the first answer that is wrong may explain the others.
Status Rehearsal::Ask(const Context& context, const std::string& database) const {
  std::string wrong;
  for (const RehearsalCheck& check : options_.checks) {
    const StatusOr<std::string> answer = work_.check(context, database, check.query);
    RETURN_IF_ERROR(context.Check());
    if (answer.ok() && *answer == check.answer) continue;
    wrong += (wrong.empty() ? "" : "; ") + Shown(check.query) + ": ";
    wrong += answer.ok() ? "\"" + Shown(*answer) + "\" instead of \"" + Shown(check.answer) + "\""
                         : Shown(std::string(answer.status().message()));
  }
  if (wrong.empty()) return OkStatus();
  return {Code::kFailedPrecondition, "55000", "unexpected query results: " + wrong};
}

StatusOr<RehearsalReport> Rehearsal::Run(const Context& context, const backup::Observer& observer) {
  if (!work_.query) return UnsupportedError("a rehearsal on a node without SQL");
  const runtime::Clock& clock = context.runtime().clock();
  const MonoTime started = clock.MonoNow();
  ASSIGN_OR_RETURN(const Timestamp to, FindMoment(context));
  DropLeftovers(context);
  const std::string scratch = std::string(kRehearsalPrefix) + std::to_string(job_);
  const backup::RestoreOptions restore{
      .place = options_.place, .to = to, .database = options_.database, .to_database = scratch};
  RehearsalReport report;
  ASSIGN_OR_RETURN(report.restored, work_.restore(context, restore, observer));
  observer({.phase = "asking " + std::to_string(options_.checks.size()) + " queries"});
  const Status answered = Ask(context, scratch);
  const Duration took = clock.MonoNow() - started;
  const Status dropped = Drop(context.Detached().WithTimeout(kDropTimeout), scratch);
  RETURN_IF_ERROR(answered);
  RETURN_IF_ERROR(dropped.Annotate("the rehearsal succeeded, but database " + scratch + " could not be dropped"));
  report.checks = options_.checks.size();
  report.duration_ns = took.count();
  return report;
}

}  // namespace orrery::backup_jobs
