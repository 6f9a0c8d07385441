#include "replication/standby/standby_job.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "orrery/services/cluster_records.h"
#include "replication/standby/standby_duties.h"

namespace orrery::replication {

Status StandbyJob::Run() {
  using enum StandbyRequest::Kind;
  constexpr Duration kInterval = 250ms, kProtectEvery = 3s;
  kv::Database& database = sources_.database;
  runtime::Runtime& runtime = context_.runtime();
  ASSIGN_OR_RETURN(initial_, StandbySource::Local(context_, sources_).ReadCatalog({}, database.Now()));
  RETURN_IF_ERROR(addressed_.Apply(initial_));
  if (!record_.position.IsZero()) initial_.clear();
  for (auto& [key, value] : initial_) value.reset();
  for (MonoTime protect_at;;) {
    RETURN_IF_ERROR(job_.Pace());
    const MonoTime start = runtime.clock().MonoNow();
    const bool protects = start >= protect_at;
    if (protects) protect_at = start + kProtectEvery;
    ASSIGN_OR_RETURN(
        const StandbyResponse now,
        primary_.Ask({protects ? kProtect : kTime, record_.position.IsZero() ? record_.target : record_.position}));
    if (now.cluster_version > sources_.version.active())
      return FailedPreconditionError("the primary has a higher cluster version: upgrade the standby");
    ASSIGN_OR_RETURN(const uint64_t last_id, LastDescriptorId(context_, database));
    if (last_id < now.last_id)
      RETURN_IF_ERROR(database.AllocateIds(context_, kv::kNextDescriptorId, now.last_id - last_id).status());
    // Bounds the transaction. A cold table is an obstacle only while it is one, so its time may be skipped.
    const Timestamp step =
        record_.position.IsZero() ? now.readable : Timestamp{record_.position.wall_ns + Duration(30s).count(), 0};
    const Timestamp to = record_.target.IsZero() ? std::min(now.readable, step) : record_.target;
    Status status = to > record_.position ? Advance(to) : OkStatus();
    if (status.code() == Code::kUnimplemented && record_.target.IsZero()) status = Advance(now.readable);
    RETURN_IF_ERROR(status);
    if (to == now.readable) RETURN_IF_ERROR(runtime.scheduler().SleepUntil(context_, start + kInterval));
  }
}

Status StandbyJob::Advance(Timestamp to) {
  ASSIGN_OR_RETURN(sql::CopiedRecords catalog, primary_.ReadCatalog(record_.position, to));
  catalog.insert(initial_.begin(), initial_.end());
  AddressedSpans after = addressed_;
  RETURN_IF_ERROR(after.Apply(catalog));
  const std::vector<kv::Span> before = addressed_.Sorted();
  std::vector<kv::Span> kept, added;
  for (const kv::Span& span : after.Sorted()) {
    if (!std::ranges::binary_search(before, span.start, {}, &kv::Span::start)) added.push_back(span);
    else if (!kept.empty() && kept.back().end == span.start) kept.back().end = span.end;
    else kept.push_back(span);
  }
  if (!added.empty()) RETURN_IF_ERROR(CopyAhead(to, std::move(added)));
  const StandbyRecord next{record_.role, record_.own, record_.peer, record_.connection, record_.job, to};
  ASSIGN_OR_RETURN(const StandbyResponse duties, primary_.Ask({StandbyRequest::Kind::kDuties, {}, to}));
  progress_.phase = "following";
  RETURN_IF_ERROR(sql::StandbyCatalog(context_, sources_.catalog).Apply(catalog, [&](kv::Txn& txn) {
    RETURN_IF_ERROR(primary_.Read(kept, record_.position, to,
                                  [&](sql::CopiedRecords& page, const std::string&) { return Write(txn, page); }));
    kv::Batch write;
    write.Put(kv::ClusterKey(kDutiesRecord), duties.duties);
    RETURN_IF_ERROR(txn.Run(context_, write));
    return Save(txn, next);
  }));
  job_.SetProgress(progress_);
  record_ = next;
  addressed_ = std::move(after);
  initial_.clear();
  return OkStatus();
}

// No statement can address these spans yet, so each page commits by itself.
Status StandbyJob::CopyAhead(Timestamp to, std::vector<kv::Span> spans) {
  StandbyRecord next = record_;
  next.target = to;
  next.copying = spans;
  SkipTo(spans, record_.copied_to);
  progress_.phase = "copying";
  return primary_.Read(std::move(spans), {}, to, [&](sql::CopiedRecords& page, const std::string& resume) {
    if (page.empty()) return OkStatus();
    next.copied_to = resume.empty() ? kv::kMaxKey : resume;
    RETURN_IF_ERROR(sources_.database.RunTxn(context_, "standby", [&](kv::Txn& txn) {
      RETURN_IF_ERROR(Write(txn, page));
      return Save(txn, next);
    }));
    record_ = next;
    job_.SetProgress(progress_);
    return job_.Pace();
  });
}

Status StandbyJob::Write(kv::Txn& txn, const sql::CopiedRecords& page) {
  kv::Batch write;
  for (const auto& [key, value] : page) {
    value ? write.PutEntry(key, *value) : write.DeleteEntry(key);
    progress_.bytes_done += key.size() + (value ? value->size() : 0);
  }
  return page.empty() ? OkStatus() : txn.Run(context_, write);
}

Status StandbyJob::Save(kv::Txn& txn, const StandbyRecord& next) const {
  kv::Batch write;
  write.ConditionalPut(kv::ClusterKey(kStandbyRecord), wire::Encode(next), wire::Encode(record_));
  return txn.Run(context_, write);
}

}  // namespace orrery::replication
