#include "orrery/feeds/change_feeds.h"

#include <nlohmann/json.hpp>

#include "orrery/services/cluster_records.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::feeds {
namespace {

using runtime::Context;

constexpr ptrdiff_t kFeedsMax = 12;  // each polls on its own

bool IsRunningFeed(const jobs::Record& record) {
  return record.kind == kFeedJobs && record.state == jobs::State::kRunning && record.request != jobs::Request::kCancel;
}

StatusOr<FeedSpec> ParseFeedSpec(const nlohmann::json& arguments) {
  for (const auto& argument : arguments.items()) {
    if (argument.value().is_null())
      return Status(Code::kInvalidArgument, "22004", "\"" + argument.key() + "\" must not be null");
  }
  FeedSpec spec{.sink = {arguments.value("sink", ""), arguments.value("secret_file", "")}};
  for (const nlohmann::json& table : arguments.at("tables")) {
    if (table.is_null()) return Status(Code::kInvalidArgument, "22004", "\"tables\" must not contain nulls");
    spec.tables.emplace_back(table.get<uint64_t>());
  }
  if (spec.tables.empty()) return InvalidArgumentError("a change feed needs at least one table");
  const std::chrono::microseconds every(arguments.value("every", int64_t{1s / 1us}));
  const std::chrono::microseconds lag(arguments.value("max_lag", int64_t{24h / 1us}));
  if (every < 100ms || every > 30s) return InvalidArgumentError("\"every\" must be between 100 ms and 30 seconds");
  if (lag < 2 * every + 2s || lag > 30 * 24h)
    return InvalidArgumentError(
        "\"max_lag\" must be at least 2 seconds more than twice \"every\", and at most 30 days");
  spec.part_bytes = uint64_t(arguments.value("part_bytes", int64_t{kFeedPartBytes}));
  if (spec.part_bytes < 1024 || spec.part_bytes > 16 * kFeedPartBytes)
    return InvalidArgumentError("\"part_bytes\" must be between 1024 and 16777216");
  spec.every_ns = every / 1ns;
  spec.lag_ns_max = lag / 1ns;
  return spec;
}

}  // namespace

ChangeFeeds::ChangeFeeds(const services::DataSources& sources, observability::Registry& metrics, WebhookPost post)
    : sources_{sources.database, sources.catalog, sources.clock_offset_max, sources.survey},
      registry_(sources.jobs),
      log_(sources.log),
      version_(sources.version),
      post_(std::move(post)),
      update_conditions_(sources.update_conditions) {
  registry_.SetResumer(std::string(kFeedJobs),
                       [this](const Context& context, jobs::Job& job) { Resume(context, job); });
  const auto lags = [this] {
    std::vector<observability::Sample> samples;
    const runtime::MutexLock lock(mutex_);
    for (const Owned& feed : owned_) {
      const double lag = double(sources_.database.Now().wall_ns - feed.needed_ns) / 1e9;
      if (feed.needed_ns != 0) samples.push_back({{{"feed", std::to_string(feed.job)}}, lag});
    }
    return samples;
  };
  metrics.AddCallbackFamily("orrery_feed_lag_seconds", "Age of the checkpoint of each change feed that this node runs.",
                            observability::FamilyKind::kGauge, lags);
}

// Also checks the tables.
StatusOr<std::string> ChangeFeeds::Describe(const Context& context, const FeedSpec& spec, Timestamp start) {
  ChangeReader reader(sources_.database, sources_.catalog, spec.tables, ChangeReader::Scans::kSkipped);
  ASSIGN_OR_RETURN(const ChangeReader::Tables tables, reader.TablesAt(context, start));
  for (const DescriptorId id : spec.tables) {
    const sql::Table* const table = tables.contains(id) ? tables.at(id).get() : nullptr;
    if (table == nullptr || table->descriptor.kind != sql::RelationKind::kTable) {
      const std::string name = table != nullptr ? "\"" + table->name() + "\"" : "relation " + ToString(id);
      return Status(Code::kInvalidArgument, "42809", name + " is not a committed, permanent user table");
    }
    if (spec.sink.url.starts_with("redis:") && !table->has_primary_key())
      return Status(Code::kFailedPrecondition, "55000", "table \"" + table->name() + "\" has no primary key");
  }
  return DescribeFeed(spec, tables);
}

