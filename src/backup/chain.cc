#include "backup/chain.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "orrery/backup/objects.h"

namespace orrery::backup {
namespace {

const StoredManifest* Find(const StoredManifests& backups, std::string_view id) {
  const auto found = std::ranges::find_if(backups, [&](const StoredManifest& b) { return b.manifest.id == id; });
  return found == backups.end() ? nullptr : &*found;
}

BackupPart PartIn(const Manifest& manifest) { return {manifest.database, manifest.schema, manifest.table}; }

bool ContainsPart(const BackupPart& outer, const BackupPart& inner) {
  if (outer.database.empty()) return true;
  if (outer.database != inner.database) return false;
  return outer.table.empty() || (outer.schema == inner.schema && outer.table == inner.table);
}

Status NewerDataError(const Manifest& end, const Manifest& newer, const std::string& obstacle) {
  constexpr int64_t kMicrosecondNs = 1000;  // --to would round a finer time, perhaps into the gap
  const std::string reached = ShownTime({end.to.wall_ns / kMicrosecondNs * kMicrosecondNs, 0});
  return Status(Code::kFailedPrecondition, "55000",
                "the location has data as of " + ShownTime(newer.to) + ", but the restore would end at " + reached +
                    ": " + obstacle)
      .WithHint("To restore the older state, add --to '" + reached + "'.");
}

}  // namespace

bool IsSameExtent(const Manifest& a, const Manifest& b) {
  return a.cluster_id == b.cluster_id && a.timeline == b.timeline && a.database == b.database && a.schema == b.schema &&
         a.table == b.table;
}

Status CheckIsParent(const StoredManifest& parent, const Manifest& child) {
  if (child.parent_hash.empty() || child.parent_hash == parent.hash) return OkStatus();
  return DataLossError("backup " + child.parent + " is not the one that " + child.id + " is based on");
}

StatusOr<std::vector<Manifest>> WithParents(const StoredManifests& backups, std::string_view id) {
  std::vector<Manifest> chain;
  std::string wanted(id);
  while (chain.size() <= backups.size()) {
    const StoredManifest* const found = Find(backups, wanted);
    if (found == nullptr) {
      const std::string needed_by = chain.empty() ? "" : ", which " + chain.back().id + " depends on";
      return NotFoundError("there is no backup " + wanted + needed_by);
    }
    if (!chain.empty()) RETURN_IF_ERROR(CheckIsParent(*found, chain.back()));
    chain.push_back(found->manifest);
    if (found->manifest.kind == Kind::kFull) {
      std::ranges::reverse(chain);
      return chain;
    }
    wanted = found->manifest.parent;
  }
  return DataLossError("backup " + std::string(id) + " depends on itself");
}

Status CheckNoSpanReturns(const std::vector<Manifest>& chain, const Manifest& next) {
  std::set<std::string_view> added;
  for (const kv::Span& span : next.spans) added.insert(span.start);
  for (const kv::Span& span : chain.back().spans) added.erase(span.start);
  for (const Manifest& earlier : chain) {
    if (std::ranges::any_of(earlier.spans, [&](const kv::Span& span) { return added.contains(span.start); }))
      return FailedPreconditionError("a table of backup " + earlier.id + " is not in " + chain.back().id);
  }
  return OkStatus();
}

Status KeepOneCluster(StoredManifests& backups, const ClusterChoice& choice, Timestamp to) {
  std::set<std::string> candidates;
  for (const StoredManifest& backup : backups)
    if (to.IsZero() || backup.manifest.to <= to) candidates.insert(backup.manifest.cluster_id);
  if (candidates.empty() || (choice.named.empty() && (choice.restoring.empty() || candidates.size() == 1)))
    return OkStatus();
  const std::string& chosen = choice.named.empty() ? choice.restoring : choice.named;
  if (candidates.contains(chosen)) {
    std::erase_if(backups, [&](const StoredManifest& backup) { return backup.manifest.cluster_id != chosen; });
    return OkStatus();
  }
  std::string list;
  for (const std::string& id : candidates) list += (list.empty() ? "" : ", ") + id;
  const std::string problem =
      choice.named.empty() ? "backups of several clusters" : "no suitable backup of cluster " + chosen;
  return FailedPreconditionError("the location has " + problem).WithHint("Choose with --of-cluster: " + list + ".");
}

StatusOr<std::vector<Manifest>> ChooseBackups(const StoredManifests& backups, Timestamp to) {
  const bool has_whole = std::ranges::any_of(backups, [](const auto& b) { return IsOfWholeCluster(b.manifest); });
  const Manifest* part = nullptr;
  Status damage;
  for (auto backup = backups.rbegin(); backup != backups.rend(); ++backup) {
    const Manifest& manifest = backup->manifest;
    if (IsOfWholeCluster(manifest) != has_whole) continue;
    if (part != nullptr && ExtentName(*part) != ExtentName(manifest)) {
      return InvalidArgumentError("there are backups of several parts, " + ExtentName(*part) + " and " +
                                  ExtentName(manifest) +
                                  " among them, and none of the whole cluster: each needs a separate location");
    }
    if (!has_whole) part = &manifest;
  }
  for (auto backup = backups.rbegin(); backup != backups.rend(); ++backup) {
    if (IsOfWholeCluster(backup->manifest) != has_whole || (!to.IsZero() && to < backup->manifest.to)) continue;
    auto chain = WithParents(backups, backup->manifest.id);
    if (chain.ok()) return chain;
    if (damage.ok()) damage = chain.status();
  }
  if (!damage.ok()) return damage;
  return OutOfRangeError("there is no backup as of " + ShownTime(to) + " or before");
}

Timestamp ExtendBySegments(std::vector<Manifest>& chain, const std::vector<Manifest>& segments, Timestamp to,
                           PlantedBug planted) {
  Timestamp reached = chain.back().to;
  if (!IsOfWholeCluster(chain.front())) return reached;
  std::vector<const Manifest*> by_start;
  for (const Manifest& segment : segments) {
    const bool counts = IsSameExtent(segment, chain.front()) || planted == PlantedBug::kTakesForeignSegments;
    if (counts) by_start.push_back(&segment);
  }
  std::ranges::sort(by_start, {}, [](const Manifest* segment) { return segment->from; });
  // Two nodes may have archived the same time for a while: the one that reaches furthest makes the other needless.
  auto segment = by_start.begin();
  while (to.IsZero() || reached < to) {
    const Manifest* next = nullptr;
    for (; segment != by_start.end() && (*segment)->from <= reached; ++segment) {
      if ((*segment)->to > reached && (next == nullptr || (*segment)->to > next->to)) next = *segment;
    }
    if (next == nullptr) break;
    reached = next->to;
    chain.push_back(*next);
  }
  return reached;
}

const Manifest* FindBackupOfPart(const StoredManifests& backups, const BackupPart& wanted, Timestamp to) {
  const Manifest* newest = nullptr;
  for (const auto& [backup, hash] : backups) {
    if (!IsOfWholeCluster(backup) && ContainsPart(PartIn(backup), wanted) && (to.IsZero() || backup.to == to))
      newest = &backup;
  }
  return newest;
}

Status CheckIsNewest(const Manifest& end, const BackupPart& wanted, const StoredManifests& backups,
                     const std::vector<Manifest>& segments) {
  const auto is_newer = [&](const Manifest& other) {
    const BackupPart part = PartIn(other);
    return other.cluster_id == end.cluster_id && other.to > end.to &&
           (IsSameExtent(other, end) || ContainsPart(part, wanted) || ContainsPart(wanted, part));
  };
  if (const auto newer = std::find_if(segments.rbegin(), segments.rend(), is_newer); newer != segments.rend())
    return NewerDataError(end, *newer, "the archive has a gap");
  const auto newer = std::ranges::find_if(backups.rbegin(), backups.rend(), is_newer, &StoredManifest::manifest);
  if (newer == backups.rend()) return OkStatus();
  const Manifest& backup = newer->manifest;
  const Status broken = WithParents(backups, backup.id).status();
  return NewerDataError(
      end, backup,
      broken.ok() ? "backup " + backup.id + " has only " + ExtentName(backup) : std::string(broken.message()));
}

Status CheckContiguous(const std::vector<Manifest>& backups, const std::vector<Manifest>& segments) {
  std::vector<const Manifest*> ordered;
  ordered.reserve(segments.size());
  for (const Manifest& segment : segments) ordered.push_back(&segment);
  std::ranges::sort(ordered, {}, [](const Manifest* m) { return std::tie(m->cluster_id, m->timeline, m->from); });
  const Manifest* furthest = nullptr;
  for (const Manifest* const segment : ordered) {
    if (furthest != nullptr && !IsSameExtent(*furthest, *segment)) furthest = nullptr;
    Timestamp reached = furthest != nullptr ? furthest->to : Timestamp();
    for (auto backup = backups.begin(); reached < segment->from && backup != backups.end(); ++backup) {
      if (IsSameExtent(*backup, *segment) && (furthest == nullptr || backup->to == segment->from))
        reached = std::max(reached, backup->to);
    }
    if (reached.IsZero()) return DataLossError("there is no backup that segment " + segment->id + " could follow");
    if (reached < segment->from) {
      return DataLossError("the archive has a gap from " + ShownTime(reached) + " to " + ShownTime(segment->from) +
                           ": " + segment->parent + ", which segment " + segment->id + " follows, is missing");
    }
    if (furthest == nullptr || furthest->to < segment->to) furthest = segment;
  }
  return OkStatus();
}

std::vector<std::string> WithDependents(const StoredManifests& backups, std::string_view id) {
  std::vector<std::string> out{std::string(id)};
  for (size_t i = 0; i < out.size(); ++i) {
    for (const StoredManifest& backup : backups) {
      if (backup.manifest.parent == out[i] && std::ranges::find(out, backup.manifest.id) == out.end())
        out.push_back(backup.manifest.id);
    }
  }
  return out;
}

}  // namespace orrery::backup
