// What a moment needs: which backups and segments, read one after the other, give everything as of then. Pure
// functions.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/backup/manifest.h"
#include "orrery/backup/planted_bug.h"
#include "orrery/backup/repository.h"
#include "orrery/base/status_or.h"

namespace orrery::backup {

struct StoredManifest {
  Manifest manifest;
  std::string hash;
};
using StoredManifests = std::vector<StoredManifest>;

// Whether both are of one history, and of the same things: one can follow the other.
bool IsSameExtent(const Manifest& a, const Manifest& b);

// DataLoss if the manifest under the ID of the child's parent is not the one that the child was made after.
Status CheckIsParent(const StoredManifest& parent, const Manifest& child);

// The backup and what it rests on, the full one first. NotFound if one of these is missing, DataLoss if it is not the
// one that the next was made after.
StatusOr<std::vector<Manifest>> WithParents(const StoredManifests& backups, std::string_view id);

// Fails if `next` has a span that an earlier backup of the chain has, but not the last one, such as a partition that
// was detached for a while. The rows that were deleted meanwhile would come back, so a restore refuses such a chain.
Status CheckNoSpanReturns(const std::vector<Manifest>& chain, const Manifest& next);

struct ClusterChoice {
  std::string named, restoring;  // as in Place
};
// Removes the backups of all clusters but the chosen one. Only backups as of `to` or before make a cluster a candidate.
Status KeepOneCluster(StoredManifests& backups, const ClusterChoice& choice, Timestamp to);

// The newest backup as of `to` or before (zero: of all) with what it rests on. Backups of the whole cluster count;
// where there are none, those of the one table or database that there are. `backups`: by `to`.
StatusOr<std::vector<Manifest>> ChooseBackups(const StoredManifests& backups, Timestamp to);

// Appends the segments that lead from the chain's end towards `to` (zero: as far as there are any), and returns the
// last moment up to there that is covered.
Timestamp ExtendBySegments(std::vector<Manifest>& chain, const std::vector<Manifest>& segments, Timestamp to,
                           PlantedBug planted = PlantedBug::kNone);

// The newest backup of a database or table that contains `wanted`, as of exactly `to` unless that is zero; or null.
const Manifest* FindBackupOfPart(const StoredManifests& backups, const BackupPart& wanted, Timestamp to);

// FailedPrecondition if a backup or segment of the same cluster has newer data of `wanted` than the end of a chain.
Status CheckIsNewest(const Manifest& end, const BackupPart& wanted, const StoredManifests& backups,
                     const std::vector<Manifest>& segments);

// DataLoss if segments are missing between others, or after the newest backup. An archive that restarted with a backup
// has no such gap, and neither has one whose oldest segments were deleted.
Status CheckContiguous(const std::vector<Manifest>& backups, const std::vector<Manifest>& segments);

// The backup and those that rest on it, each behind what it rests on.
std::vector<std::string> WithDependents(const StoredManifests& backups, std::string_view id);

}  // namespace orrery::backup
