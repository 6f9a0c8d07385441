#include "backup/unfinished.h"

#include <algorithm>
#include <map>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/client/held_protection.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr Duration kClocksDiffer = 30s;  // as in kv/client/protection.cc

template <class Work>
std::string HeaderKey(std::string_view id) {
  return kv::ClusterKey(Work::kRecords) + std::string(id);
}
std::string PortionsPrefix(std::string_view id) { return kv::ClusterKey(kFinishedPortions) + std::string(id) + "/"; }

template <class Record>
StatusOr<std::optional<Record>> Parsed(const kv::Batch& read, size_t position) {
  const auto& value = std::get<kv::GetResponse>(read.responses[position]).value;
  if (!value) return std::optional<Record>();
  Record record;
  RETURN_IF_ERROR(wire::Decode(*value, record).Annotate("record of an unfinished backup or restore"));
  return std::optional<Record>(std::move(record));
}

template <class Record>
StatusOr<std::vector<Record>> ReadAll(const Context& context, kv::Database& database, const std::string& prefix) {
  std::vector<Record> out;
  std::optional<kv::Span> rest = kv::Span{prefix, ordered::PrefixEnd(prefix)};
  while (rest) {
    kv::Batch read;
    read.Scan(*rest);
    read.max_bytes = 1 << 20;
    RETURN_IF_ERROR(database.Read(context, read));
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    for (auto record = page.rows.Begin(); record.Next();) {
      out.emplace_back();
      RETURN_IF_ERROR(wire::Decode(record.value(), out.back()).Annotate("record of an unfinished backup or restore"));
    }
    rest = page.resume;
  }
  return out;
}

// How long the owner's protection still lasts; zero: there is none.
Duration LeftOf(const kv::Protections& protections, std::string_view owner, Timestamp now) {
  const auto own = std::ranges::find(protections.all, owner, &kv::Protection::owner);
  return own == protections.all.end() ? Duration(0) : std::max(Duration(0), Duration(own->until_wall_ns - now.wall_ns));
}

template <class Work>
Status CheckOwner(const Context& context, kv::Txn& txn, const Work& work) {
  kv::Batch read;
  read.Get(HeaderKey<Work>(work.id()), kv::LockStrength::kExclusive);
  RETURN_IF_ERROR(txn.Run(context, read));
  ASSIGN_OR_RETURN(const auto header, Parsed<Work>(read, 0));
  return header && header->owner == work.owner ? OkStatus() : AbortedError("another node has resumed it");
}

}  // namespace

Status NotePortion(const Context& context, kv::Database& database, std::string_view id,
                   const FinishedPortion& portion) {
  // R17: range 1 must not store the keys of a strict table, so a successor repeats such a portion.
  const auto is_resident = [](const kv::Span& span) {
    return kv::ResidenceOfData(span.start) || kv::ResidenceOfData(span.end);
  };
  if (portion.spans.empty() || std::ranges::any_of(portion.spans, is_resident) ||
      std::ranges::any_of(portion.objects, is_resident, &DataObject::span))
    return OkStatus();
  constexpr int kSendsMax = 5;  // the write is idempotent
  for (int sends = 1;; ++sends) {
    const Status status = database.RunTxn(context, "backup goes on", [&](kv::Txn& txn) {
      kv::Batch write;
      write.Put(PortionsPrefix(id) + portion.spans.front().start, wire::Encode(portion));
      return txn.Run(context, write);
    });
    if (status.code() != Code::kAmbiguous || sends == kSendsMax) return status;
  }
}

StatusOr<std::vector<FinishedPortion>> ReadPortions(const Context& context, kv::Database& database,
                                                    std::string_view id) {
  return ReadAll<FinishedPortion>(context, database, PortionsPrefix(id));
}

std::vector<FinishedPortion> WithoutOverlaps(std::vector<FinishedPortion> portions) {
  std::map<std::string, std::string> starts_by_end;
  const auto is_taken = [&](const kv::Span& span) {
    const auto next = starts_by_end.upper_bound(span.start);
    return next != starts_by_end.end() && next->second < span.end;
  };
  std::vector<FinishedPortion> kept;
  for (FinishedPortion& portion : portions) {
    if (std::ranges::any_of(portion.spans, is_taken)) continue;
    for (const kv::Span& span : portion.spans) starts_by_end[span.end] = span.start;
    kept.push_back(std::move(portion));
  }
  return kept;
}

template <class Work>
Status NoteBegun(const Context& context, kv::Database& database, const Work& work) {
  return database.RunTxn(context, "work begun", [&](kv::Txn& txn) {
    kv::Batch write;
    write.Put(HeaderKey<Work>(work.id()), wire::Encode(work));
    return txn.Run(context, write);
  });
}

template <class Work>
StatusOr<std::vector<Work>> ListUnfinished(const Context& context, kv::Database& database) {
  return ReadAll<Work>(context, database, kv::ClusterKey(Work::kRecords));
}

