// A transport that goes around broken links (R16). If two nodes cannot reach each other, but both reach a third, their
// calls and messages pass through the third. The layers above see the original sender, and the contract of Transport
// holds unchanged. docs/design/runtime.md describes the protocol.
#pragma once

#include <memory>
#include <vector>

#include "orrery/runtime/clock.h"
#include "orrery/runtime/transport.h"

namespace orrery::runtime {

// Links are judged by the one-way messages of Method::kGossip, which every node must send to every other one twice a
// second. Both arguments must outlive the result, and `direct` must be stopped before the result is destroyed.
std::unique_ptr<Transport> NewRelayingTransport(Transport& direct, const Clock& clock);

// The peers that are now reached through another node. Empty for other transports.
std::vector<NodeId> RelayedPeers(const Transport& transport);

}  // namespace orrery::runtime
