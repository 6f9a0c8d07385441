// ObjectLocation: an object store's address taken apart, and which names its objects may have. Pure: asks nobody. No
// message repeats more of an address than the names in it, as people put secrets where none belong.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/s3_defaults.h"

namespace orrery::runtime {

inline constexpr std::string_view kDefaultS3Region = "us-east-1";

// file:///folder
struct FolderLocation {
  std::string folder;  // absolute, without a slash at its end
};

// s3://bucket/prefix?endpoint=http://host:port&region=name&path_style=true
struct BucketLocation {
  std::string bucket;
  std::string prefix;  // "" or "backups/"
  std::string region;
  std::string endpoint;    // "http://host:port", never empty: by default the region's public one
  bool path_style = true;  // http://host/bucket/…, else http://bucket.host/…
  // Set if the region comes from the environment, which describes the machine and need not be true of the bucket:
  // the endpoint at which to try kDefaultS3Region if the service rejects that region.
  std::string fallback_endpoint = {};
};

using ObjectLocation = std::variant<FolderLocation, BucketLocation>;

// InvalidArgument says which part is wrong. A parameter of the URL takes precedence over `defaults`.
StatusOr<ObjectLocation> ParseObjectAddress(std::string_view url, const S3Defaults& defaults = {});

// For messages: "file:///folder", "s3://bucket/prefix at http://host:port".
std::string StoreName(const ObjectLocation& location);

// InvalidArgument unless every kind of store can have an object of this name: parts between slashes, none of them
// empty, too long for a file or beginning with a dot, and no control characters.
Status CheckObjectName(std::string_view name);

}  // namespace orrery::runtime