StatusOr<std::string> ChangeFeeds::Create(const Context& context, std::string_view arguments) {
  if (!version_.IsActive(kv::Feature::kChangeFeeds))
    return UnsupportedError("a change feed before the upgrade is finalized");
  const auto json = nlohmann::json::parse(arguments, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return InvalidArgumentError("the arguments are not valid text");
  ASSIGN_OR_RETURN(FeedSpec spec, ParseFeedSpec(json));
  // An older node could adopt the job, and would divide its parts differently.
  if (!version_.IsActive(kv::Feature::kFeedPartBytes) && std::exchange(spec.part_bytes, 0) != kFeedPartBytes)
    return UnsupportedError("\"part_bytes\" before the upgrade is finalized");
  ASSIGN_OR_RETURN(const auto sink, OpenFeedSink(context.runtime(), spec.sink, post_));
  RETURN_IF_ERROR(sink->Probe(context.WithTimeout(10s)).Annotate("the sink"));
  ASSIGN_OR_RETURN(const std::vector<jobs::Record> others, registry_.List(context));
  if (std::ranges::count_if(others, IsRunningFeed) >= kFeedsMax) {
    return ResourceExhaustedError("the cluster already runs " + std::to_string(kFeedsMax) + " change feeds")
        .WithHint("One feed can follow many tables.");
  }
  jobs::Record record{.kind = std::string(kFeedJobs), .payload = wire::Encode(spec)};
  kv::Database& database = sources_.database;
  const Timestamp checked = database.Now();
  ASSIGN_OR_RETURN(record.description, Describe(context, spec, checked));
  RETURN_IF_ERROR(registry_.Reserve(context, record));
  RETURN_IF_ERROR(BeginFeedProtection(context, database, record.id, checked));
  const Timestamp start = database.Now();  // whatever is dropped after this is kept
  record.checkpoint = wire::Encode(FeedCheckpoint{json.value("initial_scan", true) ? Timestamp() : start, start});
  RETURN_IF_ERROR(
      database.RunTxn(context, "create job", [&](kv::Txn& txn) { return registry_.Create(context, txn, record); }));
  registry_.Launch(record);
  log_.Event("a change feed was created", {{"job", record.id}, {"feed", record.description}});
  return std::to_string(record.id);
}

Status ChangeFeeds::Run(jobs::Job& job) {
  FeedSpec spec;
  RETURN_IF_ERROR(wire::Decode(job.record().payload, spec));
  spec.sink.feed = std::to_string(job.record().started_wall_ns) + "-" + std::to_string(job.record().id);
  ASSIGN_OR_RETURN(const auto sink, OpenFeedSink(job.context().runtime(), spec.sink, post_));
  std::list<Owned>::iterator own;
  {
    const runtime::MutexLock lock(mutex_);
    own = owned_.emplace(owned_.end());
    own->job = job.record().id;
  }
  Status status = FeedJob(sources_, job, spec, *sink, own->needed_ns).Run();
  const runtime::MutexLock lock(mutex_);
  owned_.erase(own);
  return status;
}

void ChangeFeeds::Resume(const Context& context, jobs::Job& job) {
  using jobs::State;
  const Status status = Run(job);
  const uint64_t id = job.record().id;
  const std::optional<jobs::Job::Outcome> outcome = job.OutcomeOf(context, status);
  if (!outcome) return;
  const State state = outcome->state;
  if (state == State::kFailed && !RecordFailure(context, id).ok()) return;
  if (!job.Conclude(context, {state, outcome->error, job.record().checkpoint})) return;
  // A protection that is not ended lapses.
  while (!EndFeedProtection(context, sources_.database, id).ok()) {
    if (!context.runtime().scheduler().SleepFor(context, 1s).ok()) break;
  }
  if (state == State::kFailed) log_.Error("a change feed failed", {{"job", id}, {"cause", status}});
  else log_.Event("a change feed ended", {{"job", id}});
}

Status ChangeFeeds::RecordFailure(const Context& context, uint64_t job) {
  const FailedFeed failure{job};
  RETURN_IF_ERROR(services::PutClusterRecord(context, sources_.database, failure.name(), failure));
  update_conditions_();
  return OkStatus();
}

StatusOr<bool> ChangeFeeds::DismissFailure(const Context& context, std::string_view arguments) {
  auto json = nlohmann::json::parse(arguments, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object() || !json["job"].is_number_unsigned()) return false;
  const std::string name = FailedFeed{json["job"].get<uint64_t>()}.name();
  ASSIGN_OR_RETURN(const FailedFeed failure, services::ReadClusterRecord<FailedFeed>(context, sources_.database, name));
  if (failure.job == 0) return false;
  const Status cancelled =
      registry_.Control(context, failure.job, jobs::Request::kCancel).status();  // if it still runs
  if (cancelled.code() != Code::kNotFound) RETURN_IF_ERROR(cancelled);
  RETURN_IF_ERROR(services::PutClusterRecord(context, sources_.database, name, FailedFeed()));
  log_.Event("the failure of a change feed was dismissed", {{"job", failure.job}});
  update_conditions_();
  return true;
}

Status ChangeFeeds::CancelStalled(const Context& context, Duration lag_max) {
  ASSIGN_OR_RETURN(const std::vector<jobs::Record> records, registry_.List(context));
  for (const jobs::Record& record : records) {
    FeedCheckpoint checkpoint;
    if (!IsRunningFeed(record) || !wire::Decode(record.checkpoint, checkpoint).ok()) continue;
    if (Duration(sources_.database.Now().wall_ns - checkpoint.needed().wall_ns) < lag_max) continue;
    RETURN_IF_ERROR(RecordFailure(context, record.id));
    RETURN_IF_ERROR(registry_.Control(context, record.id, jobs::Request::kCancel).status());
    log_.Error("a stalled change feed was cancelled to free disk space", {{"job", record.id}});
  }
  return OkStatus();
}

}  // namespace orrery::feeds
