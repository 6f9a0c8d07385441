#include "cli/faults/load_run.h"

#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cli/faults/interruptible.h"
#include "cli/faults/server_connection.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/json_dump.h"

namespace orrery::cli {
namespace {

constexpr const char* kTallyTitles = "per second    p50 ms    p95 ms    p99 ms    max ms  outcomes";

std::string TallyLine(const LoadTally& tally, double seconds) {
  const Latencies& l = tally.completed;
  return absl::StrFormat("%10.1f %9.2f %9.2f %9.2f %9.2f  %s", double(l.count()) / seconds, l.Percentile(50),
                         l.Percentile(95), l.Percentile(99), l.Percentile(100),
                         absl::StrJoin(tally.outcomes.rbegin(), tally.outcomes.rend(), ", ", absl::PairFormatter(" ")));
}

nlohmann::ordered_json TallyJson(const LoadTally& tally, double seconds) {
  const Latencies& l = tally.completed;
  return {
      {"completed", l.count()},
      {"per_second", double(l.count()) / seconds},
      {"latency_ms",
       {{"p50", l.Percentile(50)}, {"p95", l.Percentile(95)}, {"p99", l.Percentile(99)}, {"max", l.Percentile(100)}}},
      {"outcomes", tally.outcomes}};
}

class LoadRun {
 public:
  LoadRun(const runtime::Context& context, workload::Workload& workload, const WorkloadRunOptions& options)
      : context_(context),
        workload_(workload),
        options_(options),
        start_(NowOf(context)),
        end_(start_ + options.duration) {}

  WorkloadResult Run() {
    runtime::TaskGroup clients(context_, "client");
    for (uint32_t i = 0; i < options_.clients; ++i) clients.Spawn({}, [this, i](const auto&) { return RunClient(i); });
    absl::FPrintF(stderr, " elapsed %s\n", kTallyTitles);
    for (MonoTime last = start_; last < end_;) {
      const MonoTime next = std::min(end_, last + options_.progress_interval);
      if (!Pause(context_, next - NowOf(context_)).ok()) break;
      absl::FPrintF(stderr, "%6d s %s\n", (next - start_) / 1s, TallyLine(TakeRecent(), (next - last) / 1.0s));
      last = next;
    }
    IgnoreError(clients.Join(), "the clients count their own errors");
    result_.seconds = (NowOf(context_) - start_) / 1.0s;
    return std::move(result_);
  }

 private:
  LoadTally TakeRecent() {
    const runtime::MutexLock lock(mutex_);
    return std::exchange(recent_, {});
  }

  Status RunClient(uint32_t number) {
    constexpr Duration kTimeout = 30s;
    size_t server = number % options_.urls.size();
    auto connection = NewServerConnection({options_.urls[server]});
    workload::ClientOptions own = options_.client;
    own.home = int64_t(server) % own.homes;
    workload::Rng rng(options_.seed, "client", number);
    for (int64_t turn = number;; turn += options_.clients) {
      // With a rate, latency counts from the scheduled start, so that a stall shows in every transaction it delays.
      const MonoTime now = NowOf(context_);
      const MonoTime due = options_.rate == 0 ? now : start_ + Duration(1s) / options_.rate * turn;
      if (std::max(now, due) >= end_) return OkStatus();
      if (due > now) RETURN_IF_ERROR(Pause(context_, due - now));
      workload::Client client(context_.WithTimeout(kTimeout), *connection, rng, own);
      workload_.Transact(client);
      const checker::Operation operation = client.Finish();
      RETURN_IF_ERROR(context_.Check());
      Count(operation, client.status(), NowOf(context_) - due);
      if (client.status().code() != Code::kUnavailable) continue;
      server = (server + 1) % options_.urls.size();
      connection = NewServerConnection({options_.urls[server]});
      RETURN_IF_ERROR(Pause(context_, 100ms));
    }
  }

  void Count(const checker::Operation& operation, const Status& status, Duration latency) {
    const std::string outcome = !status.ok() ? "ERROR" : operation.ok() ? "SUCCESS" : operation.result;
    const runtime::MutexLock lock(mutex_);
    for (LoadTally* tally : {&recent_, &result_.total, &result_.transactions[operation.name]}) {
      ++tally->outcomes[outcome];
      if (status.ok()) tally->completed.Add(latency);
    }
    if (status.ok()) return;
    WorkloadResult::Error& error = result_.errors[std::string(status.sqlstate())];
    if (++error.count == 1) error.first_message = status.message();
  }

  const runtime::Context& context_;
  workload::Workload& workload_;
  const WorkloadRunOptions& options_;
  const MonoTime start_;
  const MonoTime end_;
  runtime::Mutex mutex_{"load_run"};
  LoadTally recent_ ABSL_GUARDED_BY(mutex_);
  WorkloadResult result_;  // guarded by mutex_ while clients run
};

}  // namespace

WorkloadResult RunLoad(const runtime::Context& context, workload::Workload& workload,
                       const WorkloadRunOptions& options) {
  return LoadRun(context, workload, options).Run();
}

std::string LoadText(const WorkloadResult& result) {
  std::string text = absl::StrFormat("%-17s %s\n", "transaction", kTallyTitles);
  for (const auto& [name, tally] : result.transactions) {
    absl::StrAppendFormat(&text, "%-17s %s\n", name, TallyLine(tally, result.seconds));
  }
  absl::StrAppendFormat(&text, "%-17s %s\n", "total", TallyLine(result.total, result.seconds));
  for (const auto& [sqlstate, error] : result.errors) {
    absl::StrAppendFormat(&text, "ERROR %s (%d): %s\n", sqlstate, error.count, error.first_message);
  }
  return text;
}

std::string LoadJson(const WorkloadResult& result) {
  nlohmann::ordered_json json = TallyJson(result.total, result.seconds);
  json["seconds"] = result.seconds;
  json["transactions"] = nlohmann::ordered_json::object();
  json["errors"] = nlohmann::ordered_json::object();
  for (const auto& [name, tally] : result.transactions) json["transactions"][name] = TallyJson(tally, result.seconds);
  for (const auto& [sqlstate, error] : result.errors) {
    json["errors"][sqlstate] = {{"count", error.count}, {"first_message", error.first_message}};
  }
  return DumpJson(json, 2) + "\n";
}

}  // namespace orrery::cli
