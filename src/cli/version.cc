#include "cli/version.h"

namespace orrery::cli {

const char* ReleaseNumber() { return ORRERY_VERSION; }
const char* SourceCommit() { return ORRERY_COMMIT; }
std::string VersionText() { return std::string(ORRERY_VERSION) + " (" + ORRERY_COMMIT + ")"; }

}  // namespace orrery::cli
