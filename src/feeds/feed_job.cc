#include "orrery/feeds/feed_job.h"

#include "absl/strings/str_cat.h"
#include "orrery/kv/client/protection.h"
#include "orrery/services/data_sources.h"

namespace orrery::feeds {
namespace {

// A resumed job numbers its parts again, so a release that changes their size or format must not skip any.
constexpr size_t kResolvedMessageBytes = 64;
constexpr Duration kFeedIntervalMax = 60s;  // bounds the versions of a key that are in memory
constexpr Duration kFeedChores = 10s;       // protection, checkpoints within an interval, idle resolved timestamps
constexpr Duration kFeedExportMargin = 50ms;
constexpr Duration kFeedProtectionMargin = 2min;
constexpr Duration kFeedSendTimeout = 60s;

std::string FeedProtection(uint64_t job) { return "change feed " + std::to_string(job); }

// Keeps the history that the feed needs until it would exceed its lag. False: it has not been protected throughout.
StatusOr<bool> RenewFeedProtection(const runtime::Context& context, kv::Database& database, uint64_t job,
                                   const FeedSpec& spec, Timestamp needed, const std::vector<DescriptorId>& tables) {
  const Duration left(needed.wall_ns + spec.lag_ns_max - database.Now().wall_ns);
  return kv::RenewProtection(context, database, FeedProtection(job), {needed.wall_ns - 1, 0},
                             left + kFeedProtectionMargin, tables);
}

}  // namespace

Status BeginFeedProtection(const runtime::Context& context, kv::Database& database, uint64_t job, Timestamp needed) {
  return kv::Protect(context, database, FeedProtection(job), {needed.wall_ns - 1, 0}, kFeedProtectionMargin).status();
}

Status EndFeedProtection(const runtime::Context& context, kv::Database& database, uint64_t job) {
  return kv::EndProtection(context, database, FeedProtection(job));
}

std::string DescribeFeed(const FeedSpec& spec, const ChangeReader::Tables& tables) {
  std::string names;
  for (const DescriptorId id : spec.tables) {
    if (tables.contains(id)) names += (names.empty() ? "" : ", ") + services::QualifiedName(*tables.at(id));
  }
  return names + " to " + ShownSinkUrl(spec.sink.url);
}

FeedJob::FeedJob(const FeedSources& sources, jobs::Job& job, const FeedSpec& spec, FeedSink& sink,
                 std::atomic<int64_t>& needed_ns)
    : sources_(sources),
      job_(job),
      context_(job.context()),
      spec_(spec),
      sink_(sink),
      needed_ns_(needed_ns),
      reader_(sources.database, sources.catalog, spec.tables, sink.scans()),
      progress_(job.record().progress) {}

Status FeedJob::Run() {
  RETURN_IF_ERROR(wire::Decode(job_.record().checkpoint, checkpoint_));
  needed_ns_ = checkpoint_.needed().wall_ns;
  for (;;) {
    Status status = Follow();
    if (status.ok()) return status;
    if (status.sqlstate() == kSinkIsAhead) {
      if (Status saved = StartOver(); !saved.ok()) status = std::move(saved);
    }
    RETURN_IF_ERROR(PauseAfter(status));
  }
}

// The consumer has rows of another history, so it gets a reset and a scan of each table. A former owner of the job
// finds the sink ahead too, but cannot save.
Status FeedJob::StartOver() {
  checkpoint_ = {.target = {sources_.database.Now().wall_ns, 0}};
  return Save();
}

Status FeedJob::PauseAfter(const Status& error) {
  RETURN_IF_ERROR(context_.Check());
  RETURN_IF_ERROR(CheckLag());
  return job_.AwaitRetry(error, backoff_);
}

void FeedJob::Report(const std::string& phase) {
  progress_.phase = phase;
  job_.SetProgress(progress_);
}

Status FeedJob::CheckLag() {
  if (fatal_.ok() && sources_.database.Now().wall_ns - needed_ns_ > spec_.lag_ns_max)
    fatal_ = AbortedError("the change feed is further behind than max_lag allows");
  return fatal_;
}

Status FeedJob::Follow() {
  RETURN_IF_ERROR(job_.Reload(context_));
  checkpoint_ = {};
  RETURN_IF_ERROR(wire::Decode(job_.record().checkpoint, checkpoint_));
  RETURN_IF_ERROR(sink_.CheckNothingAfter(context_.WithTimeout(kFeedSendTimeout),
                                          absl::StrCat(job_.record().id, "/", FeedTimestamp(checkpoint_.target), "~")));
  for (;;) {
    needed_ns_ = checkpoint_.needed().wall_ns;
    RETURN_IF_ERROR(job_.Pace());
    RETURN_IF_ERROR(CheckLag());
    if (Now() >= protect_at_) {
      // Partitions are named too, because they may be detached before their changes are read.
      std::vector<DescriptorId> tables;
      if (const auto read = reader_.TablesAt(context_, checkpoint_.needed()); read.ok()) {
        for (const auto& [id, table] : *read) tables.push_back(id);
      }
      ASSIGN_OR_RETURN(const bool has_held, RenewFeedProtection(context_, sources_.database, job_.record().id, spec_,
                                                                checkpoint_.needed(), tables));
      if (!has_held) return fatal_ = AbortedError("the history that the change feed needs may have been removed");
      protect_at_ = Now() + kFeedChores;
    }
    if (checkpoint_.resolved < checkpoint_.target) RETURN_IF_ERROR(Deliver());
    ASSIGN_OR_RETURN(const ChangeReader::Tables tables, reader_.TablesAt(context_, checkpoint_.target));
    if (tables.empty()) return OkStatus();
    job_.SetDescription(DescribeFeed(spec_, tables));
    RETURN_IF_ERROR(Advance());
  }
}

// The end of an interval is stored before any of it is sent, so that every owner of the job sends the same parts.
Status FeedJob::Advance() {
  const Timestamp from = checkpoint_.target;
  const auto newest = [&] {
    return sources_.database.Now().wall_ns - (sources_.clock_offset_max + kFeedExportMargin).count();
  };
  for (Duration early; (early = Duration(from.wall_ns + spec_.every_ns - newest())) > Duration(0);)
    RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(context_, early));
  const Timestamp limit{std::min(newest(), from.wall_ns + kFeedIntervalMax.count()), 0};
  ASSIGN_OR_RETURN(const ChangeReader::Tables tables, reader_.TablesAt(context_, from));
  kv::ResolveChangesRequest request{from, limit};
  for (const auto& [id, table] : tables) request.spans.push_back(RowsOf(*table));
  reader_.Resolve(context_, sources_.survey, std::move(request));
  ASSIGN_OR_RETURN(const Timestamp to, reader_.ChooseEnd(context_, from, limit));
  checkpoint_ = {from, to};
  return Save();
}

