// Files that root creates for a node that runs under an account of its own.
#pragma once

#include <string>

#include "orrery/base/status.h"

namespace orrery::cli {

// If the process is root's and the certificates in `folder` belong to another account, gives that account the subfolder
// for tokens and switches to the account for good. What the process then reads and writes, the node can as well.
Status BecomeOwnerOfTokens(const std::string& folder);

}  // namespace orrery::cli
