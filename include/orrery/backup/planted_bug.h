// PlantedBug: a mistake about backups that a test makes on purpose (docs/design/simulation.md), each one that a rule of
// correctness.md forbids. A test that does not find it would not find the real one either. No setting has a name for
// it.
#pragma once

#include <cstdint>

namespace orrery::backup {

enum class PlantedBug : uint8_t {
  kNone,
  kReachesUnstored,       // W2: the archive counts a segment before its manifest is stored
  kForgetsProtection,     // W3: what the archive has not read yet may be removed, and nobody hears of it
  kTakesForeignSegments,  // W5: segments count that a cluster of another timeline has written
  kCutsNewStorages,       // W7: of a storage that the parent lacks, only what was written since comes along
};

}  // namespace orrery::backup