Status FeedJob::Save() {
  RETURN_IF_ERROR(sources_.database.RunTxn(
      context_, "change feed", [&](kv::Txn& txn) { return job_.Save(context_, txn, wire::Encode(checkpoint_)); }));
  save_at_ = Now() + kFeedChores;
  return job_.Reload(context_);
}

Status FeedJob::Deliver() {
  const Duration age(sources_.database.Now().wall_ns - checkpoint_.target.wall_ns);
  if (const Duration early = sources_.clock_offset_max + kFeedExportMargin - age; early > Duration(0))
    RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(context_, early));
  uint64_t part = 0;
  is_scanning_ = checkpoint_.resolved.IsZero();
  sink_.Clear();
  RETURN_IF_ERROR(reader_.Read(context_, checkpoint_.resolved, checkpoint_.target, [&](const RowChange& change) {
    if (sink_.bytes() >= (spec_.part_bytes != 0 ? spec_.part_bytes : kFeedPartBytes)) RETURN_IF_ERROR(SendPart(part++));
    const size_t before = sink_.bytes();
    RETURN_IF_ERROR(sink_.Add(change));
    const bool overflows = spec_.part_bytes != 0 && sink_.bytes() + kResolvedMessageBytes > spec_.part_bytes;
    if (overflows && before > 0 && sink_.Rewind(before)) {
      RETURN_IF_ERROR(SendPart(part++));
      RETURN_IF_ERROR(sink_.Add(change));
    }
    progress_.rows_done += part >= checkpoint_.parts && !(change.before.empty() && change.after.empty());
    return OkStatus();
  }));
  is_scanning_ = false;
  if (sink_.bytes() == 0 && Now() < resolve_at_ && backoff_.failures() == 0) return OkStatus();
  sink_.AddResolved(checkpoint_.target);
  resolve_at_ = Now() + kFeedChores;
  return SendPart(part);
}

Status FeedJob::SendPart(uint64_t part) {
  const std::string name =
      absl::StrCat(job_.record().id, "/", FeedTimestamp(checkpoint_.target), "-", absl::Dec(part, absl::kZeroPad9));
  while (part >= checkpoint_.parts) {
    RETURN_IF_ERROR(job_.Pace());
    RETURN_IF_ERROR(CheckLag());  // after the read: beyond the limit, rows may have been erased
    const Status sent = sources_.database.Now() < job_.lease_end()
                            ? sink_.Send(context_.WithTimeout(kFeedSendTimeout), name)
                            : UnavailableError("the job's lease has expired");
    if (sent.sqlstate() == kSinkIsAhead && !checkpoint_.resolved.IsZero()) return sent;
    if (!sent.ok()) {
      RETURN_IF_ERROR(PauseAfter(sent));
      continue;
    }
    backoff_.Reset();
    checkpoint_.parts = part + 1;
    progress_.bytes_done += sink_.bytes();
    Report(is_scanning_ ? "scanning" : "following");
    if (Now() >= save_at_) RETURN_IF_ERROR(Save());
  }
  sink_.Clear();
  return OkStatus();
}

}  // namespace orrery::feeds
