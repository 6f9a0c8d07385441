#include "cli/faults/traffic.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "cli/faults/interruptible.h"
#include "orrery/base/ignore_error.h"

namespace orrery::cli {
namespace {

constexpr Duration kAdministrationTimeout = 120s;
constexpr uint32_t kTeamSizeMin = 5;
constexpr uint32_t kBurstTransactions = 3;

}  // namespace

Traffic::Traffic(const runtime::Context& context, std::vector<Endpoint> endpoints, TrafficOptions options,
                 checker::History& history)
    : context_(context),
      endpoints_(std::move(endpoints)),
      options_(options),
      history_(history),
      clients_(context, "client") {}

Status Traffic::Install() {
  for (uint32_t i = 0; i < history_.workloads.size(); ++i) {
    checker::WorkloadRecord& record = history_.workloads[i];
    const workload::WorkloadType& type = *workload::FindWorkloadType(record.name);
    if (type.needs_redis && endpoints_[0].redis_address.empty()) {
      record.not_run = "requires the Redis ports of the suite's own cluster";
      continue;
    }
    Instance instance{i, absl::StrReplaceAll("suite_" + record.name + "_" + NameOf(record.isolation), {{"-", "_"}}),
                      type.create({})};
    const Status status = WithClient(context_.WithTimeout(kAdministrationTimeout), endpoints_[0], instance.schema,
                                     [&](workload::Client& client) { workload::Install(*instance.workload, client); });
    if (status.sqlstate() == "0A000") {
      record.not_run = "0A000 " + std::string(status.message());
      RETURN_IF_ERROR(QueryOnce(context_, endpoints_[0], "DROP SCHEMA " + instance.schema + " CASCADE").status());
      continue;
    }
    RETURN_IF_ERROR(status.Annotate("creating the tables of " + record.name));
    instances_.push_back(std::move(instance));
  }
  if (!instances_.empty()) return OkStatus();
  return FailedPreconditionError("could not run " + history_.workloads[0].name + ": " + history_.workloads[0].not_run);
}

void Traffic::Start() {
  start_ = NowOf(context_);
  const uint32_t teams = std::max<uint32_t>(1, options_.clients / std::max<size_t>(kTeamSizeMin, endpoints_.size()));
  for (uint32_t number = 0; number < options_.clients; ++number) {
    clients_.Spawn({}, [this, number, teams](const runtime::Context& pacing) {
      RunClient(pacing, number, teams);
      return OkStatus();
    });
  }
}

void Traffic::Stop() {
  clients_.Cancel();
  IgnoreError(clients_.Join(), "the tasks were cancelled");
}

Duration Traffic::Elapsed() const { return NowOf(context_) - start_; }

void Traffic::Announce(const std::string& text) const {
  absl::FPrintF(stderr, "%5d s %8d committed  %s\n", Elapsed() / 1s, committed(), text);
}

Traffic::Process Traffic::NewProcess(uint32_t number) const {
  const auto endpoint = uint32_t(number % endpoints_.size());
  return {number, endpoint, NewServerConnection(endpoints_[endpoint]), workload::Rng(history_.seed, "client", number)};
}

void Traffic::RunClient(const runtime::Context& pacing, uint32_t number, uint32_t teams) {
  Process process = NewProcess(number);
  // Patient clients see a transaction through a failover. The others keep up the load on the available ranges.
  const Duration timeout = number / endpoints_.size() % 3 == number % endpoints_.size() % 3 ? 8s : 1s;
  const uint32_t team = number * teams / options_.clients;
  const Duration period = Duration(1s) * options_.clients * kBurstTransactions / options_.rate;
  const Duration phase = period * team / teams;
  for (;;) {
    const int64_t round = (Elapsed() - phase + period) / period;
    if (!Pause(pacing, phase + period * round - Elapsed()).ok() || pacing.cancelled()) return;
    const Instance& instance = instances_[(round * teams + team) % instances_.size()];
    for (uint32_t i = 0; i < kBurstTransactions && !pacing.cancelled(); ++i) {
      if (Perform(process, instance, timeout, workload::Exercise).code() == Code::kUnavailable) break;
    }
  }
}

Status Traffic::Perform(Process& process, const Instance& instance, Duration timeout, Body body) {
  const Duration invoked = Elapsed();
  workload::Client client(
      context_.WithTimeout(timeout), *process.connection, process.rng,
      {instance.schema, history_.workloads[instance.index].isolation, endpoints_[process.endpoint].redis_address});
  client.Name("connect");
  if (client.ok()) body(*instance.workload, client);
  checker::Operation operation = client.Finish();
  operation.workload = instance.index;
  operation.process = process.number;
  operation.node = process.endpoint + 1;
  operation.invoked = invoked.count();
  operation.completed = Elapsed().count();
  committed_ += operation.ok();
  const runtime::MutexLock lock(mutex_);
  history_.operations.push_back(std::move(operation));
  return client.status();
}

Status Traffic::Audit() {
  constexpr int kAttemptsMax = 5;
  runtime::TaskGroup auditors(context_, "audit");
  for (uint32_t i = 0; i < endpoints_.size(); ++i) {
    auditors.Spawn({}, [this, i](const runtime::Context& context) -> Status {
      Process process = NewProcess(options_.clients + i);
      for (const Instance& instance : instances_) {
        for (int attempt = 1;; ++attempt) {
          const Status status = Perform(process, instance, kAdministrationTimeout + Elapsed() / 10, workload::Audit);
          if (status.ok()) break;
          if (attempt == kAttemptsMax) return status.Annotate("reading the final state of " + instance.schema);
          RETURN_IF_ERROR(Pause(context, 1s));
        }
      }
      return OkStatus();
    });
  }
  return auditors.Join();
}

}  // namespace orrery::cli
