// The comparison of the newest backup with the cluster's own rows as of that backup's time.
#include <algorithm>
#include <set>
#include <utility>

#include "audit/checks.h"

namespace orrery::audit {
namespace {

Proof ProofOfTotals(const backup::Manifest& manifest, const backup::TableTotals& stored,
                    const backup::TableTotals& own) {
  if (stored.rows == own.rows && stored.checksum == own.checksum) return {manifest.to.wall_ns};
  const std::string subject = "backup " + manifest.id + " has ";
  if (stored.rows == own.rows) return {.fault = subject + "other values than the table had at that time"};
  return {.fault = subject + std::to_string(stored.rows) + " rows, but the table had " + std::to_string(own.rows)};
}

}  // namespace

StatusOr<Checks::FoundBackup> Checks::FindNewestBackup(const backup::Place& given) {
  ASSIGN_OR_RETURN(const std::vector<std::string> recorded, backup::ReadRecordedBackups(context_, database()));
  FoundBackup newest;
  bool has_latest = recorded.empty();
  const auto search = [&](const backup::Place& place) -> Status {
    ASSIGN_OR_RETURN(auto repository, backup::Repository::Open(context_, place));
    ASSIGN_OR_RETURN(std::vector<backup::Manifest> all, repository->ListBackups(context_));
    std::erase_if(all, [&](const backup::Manifest& one) { return std::ranges::count(recorded, one.id) == 0; });
    has_latest = has_latest || std::ranges::count(all, recorded.back(), &backup::Manifest::id) > 0;
    // Frequent backups of a table must not keep those of the cluster from being checked.
    const auto rank = [](const backup::Manifest& one) { return std::pair(backup::IsOfWholeCluster(one), one.to); };
    const auto best = std::ranges::max_element(all, {}, rank);
    if (best != all.end() && (!newest.repository || rank(*best) > rank(newest.manifest)))
      newest = {std::move(repository), std::move(*best)};
    return OkStatus();
  };
  const auto report = [&](const std::string& url, const Status& status) {
    if (!status.ok()) AddToReport(url, ProofOfError(status));
  };
  if (!given.address.url.empty()) {
    const Status status = search(given);
    report(given.address.url,
           status.ok() && !newest.repository ? NotFoundError("this cluster has recorded no backup there") : status);
    return newest;
  }
  ASSIGN_OR_RETURN(const std::vector<Location> locations, sources_.locations(context_));
  for (const Location& location : locations) {
    const StatusOr<backup::Place> place = backup::ReadPlace(context_, location.url, location.passphrase_file);
    report(location.url, place.ok() ? search(*place) : place.status());
  }
  if (!has_latest) {  // it may be in a location that needs secrets, or an operator has deleted it
    (newest.repository || locations.empty() ? report_.notices : report_.obstacles)
        .push_back({"cluster", "the latest backup, " + recorded.back() + ", is in none of the known locations"});
  }
  return newest;
}

StatusOr<Timestamp> Checks::CompareBackup(const backup::Place& place, Timestamp not_before) {
  const size_t earlier_faults = report_.faults.size();
  ASSIGN_OR_RETURN(const FoundBackup found, FindNewestBackup(place));
  if (!found.repository && report_.faults.size() > earlier_faults) {  // a corrupt manifest concerns all tables
    ASSIGN_OR_RETURN(const Timestamp now, AwaitPresent(context_, database(), sources_.data.clock_offset_max));
    ASSIGN_OR_RETURN(const Tables all, backup::ListTables(context_, database(), now));
    for (const backup::StoredTable& table : all)
      RETURN_IF_ERROR(Record(table, &TableProofs::backup, {.fault = report_.faults.back().text}));
  }
  const backup::Manifest& manifest = found.manifest;
  if (!found.repository) report_.notices.push_back({"cluster", "no backup was compared"});
  if (!found.repository || manifest.to < not_before) return Timestamp();
  if (!backup::IsOfWholeCluster(manifest))
    report_.notices.push_back({"cluster", "backup " + manifest.id + " has only " + backup::ExtentName(manifest)});
  StatusOr<Tables> tables = backup::ListTables(context_, database(), manifest.to);
  if (tables.status().code() == Code::kOutOfRange) {
    report_.notices.push_back({"cluster", "backup " + manifest.id + " is older than the retained history"});
    return Timestamp();
  }
  RETURN_IF_ERROR(tables.status());
  std::erase_if(*tables, [&](const backup::StoredTable& table) {
    return std::ranges::none_of(manifest.spans, [&](const kv::Span& span) { return span.Overlaps(table.storage); });
  });
  ASSIGN_OR_RETURN(const bool was_read, CompareTotals(found, *std::move(tables)));
  return was_read && backup::IsOfWholeCluster(manifest) ? manifest.to : Timestamp();
}

// The cluster is read first, because its history expires. Returns whether the backup could be read.
StatusOr<bool> Checks::CompareTotals(const FoundBackup& found, Tables tables) {
  const backup::Manifest& manifest = found.manifest;
  Tables stored = tables;
  std::vector<Status> reads;
  for (backup::StoredTable& table : tables) {
    reads.push_back(backup::AddTotalsOfCluster(context_, database(), manifest.to, table,
                                               PaceOf("reading " + FullName(table.totals) + " as of the backup")));
  }
  // The rows of a table that has been dropped, truncated or rewritten may be erased without a trace.
  ASSIGN_OR_RETURN(const Timestamp now, AwaitPresent(context_, database(), sources_.data.clock_offset_max));
  ASSIGN_OR_RETURN(const Tables present, backup::ListTables(context_, database(), now));
  std::set<std::string_view> kept;
  for (const backup::StoredTable& table : present) kept.insert(table.row_prefix);
  Status read = backup::AddTotalsOfBackup(context_, *found.repository, manifest.id, stored,
                                          PaceOf("reading backup " + manifest.id));
  RETURN_IF_ERROR(context_.Check());
  if (!read.ok() && found.repository->FindBackup(context_, manifest.id).status().code() == Code::kNotFound)
    read = AbortedError("it was deleted meanwhile");
  else if (read.code() == Code::kNotFound) read = DataLossError(read.message());  // a parent
  const Proof unread = read.ok() ? Proof() : ProofOfError(read.Annotate("backup " + manifest.id));
  AddToReport("cluster", unread);
  State state{manifest.to, manifest.id};
  for (size_t i = 0; i < tables.size(); ++i) {
    const backup::TableTotals& own = tables[i].totals;
    const bool has_history = kept.contains(tables[i].row_prefix) && reads[i].code() != Code::kOutOfRange;
    Proof result = unread;
    if (read.ok() && !has_history) {
      result.obstacle = "its rows as of backup " + manifest.id + " are no longer retained";
      report_.notices.push_back({FullName(own), result.obstacle});
    } else if (read.ok()) {
      result = reads[i].ok() ? ProofOfTotals(manifest, stored[i].totals, own) : ProofOfError(reads[i]);
      result = WithoutResidentValues(tables[i].storage.start, std::move(result));
      AddToReport(FullName(own), result);
    }
    state.tables.push_back(has_history && reads[i].ok() ? own : stored[i].totals);
    RETURN_IF_ERROR(Record(tables[i], &TableProofs::backup, result));
  }
  if (read.ok()) report_.receipt.push_back(std::move(state));
  return read.ok();
}

}  // namespace orrery::audit
