// A second opinion on the long walks of which copies are made (B67; docs/design/verification.md).
//
// Invariant: a forward move over a checked walk passes no landmark that a point lookup finds, and the walk ends only
// where a second iterator ends too. Otherwise it fails with DataLoss.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/storage/engine/suffix_walks.h"

namespace orrery::storage {

// Both functions read the same snapshot as the walk.
struct WalkEvidence {
  IteratorOptions bounds;
  std::optional<SuffixBounds> suffixes;  // the walk may omit other entries
  // Keys that probably exist, in ascending order. A wrong or outdated one costs only a lookup.
  std::shared_ptr<const std::vector<std::string>> landmarks;
  std::function<StatusOr<bool>(std::string_view key)> exists;
  std::function<std::unique_ptr<Iterator>()> walk_again;
};

// Backward moves are not checked, because no copy makes any.
std::unique_ptr<Iterator> CheckWalk(std::unique_ptr<Iterator> walk, WalkEvidence evidence);

// The planted bug: the walk ends without an error at the first value that contains kPlantedEnd.
inline constexpr std::string_view kPlantedEnd = "planted end of walks";
std::unique_ptr<Iterator> PlantEarlyEnd(std::unique_ptr<Iterator> walk);

}  // namespace orrery::storage
