// WireCompression compresses the rows that a transport exchanges with chosen peers (docs/formats/node_frames.md).
// Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <set>

#include "orrery/runtime/sync.h"
#include "orrery/runtime/transport.h"

namespace orrery::runtime {

class WireCompression {
 public:
  // They must understand compressed payloads.
  void SetPeers(std::set<NodeId> peers);
  // Nothing if the payload is to be sent as it is.
  std::optional<std::string> Compress(NodeId to, std::string_view payload);
  // The original payload, which may be in `buffer`. DataLoss if it is malformed.
  static StatusOr<std::string_view> Expand(std::string_view payload, std::string& buffer);
  uint64_t bytes_saved() const { return bytes_saved_; }

  // This object must outlive the result.
  std::unique_ptr<Transport> Wrap(std::unique_ptr<Transport> transport);

 private:
  std::atomic<bool> has_peers_{false};
  std::atomic<uint64_t> bytes_saved_{0};
  Mutex mutex_{"wire_compression"};
  std::set<NodeId> peers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::runtime
