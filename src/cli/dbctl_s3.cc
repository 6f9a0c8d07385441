#include "cli/dbctl_s3.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <initializer_list>
#include <string_view>
#include <vector>

#include "orrery/runtime/s3_defaults.h"
#include "orrery/runtime/threads_runtime.h"

namespace orrery::cli {
namespace {

std::string EnvironmentValue(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

void AddMissingParameter(std::string& url, const std::string& name, std::string_view value) {
  const size_t query = url.find('?');
  if (value.empty() || url.find("?" + name + "=") != url.npos || url.find("&" + name + "=", query) != url.npos) return;
  if (query == url.npos) url += '?';
  if (!url.ends_with('?') && !url.ends_with('&')) url += '&';
  url += name + "=" + std::string(value);
}

// The codes do not distinguish these errors from those of a login or a passphrase, on nodes of any version.
bool MentionsAny(const Status& status, std::initializer_list<std::string_view> phrases) {
  const std::string_view message = status.message();
  return std::ranges::any_of(phrases, [&](std::string_view phrase) { return message.find(phrase) != message.npos; });
}

bool IsCredentialFailure(const Status& status) {
  if (status.code() == Code::kPermissionDenied && MentionsAny(status, {"\" in s3://"})) return true;
  return MentionsAny(status, {"access key", "fetching credentials", "container's credentials", "web identity",
                              "AWS profile", "AWS_PROFILE", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"});
}

bool IsRegionFailure(const Status& status) {
  return MentionsAny(status, {"in another region", "the region is not", "InvalidRegion", "IllegalLocationConstraint",
                              "the secret key is not"});
}

}  // namespace

S3Access::S3Access(const Settings& settings, backup::Place& place)
    : settings_(settings), place_(place), url_without_region_(place.address.url) {
  if (!place.address.url.starts_with("s3://")) return;
  std::vector<std::string> variables;
  for (char** entry = environ; *entry != nullptr; ++entry) variables.emplace_back(*entry);
  const auto local = runtime::ThreadsRuntime::Create();
  const runtime::S3Defaults defaults = runtime::FindS3Defaults(variables, local->file_system());
  const std::string given = place.address.url;
  AddMissingParameter(url_without_region_, "endpoint", defaults.endpoint);
  place.address.url = url_without_region_;
  AddMissingParameter(place.address.url, "region", defaults.region);
  if (place.address.url != given) {
    // The cluster recognizes the location of its archive by the text of the URL.
    backup_jobs::ArchiveResponse archive;
    const backup_jobs::ArchiveRequest request{backup_jobs::ArchiveStep::kStatus, "", ""};
    const bool is_known = Ask(settings, runtime::Method::kArchive, request, archive).ok();
    if (is_known && (archive.url == given || archive.url == url_without_region_))
      place.address.url = url_without_region_ = archive.url;
  }
  keys_.access_key = EnvironmentValue("AWS_ACCESS_KEY_ID");
  keys_.secret_key = EnvironmentValue("AWS_SECRET_ACCESS_KEY");
  keys_.session_token = EnvironmentValue("AWS_SESSION_TOKEN");
}

bool S3Access::AddKeys() {
  if (settings_.certs.empty()) {
    const StatusOr<std::string> remote = runtime::ReachableFromOutside(settings_.host);
    if (!remote.ok() || !remote->empty()) return false;
  }
  keys_.url = place_.address.url;
  place_.address = keys_;
  return true;
}

void S3Access::Probe() {
  if (!HasUnsentKeys() && place_.address.url == url_without_region_) return;
  const Status listed = Run([this] {
    backup_jobs::BackupListRequest request;
    request.place = place_;
    backup_jobs::BackupListResponse response;
    return Ask(settings_, runtime::Method::kBackupList, request, response);
  });
  // The node may be waiting for an unreachable source of credentials. The job reports all other errors.
  if (listed.code() == Code::kDeadlineExceeded && HasUnsentKeys()) AddKeys();
}

Status S3Access::Run(const std::function<Status()>& attempt) {
  while (true) {
    Status status = attempt();
    if (status.ok()) return status;
    if (place_.address.url != url_without_region_ && IsRegionFailure(status)) {
      place_.address.url = url_without_region_;
    } else if (!HasUnsentKeys() || !IsCredentialFailure(status)) {
      return status;
    } else if (!AddKeys()) {
      return status.WithHint(
          "Your AWS keys were not sent, because the connection to the node is not encrypted. Use TLS (--certs) or a "
          "loopback address, or configure credentials on the node.");
    }
  }
}

}  // namespace orrery::cli
