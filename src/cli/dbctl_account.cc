#include "cli/dbctl_account.h"

#include <fcntl.h>
#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <system_error>

namespace orrery::cli {
namespace {

Status AccountError(const std::string& doing) {
  return FailedPreconditionError(doing + ": " + std::generic_category().message(errno));
}

// The node's key may belong to root, with read access for the node's group; then the folder names the account.
std::optional<struct stat> FindNodeAccount(const std::string& folder) {
  for (const std::string& path : {folder + "/node.key", folder}) {
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) break;
    if (info.st_uid != 0) return info;
  }
  return std::nullopt;
}

}  // namespace

Status BecomeOwnerOfTokens(const std::string& folder) {
  const auto owner = ::geteuid() == 0 ? FindNodeAccount(folder) : std::nullopt;
  if (!owner) return OkStatus();
  const std::string tokens = folder + "/tokens";
  if (::mkdir(tokens.c_str(), S_IRWXU) != 0 && errno != EEXIST) return AccountError("creating directory " + tokens);
  // The account may be able to put a link there, whose target must not become its property.
  const int fd = ::open(tokens.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return AccountError("opening directory " + tokens);
  const Status given =
      ::fchown(fd, owner->st_uid, owner->st_gid) == 0 ? OkStatus() : AccountError("changing the owner of " + tokens);
  ::close(fd);
  RETURN_IF_ERROR(given);
  if (::setgroups(0, nullptr) != 0 || ::setgid(owner->st_gid) != 0 || ::setuid(owner->st_uid) != 0)
    return AccountError("switching to the account that owns " + folder);
  return OkStatus();
}

}  // namespace orrery::cli