template <class Work>
StatusOr<bool> TakeOver(const Context& context, kv::Database& database, const Work& work, std::string_view new_owner,
                        Duration silence) {
  bool is_ours = false;
  RETURN_IF_ERROR(database.RunTxn(context, "work goes on", [&](kv::Txn& txn) -> Status {
    is_ours = false;
    const std::string header_key = HeaderKey<Work>(work.id());
    const std::string protections_key = kv::ClusterKey(kv::kProtections);
    kv::Batch read;
    read.Get(protections_key, kv::LockStrength::kExclusive);
    read.Get(header_key, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, read));
    ASSIGN_OR_RETURN(auto protections, Parsed<kv::Protections>(read, 0));
    ASSIGN_OR_RETURN(auto header, Parsed<Work>(read, 1));
    if (!protections || !header || header->owner != work.owner) return OkStatus();
    const Timestamp now = database.Now();
    const Duration left = LeftOf(*protections, work.owner, now);
    if (left <= kClocksDiffer || left > Work::kKeptFor - silence) return OkStatus();  // lapsed, or the owner lives
    const auto own = std::ranges::find(protections->all, work.owner, &kv::Protection::owner);
    own->owner = header->owner = new_owner;
    own->until_wall_ns = now.wall_ns + Work::kKeptFor.count();
    kv::Batch write;
    write.Put(protections_key, wire::Encode(*protections));
    write.Put(header_key, wire::Encode(*header));
    RETURN_IF_ERROR(txn.Run(context, write));
    is_ours = true;
    return OkStatus();
  }));
  return is_ours;
}

template <class Work>
StatusOr<bool> GiveUp(const Context& context, kv::Database& database, std::string_view id, std::string_view owner) {
  bool was_ours = false;
  RETURN_IF_ERROR(database.RunTxn(context, "work given up", [&](kv::Txn& txn) -> Status {
    kv::Batch read;
    read.Get(HeaderKey<Work>(id), kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, read));
    ASSIGN_OR_RETURN(auto header, Parsed<Work>(read, 0));
    was_ours = header && header->owner == owner;
    if (!was_ours) return OkStatus();
    header->owner.clear();
    kv::Batch write;
    write.Put(HeaderKey<Work>(id), wire::Encode(*header));
    return txn.Run(context, write);
  }));
  return was_ours;
}

template <class Work>
StatusOr<bool> IsSilent(const Context& context, kv::Database& database, const Work& work, Duration silence) {
  if (work.owner.empty()) return true;
  kv::Batch read;
  read.Get(kv::ClusterKey(kv::kProtections));
  RETURN_IF_ERROR(database.Read(context, read));
  ASSIGN_OR_RETURN(const auto protections, Parsed<kv::Protections>(read, 0));
  return !protections || LeftOf(*protections, work.owner, database.Now()) <= Work::kKeptFor - silence;
}

template <class Work>
StatusOr<bool> IsAbandoned(const Context& context, kv::Database& database, const Work& work) {
  return IsSilent(context, database, work, Work::kKeptFor);
}

template <class Work>
Status Forget(const Context& context, kv::Database& database, std::string_view id) {
  ASSIGN_OR_RETURN(const std::vector<FinishedPortion> portions, ReadPortions(context, database, id));
  return database.RunTxn(context, "work ended", [&](kv::Txn& txn) {
    kv::Batch write;
    write.Delete(HeaderKey<Work>(id));
    for (const FinishedPortion& portion : portions) write.Delete(PortionsPrefix(id) + portion.spans.front().start);
    return txn.Run(context, write);
  });
}

template <class Work>
Status RewriteWith(const Context& context, kv::Txn& txn, const Work& work) {
  RETURN_IF_ERROR(CheckOwner(context, txn, work));
  kv::Batch write;
  write.Put(HeaderKey<Work>(work.id()), wire::Encode(work));
  return txn.Run(context, write);
}

template <class Work>
Status ForgetWith(const Context& context, kv::Txn& txn, const Work& work) {
  RETURN_IF_ERROR(CheckOwner(context, txn, work));
  kv::Batch read;
  const std::string portions = PortionsPrefix(work.id());
  read.Scan({portions, ordered::PrefixEnd(portions)});
  RETURN_IF_ERROR(txn.Run(context, read));
  kv::Batch write;
  write.Delete(HeaderKey<Work>(work.id()));
  for (auto row = std::get<kv::ScanResponse>(read.responses[0]).rows.Begin(); row.Next();) write.Delete(row.key());
  return txn.Run(context, write);
}

// NOLINTBEGIN(bugprone-macro-parentheses): a type takes none
#define ORRERY_UNFINISHED(Work)                                                                             \
  template Status NoteBegun(const Context&, kv::Database&, const Work&);                                    \
  template StatusOr<std::vector<Work>> ListUnfinished(const Context&, kv::Database&);                       \
  template StatusOr<bool> TakeOver(const Context&, kv::Database&, const Work&, std::string_view, Duration); \
  template StatusOr<bool> GiveUp<Work>(const Context&, kv::Database&, std::string_view, std::string_view);  \
  template StatusOr<bool> IsSilent(const Context&, kv::Database&, const Work&, Duration);                   \
  template StatusOr<bool> IsAbandoned(const Context&, kv::Database&, const Work&);                          \
  template Status Forget<Work>(const Context&, kv::Database&, std::string_view);                            \
  template Status RewriteWith(const Context&, kv::Txn&, const Work&);                                       \
  template Status ForgetWith(const Context&, kv::Txn&, const Work&)
// NOLINTEND(bugprone-macro-parentheses)

ORRERY_UNFINISHED(UnfinishedBackup);
ORRERY_UNFINISHED(UnfinishedRestore);

}  // namespace orrery::backup
