// Asks the other nodes for the locks of their transactions, on behalf of a new leaseholder (T40).
#pragma once

#include "orrery/kv/client/kv_client.h"

namespace orrery::kv {

// Waits for a node as long as it seems alive, and at most two seconds. The transactions of a node that is missing from
// the result lose their unreplicated locks in the span.
ClaimsByNode SurveyClaims(const runtime::Context& context, const PeerList& peers, const ClaimsRequest& request);

}  // namespace orrery::kv
