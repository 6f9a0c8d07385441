// How a node shares out the file descriptors that the system gives it: a client's connection takes one, and so does a
// file of the store, a stream to another node, a request for the node's status.
#pragma once

#include <cstdint>
#include <string>

namespace orrery::cli {

struct DescriptorShares {
  uint64_t store_files = 0;
  uint64_t streams = 0;   // clients' connections, those among them that are about to be refused
  uint64_t sessions = 0;  // connections that are served
  std::string shortage;   // why `sessions` is less than was wanted; empty: it is not
};

// How many the node needs to serve so many connections.
uint64_t DescriptorsFor(uint64_t connections_max);
// The store takes up to so many more if the limit allows. A terabyte is about 16,000 files.
inline constexpr uint64_t kSpareStoreFilesMax = 65'536;
// With `limit` of them.
DescriptorShares ShareDescriptors(uint64_t limit, uint64_t connections_max);

}  // namespace orrery::cli
