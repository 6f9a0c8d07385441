#include "cli/descriptors.h"

#include <algorithm>

namespace orrery::cli {
namespace {

constexpr uint64_t kStoreFiles = 512;
constexpr uint64_t kOthersMax = 200;  // logs, other nodes, status, listeners, the runtime's own

// Some more than are served, so that the others can be told why they are not.
uint64_t StreamsFor(uint64_t connections_max) { return connections_max + connections_max / 10 + 100; }

}  // namespace

uint64_t DescriptorsFor(uint64_t connections_max) { return StreamsFor(connections_max) + kStoreFiles + kOthersMax; }

DescriptorShares ShareDescriptors(uint64_t limit, uint64_t connections_max) {
  DescriptorShares shares;
  shares.store_files = std::min(kStoreFiles, limit / 4);
  const uint64_t others = std::min(kOthersMax, limit * 3 / 8);
  shares.streams = std::min(StreamsFor(connections_max), limit - shares.store_files - others);
  shares.store_files = std::min(kStoreFiles + kSpareStoreFilesMax, limit - shares.streams - others);
  shares.sessions = std::min(connections_max, shares.streams - shares.streams / 12);
  if (shares.sessions < connections_max) {
    shares.shortage = "The limit of open files is " + std::to_string(limit) + ": " + std::to_string(shares.sessions) +
                      " connections are served, not " + std::to_string(connections_max) + " (--max-connections); " +
                      std::to_string(DescriptorsFor(connections_max)) + " would be enough (ulimit -n, LimitNOFILE).";
  }
  return shares;
}

}  // namespace orrery::cli
